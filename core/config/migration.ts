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

/**
 * The term of the snapshot with which Consul's log begins after a move back. It is lower than
 * {@link termAfterMove}, so a server that is prepared late, with whatever file, loses every
 * election against servers that have begun. But it outranks the logs from before the move,
 * including that of a move back which began at the term `givenUpTerm` and was given up.
 */
export function snapshotTermAfterMove(
  meta: { readonly term: number; readonly index: number },
  givenUpTerm: number | undefined,
): number {
  if (givenUpTerm === undefined) return meta.term;
  return Math.min(termAfterMove(meta), Math.max(meta.term, givenUpTerm + termStep - 1));
}
