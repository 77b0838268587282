/** One limit for the memory of all caches of an agent, and of the other agents on its heap. */

import type { Millis } from "../../base/types/ids.ts";
import { memoryShareBytes } from "./memory-shares.ts";

type Clock = { monotonic(): Millis };
type Memory = { limits(): { readonly heap: number; readonly total: number } };

/** Pinned entries cannot take this share, so that one large response does not evict all tokens. */
const reservedShare = 1 / 4;
const running = new WeakMap<Memory, Set<CacheBudget>>();

interface Cache {
  readonly bytes: number;
  /** Drops one entry, and returns false if none can be evicted. */
  evict(isPinned?: () => boolean): boolean;
}

export class CacheBudget {
  /** The caches that are asked for their size whenever any cache has grown. */
  readonly caches: Cache[] = [];
  /** The caches that keep `reportedBytes` up to date instead. An agent has dozens of them. */
  readonly reportingCaches: Cache[] = [];
  reportedBytes = 0;
  readonly bytesMax: number;
  /** The time of the last `readClock`, so that most hits need not read the clock. */
  now: Millis = 0;
  readonly #clock: Clock;
  readonly #group: Set<CacheBudget>;

  /** Without `memory`, there is no limit. Throws `config-invalid`. */
  constructor({ clock, memory }: { readonly clock: Clock; readonly memory?: Memory | undefined }) {
    this.bytesMax = memoryShareBytes("caches", memory?.limits());
    this.#clock = clock;
    this.#group = (memory && running.get(memory)) ?? new Set();
    if (memory !== undefined) running.set(memory, this.#group);
  }

  /** The approximate memory of the caches of all running agents. */
  get bytes(): number {
    let bytes = 0;
    for (const { caches, reportedBytes } of this.#group) {
      bytes += reportedBytes;
      for (const cache of caches) bytes += cache.bytes;
    }
    return bytes;
  }

  /** The memory limit for entries that cannot be evicted. */
  get pinnedBytesMax(): number {
    return this.bytesMax * (1 - reservedShare);
  }

  start(): void {
    this.#group.add(this);
  }

  stop(): void {
    this.#group.delete(this);
  }

  readClock(): void {
    this.now = this.#clock.monotonic();
  }

  /** Evicts from the largest cache, so that a flood of one kind of entries spares the others. */
  trim(bytesMax = this.bytesMax, isPinned?: () => boolean): void {
    if (this.bytes <= bytesMax) return;
    const caches = [...this.#group].flatMap((budget) => [...budget.reportingCaches, ...budget.caches]);
    let pinned = 0;
    while (caches.length > 0 && this.bytes > Math.max(bytesMax, pinned + bytesMax * reservedShare))
      if (!caches.sort((left, right) => right.bytes - left.bytes)[0]?.evict(isPinned)) pinned += caches.shift()?.bytes ?? 0;
  }
}
