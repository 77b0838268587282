/**
 * Splits long work into short turns of the event loop, so that it does not block other work.
 *
 *   work ──steps──► a turn ──over──► everything else that is ready ──► the next turn …
 *
 * The work itself says where it can pause (core/limits/steps.ts), and all limits are in
 * core/limits/work-limits.ts.
 */

import { type Clock, runSoon } from "../ports/clock.ts";
import type { Millis } from "../types/ids.ts";
import type { Bytes } from "../values/bytes.ts";
import { FairQueue } from "./fair-queue.ts";
import type { Steps } from "./steps.ts";
import { turnMax } from "./work-limits.ts";

export class Turns {
  readonly #clock: Clock;
  #end: Millis;

  /** The first turn begins now. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#end = clock.monotonic() + turnMax;
  }

  /** Whether the current turn has lasted long enough. */
  get over(): boolean {
    return this.#clock.monotonic() >= this.#end;
  }

  /** Lets all other work that is ready run, then begins the next turn. */
  async next(): Promise<void> {
    await new Promise<void>((resolve) => runSoon(this.#clock, resolve));
    this.#end = this.#clock.monotonic() + turnMax;
  }
}

/**
 * Runs `steps` in turns and returns their result. Calls `between` at the beginning of every turn
 * but the first; an error that it throws ends the work.
 */
export async function inTurns<Result>(clock: Clock, steps: Steps<Result>, between: () => void = () => {}): Promise<Result> {
  const turns = new Turns(clock);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) {
    if (!turns.over) continue;
    await turns.next();
    between();
  }
  return step.value;
}

/** A consumer decodes or compresses this many bytes in about one turn. */
const pieceBytesMax = 64 * 1024;

/**
 * Passes on `content` in short pieces, and lets other work run whenever its producer and its
 * consumer have used up a turn. An `await` alone does not do that: a stream whose data is ready,
 * such as Bun's decompression, runs to its end in microtasks.
 */
export async function* piecesInTurns(clock: Clock, content: Iterable<Bytes> | AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
  const turns = new Turns(clock);
  for await (const piece of content)
    for (let at = 0; at < piece.length; at += pieceBytesMax) {
      yield piece.subarray(at, at + pieceBytesMax);
      if (turns.over) await turns.next();
    }
}

/**
 * Turns that are shared by many tasks, such as the connections of a port. When a turn is over,
 * tasks with more work wait. Their sources, such as IP addresses, are served round robin, and the
 * tasks of one source resume in arrival order.
 */
export class SharedTurns {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<() => void>();
  #end: Millis = 0;
  #isPlanned = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the current turn has lasted long enough. */
  get over(): boolean {
    return this.#clock.monotonic() >= this.#end;
  }

  /** Lets all other work that is ready run first. */
  next(source = ""): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add(source, resolve);
      this.#plan();
    });
  }

  /** Returns these turns bound to `source`, for work that does not know its own source. */
  of(source: string): Pick<Turns, "over" | "next"> {
    const shared = this;
    return {
      get over() {
        return shared.over;
      },
      next: () => this.next(source),
    };
  }

  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    runSoon(this.#clock, () => void this.#goOn());
  }

  async #goOn(): Promise<void> {
    this.#end = this.#clock.monotonic() + turnMax;
    while (this.#waiting.size > 0) {
      this.#waiting.shift()?.();
      await undefined; // The one that was called begins its work now.
      if (this.over) break;
    }
    this.#isPlanned = false;
    if (this.#waiting.size > 0) this.#plan();
  }
}

/**
 * Runs work in arrival order: immediately while that takes no longer than a turn, and then in
 * further turns.
 */
export class SerialQueue {
  readonly #clock: Clock;
  readonly #waitingMax: number;
  readonly #waiting: Steps<void>[] = [];
  /** Shared by all work that arrives before the event loop runs again. */
  #turn: Turns | undefined;

  constructor(clock: Clock, waitingMax: number) {
    this.#clock = clock;
    this.#waitingMax = waitingMax;
  }

  /** `steps` must not throw. Returns false, and drops the work, if the queue is full. */
  add(steps: Steps<void>): boolean {
    if (this.#waiting.length >= this.#waitingMax) return false;
    this.#waiting.push(steps);
    if (this.#waiting.length === 1) this.#work();
    return true;
  }

  /**
   * Like `add`, for steps that have a result or may throw. Returns undefined if the queue is full.
   */
  run<Result>(steps: Steps<Result>): Promise<Result> | undefined {
    if (this.#waiting.length >= this.#waitingMax) return undefined;
    return new Promise((resolve, reject) => {
      function* settle(): Steps<void> {
        try {
          resolve(yield* steps);
        } catch (error) {
          reject(error);
        }
      }
      this.add(settle());
    });
  }

  #work(): void {
    if (this.#turn === undefined) {
      this.#turn = new Turns(this.#clock);
      runSoon(this.#clock, () => {
        this.#turn = undefined;
        if (this.#waiting.length > 0) this.#work();
      });
    }
    for (let first = this.#waiting[0]; first !== undefined && !this.#turn.over; first = this.#waiting[0])
      if (first.next().done === true) this.#waiting.shift();
  }
}
