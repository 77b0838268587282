/**
 * A map that evicts its least recently used entries. A hit allocates nothing.
 *
 * With `newEntriesMax`, it admits entries by the rule of 2Q (Johnson and Shasha, "2Q: A Low
 * Overhead High Performance Buffer Management Replacement Algorithm", VLDB 1994), so that keys
 * which are read only once take little memory. Without it, every entry begins in Am.
 *
 *   new key ──► A1in, a short FIFO ──evicted──► A1out, hashes only ──set again──► Am, an LRU list
 *
 * A hit in A1in has no effect, because it is likely a correlated reference: one of the several
 * lookups of one request, or of one short-lived client. Unlike in the paper, A1in keeps its limit
 * while the cache has room, because the aim is to leave that memory unused.
 *
 * A scan would still create and evict an entry for each key. A caller that can do without the entry
 * asks {@link LruCache.admits} first, so that a key's first use costs only a hash.
 */

import type { Millis } from "../../base/types/ids.ts";
import type { CacheBudget } from "./cache-budget.ts";

/** A1in is also limited in bytes: to `newEntriesMax` values of this size. */
const a1inValueBytes = 8192;
/** Longer than a blocking query waits by default. */
const idleMaxDefault: Millis = 900_000;
/** A1out has two slots for each entry of a full cache, so that few buckets overflow before that. */
const a1outSlotsPerEntry = 2;
const slotsPerBucket = 8;

export interface LruCacheOptions<Value> {
  readonly budget?: CacheBudget | undefined;
  readonly bytesMax?: number;
  /** The approximate memory of an entry, besides its key and the bytes given to `set`. */
  readonly entryBytes?: number;
  /** The number of entries that are kept after a single use: the size of A1in, or Kin. */
  readonly newEntriesMax?: number;
  /**
   * While A1in overflows, entries of Am expire after this time without use. So there is no timer.
   * Needs `budget`, for the time.
   */
  readonly idleMax?: Millis;
  /** An entry for which this returns true stays in its queue. Only the bounds evict it. */
  readonly isNeeded?: (value: Value) => boolean;
  readonly onEvicted?: (value: Value, key: string | number) => void;
}

interface Link<Key, Value> {
  readonly key: Key;
  /** True if it belongs in Am, whatever later calls of `set` say. */
  readonly wasAdmitted: boolean;
  value: Value;
  bytes: number;
  usedAt: Millis;
  queue: Queue<Key, Value>;
  older: Link<Key, Value> | undefined;
  newer: Link<Key, Value> | undefined;
}

interface Queue<Key, Value> {
  oldest: Link<Key, Value> | undefined;
  newest: Link<Key, Value> | undefined;
  size: number;
  bytes: number;
}

export class LruCache<Key extends string | number, Value> {
  readonly #links = new Map<Key, Link<Key, Value>>();
  readonly #a1in: Queue<Key, Value> = { oldest: undefined, newest: undefined, size: 0, bytes: 0 };
  readonly #am: Queue<Key, Value> = { oldest: undefined, newest: undefined, size: 0, bytes: 0 };
  /** Allocated at the first eviction, which a quiet agent never reaches. */
  #a1out: KeyHashes | undefined;
  /** The keys in A1out that would still be in A1in, had `admits` not refused them. */
  #refused: KeyHashes | undefined;
  readonly #sizeMax: number;
  readonly #options: LruCacheOptions<Value>;
  readonly #budget: CacheBudget | undefined;
  #lastSet: Key | undefined;

  constructor(sizeMax: number, options: LruCacheOptions<Value> = {}) {
    this.#sizeMax = sizeMax;
    this.#options = options;
    this.#budget = options.budget;
    options.budget?.reportingCaches.push(this);
  }

  get size(): number {
    return this.#links.size;
  }

  get bytes(): number {
    return this.#a1in.bytes + this.#am.bytes;
  }

