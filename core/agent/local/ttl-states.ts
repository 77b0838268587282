/**
 * Writes the states of TTL checks, so that a restart finds them.
 *
 * An update takes effect at once, whatever the disk does. Its answer waits for the write if the
 * status or the output is new, or if the last write has failed. Any other heartbeat only moves the
 * end of the TTL, and does not wait. Each check has at most one write in the queue.
 *
 * If heartbeats are frequent, the file gets a later end than the true one, so that the next ones
 * need no write. A restart therefore never finds the state of a healthy check expired, and accepts
 * that of a silent check for at most `leadMax`, or one TTL if that is shorter, beyond its true end.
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
  readonly expires: EpochMillis;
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
    let expires = now + ttl;
    // The file can also be too far ahead, if the clock was set back or the TTL was shortened.
    if (isSame && Math.abs(expires - earlier.expires) <= lead) {
      if (expires <= earlier.expires) return;
      expires += lead;
    }

    const queued = earlier?.queued ?? this.#queue(id);
    this.#states.set(id, { status, output, expires, queued, written: isSame ? earlier.written : queued, hasFailed: false });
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
