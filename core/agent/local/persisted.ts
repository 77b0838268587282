/**
 * Keeps the services and checks that were registered through the API, so that they survive a
 * restart. The files are Consul's (file-formats.ts): services/H, checks/H, checks/state/H, and
 * services/configs/H for the central defaults of a proxy.
 *
 * H is a hash of the ID: MD5 up to Consul 1.10, and SHA-256 since. Each version deletes only the
 * file with its own name, but the later ones rename the others when they start. So all our files
 * have the name by MD5, and we, too, rename the others.
 */

import { type Bytes, strictText, utf8 } from "../../base/bytes.ts";
import { messageOf } from "../../base/errors/errors.ts";
import { isObject } from "../../base/objects/json.ts";
import type { EpochMillis } from "../../base/types/ids.ts";
import type { Json, JsonObject } from "../../base/types/json.ts";
import { registrationNotLoaded } from "../../base/warnings/configuration.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import { crc32 } from "../../formats/codec/checksums.ts";
import { Malformed } from "../../formats/codec/msgpack.ts";
import type { Clock, Crypto, FileStore, Logger } from "../../ports/mod.ts";
import { Turns } from "../../scheduling/limits/turns.ts";
import type { CheckRecord } from "../../state/catalog/model/records.ts";
import {
  checkFileJson,
  type PersistedItem,
  type PersistedServiceDefaults,
  type PersistedTtlState,
  parseCheckFile,
  parseServiceDefaultsFile,
  parseServiceFile,
  parseTtlStateFile,
  serviceDefaultsFileJson,
  serviceFileJson,
  ttlStateFileJson,
} from "./file-formats.ts";

export interface LocalPersistence {
  defaults(): Promise<readonly PersistedServiceDefaults[]>;
  /** Forgets them for undefined. Logs a failure, and never rejects. */
  saveDefaults(id: string, defaults: PersistedServiceDefaults | undefined): Promise<void>;
  services(): Promise<readonly ServiceDefinition[]>;
  checks(): Promise<readonly CheckDefinition[]>;
  /** The files that `checks` could not decode. */
  damagedCheckFiles(): readonly string[];
  /**
   * Adds ".damaged" to a file's name, unless it was replaced. Logs a failure, and never rejects.
   */
  moveDamagedCheckFile(name: string): Promise<void>;
  /** True if `services` could not decode a file. */
  hasDamagedServiceFile(): boolean;
  /** True if `services` could not decode the file of this service. */
  isServiceFileDamaged(id: string): boolean;
  /** The names that the file of a check may have. */
  checkFileNames(id: string): readonly string[];
  /** By the ID of the check. */
  ttlStates(): Promise<ReadonlyMap<string, PersistedTtlState>>;
  saveService(definition: ServiceDefinition, id: string): Promise<void>;
  forgetService(id: string): Promise<void>;
  saveCheck(definition: CheckDefinition, record: CheckRecord): Promise<void>;
  /** Forgets the check and its TTL state. */
  forgetCheck(id: string): Promise<void>;
  forgetTtlState(checkId: string): Promise<void>;
  saveTtlState(checkId: string, status: string, output: string, expires: EpochMillis): Promise<void>;
}

export interface LocalPersistenceOptions {
  readonly files: FileStore;
  readonly crypto: Crypto;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
}

export function createLocalPersistence(options: LocalPersistenceOptions): LocalPersistence {
  const { logger } = options;
  // Defaults and TTL states are replaced in normal operation, so a damaged one needs no warning.
  const replaceable = { ...options, warnings: undefined };
  const services = new Folder(options, "services");
  const configs = new Folder(replaceable, "services/configs");
  const checks = new Folder(options, "checks");
  const states = new Folder(replaceable, "checks/state");
  return {
    defaults: async () => [...(await configs.readAll(parseServiceDefaultsFile)).values()],
    saveDefaults: (id, defaults) =>
      (defaults === undefined ? configs.delete(id) : configs.put(id, serviceDefaultsFileJson(defaults))).catch((error: unknown) =>
        logger.log("error", "failed persisting the defaults of a service", { service: id, error: messageOf(error) }),
      ),
    services: async () => [...(await services.readAll(parseServiceFile)).values()],
    checks: async () => [...(await checks.readAll(parseCheckFile)).values()],
    damagedCheckFiles: () => [...checks.damaged],
    moveDamagedCheckFile: (name) => checks.moveAside(name),
    hasDamagedServiceFile: () => services.damaged.size > 0,
    // Testing the size first saves a hash for each registration.
    isServiceFileDamaged: (id) => services.damaged.size > 0 && services.damaged.has(services.nameOf(id)),
    checkFileNames: (id) => checks.namesOf(id),
    ttlStates: () => states.readAll(parseTtlStateFile),
    saveService: (definition, id) => services.put(id, serviceFileJson({ ...definition, id })),
    forgetService: (id) => services.delete(id),
    saveCheck: (definition, record) => checks.put(definition.id, checkFileJson(definition, record)),
    async forgetCheck(id) {
      // After a crash, a later check with this ID would inherit a state that was left behind.
      await states.delete(id);
      await checks.delete(id);
    },
    forgetTtlState: (id) => states.delete(id),
    saveTtlState: (checkId, status, output, expires) => states.put(checkId, ttlStateFileJson(checkId, status, output, expires)),
  };
}

/** Other files are unfinished ones of Consul, or somebody's copies. */
const hashedName = /\/(?:[0-9a-f]{32}|[0-9a-f]{64})$/;

