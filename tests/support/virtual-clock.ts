/**
 * A clock that is stopped until it is told to advance. Timers fire in order of their time, then
 * in order of their creation.
 */
import type { Clock, Timer } from "../../core/ports/clock.ts";
import type { Random } from "../../core/ports/random.ts";

interface PendingTimer {
  readonly at: number;
  readonly fire: () => void;
}

export class VirtualClock implements Clock {
  /** A change is a step of the wall clock. */
  wallOffset = 0;
  #now = 0;
  /** In the order of their creation. */
  readonly #timers = new Set<PendingTimer>();

  monotonic(): number {
    return this.#now;
  }

  wall(): number {
    return 1_700_000_000_000 + this.#now + this.wallOffset;
  }

  after(delay: number, fire: () => void): Timer {
    const timer = { at: this.#now + delay, fire };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  get pending(): number {
    return this.#timers.size;
  }

  /** Lets `time` pass as a computation does: no timer fires. */
  skip(time: number): void {
    this.#now += time;
  }

  /** Lets `time` pass. After each timer, the promises that it has settled are handled. */
  async advance(time: number): Promise<void> {
    const until = this.#now + time;
    for (;;) {
      const next = this.#earliestTimer();
      if (next === undefined || next.at > until) break;
      this.#timers.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.fire();
      await settle();
    }
    this.#now = Math.max(this.#now, until);
    await settle();
  }

  #earliestTimer(): PendingTimer | undefined {
    let earliest: PendingTimer | undefined;
    for (const timer of this.#timers) if (earliest === undefined || timer.at < earliest.at) earliest = timer;
    return earliest;
  }
}

/**
 * A virtual clock with an event loop: `soon` runs after the timers that are due. Work takes time by
 * calling `skip`, so a test can keep the thread busy.
 */
export function eventLoopClock(): VirtualClock & Required<Pick<Clock, "soon">> {
  const clock = new VirtualClock();
  return Object.assign(clock, { soon: (fire: () => void) => void clock.after(0, fire) });
}

/** Lets all promises settle that can. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Every number that is drawn lies at this fraction of its range. */
export function constantRandom(fraction = 0): Random {
  const random: Random = { uint32: () => Math.floor(fraction * 4294967296), fork: () => random };
  return random;
}
