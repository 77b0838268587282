/**
 * Keeps many waiting callers. Each waits for an answer about an entry until the answer arrives, its
 * deadline passes, or it is cancelled, whichever comes first.
 *
 *   add(entry, terms) ──► promise ◄── free(waiter), then waiter.resolve(answer)
 *        │                        ◄── rejectAll(entry, error)
 *        │                        ◄── terms.cancel
 *        └─ the waiter is in entry.waiters and in the heap of deadlines: always in both or in neither
 *
 * The owner of the entries decides when an entry has an answer, and how waiters end whose deadline
 * has passed.
 */
import type { Clock } from "../ports/clock.ts";
import { type Cancel, cancelledError } from "../types/cancel.ts";
import { AgentError } from "../types/errors.ts";
import type { Millis } from "../types/ids.ts";
import { type Deadline, Deadlines } from "./deadlines.ts";

/**
 * How many callers may wait at the same time by default. Each of them needs a few hundred bytes.
 */
const waitersMaxDefault = 200_000;

export interface WaitOptions {
  /** On the monotonic clock. */
  readonly deadline: Millis;
  readonly cancel: Cancel | undefined;
}

export interface Waiter<Entry, Wanted extends WaitOptions, Answer> extends Deadline {
  readonly entry: Entry;
  readonly terms: Wanted;
  readonly resolve: (answer: Answer | Promise<Answer>) => void;
  readonly reject: (error: unknown) => void;
  readonly onAbort: () => void;
}

/** An entry that callers can wait for. */
export interface Awaited<Entry, Wanted extends WaitOptions, Answer> {
  readonly waiters: Set<Waiter<Entry, Wanted, Answer>>;
}

export interface WaitersOptions<Entry> {
  readonly clock: Clock;
  /** Default: 200,000. */
  readonly waitersMax?: number | undefined;
  /**
   * Called when a deadline has passed. Must free waiters that {@link Waiters.late} returns. If it
   * leaves some, it is called again soon.
   */
  readonly onDue: (now: Millis) => void;
  /** Called after a waiter was cancelled. It may have been the last one of this entry. */
  readonly onCancelled: (entry: Entry) => void;
}

export class Waiters<Entry extends Awaited<Entry, Wanted, Answer>, Wanted extends WaitOptions, Answer> {
  readonly #max: number;
  readonly #deadlines: Deadlines<Waiter<Entry, Wanted, Answer>>;
  readonly #onCancelled: (entry: Entry) => void;

  constructor({ clock, waitersMax = waitersMaxDefault, onDue, onCancelled }: WaitersOptions<Entry>) {
    this.#max = waitersMax;
    this.#deadlines = new Deadlines(clock, onDue);
    this.#onCancelled = onCancelled;
  }

  get size(): number {
    return this.#deadlines.size;
  }

  /** Returns an error if a new caller may not wait: `cancelled` or `rate-limited`. */
  refusal(cancel: Cancel | undefined): AgentError | undefined {
    if (cancel?.aborted === true) return cancelledError();
    if (this.size < this.#max) return undefined;
    return new AgentError("rate-limited", { message: `Cannot wait: ${this.#max} blocking queries are waiting already` });
  }

  /**
   * Waits for an answer. The caller must have checked {@link refusal} before. Rejects with
   * `cancelled`, or with an error of the owner's.
   */
  add(entry: Entry, terms: Wanted): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.free(waiter);
        this.#onCancelled(entry);
        reject(cancelledError());
      };
      const waiter = { entry, terms, deadline: terms.deadline, resolve, reject, onAbort, heapAt: -1 };
      entry.waiters.add(waiter);
      this.#deadlines.add(waiter);
      terms.cancel?.addEventListener("abort", onAbort);
    });
  }

  /** Removes a waiter. The caller must then resolve or reject it. */
  free(waiter: Waiter<Entry, Wanted, Answer>): void {
    waiter.entry.waiters.delete(waiter);
    this.#deadlines.remove(waiter);
    waiter.terms.cancel?.removeEventListener("abort", waiter.onAbort);
  }

  rejectAll(entry: Entry, error: unknown): void {
    for (const waiter of entry.waiters) {
      this.free(waiter);
      waiter.reject(error);
    }
  }

  /** Returns the waiter with the earliest deadline, if that deadline has passed at `now`. */
  late(now: Millis): Waiter<Entry, Wanted, Answer> | undefined {
    return this.#deadlines.late(now);
  }

  /** Cancels the timer. */
  stop(): void {
    this.#deadlines.stop();
  }
}
