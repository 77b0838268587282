/** Keys and values. */
import { boolean, callback, defined, integer, type Rules } from "../../core/types/rules.ts";
import { parseArgument, parseOptions } from "./arguments.ts";
import { ConsulError } from "./errors.ts";
import { type CallOptions, callRules, encodeBody, pathTo, type ReadOptions, readRules, type Transport } from "./transport.ts";
import { backOff } from "./waiting.ts";
import { type Watch, watch } from "./watch.ts";

const updateAttemptsMax = 16;

/** Text, bytes and Blobs are stored as they are, and plain data as JSON. The rest is "invalid". */
export type Value = string | Uint8Array | number | boolean | object | null;

export interface Entry {
  readonly key: string;
  /** The value, read as UTF-8. */
  readonly text: string;
  /** The index of the last change. `cas` takes it. */
  readonly index: number;
  /** The session that holds the key as a lock. */
  readonly session: string | undefined;
  bytes(): Uint8Array;
  /** Parses the value. Throws a SyntaxError if it is not JSON. */
  json<Shape = unknown>(): Shape;
}

export interface WriteOptions extends CallOptions {
  /** Writes only if the entry still has this `index`. 0 stands for a key that does not exist. */
  readonly cas?: number;
}

export interface DeleteOptions extends WriteOptions {
  readonly recurse?: boolean;
}

// `cas: entry?.index` for a missing entry must not become an unconditional write.
const writeRules: Rules<WriteOptions> = { ...callRules, cas: defined(integer()) };
const deleteRules: Rules<DeleteOptions> = { ...writeRules, recurse: boolean };

export interface Kv {
  get(key: string, options?: ReadOptions): Promise<Entry | undefined>;
  /** The entries whose keys begin with `prefix`, ordered by key. */
  list(prefix: string, options?: ReadOptions): Promise<Entry[]>;
  /** Resolves with false if `cas` did not match. */
  put(key: string, value: Value, options?: WriteOptions): Promise<boolean>;
  /** With `recurse`, deletes all keys that begin with `key`. False if `cas` did not match. */
  delete(key: string, options?: DeleteOptions): Promise<boolean>;
  /** Changes a value atomically. Calls `change` again if another writer came in between. */
  update<Next extends Value>(key: string, change: (entry?: Entry) => Next | Promise<Next>, options?: CallOptions): Promise<Next>;
  /** Follows `get`. */
  watch(key: string, options?: ReadOptions): Watch<Entry | undefined>;
  /** Follows `list`. */
  watchList(prefix: string, options?: ReadOptions): Watch<Entry[]>;
}

/** An entry as Consul sends it. */
export interface RawKvPair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: number;
  readonly ModifyIndex: number;
  readonly Session?: string;
}

export const keyPath = (key: string): string => pathTo("/v1/kv/", key);
const prefixPath = (prefix: string): string => `${prefix === "" ? "/v1/kv/" : keyPath(prefix)}?recurse`;
const all = (rows: readonly RawKvPair[] = []): Entry[] => rows.map(entryOf);
const first = (rows?: readonly RawKvPair[]): Entry | undefined => all(rows)[0];

export function createKv(transport: Transport): Kv {
  const { send } = transport;
  const kv: Kv = {
    get: async (key, options) => first(await send(keyPath(key), parseOptions(readRules, options))),
    list: async (prefix, options) => all(await send(prefixPath(prefix), parseOptions(readRules, options))),
    async put(key, value, given) {
      const { cas, ...options } = parseOptions(writeRules, given);
      return send(keyPath(key), { ...options, method: "PUT", query: { cas }, body: parseArgument(encodeBody, value, "value") });
    },
    async delete(key, given) {
      const { cas, recurse, ...options } = parseOptions(deleteRules, given);
      return send(keyPath(key), { ...options, method: "DELETE", query: { cas, recurse } });
    },
    async update(key, change, given) {
      parseArgument(callback, change, "change");
      const options = parseOptions(callRules, given);
      for (let failures = 0; failures < updateAttemptsMax; failures++) {
        const entry = await kv.get(key, options);
        const value = await change(entry);
        if (await kv.put(key, value, { ...options, cas: entry?.index ?? 0 })) return value;
        await backOff(failures, options.signal);
      }
      throw new ConsulError("contended", `Too many conflicting writes to "${key}". Use a lock on another key`);
    },
    watch: (key, options) => watch(transport, keyPath(key), parseOptions(readRules, options), first),
    watchList: (prefix, options) => watch(transport, prefixPath(prefix), parseOptions(readRules, options), all),
  };
  return kv;
}

function entryOf(row: RawKvPair): Entry {
  const binary = atob(row.Value ?? "");
  const bytes = () => new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at));
  const text = new TextDecoder().decode(bytes());
  return { key: row.Key, text, index: row.ModifyIndex, session: row.Session, bytes, json: () => JSON.parse(text) };
}