  /** Marks the entry as recently used. */
  get(key: Key): Value | undefined {
    const link = this.#links.get(key);
    if (link?.queue === this.#am) this.#move(link, this.#am);
    return link?.value;
  }

  /**
   * Whether an entry for this key is worth creating. Once A1in has overflowed, that is not so at a
   * key's first use, which is only noted.
   */
  admits(key: Key): boolean {
    if (this.#a1out === undefined || this.#links.has(key)) return true;
    const hash = hashOf(key);
    if (this.#a1out.has(hash)) return true;

    this.#a1out.add(hash);
    this.#refused ??= new KeyHashes(this.#options.newEntriesMax ?? 0);
    this.#refused.add(hash);
    return false;
  }

  /** Returns `value`. A replacement does not count as a use. `isAdmitted` skips A1in. */
  set(key: Key, value: Value, valueBytes = 0, isAdmitted = false): Value {
    const { entryBytes = 0, bytesMax = Number.POSITIVE_INFINITY } = this.#options;
    this.#budget?.readClock();
    const link = this.#links.get(key) ?? this.#add(key, value);
    const queue = isAdmitted || link.wasAdmitted ? this.#am : this.#a1in;
    if (queue !== link.queue) this.#move(link, queue);
    const bytes = entryBytes + String(key).length + valueBytes;
    this.#resize(link, bytes);
    link.value = value;
    this.#lastSet = key;

    this.#trimA1in();
    while (this.size > this.#sizeMax || this.bytes > bytesMax) if (!this.evict()) break;
    this.#budget?.trim();
    return value;
  }

  /** A key in Am moves to A1out, so that it is readmitted directly after an invalidation. */
  delete(key: Key): void {
    const link = this.#links.get(key);
    if (link === undefined) return;
    if (link.queue === this.#am) this.#addToA1out(key);
    this.#resize(link, 0);
    this.#unlink(link);
    this.#links.delete(key);
    if (key === this.#lastSet) this.#lastSet = undefined;
  }

  /** Returns the values in the order in which their keys were added. */
  values(): readonly Value[] {
    return Array.from(this.#links.values(), ({ value }) => value);
  }

  clear(): void {
    for (const key of this.#links.keys()) this.delete(key);
  }

  /**
   * Evicts one entry, and returns false if all are pinned. By default only the most recently set
   * entry is pinned, because its reader may come back for it.
   */
  evict(isPinned = (_: Value, key: Key): boolean => key === this.#lastSet): boolean {
    const oldestUnpinned = (oldest: Link<Key, Value> | undefined): Link<Key, Value> | undefined => {
      let link = oldest;
      while (link !== undefined && isPinned(link.value, link.key)) link = link.newer;
      return link;
    };
    const first = oldestUnpinned(this.#a1in.oldest);
    const second = oldestUnpinned(this.#am.oldest);
    const link = first === undefined || (second !== undefined && second.usedAt < first.usedAt) ? second : first;
    if (link !== undefined) this.#evict(link);
    return link !== undefined;
  }

  #add(key: Key, value: Value): Link<Key, Value> {
    const wasAdmitted = this.#options.newEntriesMax === undefined || this.#hasReturned(key);
    const queue = wasAdmitted ? this.#am : this.#a1in;
    const link = { key, wasAdmitted, value, bytes: 0, usedAt: 0, queue, older: undefined, newer: undefined };
    this.#links.set(key, link);
    this.#append(link, queue);
    return link;
  }

  /** Whether the key was used before, and not so recently that this use may be correlated. */
  #hasReturned(key: Key): boolean {
    if (this.#a1out === undefined) return false;
    const hash = hashOf(key);
    return this.#a1out.has(hash) && this.#refused?.delete(hash) !== true;
  }

  #resize(link: Link<Key, Value>, bytes: number): void {
    const growth = bytes - link.bytes;
    link.bytes = bytes;
    link.queue.bytes += growth;
    if (this.#budget !== undefined) this.#budget.reportedBytes += growth;
  }

  /** The newest entry stays however large it is, because its reader may come back for it. */
  #trimA1in(): void {
    const { newEntriesMax = 0, entryBytes = 0, idleMax = idleMaxDefault } = this.#options;
    const bytesMax = newEntriesMax * (entryBytes + a1inValueBytes);
    const a1in = this.#a1in;
    // A1in can be much longer after its entries were needed. It then shrinks over several calls.
    for (let evicted = 0; evicted < newEntriesMax && a1in.size > 1; evicted++) {
      if (a1in.size <= newEntriesMax && a1in.bytes <= bytesMax) return;
      if (!this.#evictUnlessNeeded(a1in.oldest as Link<Key, Value>)) return;
      const { oldest } = this.#am;
      if (oldest !== undefined && (this.#budget?.now ?? 0) - oldest.usedAt >= idleMax) this.#evictUnlessNeeded(oldest);
    }
  }

  /** Returns true if it has evicted the entry. */
  #evictUnlessNeeded(link: Link<Key, Value>): boolean {
    const isNeeded = this.#options.isNeeded?.(link.value) === true;
    if (isNeeded) this.#move(link, link.queue);
    else this.#evict(link);
    return !isNeeded;
  }

  #evict({ key, value, queue }: Link<Key, Value>): void {
    if (queue === this.#a1in) this.#addToA1out(key);
    this.delete(key);
    this.#options.onEvicted?.(value, key);
  }

  #addToA1out(key: Key): void {
    if (this.#options.newEntriesMax === undefined) return;
    this.#a1out ??= new KeyHashes(a1outSlotsPerEntry * this.#sizeMax);
    this.#a1out.add(hashOf(key));
  }

  /** Makes the entry the newest of `queue`. */
  #move(link: Link<Key, Value>, queue: Queue<Key, Value>): void {
    this.#unlink(link);
    this.#append(link, queue);
  }

  #append(link: Link<Key, Value>, queue: Queue<Key, Value>): void {
    link.usedAt = this.#budget?.now ?? 0;
    link.queue = queue;
    link.older = queue.newest;
    if (queue.newest === undefined) queue.oldest = link;
    else queue.newest.newer = link;
    queue.newest = link;
    queue.size++;
    queue.bytes += link.bytes;
  }

  #unlink(link: Link<Key, Value>): void {
    const { queue, older, newer, bytes } = link;
    // A dead link in the old generation would keep all newer ones alive until a full collection.
    link.older = undefined;
    link.newer = undefined;
    if (older === undefined) queue.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) queue.newest = older;
    else newer.older = older;
    queue.size--;
    queue.bytes -= bytes;
  }
}

/** A set of keys with four bytes for each, however long they are. Each bucket is a FIFO. */
class KeyHashes {
  readonly #slots: Uint32Array;

  constructor(slots: number) {
    this.#slots = new Uint32Array(slotsPerBucket * Math.ceil(slots / slotsPerBucket));
  }

  has(hash: number): boolean {
    return this.#slotOf(hash) !== undefined;
  }

  add(hash: number): void {
    if (this.has(hash)) return;
    const first = this.#bucketOf(hash);
    this.#slots.copyWithin(first + 1, first, first + slotsPerBucket - 1);
    this.#slots[first] = hash;
  }

  /** Returns true if the hash was in the set. */
  delete(hash: number): boolean {
    const slot = this.#slotOf(hash);
    if (slot !== undefined) this.#slots[slot] = 0;
    return slot !== undefined;
  }

  #slotOf(hash: number): number | undefined {
    const first = this.#bucketOf(hash);
    for (let at = first; at < first + slotsPerBucket; at++) if (this.#slots[at] === hash) return at;
    return undefined;
  }

  /** Returns the first slot of the bucket. */
  #bucketOf(hash: number): number {
    return slotsPerBucket * (hash % (this.#slots.length / slotsPerBucket));
  }
}

/** FNV-1a. A forged collision only admits an entry, as a second read would. */
function hashOf(key: string | number): number {
  if (typeof key === "number") return key;
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
