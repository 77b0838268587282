/**
 * The files with the keys that encrypt gossip: one for each pool, below the data directory. They
 * have Consul 1.8's format, so either program can take over the other's directory.
 *
 *   serf/local.keyring     LAN               ["PRIMARY", "another", …]   base64
 *   serf/remote.keyring    WAN, of servers
 *
 *   there is a file           its keys count, whatever `encrypt` says; a warning where it lacks that key
 *   none, but `encrypt`       the file is made, and holds that key
 *   neither                   gossip is not encrypted
 *   `disable_keyring_file`    files are neither read nor written: `encrypt` alone counts
 *
 * If a file cannot be read, the agent does not start. Otherwise it would gossip in plain text, or
 * with the wrong key.
 */

import { type Bytes, equalBytes, fileText, fromBase64, utf8 } from "../../base/bytes.ts";
import { AgentError, messageOf } from "../../base/errors/errors.ts";
import { encryptOutdated } from "../../base/warnings/configuration.ts";
import type { Problem } from "../../base/warnings/group.ts";
import type { AgentConfig } from "../../config/config.ts";
import { parseJsonFile } from "../../formats/go/json.ts";
import type { FileStore, Logger } from "../../ports/mod.ts";
import { Keyring, keysMax } from "../../protocols/swim/keyring.ts";

/** The keys of one pool, and the function that stores changes. */
export interface PoolKeys {
  readonly keyring: Keyring;
  /**
   * Resolves when `keys` (base64, primary first) are durable. Undefined: changes are not stored.
   */
  readonly storeKeys: ((keys: readonly string[]) => Promise<void>) | undefined;
}

export interface Keyrings {
  /** Undefined: not encrypted. */
  readonly lan: PoolKeys | undefined;
  readonly wan: PoolKeys | undefined;
}

export interface KeyringFilesOptions {
  readonly config: Pick<
    AgentConfig,
    "server" | "ports" | "dataDir" | "encrypt" | "disableKeyringFile" | "encryptVerifyIncoming" | "encryptVerifyOutgoing"
  >;
  /** Undefined: nothing is stored. */
  readonly files: FileStore | undefined;
  readonly logger: Logger;
}

const fileNames = { lan: "serf/local.keyring", wan: "serf/remote.keyring" } as const;
const howToMend = "Restore the file from a backup, or move it aside and start with `encrypt` set to the cluster's key";

/**
 * Reads the keyrings of an agent's pools, or makes them. Rejects with `config-invalid`, in Consul's
 * words and with what to do.
 */
export async function openKeyrings(options: KeyringFilesOptions): Promise<Keyrings> {
  const { config, files } = options;
  const hasWan = config.server && config.ports.serfWan >= 0;
  if (config.disableKeyringFile || files === undefined) {
    const open = (): PoolKeys | undefined =>
      config.encrypt === "" ? undefined : { keyring: new Keyring([givenKey(config.encrypt, "")]), storeKeys: undefined };
    // Each pool gets its own ring, because the pools change their keys one after the other.
    return { lan: open(), wan: hasWan ? open() : undefined };
  }
  return {
    lan: await openFile("lan", files, options),
    wan: hasWan ? await openFile("wan", files, options) : undefined,
  };
}

/** Gives a new agent several keys, which `encrypt` cannot. An existing file is kept. */
export async function seedKeyringFiles(files: FileStore, keys: readonly string[], isServer: boolean): Promise<void> {
  for (const name of isServer ? [fileNames.lan, fileNames.wan] : [fileNames.lan])
    if ((await files.get(name)) === undefined) await files.put(name, utf8(JSON.stringify(keys, null, 2)));
}

/**
 * Compares `encrypt` with the keys of the LAN pool, the primary one first. The key of a join code
 * is exempt, because it is kept only in the data directory, together with the keyring.
 */
export function encryptProblems(
  config: Pick<AgentConfig, "encrypt" | "usesJoinCode">,
  keys: readonly string[],
): readonly Problem[] {
  const [primary] = keys;
  if (primary === undefined || config.encrypt === "" || config.usesJoinCode) return [];
  if (equalBytes(decoded(primary), decoded(config.encrypt))) return [];
  return [{ type: encryptOutdated, cause: "The keyring has another primary key" }];
}

