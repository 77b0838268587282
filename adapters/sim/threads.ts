/** `Threads` in virtual time. All run in the caller's thread, and a message takes a timer of 0. */
import type { Clock } from "../../core/ports/clock.ts";
import type { Channel, Thread, Threads } from "../../core/ports/threads.ts";
import { assert, messageOf } from "../../core/types/errors.ts";

/** Enough for the largest `read_threads`. */
const cores = 65;

export interface SimThreads extends Threads {
  /** Holds back the messages of a thread in both directions, and the timers of its own clock. */
  pause(slot: number): void;
  resume(slot: number): void;
  kill(slot: number): void;
}

/**
 * The program of a thread. It returns a function that gives up what the thread holds, which is
 * called at the thread's end. The timers of `clock` pause and end with the thread.
 */
type Program = (channel: Channel, slot: number, clock: Clock) => () => void;

export function simThreads(clock: Clock, run: Program): SimThreads {
  const threads = new Map<number, SimThread>();
  return {
    cores,
    memory: (bytes) => new SharedArrayBuffer(bytes),
    start(slot) {
      assert(threads.get(slot)?.hasEnded !== false, `slot ${slot} is free`);
      const thread = new SimThread(clock, run, slot);
      threads.set(slot, thread);
      return thread;
    },
    pause: (slot) => threads.get(slot)?.pause(),
    resume: (slot) => threads.get(slot)?.resume(),
    kill: (slot) => threads.get(slot)?.finish("it was killed"),
  };
}

class SimThread implements Thread {
  readonly ended: Promise<string>;
  hasEnded = false;
  readonly #clock: Clock;
  /** Messages and timers that are due, oldest first. */
  readonly #due: (() => void)[] = [];
  #isPaused = false;
  #resolveEnded: ((reason: string) => void) | undefined;
  #release: (() => void) | undefined;
  #receiveInside: ((message: unknown) => void) | undefined;
  #receiveOutside: ((message: unknown) => void) | undefined;

  constructor(clock: Clock, run: Program, slot: number) {
    this.#clock = clock;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    const channel: Channel = {
      send: (message) => {
        const clone = structuredClone(message);
        this.#enqueue(() => this.#receiveOutside?.(clone));
      },
      onMessage: (receive) => {
        this.#receiveInside = receive;
      },
    };
    this.#inside(() => {
      this.#release = run(channel, slot, this.#ownClock());
    });
  }

  send(message: unknown): void {
    const clone = structuredClone(message);
    this.#inside(() => this.#receiveInside?.(clone));
  }

  onMessage(receive: (message: unknown) => void): void {
    this.#receiveOutside = receive;
  }

  async end(): Promise<void> {
    this.finish("it was ended");
    await this.ended;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    for (const _ of this.#due) this.#stepSoon();
  }

  finish(reason: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#due.length = 0;
    this.#release?.();
    this.#resolveEnded?.(reason);
  }

  #ownClock(): Clock {
    return {
      monotonic: () => this.#clock.monotonic(),
      wall: () => this.#clock.wall(),
      after: (delay, fire) => {
        let pending: (() => void) | undefined = fire;
        const timer = this.#clock.after(delay, () => this.#inside(() => pending?.()));
        return {
          cancel() {
            pending = undefined;
            timer.cancel();
          },
        };
      },
    };
  }

  /** Runs code of the thread, which ends if the code throws. */
  #inside(act: () => void): void {
    this.#enqueue(() => {
      try {
        act();
      } catch (error) {
        this.finish(messageOf(error));
      }
    });
  }

  #enqueue(act: () => void): void {
    if (this.hasEnded) return;
    this.#due.push(act);
    this.#stepSoon();
  }

  #stepSoon(): void {
    this.#clock.after(0, () => {
      if (!this.#isPaused) this.#due.shift()?.();
    });
  }
}
