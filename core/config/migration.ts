/** The files and Raft terms that `consul migrate` and a server must agree on. */

/** `consul migrate in` puts the snapshot here, and the server restores it as with -restore. */
export const migrationSnapshotPath = "raft/restore.snap";

/** `consul migrate in -force` adds this file, because the snapshot may lack the last writes. */
export const forcedMigrationPath = "raft/restore.forced";

/** Consul's raft/peers.info has these words, and Proconsul's does not. */
export const consulPeersInfoPhrase = "As of Consul";

/** Consul opens raft/raft.db as its log, and does not start if that is a directory. */
export const consulStartBlockerFile = {
  name: "raft/raft.db/README",
  text: "This is Proconsul's log. Before you start Consul here, run consul migrate back.\n",
} as const;

/** A migration that was undone may have used this many terms without reaching the next one's. */
const termStep = 1024;
/** After a restore, indexes are so high that only their low part fits into a term. */
const indexPeriod = 2 ** 32;

/**
 * Returns the term at which the servers continue after a migration with this snapshot.
 *
 * A server that was down may start with an older log, and must then lose every election. That log
 * may come from a migration that was undone, whose snapshot had about the same term but a lower
 * index. The result therefore grows with the index, too.
 */
export function termAfterMove({ term, index }: { readonly term: number; readonly index: number }): number {
  return term + (index % indexPeriod) * termStep;
}

/** After `migrate undo` has rolled back a `migrate back`, that migration's record is here. */
export const undoneMoveBackPath = "raft.undone-consul/migrate.json";

/**
 * Returns the lowest term that a server may use after it has undone the `migrate back` with this
 * record, or 0 if the record is corrupt or was written by 1.0.0-rc.1.
 *
 * A server that missed the undo still has the Consul log from that migration. The snapshot for the
 * next `migrate back` must have a higher term than that log.
 */
export function termAfterUndo(record: string): number {
  try {
    const term: unknown = JSON.parse(record).start.term;
    return typeof term === "number" && Number.isSafeInteger(term) ? term + termStep : 0;
  } catch {
    return 0;
  }
}
