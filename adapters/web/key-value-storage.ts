/**
 * The agent's three stores on top of a key-value store.
 *
 *   format/…          see shared/data-format.ts       snapshot/ID    a snapshot's description
 *   vote              the term and the vote           piece/ID/N     a piece of its content
 *   log/INDEX         one entry                       file/NAME      a small file
 */
import type { Storage } from "../../core/ports/storage.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { checkAndStampDataFormat } from "../shared/data-format.ts";
import { KeyValueFileStore } from "./key-value-files.ts";
import { KeyValueRaftStore } from "./key-value-log.ts";
import { KeyValueSnapshotStore } from "./key-value-snapshots.ts";
import type { KeyValueStore } from "./key-value-store.ts";

/**
 * Closes the key-value store with the storage, or if it rejects. Its failures are `storage-failed`.
 */
export async function openKeyValueStorage(given: KeyValueStore, dataDir: string): Promise<Storage> {
  const store = withAgentErrors(given);
  try {
    await checkAndStampDataFormat(
      new KeyValueFileStore(store, "format/"),
      dataDir,
      async () => (await store.get("vote")) !== undefined,
    );
    const raft = new KeyValueRaftStore(store);
    const files = new KeyValueFileStore(store, "file/");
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
    await store.close();
    throw error;
  }
}

function withAgentErrors(store: KeyValueStore): KeyValueStore {
  const failed = (act: string) => (cause: unknown) => {
    throw new AgentError("storage-failed", { message: `Cannot ${act} the agent's data: ${messageOf(cause)}`, cause });
  };
  return {
    get: (name) => store.get(name).catch(failed("read")),
    names: (prefix) => store.names(prefix).catch(failed("read")),
    contents: (prefix) => store.contents(prefix).catch(failed("read")),
    change: (changes) => store.change(changes).catch(failed("write")),
    close: () => store.close(),
  };
}
