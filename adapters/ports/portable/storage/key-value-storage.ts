/**
 * The agent's three stores on top of a key-value store.
 *
 *   format/…          see data-format.ts              snapshot/ID    a snapshot's description
 *   vote              the term and the vote           piece/ID/N     a piece of its content
 *   log/INDEX         one entry                       file/NAME      a small file
 */

import { withEarlyEntriesMarked } from "../../../../core/agent/migrations/log.ts";
import { listOf, type Rule, rule, string, typeOf } from "../../../../core/base/argument-rules.ts";
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import type { Storage } from "../../../../core/ports/storage.ts";
import { migrateDataFormat } from "./data-format.ts";
import { KeyValueFileStore } from "./key-value-files.ts";
import { KeyValueRaftStore } from "./key-value-log.ts";
import { KeyValueSnapshotStore } from "./key-value-snapshots.ts";
import type { KeyValueStore, OpenKeyValueStore } from "./key-value-store.ts";

/**
 * Opens a key-value store, and closes it with the storage, or if this rejects. The store's failures
 * become `storage-failed`.
 */
export async function openKeyValueStorage(open: OpenKeyValueStore, dataDir: string): Promise<Storage> {
  const given = await openStore(open, dataDir);
  try {
    const store = checkedKeyValueStore(given);
    const files = new KeyValueFileStore(store, "file/");
    await migrateDataFormat({
      path: dataDir,
      versions: new KeyValueFileStore(store, "format/"),
      files,
      hasLog: async () => (await store.get("vote")) !== undefined,
      // The first stores had this record instead of a version file.
      predatesVersions: async () => (await store.get("format")) !== undefined,
    });
    const raft = await withEarlyEntriesMarked(new KeyValueRaftStore(store), files);
    return {
      raft,
      files,
      snapshots: await KeyValueSnapshotStore.open(store),
      async close() {
        await raft.close();
        await files.settled();
        await store.close();
      },
    };
  } catch (error) {
    // The first error says more, and the store may not even have this method.
    await attempt("close", () => given.close()).catch(() => undefined);
    throw error;
  }
}

/** Keeps the code of an `AgentError`, with which an adapter can say why it has failed. */
async function openStore(open: OpenKeyValueStore, dataDir: string): Promise<KeyValueStore> {
  try {
    return await open(dataDir);
  } catch (cause) {
    if (cause instanceof AgentError) throw cause;
    throw new AgentError("storage-failed", { message: `Cannot open the agent's data: ${messageOf(cause)}`, cause });
  }
}

/** Checks the methods and the results of a store, which may be a user's plain JavaScript. */
export function checkedKeyValueStore(store: KeyValueStore): KeyValueStore {
  for (const method of ["get", "names", "contents", "change", "close"] as const)
    if (typeof store?.[method] !== "function")
      throw new AgentError("config-invalid", { message: `"${method}" of the key-value store must be a function` });

  return {
    get: (name) => attempt("read", async () => optionalBytes(await store.get(name), "the result of get()")),
    names: (prefix) => attempt("read", async () => listOf(string)(await store.names(prefix), "the result of names()")),
    contents: (prefix) => attempt("read", async () => listOf(bytes)(await store.contents(prefix), "the result of contents()")),
    change: (changes) => attempt("write", () => store.change(changes)),
    close: () => attempt("close", () => store.close()),
  };
}

const byteArray = rule<Bytes>("a Uint8Array", (value) => typeOf(value) === "Uint8Array");

/** Database drivers return a Buffer, whose `slice` does not copy as that of Uint8Array does. */
const bytes: Rule<Bytes> = (value, name) => {
  const { buffer, byteOffset, length } = byteArray(value, name);
  return new Uint8Array(buffer, byteOffset, length);
};

const optionalBytes: Rule<Bytes | undefined> = (value, name) => (value === undefined ? undefined : bytes(value, name));

async function attempt<Result>(verb: string, call: () => Promise<Result>): Promise<Result> {
  try {
    return await call();
  } catch (cause) {
    throw new AgentError("storage-failed", { message: `Cannot ${verb} the agent's data: ${messageOf(cause)}`, cause });
  }
}
