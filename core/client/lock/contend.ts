/** Waits until a lock or a slot is acquired. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pause } from "../../ports/clock.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type LockAgent, type LockEntry, lockRetryInterval, type ReadResult, retry } from "./agent.ts";
import { ContentionBackoff } from "./backoff.ts";
import type { Lease } from "./lease.ts";
import { type Lockable, readWait, responseTimeout } from "./lockable.ts";
import { pollInterval } from "./poller.ts";
import type { LockPool } from "./pool.ts";

/** A waiter without a blocking query tries again after this time, because a holder may be dead. */
const polledWait: Millis = 15_000;

export interface Contest {
  readonly agent: LockAgent;
  readonly pool: LockPool;
  readonly lockable: Lockable;
  readonly lease: Lease;
  readonly stop: Cancel;
  readonly deadline: Millis;
  onContended(): void;
}

export interface Acquisition {
  readonly entries: readonly LockEntry[];
  readonly fence: number;
}

/** Resolves with undefined after `stop`, the deadline or the end of the lease. */
export async function contend(contest: Contest): Promise<Acquisition | undefined> {
  const { agent, lockable, lease, stop, deadline, onContended } = contest;
  const waiting = new CancelSource();
  const detachers = [stop, lease.ended].map((cancel) => abortWith(cancel, waiting));
  /** The state whose change the next read awaits. */
  let awaited: Waiting | undefined;
  const backoff = new ContentionBackoff(lease.id);

  async function readAndAttempt() {
    // The read after a failure does not wait: the cluster may have restarted, with lower indexes.
    const before = awaited;
    awaited = undefined;
    const start = agent.clock.monotonic();
    const read = await readAfterChange(contest, before, waiting);
    if (before === undefined) backoff.latency = agent.clock.monotonic() - start;

    // An attempt that is cut off may still arrive, and a shared session would then keep the key.
    const result = await lockable.attempt(read.entries, lease.isShared ? undefined : waiting);
    const hasNewHolder = before !== undefined && holdersIn(before.read) !== holdersIn(read);
    return { read, result, hasLostRace: result === "outdated" || (result === "taken" && hasNewHolder) };
  }

  try {
    for (;;) {
      const outcome = await retry(agent, readAndAttempt, { stop: waiting, deadline, mayRetry: agent.isTemporary });
      lease.verify();
      if (outcome === undefined || waiting.aborted) return undefined;

      const { read, result, hasLostRace } = outcome;
      if (typeof result !== "string") return { entries: result, fence: fenceOf(result, read) };

      const left = Math.max(deadline - agent.clock.monotonic(), 0);
      if (result !== "outdated") {
        onContended();
        if (left === 0) return undefined;
      }

      const delay = hasLostRace ? backoff.lose() : 0;
      if (result === "taken" && !hasLostRace) backoff.calm();
      if (delay > 0) await pause(agent.clock, Math.min(delay, left), waiting);
      else if (result !== "outdated") awaited = { read, isDelayed: result === "delayed", left };
    }
  } finally {
    for (const detach of detachers) detach();
  }
}

interface Waiting {
  readonly read: ReadResult;
  /** The lock may become free without a change. */
  readonly isDelayed: boolean;
  /** The time until the deadline. */
  readonly left: Millis;
}

async function readAfterChange({ pool, lockable }: Contest, awaited: Waiting | undefined, cancel: Cancel): Promise<ReadResult> {
  const limits = { timeout: responseTimeout, cancel, isBackground: awaited !== undefined };
  if (awaited === undefined) return lockable.read({ blocking: {}, ...limits });

  const { read, isDelayed, left } = awaited;
  if (pool.waiterQueries.isFull) {
    await pool.poller.waitForChange(read.entries, Math.min(left, isDelayed ? pollInterval : polledWait), cancel);
    return lockable.read({ blocking: {}, ...limits });
  }

  const wait = Math.min(left, isDelayed ? lockRetryInterval : readWait);
  const blocking = { index: read.index, wait: `${Math.ceil(wait)}ms` };
  return pool.waiterQueries.run(() => lockable.read({ blocking, ...limits }), cancel);
}

/**
 * The index of the acquisition is greater for each later holder. The offset keeps it so in a
 * cluster that was rebuilt from an older snapshot.
 */
function fenceOf(acquired: readonly LockEntry[], { fenceOffset }: ReadResult): number {
  if (acquired.length === 0) throw new Error("the response to the acquisition has no keys");
  return Math.max(...acquired.map(({ index }) => index)) + fenceOffset;
}

function holdersIn({ entries }: ReadResult): string {
  return entries.map(({ session, text }) => session ?? text).join();
}
