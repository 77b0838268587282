/**
 * A clock for timeouts that detect the failure of others. It does not count the time for which this
 * process was paused, because nobody could be heard then.
 *
 *   real time       0 ──── 5 ▓▓▓▓ stopped, starved, or busy with one thing ▓▓▓▓ 25 ──── 30
 *   this clock      0 ──── 5 ···················································· 5 ──── 10
 *
 * After a pause, timers fire before the sockets are read. Without this clock, a server would
 * end sessions whose renewals have arrived in time, and suspect members whose answers are waiting.
 *
 * The clock must not prove to others that time has passed or not passed: a leader's lease has to
 * end in real time.
 */
import type { Clock, Timer } from "../ports/clock.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";

/** While anybody waits, the clock samples the time this often. */
const lookInterval: Millis = 250;
/** A timer that fires so late shows a pause, and not just a busy moment. */
const pauseMin: Millis = 150;
/** After a pause, what has arrived meanwhile has to be read and handled. */
const readingTime: Millis = 500;

export class PauseAwareClock implements Clock {
  readonly #clock: Clock;
  /** The time that does not count. */
  #deaf: Millis = 0;
  /** When this process was last known to run. */
  #seen: Millis;
  #waiting = 0;
  #look: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#seen = clock.monotonic();
  }

  monotonic(): Millis {
    const now = this.#clock.monotonic();
    const silent = now - this.#seen - lookInterval;
    this.#seen = now;
    // Without a timer there is no telling why the clock was not asked.
    if (this.#look !== undefined && silent > pauseMin) this.#deaf += silent + lookInterval + readingTime;
    return now - this.#deaf;
  }

  wall(): EpochMillis {
    return this.#clock.wall();
  }

  after(delay: Millis, fire: () => void): Timer {
    const due = this.monotonic() + delay;
    let timer: Timer;
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      if (--this.#waiting > 0) return;
      this.#look?.cancel();
      this.#look = undefined;
    };
    const arm = (left: Millis): void => {
      timer = this.#clock.after(left, () => {
        const still = due - this.monotonic();
        if (still > 0) {
          arm(still);
          return;
        }
        end();
        fire();
      });
    };
    if (++this.#waiting === 1) this.#lookLater();
    arm(delay);
    return {
      cancel: () => {
        timer.cancel();
        end();
      },
    };
  }

  soon(fire: () => void): void {
    if (this.#clock.soon !== undefined) this.#clock.soon(fire);
    else void Promise.resolve().then(fire);
  }

  #lookLater(): void {
    this.#look = this.#clock.after(lookInterval, () => {
      this.monotonic();
      this.#lookLater();
    });
  }
}