/** Returns the options for `createPool`. */
export function poolEncryption(
  keys: PoolKeys | undefined,
  { encryptVerifyIncoming, encryptVerifyOutgoing }: KeyringFilesOptions["config"],
): Partial<PoolKeys> & { readonly verifyIncoming?: boolean; readonly verifyOutgoing?: boolean } {
  return keys === undefined ? {} : { ...keys, verifyIncoming: encryptVerifyIncoming, verifyOutgoing: encryptVerifyOutgoing };
}

async function openFile(
  pool: "lan" | "wan",
  files: FileStore,
  { config, logger }: KeyringFilesOptions,
): Promise<PoolKeys | undefined> {
  const name = fileNames[pool];
  const storeKeys = (keys: readonly string[]): Promise<void> => files.put(name, utf8(JSON.stringify(keys, null, 2)));
  const content = await files.get(name);
  if (content === undefined) {
    if (config.encrypt === "") return undefined;
    const keyring = new Keyring([givenKey(config.encrypt, "Invalid key: ")]);
    // The configuration has this key, so the next start finds it even without the file.
    await files
      .put(name, utf8(JSON.stringify([config.encrypt])))
      .catch((error: unknown) => logger.log("warn", "failed to write the keyring file", { error: messageOf(error) }));
    return { keyring, storeKeys };
  }
  const path = `${config.dataDir}/${name}`;
  const keyring = new Keyring(parseKeyringFile(content, path));
  if (config.encrypt !== "" && isMissing(keyring, config.encrypt))
    logger.log("warn", "keyring doesn't include key provided with -encrypt, using keyring", {
      keyring: pool.toUpperCase(),
      path,
    });
  return { keyring, storeKeys };
}

/** `encoded` is known to be base64. */
function givenKey(encoded: string, prefix: string): Bytes {
  const key = decoded(encoded);
  if (!Keyring.isKey(key))
    throw keyringError(
      `${prefix}key size must be 16, 24 or 32 bytes`,
      "The `encrypt` key has an invalid length; `consul keygen` makes a key",
    );
  return key;
}

function isMissing(keyring: Keyring, encoded: string): boolean {
  const key = decoded(encoded);
  return !keyring.keys.some((held) => equalBytes(held, key));
}

function decoded(encoded: string): Bytes {
  const key = fromBase64(encoded);
  if ("badAt" in key) throw keyringError(`illegal base64 data at input byte ${key.badAt}`, "`consul keygen` makes a key");
  return key.bytes;
}

/** Throws `config-invalid`. */
export function parseKeyringFile(content: Bytes, path: string): readonly Bytes[] {
  const where = `${path} cannot be read. ${howToMend}`;
  let items: unknown;
  try {
    items = parseJsonFile(fileText(content, "the file")) ?? [];
  } catch (error) {
    throw keyringError(messageOf(error), where);
  }
  if (!Array.isArray(items) || items.some((item) => typeof item !== "string"))
    throw keyringError("the file must hold a list of strings", where);
  if (items.length === 0) throw keyringError(`no keys present in keyring: ${path}`, howToMend);
  if (items.length > keysMax)
    throw keyringError(
      `${path} holds ${items.length} keys, and ${keysMax} are the limit`,
      "Remove old gossip keys from the file",
    );
  const keys: Bytes[] = [];
  for (const item of items) {
    const key = fromBase64(item);
    if ("badAt" in key) throw keyringError(`illegal base64 data at input byte ${key.badAt}`, where);
    keys.push(key.bytes);
  }
  if (!keys.every(Keyring.isKey)) throw keyringError("key size must be 16, 24 or 32 bytes", where);
  return keys;
}

function keyringError(reason: string, remedy: string): AgentError {
  return new AgentError("config-invalid", { message: `Failed to configure keyring: ${reason}. ${remedy}` });
}
