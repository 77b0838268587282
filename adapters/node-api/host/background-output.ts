/**
 * Standard output and standard error of a process that must go on, whatever the readers do: a
 * terminal after Ctrl-S, a stuck log driver, a full disk.
 *
 *   text ──► LineQueue (bounded) ──► as much as the sink takes now ──► try again a little later
 */

import { Backoff, type BackoffRange } from "../../../core/limits/backoff.ts";
import { type DequeuedLines, LineQueue } from "../../../core/limits/line-queue.ts";
import { RateLimit } from "../../../core/limits/rate-limit.ts";
import type { Clock, Timer } from "../../../core/ports/clock.ts";
import { type Bytes, emptyBytes, utf8 } from "../../../core/types/bytes.ts";
import type { Millis } from "../../../core/types/ids.ts";

/** Where output goes. */
export interface OutputSink {
  /**
   * Returns how many bytes were taken; 0 if the reader takes none now. Returns a promise if a
   * thread of its own does the writing. Throws or rejects if there is no reader, or no space.
   */
  write(bytes: Bytes): number | Promise<number>;
}

/** Most UTF-16 units of text that wait for a reader. */
const waitingCharactersMax = 4 * 1024 * 1024;

/**
 * So many texts a second are written at once. Further ones are gathered for a moment, because a
 * write for each line would take as long as the request that it logs.
 */
const atOncePerSecondMax = 200;
/** The lines of this time fit into a pipe, even if an agent logs as fast as it can answer. */
const gatheringTime: Millis = 3;

/** A reader that takes nothing is tried again after the first delay, then ever later. */
const retryDelays: BackoffRange = { min: 10, max: 200 };

/** At the end of the process, a reader that has taken nothing for this long gets nothing more. */
const stuckAfter: Millis = 1_000;

export class BackgroundOutput {
  readonly #clock: Clock;
  readonly #sink: OutputSink;
  readonly #waiting: LineQueue;
  readonly #atOnce: RateLimit;
  #gathering: Timer | undefined;
  /** The text that is being written, and its bytes that the sink has not taken yet. */
  #current: DequeuedLines | undefined;
  #rest: Bytes = emptyBytes;
  readonly #backoff = new Backoff(retryDelays);
  #bytesTaken = 0;
  #whenIdle: (() => void)[] = [];
  #inThread = false;
  #isStuck = false;

  constructor(clock: Clock, sink: OutputSink, missing: (lines: number) => string) {
    this.#clock = clock;
    this.#sink = sink;
    this.#atOnce = new RateLimit(atOncePerSecondMax, clock.monotonic());
    this.#waiting = new LineQueue(waitingCharactersMax, missing);
  }

  /** Takes whole lines, with their line breaks. Returns at once. Never throws. */
  write(text: string): void {
    // The sink would take 0 bytes of it, which looks like a reader that is behind.
    if (text === "") return;
    this.#waiting.add(text);
    if (this.#current !== undefined || this.#gathering !== undefined) return;
    if (this.#atOnce.take(this.#clock.monotonic(), atOncePerSecondMax, atOncePerSecondMax)) this.#drain();
    else this.#gathering = this.#clock.after(gatheringTime, () => this.#drain());
  }

  /** Resolves when everything was written, or when the reader has been blocked for a second. */
  async written(): Promise<void> {
    if (this.#gathering !== undefined) this.#drain();
    for (let before = -1; this.#current !== undefined && before !== this.#bytesTaken; ) {
      before = this.#bytesTaken;
      await new Promise<void>((resolve) => {
        const timer = this.#clock.after(stuckAfter, resolve);
        this.#whenIdle.push(() => {
          timer.cancel();
          resolve();
        });
      });
    }
    this.#isStuck = this.#current !== undefined;
  }

  /**
   * Whether a thread is still writing what {@link written} has given up. Nothing can stop that
   * thread.
   */
  get isStuck(): boolean {
    return this.#isStuck && this.#inThread;
  }

  /** Writes what the sink takes at once: the last moment of a process that ends unexpectedly. */
  flushNow(): void {
    if (!this.#inThread) this.#drain();
  }

  #drain(): void {
    this.#gathering?.cancel();
    this.#gathering = undefined;
    while (this.#writeSome());
  }

  /** Returns whether the sink may take more at once. */
  #writeSome(): boolean {
    if (this.#current === undefined && !this.#next()) {
      this.#idle();
      return false;
    }
    try {
      const taken = this.#sink.write(this.#rest);
      if (typeof taken !== "number") this.#wait(taken);
      else if (taken === 0) this.#retryLater();
      else this.#took(taken);
      return typeof taken === "number" && taken > 0;
    } catch {
      this.#fail();
      return false;
    }
  }

  #next(): boolean {
    this.#current = this.#waiting.take();
    if (this.#current !== undefined) this.#rest = utf8(this.#current.lines.join(""));
    return this.#current !== undefined;
  }

  #took(bytes: number): void {
    this.#bytesTaken += bytes;
    this.#backoff.reset();
    this.#rest = this.#rest.subarray(bytes);
    if (this.#rest.length === 0) this.#current = undefined;
  }

  #wait(taken: Promise<number>): void {
    this.#inThread = true;
    taken.then(
      (bytes) => {
        this.#inThread = false;
        this.#took(bytes);
        this.#drain();
      },
      () => {
        this.#inThread = false;
        this.#fail();
      },
    );
  }

  #retryLater(): void {
    this.#clock.after(this.#backoff.next(), () => this.#drain());
  }

  /** The next text tries again. */
  #fail(): void {
    if (this.#current !== undefined) this.#waiting.lose(this.#current);
    this.#current = undefined;
    this.#idle();
  }

  #idle(): void {
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}
