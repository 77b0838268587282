/** A round of replication for a table whose list has the whole records. */
import {
  waitForChange,
  type Command,
  type Indexed,
  type ItemOf,
  type LogIndex,
  type QueryOf,
  type ReplicationReadOptions,
  type ReplicationRound,
  type ServerContext,
  Turns,
  writeAll,
} from "../../core/agent/internal.ts";
import { AgentError, type Clock, deepEqual, type StoreApi } from "../../core/plugin/mod.ts";

type ListKind = "configEntries" | "intentions";

export interface ReplicatedList<Kind extends ListKind> {
  readonly query: QueryOf<Kind>;
  keyOf(row: ItemOf<Kind>): string;
  /** The commands that make the copy equal, in the order in which they must be applied. */
  commandsFor(difference: Readonly<Record<"changed" | "gone", readonly ItemOf<Kind>[]>>): readonly Command[];
}

export interface TableReplicatorOptions {
  readonly clock: Clock;
  /** This server's store, without ACL checks. */
  readonly store: Pick<StoreApi, "read">;
  readonly raft: Pick<ServerContext["raft"], "write">;
  readonly datacenters: { store(datacenter: string): Pick<StoreApi, "read" | "readShared"> };
}

export function tableReplicator<Kind extends ListKind>(
  options: TableReplicatorOptions,
  list: ReplicatedList<Kind>,
  readOptions: ReplicationReadOptions,
): ReplicationRound<"rows"> {
  const primary = options.datacenters.store(readOptions.datacenter);

  async function update(): Promise<{ readonly rows: LogIndex }> {
    const theirs = await primary.read<Kind>(list.query, readOptions);
    // Hidden records would seem deleted, and one of them may deny something.
    if (theirs.meta.isFiltered)
      throw new AgentError("rejected", { message: 'The replication token needs "read" on all services and their intentions' });
    const ours = await options.store.read<Kind>(list.query, { consistency: "stale" });
    const turns = new Turns(options.clock);
    const unmatched = new Map<string, ItemOf<Kind>>();
    for (const row of ours.result as readonly ItemOf<Kind>[]) {
      unmatched.set(list.keyOf(row), row);
      if (turns.over) await turns.next();
    }
    const changed: ItemOf<Kind>[] = [];
    for (const row of theirs.result as readonly ItemOf<Kind>[]) {
      const key = list.keyOf(row);
      if (!deepEqual(contentOf(unmatched.get(key)), contentOf(row))) changed.push(row);
      unmatched.delete(key);
      if (turns.over) await turns.next();
    }
    const commands = list.commandsFor({ changed, gone: [...unmatched.values()] });
    const error = await writeAll(options, commands, (command) => command, readOptions.cancel);
    if (error !== undefined) throw new AgentError("rejected", { message: error });
    return { rows: theirs.meta.index };
  }

  return { tables: ["rows"], update, changeOf: (_, minIndex) => waitForChange(primary, list.query, minIndex, readOptions) };
}

/** Each datacenter has indexes of its own. */
function contentOf(row: unknown): Indexed {
  return { ...(row as Indexed | undefined), createIndex: 0, modifyIndex: 0 };
}
