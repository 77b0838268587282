/**
 * Follows an acquired lock. The lease covers an agent that does not answer.
 *
 * Two queries run side by side. The short one reveals a connection that hangs. The long one still
 * sees the loss of the key while a rate limit rejects new reads, because it was admitted earlier.
 * So a 429 ends the lock only if the long query cannot be started either.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pause } from "../../ports/clock.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type LockAgent, type LockEntry, retryPause } from "./agent.ts";
import { type Lockable, readWait, responseTimeout } from "./lockable.ts";
import type { LockPool } from "./pool.ts";

/** The longest wait that agents allow by default. They add up to a sixteenth to it. */
const longReadWait: Millis = 600_000;
const longResponseTimeout: Millis = longReadWait + longReadWait / 16 + responseTimeout;

/** Most locks of a program are released before this, and so need no query. */
const firstQueryDelay: Millis = 1_000;

interface Monitored {
  readonly agent: LockAgent;
  readonly pool: LockPool;
  readonly lockable: Lockable;
  /** The keys as they were acquired. */
  readonly entries: readonly LockEntry[];
}

export interface MonitorOptions {
  /** How often in a row a failing agent is asked again. */
  readonly retriesMax: number;
  /**
   * Leaves the short query to the pool's poller, and starts the long one only if the pool has room.
   * That spares requests and connections, which matters to a program with many locks.
   */
  readonly polls?: boolean;
  /** Receives a text or an error. */
  onLost(why: unknown): void;
  /** Follows `onLost` if another holds the lock already. */
  onReplaced?(): void;
}

export async function monitor(monitored: Monitored, options: MonitorOptions, stop: Cancel): Promise<void> {
  const { agent, pool, lockable } = monitored;
  const { clock } = agent;
  const { retriesMax, polls, onLost, onReplaced } = options;
  const ended = new CancelSource();
  abortWith(stop, ended);
  let lastEntries = monitored.entries;
  let lastIndex: string | undefined;
  /** The failures of the long query since the last read of either kind that succeeded. */
  let longFailures = 0;

  async function check(wait: Millis): Promise<void> {
    const blocking = wait > 0 && lastIndex !== undefined ? { index: lastIndex, wait: `${wait}ms` } : {};
    const isLong = blocking.wait !== undefined && wait === longReadWait;
    const timeout = isLong ? longResponseTimeout : responseTimeout;
    const limits = { timeout, isLong, isBackground: true, cancel: ended };
    const { entries, index } = await lockable.read({ blocking, consistency: { consistent: "" }, ...limits });
    const status = lockable.statusOf(entries);
    lastEntries = entries;
    lastIndex = index;
    longFailures = 0;

    if (status === "held" || ended.aborted) return;
    onLost("its key or its session was removed");
    if (status !== "replaced") return;
    ended.abort();
    onReplaced?.();
  }

  async function repeatShortQuery(): Promise<void> {
    let failures = 0;
    /** The last query has failed, or there was none. */
    let isUrgent = !polls;
    while (!ended.aborted) {
      if (polls && !isUrgent) await pool.poller.waitForChange(lastEntries, longReadWait, ended);
      if (ended.aborted) return;
      try {
        await check(polls || isUrgent ? 0 : readWait);
        failures = 0;
        isUrgent = false;
      } catch (error) {
        if (ended.aborted) return;
        const isRateLimited = agent.isRateLimited(error);
        if (!isRateLimited) failures++;
        const count = isRateLimited ? longFailures : failures;
        if (!agent.isTemporary(error) || count > retriesMax) onLost(error);
        else agent.report?.(error);
        isUrgent = true;
        await pause(clock, retryPause, ended);
      }
    }
  }

  /** Its failures alone end no lock, because many proxies close a request that waits this long. */
  async function repeatLongQuery(): Promise<void> {
    while (!ended.aborted) {
      try {
        await check(longReadWait);
      } catch {
        longFailures++;
        await pause(clock, retryPause, ended);
      }
    }
  }

  async function startLongQuery(): Promise<void> {
    if (polls) await pause(clock, firstQueryDelay, ended);
    if (!(await pool.holderQueries.enter(ended))) return;
    await repeatLongQuery();
    pool.holderQueries.leave();
  }

  await Promise.all([repeatShortQuery(), startLongQuery()]);
}
