import type { Cancel } from "../types/cancel.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";
import type { TimeZone } from "../values/time-zone.ts";

/** A pending callback of a {@link Clock}. */
export interface Timer {
  /** Keeps `fire` from being called. Harmless when it was called already. */
  cancel(): void;
}

/** Time and timers, in milliseconds. Tests and simulations replace it with virtual time. */
export interface Clock {
  /** Never goes back. Its origin is unknown, so only differences are meaningful. */
  monotonic(): Millis;
  /** The wall-clock time, which may jump. For people and for records, never for timeouts. */
  wall(): EpochMillis;
  /** The machine's time zone, for times that people read. Left out: UTC. */
  readonly zone?: TimeZone;
  /**
   * Calls `fire` once, no earlier than `delay` from now. Delays beyond 2^31 ms work, too. A
   * negative delay stands for a deadline that has passed.
   */
  after(delay: Millis, fire: () => void): Timer;
  /**
   * A clock whose timers wait after a pause of this process, until it has read its sockets
   * (core/time/pause-aware-clock.ts). Left out: no timer waits.
   */
  readonly pauseAware?: Clock;
  /**
   * Only in a pause-aware clock: the monotonic time up to which this process has had the chance to
   * read all that has arrived. It never goes back, and is the present except shortly after a pause.
   */
  readUntil?(): Millis;
  /**
   * Calls `fire` once, after everything that is ready now has run, but without waiting for anything
   * else. So the work of many requests that arrived together can be done together. Repeated calls
   * do not keep sockets from being read. Without this method, microtasks are used.
   */
  soon?(fire: () => void): void;
}

/** The clock by which a silence of others is judged. */
export function pauseAwareClock(clock: Clock): Clock {
  return clock.pauseAware ?? clock;
}

/** The latest deadline that may count as missed. For owners of one timer for many deadlines. */
export function missedDeadlineCutoff(clock: Clock): Millis {
  return clock.readUntil?.() ?? clock.monotonic();
}

/** Calls `fire` through {@link Clock.soon}, or in a microtask when the clock does not have it. */
export function runSoon(clock: Clock, fire: () => void): void {
  if (clock.soon !== undefined) clock.soon(fire);
  else runInMicrotask(fire);
}

/**
 * Calls `fire` in a microtask: after the code that runs now, but before anything else that is
 * ready.
 */
export function runInMicrotask(fire: () => void): void {
  void Promise.resolve().then(fire);
}

/** Resolves after `delay`, or as soon as `cancel` is aborted. */
export function pause(clock: Pick<Clock, "after">, delay: Millis, cancel?: Cancel): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      cancel?.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.after(delay, end);
    cancel?.addEventListener("abort", end);
    if (cancel?.aborted) end();
  });
}
