/** Keys and values. */

import { boolean, callback, defined, integer, type Rules } from "../../core/base/argument-rules.ts";
import { parseWithExactFlags } from "../../core/formats/http-api/kv-flags.ts";
import { parseArgument, parseOptions } from "./arguments.ts";
import { type Entry, entryOf, flagsRule, type RawKvPair, type Value } from "./entry.ts";
import { ConsulError } from "./errors.ts";
import type { ApiRequest } from "./exchange.ts";
import { type CallOptions, callRules, encodeBody, type ReadOptions, readRules } from "./options.ts";
import { pathTo } from "./paths.ts";
import { type KvOperation, runTransaction, type TransactionResult } from "./transaction.ts";
import type { Transport } from "./transport.ts";
import { backOff } from "./waiting.ts";
import { type Watch, watch } from "./watch.ts";

const updateAttemptsMax = 16;

/** The options that `kv.put` and `kv.delete` share. */
export interface WriteOptions extends CallOptions {
  /** Writes only if the entry still has this `index`. For `put`, 0 stands for a missing key. */
  readonly cas?: number;
}

/** The options of `kv.put`. */
export interface PutOptions extends WriteOptions {
  /** An unsigned 64-bit number to store with the value. Default: 0, also for an existing key. */
  readonly flags?: number | bigint;
}

/** The options of `kv.delete`. */
export interface DeleteOptions extends WriteOptions {
  /** Deletes all keys that begin with the given key. Default: false. */
  readonly recurse?: boolean;
}

// `cas: entry?.index` for a missing entry must not become an unconditional write.
const writeRules: Rules<WriteOptions> = { ...callRules, cas: defined(integer()) };
const putRules: Rules<PutOptions> = { ...writeRules, flags: flagsRule };
const deleteRules: Rules<DeleteOptions> = { ...writeRules, recurse: boolean };

/** The key-value store. `BasicClient` describes the errors that all calls share. */
export interface Kv {
  /**
   * Reads one key.
   *
   * @returns The entry, or `undefined` if the key does not exist.
   * @example
   * const entry = await consul.kv.get("config/web");
   * const config = entry?.json<{ replicas: number }>();
   */
  get(key: string, options?: ReadOptions): Promise<Entry | undefined>;

  /**
   * Reads the entries whose keys begin with `prefix`, ordered by key. An empty prefix reads all.
   *
   * @throws {ConsulError} `"permission-denied"` if the token may not read the prefix, and sees no
   *   key below it. If it sees only some keys, `onError` is told.
   * @example
   * for (const { key, text } of await consul.kv.list("config/")) console.log(key, text);
   */
  list(prefix: string, options?: ReadOptions): Promise<Entry[]>;

  /**
   * Creates or replaces a key.
   *
   * @returns False if `options.cas` did not match, and nothing was written.
   * @throws {ConsulError} `"bad-request"` if the value is too large. After `"unavailable"`, the
   *   write may or may not have taken effect.
   * @example
   * await consul.kv.put("config/web", { replicas: 3 });
   * const isFirst = await consul.kv.put("owner", "ann", { cas: 0 });
   */
  put(key: string, value: Value, options?: PutOptions): Promise<boolean>;

  /**
   * Deletes a key, or with `options.recurse` all keys that begin with it.
   *
   * @returns False if the key exists with another index than `options.cas`, and was not deleted.
   *   For a missing key, the result is true whatever `cas` is.
   * @example
   * await consul.kv.delete("cache/", { recurse: true });
   */
  delete(key: string, options?: DeleteOptions): Promise<boolean>;

  /**
   * Updates the value of a key atomically with check-and-set, and keeps its flags.
   *
   * If another client writes the key first, `change` is called again with the new entry, so it
   * should have no side effects.
   *
   * @param change Receives the current entry, or `undefined` if the key does not exist.
   * @returns The value that was stored.
   * @throws {ConsulError} With the code `"contended"` after 16 conflicting attempts.
   * @example
   * const visits = await consul.kv.update("visits", (entry) => Number(entry?.text ?? 0) + 1);
   */
  update<Next extends Value>(key: string, change: (entry?: Entry) => Next | Promise<Next>, options?: CallOptions): Promise<Next>;

