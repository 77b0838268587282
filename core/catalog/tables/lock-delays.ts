/**
 * Keys that cannot be locked yet, because the session that held them ended without releasing them.
 *
 * The time arrives with the commands, from the leader's clock, so that every server comes to the
 * same answer. Consul 1.8 keeps these delays in the leader's memory, and loses them when another
 * server becomes leader.
 */
import { Heap } from "../../structures/heap.ts";
import type { Journal } from "./journal.ts";
import type { LeaderTime } from "../model/records.ts";

/** Longest lock delay of a session in milliseconds, as in Consul 1.8. */
export const lockDelayMax = 60_000;

/** Delays that are forgotten before each command. */
const prunedAtOnceMax = 1000;

interface Delay {
  readonly key: string;
  readonly until: LeaderTime;
  heapAt: number;
}

export class LockDelays {
  readonly #journal: Journal;
  readonly #delays = new Map<string, Delay>();
  readonly #byEnd = new Heap<Delay>(
    (left, right) => left.until < right.until || (left.until === right.until && left.key < right.key),
  );

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  get size(): number {
    return this.#delays.size;
  }

  /**
   * True when `key` cannot be locked yet. If a delay seems to end later than the longest possible
   * one, it is ignored: the clock was set back, or there is a new leader whose clock is behind. The
   * key would otherwise stay blocked for as long as the clocks differ.
   */
  holds(key: string, now: LeaderTime): boolean {
    const until = this.#delays.get(key)?.until ?? 0;
    return until > now && until - now <= lockDelayMax;
  }

  set(key: string, until: LeaderTime): void {
    const before = this.#delays.get(key);
    this.#replace(before, { key, until, heapAt: -1 });
    if (this.#journal.open) {
      this.#journal.record(() =>
        this.#replace(this.#delays.get(key), before === undefined ? undefined : { ...before, heapAt: -1 }),
      );
    }
  }

  /**
   * Forgets some of the delays that have ended. Call this only between commands, because the
   * journal does not record it.
   */
  prune(now: LeaderTime): void {
    for (let pruned = 0; pruned < prunedAtOnceMax; pruned++) {
      const next = this.#byEnd.peek();
      if (next === undefined || next.until > now) return;
      this.#byEnd.pop();
      this.#delays.delete(next.key);
    }
  }

  /** Sorted by key. */
  entries(): [key: string, until: LeaderTime][] {
    const entries = [...this.#delays.values()].map((delay): [string, LeaderTime] => [delay.key, delay.until]);
    return entries.sort(([left], [right]) => (left < right ? -1 : 1));
  }

  #replace(before: Delay | undefined, after: Delay | undefined): void {
    if (before !== undefined) {
      this.#byEnd.remove(before);
      this.#delays.delete(before.key);
    }
    if (after !== undefined) {
      this.#byEnd.push(after);
      this.#delays.set(after.key, after);
    }
  }
}