class Folder {
  /** The files that `readAll` could not decode, until they are replaced or deleted. */
  readonly damaged = new Set<string>();
  readonly #options: LocalPersistenceOptions;
  readonly #path: string;
  /** By ID, the files that could not be renamed, as on a full disk. */
  readonly #misnamed = new Map<string, string>();
  /**
   * The files that may exist. Others need no deletion, which a read-only disk would refuse.
   * Undefined until the folder is read.
   */
  #names: Set<string> | undefined;

  constructor(options: LocalPersistenceOptions, path: string) {
    this.#options = options;
    this.#path = path;
  }

  put(id: string, content: JsonObject): Promise<void> {
    return this.#put(this.nameOf(id), withChecksum(content));
  }

  async #put(name: string, content: Bytes): Promise<void> {
    const { files } = this.#options;
    const isNew = this.#names?.has(name) === false;
    this.#names?.add(name);
    try {
      await files.put(name, content);
      this.damaged.delete(name);
      this.#options.warnings?.clear(registrationNotLoaded, name);
    } catch (error) {
      // If only the sync has failed, the file is there.
      if (isNew && (await files.get(name).catch(() => content)) === undefined) this.#names?.delete(name);
      throw error;
    }
  }

  async delete(id: string): Promise<void> {
    await this.#deleteMisnamed(id);
    const name = this.nameOf(id);
    if (this.#names?.has(name) === false) return;
    await this.#options.files.delete(name);
    this.#names?.delete(name);
    this.damaged.delete(name);
    this.#options.warnings?.clear(registrationNotLoaded, name);
  }

  async moveAside(name: string): Promise<void> {
    const { files, logger } = this.#options;
    if (!this.damaged.delete(name)) return;
    try {
      const content = await files.get(name);
      if (content === undefined) return;

      await files.put(`${name}.damaged`, content);
      await files.delete(name);
    } catch (error) {
      logger.log("warn", "Failed to move a damaged file aside", { file: name, error: messageOf(error) });
    }
  }

  /** Returns the items by ID. Renames the files that are named by SHA-256. */
  async readAll<Item>(read: (content: JsonObject) => PersistedItem<Item>): Promise<ReadonlyMap<string, Item>> {
    const { files, logger, warnings, clock } = this.#options;
    const turns = new Turns(clock);
    const items = new Map<string, Item>();
    const names = (await files.list(`${this.#path}/`)).filter((name) => !name.includes("/", this.#path.length + 1));
    this.#names = new Set(names);
    // If an ID has two files, that by MD5 is the newer one, and it has the shorter name.
    for (const name of names.sort((left, right) => left.length - right.length)) {
      if (!hashedName.test(name)) {
        logger.log("warn", "Ignoring a file with an unexpected name among the persisted registrations", { file: name });
        continue;
      }
      if (turns.over) await turns.next();
      const bytes = await files.get(name);
      try {
        const { id, item, corrected, unknownFields = [] } = read(verify(parse(bytes)));
        for (const field of unknownFields)
          logger.log("warn", `Loading a persisted registration without ${field}, which this release of Proconsul does not know`, {
            id,
            file: name,
          });
        const isFirst = !items.has(id);
        if (isFirst) items.set(id, item);
        if (name !== this.nameOf(id)) this.#misnamed.set(id, name);
        const isRewritten = isFirst && (this.#misnamed.has(id) || corrected !== undefined);
        const content = corrected === undefined ? bytes : withChecksum(corrected);
        await this.#rename(id, isRewritten ? content : undefined);
      } catch (error) {
        this.damaged.add(name);
        const details = { file: name, error: messageOf(error) };
        logger.log("error", "Failed decoding a persisted registration; it is kept, but not loaded", details);
        // The error may quote the file, which holds a token.
        warnings?.raise(registrationNotLoaded, `Cannot decode the file ${name}. The log of the start has the error`, name);
      }
    }
    return items;
  }

  /** Never rejects, because an agent with a full disk must still start. */
  async #rename(id: string, content: Bytes | undefined): Promise<void> {
    const { logger } = this.#options;
    try {
      if (content !== undefined) await this.#put(this.nameOf(id), content);
      await this.#deleteMisnamed(id);
    } catch (error) {
      logger.log("warn", "Failed converting a persisted registration; the next start tries again", {
        id,
        error: messageOf(error),
      });
    }
  }

  async #deleteMisnamed(id: string): Promise<void> {
    const name = this.#misnamed.get(id);
    if (name !== undefined) await this.#options.files.delete(name);
    this.#misnamed.delete(id);
  }

  /** Our name for the file of an ID, and that of Consul 1.11 and later. */
  namesOf(id: string): readonly string[] {
    const sha256 = this.#options.crypto.sha256().update(utf8(id)).digest();
    return [this.nameOf(id), `${this.#path}/${sha256.toHex()}`];
  }

  nameOf(id: string): string {
    return `${this.#path}/${this.#options.crypto.md5(utf8(id)).toHex()}`;
  }
}

function withChecksum(content: JsonObject): Bytes {
  return utf8(JSON.stringify({ ...content, Checksum: checksumOf(content) }));
}

function checksumOf(content: JsonObject): number {
  return crc32(utf8(JSON.stringify(content)));
}

/**
 * One wrong letter could detach a check from its service. Consul ignores the checksum, and writes
 * none.
 */
function verify({ Checksum: checksum, ...content }: JsonObject): JsonObject {
  if (checksum === undefined || checksum === checksumOf(content)) return content;
  throw new Malformed('the file does not match its checksum. If you have edited it, remove the field "Checksum"');
}

function parse(bytes: Bytes | undefined): JsonObject {
  try {
    const content: Json = JSON.parse((bytes && strictText(bytes)) ?? "");
    if (isObject(content)) return content;
  } catch {
    // The parser's own error would quote the token.
  }
  throw new Malformed("the persisted file is not a JSON object");
}
