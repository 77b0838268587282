/**
 * An agent that starts with a join code. Before the agent exists, the code becomes defaults for its
 * configuration.
 *
 *   no record ──► record with a key pair ── redeem.ts, placement.ts ──► record with the settings
 *
 * The record is DATA/join-codes/ID.json. The key pair is durable before the first request, so a
 * retry after a lost response or a crash does not count as another use of the code. The settings
 * then replace the key pair, and later starts do not contact the issuer. The cluster's CAs are
 * stored next to the record, in ID-ca.pem (security.ts).
 */

import { seedKeyringFiles } from "../../core/agent/members/keyring-files.ts";
import type { Setting, Settings } from "../../core/config/schema/decode.ts";
import { configError } from "../../core/config/schema/values.ts";
import { isLoopback } from "../../core/formats/go/ip.ts";
import { type Host, text, utf8 } from "../../core/interfaces/plugin/mod.ts";
import type { ConfigDefaultsContext } from "../../core/interfaces/plugin/plugin.ts";
import type { FileStore } from "../../core/ports/mod.ts";
import { type JoinCode, parseCode, rejectJoinCodeAsAddress } from "../shared/join-code.ts";
import { createKeyPair, deriveJoinCodeKeys, type JoinGrant, type KeyPair } from "../shared/join-code-exchange.ts";
import { chooseAddressPortsAndName, isOwnAddress } from "./placement.ts";
import { type EnrollRuntime, redeem } from "./redeem.ts";
import { type AclAndTlsNeeds, aclAndTlsConfigFromGrant, aclAndTlsNeedsOf } from "./security.ts";

interface EnrollOptions extends Pick<ConfigDefaultsContext, "settings" | "print"> {
  readonly runtime: EnrollRuntime;
  /** Whether an agent without `data_dir` keeps nothing. Otherwise a directory is chosen. */
  readonly inMemory: boolean;
}

type EnrolledSettings = Readonly<Record<string, Setting>>;
/** `node` is a name that placement.ts generated. A retry must send the same name. */
type JoinRecord = { readonly pair: KeyPair; readonly node?: Setting | undefined } | { readonly settings: EnrolledSettings };

const addressKeys = ["start_join", "start_join_wan", "retry_join", "retry_join_wan"] as const;

/** Rejects with `config-invalid` if the code cannot be used, and with `storage-failed`. */
export async function enroll({ runtime, sources, settings, print }: ConfigDefaultsContext): Promise<Settings> {
  for (const key of addressKeys) rejectJoinCodeAsAddress((settings.get(key) ?? []) as readonly string[]);
  // If the command in -join-code=$(consul invite) fails, the shell passes an empty value.
  if (sources.scalars.get("join_code") === "")
    throw configError("-join-code is empty. `consul invite` prints a code, and needs a running server");
  if (!settings.get("join_code")) return new Map();
  const code = parseCode(String(settings.get("join_code")));
  // A rendezvous code is exempt, because the first server to use one starts the cluster.
  const startsNewCluster = sources.devMode || settings.get("bootstrap") === true || settings.get("bootstrap_expect") === 1;
  if (startsNewCluster && code.issuer.kind === "server")
    throw configError("The join code is for an existing cluster, but -dev and -bootstrap begin a new one. Leave them out");
  // `validate` redeems no code. This stands in for the address that the code would bring.
  if (sources.validateOnly) return new Map([["bind_addr", "127.0.0.1"]]);

  const { clock, crypto, host, streams, httpClient, openStorage, tls } = runtime;
  if (!host || !streams || !httpClient || !openStorage)
    throw configError(`Cannot use a join code: the runtime "${runtime.name}" has no sockets or no files. Leave join_code out`);
  const ports = { clock, crypto, host, streams, httpClient, openStorage, ...(tls && { tls }) };
  return defaultsFromCode(code, { runtime: ports, settings, inMemory: sources.inMemory ?? false, print });
}

