/** The files in a data directory by which `consul migrate` and a server understand each other. */

/** `consul migrate in` puts the snapshot here, and the server takes it like that of -restore. */
export const migrationSnapshotPath = "raft/restore.snap";

/** Consul's raft/peers.info has these words, and Proconsul's does not. */
export const consulPeersInfoPhrase = "As of Consul";

/** Consul opens raft/raft.db as its log, and does not start if that is a folder. */
export const consulStartBlockerFile = {
  name: "raft/raft.db/README",
  text: "This is Proconsul's log. Before you start Consul here, run consul migrate back.\n",
} as const;

/** A move that was given up may have used this many terms, and still ranks below the next one. */
const termStep = 1024;

/**
 * The term at which the servers continue after a move with this snapshot. A server that was down
 * may start on an earlier log, which must lose every election. That log may also be of a move that
 * was given up, whose snapshot had about the same term, but a lower index.
 */
export function termAfterMove({ term, index }: { readonly term: number; readonly index: number }): number {
  return term + index * termStep;
}

/** `consul migrate undo` leaves the record of a move back here, in the log that it has given up. */
export const undoneMoveBackPath = "raft.undone-consul/migrate.json";

/**
 * The lowest term in which a server continues after it has given up the move back with this record.
 * A server that missed the undo still has Consul's log of that move, and the snapshot of the next
 * move back must outrank it. 0 for a record of 1.0.0-rc.1, and for one that is corrupt.
 */
export function termAfterUndo(record: string): number {
  try {
    const term: unknown = JSON.parse(record).start.term;
    return typeof term === "number" && Number.isSafeInteger(term) ? term + termStep : 0;
  } catch {
    return 0;
  }
}
