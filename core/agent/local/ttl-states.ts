/**
 * Writes the states of TTL checks, so that a restart finds them.
 *
 * An update takes effect at once, whatever the disk does. Its answer waits for the write if the
 * status or the output is new, or if the last write has failed. Any other heartbeat only moves the
 * end of the TTL, and does not wait. Each check has at most one write in the queue.
 *
 * If heartbeats are frequent, the file gets a later end than the true one, so that the next ones
 * need no write. A stopping agent writes the true end. After a crash, the state of a silent check
 * is accepted for at most `leadMax`, or one TTL if that is shorter, beyond its true end.
 */
import type { EpochMillis, Millis } from "../../base/types/ids.ts";
import type { GroupCommit } from "./group-commit.ts";

const leadMax: Millis = 60_000;

interface TtlUpdate {
  readonly status: string;
  readonly output: string;
  readonly ttl: Millis;
}

interface TtlState extends Omit<TtlUpdate, "ttl"> {
  /** The end of the TTL in the file. */
  expires: EpochMillis;
  /** The end of the TTL, as of the last heartbeat. */
  trueEnd: EpochMillis;
  /** The write that has not begun yet. It takes the latest state. */
  queued: Promise<void> | undefined;
  /** The first write of this status and output that is not known to have failed. */
  readonly written: Promise<void>;
  hasFailed: boolean;
}

export class TtlStateWriter {
  readonly #commits: Pick<GroupCommit, "add">;
  readonly #states = new Map<string, TtlState>();

  constructor(commits: Pick<GroupCommit, "add">) {
    this.#commits = commits;
  }

  save(id: string, { status, output, ttl }: TtlUpdate, now: EpochMillis): void {
    const earlier = this.#states.get(id);
    const isSame = earlier?.status === status && earlier.output === output && !earlier.hasFailed;
    const lead = Math.min(ttl, leadMax);
    const trueEnd = now + ttl;
    // The file can also be too far ahead, if the clock was set back or the TTL was shortened.
    const isFrequent = isSame && Math.abs(trueEnd - earlier.expires) <= lead;
    if (isFrequent && trueEnd <= earlier.expires) {
      earlier.trueEnd = trueEnd;
      return;
    }

    const expires = isFrequent ? trueEnd + lead : trueEnd;
    const queued = earlier?.queued ?? this.#queue(id);
    const written = isSame ? earlier.written : queued;
    this.#states.set(id, { status, output, expires, trueEnd, queued, written, hasFailed: false });
  }

  /** Queues a write for each file whose end is later than the true one. */
  writeTrueEnds(): void {
    for (const [id, state] of this.#states) {
      if (state.expires === state.trueEnd) continue;
      state.expires = state.trueEnd;
      state.queued ??= this.#queue(id);
    }
  }

  /** Resolves when the check's status and output are durable. Rejects with `storage-failed`. */
  async written(id: string): Promise<void> {
    await this.#states.get(id)?.written;
  }

  forget(id: string): void {
    this.#states.delete(id);
  }

  #queue(id: string): Promise<void> {
    const write = this.#commits.add((files) => {
      const state = this.#states.get(id);
      if (state === undefined) return;
      state.queued = undefined;
      files.saveTtlState(id, state.status, state.output, state.expires);
    });
    write.catch(() => {
      const state = this.#states.get(id);
      if (state !== undefined) state.hasFailed = true;
    });
    return write;
  }
}
