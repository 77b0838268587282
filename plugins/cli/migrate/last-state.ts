/**
 * Decides whether a snapshot has every acknowledged write that a stopped server knows of.
 *
 * An acknowledged write is in the logs of a majority. So a snapshot is the cluster's last state if
 * every server passes this check. A log does not say which of its last entries were acknowledged,
 * and each counts as such, unless the snapshot has the last leader's commit index (save.ts).
 */
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { type ConsulOrProconsul, type Disk, findNewestSnapshot, readLogEntries } from "./logs.ts";

/** Returns what `folder` has beyond the snapshot, as a phrase, or undefined if nothing. */
export async function findWriteAfterSnapshot(
  disk: Disk,
  folder: string,
  program: ConsulOrProconsul,
  meta: ArchiveMeta,
): Promise<string | undefined> {
  // Proconsul's log has indexes of its own. Consul's continues with those of the state.
  const after = program === "Consul" ? meta.index : (meta.logIndex ?? 0);
  const snapshot = await findNewestSnapshot(disk, folder);
  if (snapshot !== undefined && snapshot.index > after) return `a newer snapshot (${snapshot.name})`;
  const savedBy: ConsulOrProconsul = meta.release === undefined ? "Consul" : "Proconsul";
  const lastCommit = savedBy === program ? meta.lastCommit : undefined;
  const servers = new Set(meta.servers.map(({ id }) => id));
  // A server of Consul that has a file with a higher index than the others' skips entries of their
  // new log after a restart. So no majority may accept a file if there can be a later one.
  const countsEveryEntry = program === "Proconsul" && meta.servers.filter(({ voter }) => voter).length > 1;
  let first: number | undefined;
  for await (const { index, term, effect } of readLogEntries(disk, program, { folder, after })) {
    // A server repeats the registrations of its own node when it starts.
    const isRepeated = effect.kind === "register" && servers.has(effect.id) && effect.values.length === 0;
    if (countsEveryEntry || (effect.kind !== "none" && !isRepeated)) first ??= index;
    if (first === undefined) continue;
    // The leader of a later term commits all entries that it finds in its log.
    if (lastCommit === undefined || first <= lastCommit.index || term > lastCommit.term)
      return `a write at index ${first}, but the snapshot ends at index ${after}`;
  }
  return undefined;
}