  /**
   * Runs several operations atomically: all of them take effect, or none does. The option
   * `consistency` applies only if no operation writes.
   *
   * @returns `ok: false` and the failed operations after a rollback, for example because of a stale
   *   index.
   * @throws {ConsulError} `"bad-request"` if the transaction is too large, and
   *   `"permission-denied"` if the token does not permit an operation.
   * @example
   * const result = await consul.kv.transaction([
   *   { verb: "check-not-exists", key: "orders/7" },
   *   { verb: "set", key: "orders/7", value: { total: 30 } },
   *   { verb: "delete", key: "carts/7" },
   * ]);
   * if (!result.ok) console.log(result.errors);
   */
  transaction(operations: readonly KvOperation[], options?: ReadOptions): Promise<TransactionResult>;

  /**
   * Yields the result of `get` now, and again whenever it changes.
   *
   * @example
   * for await (const entry of consul.kv.watch("config/web")) console.log(entry?.text);
   */
  watch(key: string, options?: ReadOptions): Watch<Entry | undefined>;

  /** Yields the result of `list` now, and again whenever it changes. */
  watchList(prefix: string, options?: ReadOptions): Watch<Entry[]>;
}

const keyPath = (key: string): string => pathTo("/v1/kv/", key, "The key");
const toEntries = (rows: readonly RawKvPair[] = []): Entry[] => rows.map(entryOf);
const toFirstEntry = (rows?: readonly RawKvPair[]): Entry | undefined => toEntries(rows)[0];

function prefixPath(prefix: string): string {
  const path = prefix === "" ? "/v1/kv/" : keyPath(prefix);
  return `${path}?recurse`;
}

function readRequest(options?: ReadOptions): ApiRequest {
  return { ...parseOptions(readRules, options), parse: parseWithExactFlags };
}

export function createKv(transport: Transport): Kv {
  const { send } = transport;
  const kv: Kv = {
    async get(key, options) {
      const rows = await send<RawKvPair[] | undefined>(keyPath(key), readRequest(options));
      return toFirstEntry(rows);
    },
    async list(prefix, options) {
      const rows = await send<RawKvPair[] | undefined>(prefixPath(prefix), readRequest(options));
      return toEntries(rows);
    },
    async put(key, value, given) {
      const { cas, flags, ...options } = parseOptions(putRules, given);
      const body = parseArgument(encodeBody, value, "value");
      const query = { cas, flags: flags ? `${flags}` : undefined };
      return send(keyPath(key), { ...options, method: "PUT", query, body });
    },
    async delete(key, given) {
      const { cas, recurse, ...options } = parseOptions(deleteRules, given);
      return send(keyPath(key), { ...options, method: "DELETE", query: { cas, recurse } });
    },
    async update(key, change, given) {
      parseArgument(callback, change, "change");
      const options = parseOptions(callRules, given);
      for (let failures = 0; failures < updateAttemptsMax; failures++) {
        // After a stale read, the write could conflict again and again.
        const entry = await kv.get(key, { ...options, consistency: "leader" });
        const value = await change(entry);
        const isStored = await kv.put(key, value, { ...options, cas: entry?.index ?? 0, flags: entry?.flags ?? 0 });
        if (isStored) return value;
        await backOff(failures, options.signal);
      }

      throw new ConsulError("contended", `Too many conflicting writes to "${key}". Use a lock on another key`);
    },
    transaction: (operations, options) => runTransaction(transport, operations, options),
    watch: (key, options) => watch(transport, keyPath(key), readRequest(options), toFirstEntry),
    watchList: (prefix, options) => watch(transport, prefixPath(prefix), readRequest(options), toEntries),
  };

  return kv;
}
