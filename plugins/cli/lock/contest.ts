/**
 * The common part of what `consul lock` can compete for: a lock (lock.ts), or one slot of a
 * semaphore (semaphore.ts).
 */
import { type Clock, pause } from "../../../core/ports/clock.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { type Api, ApiError } from "../api/api.ts";
import type { LockSession } from "./session.ts";

export interface Lockable {
  /**
   * Waits until the lock or slot is acquired. Resolves with undefined if the time is up or `stop`
   * was aborted. Rejects if something fails.
   */
  acquire(stop: Cancel): Promise<Held | undefined>;
  release(): Promise<void>;
  /** Removes the keys in the KV store, unless others are using them. */
  cleanUp(): Promise<"removed" | "in use">;
}

export interface Held {
  /**
   * Resolves when the lock is lost, or when no agent can confirm that it is still held. Never
   * rejects.
   */
  readonly lost: Promise<void>;
}

export interface ContestOptions {
  readonly api: Api;
  readonly clock: Clock;
  readonly session: LockSession;
  /** 0 means no time limit. */
  readonly timeout: Millis;
  /** How often a failing agent is asked again whether the lock is still held. */
  readonly monitorRetries: number;
}

/** The longest time for one blocking read while waiting for the lock. */
const readWait: Millis = 15_000;
const retryPause: Millis = 1_000;

/** How long the next blocking read may take. Undefined when the whole time is up. */
export function nextWait({ clock, timeout }: ContestOptions, begun: Millis, attempt: number): Millis | undefined {
  if (timeout === 0 || attempt === 0) return timeout === 0 ? readWait : timeout;
  const left = timeout - (clock.monotonic() - begun);
  return left < 0 ? undefined : Math.max(1, Math.trunc(left));
}

/**
 * Reads repeatedly until the lock is no longer held, or until `stop` is aborted. If the agent fails
 * for a short time, the read is repeated up to `monitorRetries` times. Each success resets this
 * count.
 */
export async function untilLost(
  { clock, monitorRetries }: ContestOptions,
  stop: Cancel,
  read: (index: string) => Promise<{ readonly held: boolean; readonly index: string }>,
): Promise<void> {
  let retries = monitorRetries;
  let index = "0";
  while (!stop.aborted) {
    try {
      const seen = await read(index);
      if (!seen.held) return;
      retries = monitorRetries;
      index = seen.index;
    } catch (error) {
      const passing = error instanceof ApiError && (error.status === undefined || error.status >= 500);
      if (!passing || retries === 0 || stop.aborted) return;
      retries--;
      index = "0";
      await pause(clock, retryPause, stop);
    }
  }
}
