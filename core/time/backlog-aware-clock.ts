import { backlogSince } from "../limits/scheduler.ts";
import { type Clock, missedDeadlineCutoff, pauseAwareClock, runSoon } from "../ports/clock.ts";
import type { Millis } from "../types/ids.ts";

/** A backlog delays a timer by at most this time, so that a flood cannot suspend expiry. */
export const backlogDelayMax: Millis = 10_000;
const pollInterval: Millis = 20;

/**
 * Returns a pause-aware clock for TTLs. Its timers also wait for the requests that arrived before
 * their deadline and are still in the scheduler's queues, because one of them may be a renewal.
 */
export function backlogAwareClock(clock: Clock): Clock {
  const wrapped = pauseAwareClock(clock);
  const handledUntil = (): Millis => Math.max(backlogSince(clock), clock.monotonic() - backlogDelayMax);

  return {
    wrapped,
    monotonic: () => clock.monotonic(),
    wall: () => clock.wall(),
    soon: (fire) => runSoon(clock, fire),
    readUntil: () => Math.min(missedDeadlineCutoff(wrapped), handledUntil()),
    after(delay, fire) {
      const deadline = clock.monotonic() + delay;
      const fireIfHandled = (): void => {
        if (handledUntil() >= deadline) fire();
        else timer = clock.after(pollInterval, fireIfHandled);
      };
      let timer = wrapped.after(delay, fireIfHandled);
      return { cancel: () => timer.cancel() };
    },
  };
}
