/** `proconsul/storage`: interfaces for keeping an embedded agent's data in your own database. */
import { parseSetting } from "../../core/config/arguments.ts";
import { AgentError } from "../../core/errors/errors.ts";
import type { Storage } from "../../core/ports/storage.ts";
import { callback } from "../../core/values/rules.ts";
import { openKeyValueStorage } from "../web/key-value-storage.ts";
import type { OpenKeyValueStore } from "../web/key-value-store.ts";

export type {
  DiskSpace,
  FileStore,
  HardState,
  LogEntry,
  RaftStore,
  RaftWrite,
  SnapshotMeta,
  SnapshotStore,
  Storage,
  StoredLog,
} from "../../core/ports/storage.ts";
export type { KeyValueChanges, KeyValueStore, OpenKeyValueStore } from "../web/key-value-store.ts";

/**
 * Builds an agent's Raft log, snapshots and files on a key-value store.
 *
 * @param openStore Receives the agent's `dataDir`. The agent closes the store when it stops.
 * @returns A value for `tokens.storage`. It rejects with the code `"config-invalid"` if the agent
 *   has no `dataDir`, or if the store lacks a method.
 * @throws {AgentError} With the code `"config-invalid"` if `openStore` is not a function.
 * @example
 * import { createAgent, override, tokens } from "proconsul";
 * import { keyValueStorage, type OpenKeyValueStore } from "proconsul/storage";
 *
 * declare const openSqlite: OpenKeyValueStore; // Your implementation.
 *
 * const agent = await createAgent({
 *   dataDir: "data",
 *   overrides: [override(tokens.storage, () => keyValueStorage(openSqlite))],
 * });
 */
export function keyValueStorage(openStore: OpenKeyValueStore): (dataDir: string | undefined) => Promise<Storage> {
  parseSetting(callback, openStore, "openStore");

  return async (dataDir) => {
    // Without a dataDir, the agent would not save its node ID, keys and services.
    if (dataDir === undefined)
      throw new AgentError("config-invalid", {
        message: 'Cannot open the key-value store without a name. Pass "dataDir" to createAgent',
      });

    return openKeyValueStorage(await openStore(dataDir), dataDir);
  };
}
