/**
 * A map that evicts its least recently used entries. A hit allocates nothing.
 *
 * With `probationMax`, it resists ever new keys as 2Q does (Johnson and Shasha, 1994). Insertions
 * do all the work, so there is no timer.
 *
 *   new key ──► probation ──idle──► evicted, its hash is kept ──set again──► protected
 */

import type { Millis } from "../types/ids.ts";
import type { CacheBudget } from "./cache-budget.ts";

const probationIdleMax: Millis = 10_000;
/** Longer than a blocking query waits by default. */
const idleMaxDefault: Millis = 900_000;
/** More than one, so that the cache shrinks after a burst. */
const expiredAtOnceMax = 4;
/** Keys with the same slot overwrite each other's hash, which costs one more miss. */
const hashSlotsPerEntry = 4;

export interface LruCacheOptions<Value> {
  readonly budget?: CacheBudget | undefined;
  readonly bytesMax?: number;
  /** The approximate memory of an entry, besides its key and the bytes given to `set`. */
  readonly entryBytes?: number;
  /** So many entries stay on probation however idle they are. Needs `budget`, for the time. */
  readonly probationMax?: number;
  /** Protected entries expire after this time without use, while those on probation expire. */
  readonly idleMax?: Millis;
  /** An idle entry for which this returns false counts as used. Bounds still evict it. */
  readonly mayExpire?: (value: Value) => boolean;
  readonly onEvicted?: (value: Value, key: string | number) => void;
}

interface Link<Key, Value> {
  readonly key: Key;
  readonly hasReturned: boolean;
  value: Value;
  bytes: number;
  usedAt: Millis;
  queue: Queue<Key, Value>;
  older: Link<Key, Value> | undefined;
  newer: Link<Key, Value> | undefined;
}

type Queue<Key, Value> = Record<"oldest" | "newest", Link<Key, Value> | undefined> & { size: number };

export class LruCache<Key extends string | number, Value> {
  readonly #links = new Map<Key, Link<Key, Value>>();
  readonly #probation: Queue<Key, Value> = { oldest: undefined, newest: undefined, size: 0 };
  readonly #protected: Queue<Key, Value> = { oldest: undefined, newest: undefined, size: 0 };
  readonly #sizeMax: number;
  readonly #options: LruCacheOptions<Value>;
  readonly #budget: CacheBudget | undefined;
  #expiredHashes: Uint32Array | undefined;
  #lastSet: Key | undefined;
  #bytes = 0;

  constructor(sizeMax: number, options: LruCacheOptions<Value> = {}) {
    this.#sizeMax = sizeMax;
    this.#options = options;
    this.#budget = options.budget;
    options.budget?.caches.push(this);
  }

  get size(): number {
    return this.#links.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Counts as a use. */
  get(key: Key): Value | undefined {
    const link = this.#links.get(key);
    // Without insertions the budget's time stands still, and an entry in use would look idle.
    if (link?.queue === this.#probation && this.#exceedsProbationMax()) this.#budget?.readClock();
    if (link !== undefined) this.#append(this.#unlink(link), link.queue);
    return link?.value;
  }

  /** Returns `value`. A replacement does not count as a use. `isProtected` skips probation. */
  set(key: Key, value: Value, valueBytes = 0, isProtected = false): Value {
    const { entryBytes = 0, bytesMax = Number.POSITIVE_INFINITY } = this.#options;
    this.#budget?.readClock();
    const link = this.#links.get(key) ?? this.#add(key, value);
    const queue = isProtected || link.hasReturned ? this.#protected : this.#probation;
    if (queue !== link.queue) this.#append(this.#unlink(link), queue);
    const bytes = entryBytes + String(key).length + valueBytes;
    this.#bytes += bytes - link.bytes;
    link.bytes = bytes;
    link.value = value;
    this.#lastSet = key;
    for (let left = expiredAtOnceMax; left > 0 && this.#exceedsProbationMax(); left--) this.#expire();
    while (this.size > this.#sizeMax || this.#bytes > bytesMax) if (!this.evict()) break;
    this.#budget?.trim();
    return value;
  }

  delete(key: Key): void {
    const link = this.#links.get(key);
    if (link !== undefined) this.#bytes -= this.#unlink(link).bytes;
    this.#links.delete(key);
    if (key === this.#lastSet) this.#lastSet = undefined;
  }

  /** In the order in which their keys were added. */
  values(): readonly Value[] {
    return Array.from(this.#links.values(), ({ value }) => value);
  }

  clear(): void {
    for (const key of this.#links.keys()) this.delete(key);
  }

  /**
   * Evicts one entry, and returns false if all are pinned. By default that is only the one that was
   * set last, because its reader may come back for it.
   */
  evict(isPinned = (_: Value, key: Key): boolean => key === this.#lastSet): boolean {
    const [first, second] = [this.#probation.oldest, this.#protected.oldest].map((link) => {
      while (link !== undefined && isPinned(link.value, link.key)) link = link.newer;
      return link;
    });
    const link = first === undefined || (second !== undefined && second.usedAt < first.usedAt) ? second : first;
    if (link !== undefined) this.#evict(link);
    return link !== undefined;
  }

  #exceedsProbationMax(): boolean {
    return this.#probation.size > (this.#options.probationMax ?? Number.POSITIVE_INFINITY);
  }

  #add(key: Key, value: Value): Link<Key, Value> {
    const hashes = this.#expiredHashes;
    const hash = hashes === undefined ? 0 : hashOf(key);
    const hasReturned = hashes?.[hash % hashes.length] === hash;
    const link = { key, hasReturned, value, bytes: 0, usedAt: 0, queue: this.#probation, older: undefined, newer: undefined };
    this.#links.set(key, link);
    this.#append(link, link.queue);
    return link;
  }

  #expire(): void {
    for (const { oldest } of [this.#probation, this.#protected]) {
      const idleMax = oldest?.queue === this.#probation ? probationIdleMax : (this.#options.idleMax ?? idleMaxDefault);
      if (oldest === undefined || (this.#budget?.now ?? 0) - oldest.usedAt < idleMax) return;
      if (this.#options.mayExpire?.(oldest.value) === false) {
        this.get(oldest.key);
        return;
      }
      const hash = hashOf(oldest.key);
      this.#expiredHashes ??= new Uint32Array(hashSlotsPerEntry * this.#sizeMax);
      this.#expiredHashes[hash % this.#expiredHashes.length] = hash;
      this.#evict(oldest);
    }
  }

  #evict({ key, value }: Link<Key, Value>): void {
    this.delete(key);
    this.#options.onEvicted?.(value, key);
  }

  #append(link: Link<Key, Value>, queue: Queue<Key, Value>): void {
    link.usedAt = this.#budget?.now ?? 0;
    link.queue = queue;
    link.older = queue.newest;
    link.newer = undefined;
    if (queue.newest === undefined) queue.oldest = link;
    else queue.newest.newer = link;
    queue.newest = link;
    queue.size++;
  }

  #unlink(link: Link<Key, Value>): Link<Key, Value> {
    if (link.older === undefined) link.queue.oldest = link.newer;
    else link.older.newer = link.newer;
    if (link.newer === undefined) link.queue.newest = link.older;
    else link.newer.older = link.older;
    link.queue.size--;
    return link;
  }
}

/** FNV-1a. A forged collision only spares an entry its probation. */
function hashOf(key: string | number): number {
  if (typeof key === "number") return key;
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