async function defaultsFromCode(code: JoinCode, options: EnrollOptions): Promise<Settings> {
  const { runtime, settings, inMemory, print } = options;
  const { id } = await deriveJoinCodeKeys(runtime.crypto.web(), code.secret);
  const dataDir = (settings.get("data_dir") as string | undefined) || (inMemory ? undefined : defaultDataDir(runtime.host, id));
  const storage = await runtime.openStorage(dataDir);
  const needs = aclAndTlsNeedsOf(settings, runtime.host, dataDir !== undefined);
  const stem = `join-codes/${id}`;
  const enrolled = await loadOrRedeem(code, { files: storage.files, stem, needs }, options).finally(() => storage.close());
  const defaults: Settings = new Map(Object.entries(enrolled));
  // The path is not kept, because the data directory may move.
  if (enrolled["verify_outgoing"] === true && needs.wantsAuthorities) defaults.set("ca_file", `${dataDir}/${stem}-ca.pem`);
  const datacenter = String(settings.get("datacenter") ?? enrolled["datacenter"]).toLowerCase();
  if (datacenter !== enrolled["datacenter"])
    throw configError(
      `The join code is for the datacenter "${enrolled["datacenter"]}", not "${datacenter}". Leave \`datacenter\` out`,
    );
  // The machine's address may have changed since the code was redeemed.
  if (!isOwnAddress(String(enrolled["bind_addr"]), runtime.host)) defaults.delete("bind_addr");
  // Agents that share a machine can each have a loopback address of their own.
  if (isLoopback(String(settings.get("client_addr")))) defaults.delete("addresses.dns");
  if (dataDir !== undefined && !settings.has("data_dir")) {
    print(`This agent keeps its data in ${dataDir}`);
    defaults.set("data_dir", dataDir);
  }
  return defaults;
}

async function loadOrRedeem(
  code: JoinCode,
  { files, stem, needs }: { readonly files: FileStore; readonly stem: string; readonly needs: AclAndTlsNeeds },
  { runtime, settings, print }: EnrollOptions,
): Promise<EnrolledSettings> {
  const name = `${stem}.json`;
  const saveRecord = (record: JoinRecord): Promise<void> => files.put(name, utf8(JSON.stringify(record, null, 2)));
  const record = (await readRecord(files, name)) ?? { pair: await createKeyPair(runtime.crypto.web()) };
  if ("settings" in record) return record.settings;
  const nodeSettings = {
    ...(await chooseAddressPortsAndName(code.issuer, settings, runtime)),
    ...(record.node !== undefined && { node_name: record.node }),
  };
  await saveRecord({ pair: record.pair, node: nodeSettings.node_name });
  const node = String(settings.get("node_name") ?? nodeSettings.node_name ?? "").trim() || runtime.host.hostname();
  const grant = await redeem({ ...code, ...needs, pair: record.pair, node }, runtime, print);
  if (grant.tls !== undefined) await files.put(`${stem}-ca.pem`, utf8(grant.tls.authorities));
  const { gossipKey, otherGossipKeys = [] } = grant;
  const usesGrantedKey = (settings.get("encrypt") ?? gossipKey) === gossipKey;
  if (otherGossipKeys.length > 0 && usesGrantedKey && settings.get("disable_keyring_file") !== true)
    await seedKeyringFiles(files, [gossipKey, ...otherGossipKeys], needs.isServer);
  const chosen = { ...nodeSettings, ...settingsOf(grant, code), ...aclAndTlsConfigFromGrant(grant, needs, node) };
  await saveRecord({ settings: chosen });
  print(`The join code admits this agent to the datacenter "${grant.datacenter}"`);
  return chosen;
}

function settingsOf(grant: JoinGrant, { issuer }: JoinCode): EnrolledSettings {
  const { datacenter, gossipKey, servers, hostNames = [], infrastructure, token } = grant;
  // With `rejoin_after_leave`, the agent can rejoin even if all of `servers` have been replaced.
  const common = { datacenter, encrypt: gossipKey, rejoin_after_leave: true };
  if (issuer.kind === "server") return { ...common, retry_join: [...servers, ...hostNames] };
  return { ...common, atlas_join: true, atlas_endpoint: issuer.url, atlas_infrastructure: infrastructure, atlas_token: token };
}

async function readRecord(files: FileStore, name: string): Promise<JoinRecord | undefined> {
  const content = await files.get(name);
  if (content === undefined) return undefined;
  try {
    const record = JSON.parse(text(content)) as JoinRecord;
    if (typeof ("settings" in record ? record.settings["datacenter"] : record.pair.privateKey) === "string") return record;
  } catch {
    // Reported below, like a record of the wrong shape.
  }
  throw configError(`The file ${name} in the data directory is corrupt. Restore it, or start with a new join code`);
}

/** Each code has its own directory, so that the data of two clusters never mix. */
function defaultDataDir({ env }: Host, id: string): string {
  const home = env["HOME"] || env["USERPROFILE"];
  const base = env["XDG_STATE_HOME"] || (home && `${home}/.local/state`);
  if (!base) throw configError("Cannot choose a data directory, because HOME is not set. Add -data-dir");
  return `${base}/consul/${id}`;
}
