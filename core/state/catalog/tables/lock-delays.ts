/**
 * Keys that cannot be locked yet, because the session that held them ended without releasing them.
 *
 * No time is stored, because the clocks of servers cannot be compared. A delay lasts until the
 * leader ends it with a command (core/agent/leader/lock-delays.ts). Consul 1.8 keeps these delays
 * in the leader's memory, and loses them when another server becomes leader.
 */
import type { LogIndex, Millis } from "../../../base/types/ids.ts";
import type { LeaderTime, LockDelay } from "../model/records.ts";
import type { Journal } from "./journal.ts";

/** Longest lock delay of a session in milliseconds, as in Consul 1.8. */
export const lockDelayMax: Millis = 60_000;

export type LockDelayRow = readonly [key: string, index: LogIndex, duration: Millis, expires?: LeaderTime];

export class LockDelays {
  readonly #journal: Journal;
  readonly #keys = new Set<string>();
  /** The keys of each delay, by the index at which it began and by its duration. */
  readonly #delays = new Map<LogIndex, Map<Millis, string[]>>();
  /** Only the keys whose delay began in a log of an early format (../migrations/replay.ts). */
  readonly #expiries = new Map<string, LockDelay & { readonly expires: LeaderTime }>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** True when `key` cannot be locked yet. */
  holds(key: string): boolean {
    return this.#keys.has(key);
  }

  add(key: string, { index, duration: requested }: LockDelay, expires?: LeaderTime): void {
    const duration = Math.min(requested, lockDelayMax);
    if (!(duration > 0) || this.#keys.has(key)) return;
    const byDuration = this.#delays.get(index) ?? new Map<Millis, string[]>();
    const keys = byDuration.get(duration) ?? [];
    this.#delays.set(index, byDuration.set(duration, keys));
    keys.push(key);
    this.#keys.add(key);
    if (expires !== undefined) this.#expiries.set(key, { index, duration, expires });
    if (!this.#journal.open) return;
    this.#journal.record(() => {
      if (keys.length === 1) this.end({ index, duration });
      else this.#keys.delete(keys.pop() as string);
    });
  }

  /** Frees the keys of a delay. Harmless if it has ended. The journal does not record this. */
  end({ index, duration }: LockDelay): void {
    const byDuration = this.#delays.get(index);
    for (const key of byDuration?.get(duration) ?? []) {
      this.#keys.delete(key);
      this.#expiries.delete(key);
    }
    byDuration?.delete(duration);
    if (byDuration?.size === 0) this.#delays.delete(index);
  }

  /** Lets `expire` end the delays that the command at `index` has begun at the time `now`. */
  setExpiries(index: LogIndex, now: LeaderTime): void {
    for (const [duration, keys] of this.#delays.get(index) ?? [])
      for (const key of keys) this.#expiries.set(key, { index, duration, expires: now + duration });
  }

  /** Frees the keys whose expiry has passed, or lies so far ahead that the clock was set back. */
  expire(now: LeaderTime): void {
    for (const [key, { index, duration, expires }] of this.#expiries) {
      if (expires > now && expires - now <= lockDelayMax) continue;

      const keys = this.#delays.get(index)?.get(duration) ?? [];
      keys.splice(keys.indexOf(key), 1);
      this.#keys.delete(key);
      this.#expiries.delete(key);
      if (keys.length === 0) this.end({ index, duration });
    }
  }

  /** The delays that the command at `index` has begun, and that have not ended. */
  begunAt(index: LogIndex): readonly LockDelay[] {
    const byDuration = this.#delays.get(index);
    return byDuration === undefined ? none : [...byDuration.keys()].map((duration) => ({ index, duration }));
  }

  all(): readonly LockDelay[] {
    return [...this.#delays.keys()].flatMap((index) => this.begunAt(index));
  }

  /** In the order of the log, so all servers have the same order. */
  entries(): LockDelayRow[] {
    const entries: LockDelayRow[] = [];
    for (const [index, byDuration] of this.#delays)
      for (const [duration, keys] of byDuration)
        for (const key of keys) {
          const expires = this.#expiries.get(key)?.expires;
          entries.push(expires === undefined ? [key, index, duration] : [key, index, duration, expires]);
        }
    return entries;
  }
}

const none: readonly never[] = [];
