/**
 * Holds the entries of a cache by secret and key, within a number, a size and an idle time. If it
 * is full, the oldest entry goes that was not used since the last sweep.
 */
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Millis } from "../../types/ids.ts";
import { cacheBytesMax, cacheEntriesMax } from "../../types/work-limits.ts";

const sweepInterval: Millis = 3_600_000;
/** An entry goes after three days without use, as in Consul. */
const idleSweepsMax = 72;

export interface Named {
  readonly secret: string;
  readonly key: string;
}

interface Place<Entry> {
  readonly entry: Entry;
  bytes: number;
  isUsed: boolean;
  idleSweeps: number;
}

export class LruCache<Entry extends Named> {
  readonly #clock: Clock;
  readonly #onEvicted: (entry: Entry) => void;
  /** Two levels, so that a hit need not join and hash a new string. */
  readonly #bySecret = new Map<string, Map<string, Place<Entry>>>();
  /** The places that have been weighed, oldest first. */
  readonly #filled = new Set<Place<Entry>>();
  #bytes = 0;
  #sweep: Timer | undefined;

  constructor(clock: Clock, onEvicted: (entry: Entry) => void = () => {}) {
    this.#clock = clock;
    this.#onEvicted = onEvicted;
  }

  /** Counts as a use of the entry. */
  get(secret: string, key: string): Entry | undefined {
    const place = this.#bySecret.get(secret)?.get(key);
    if (place === undefined) return undefined;
    place.isUsed = true;
    place.idleSweeps = 0;
    return place.entry;
  }

  /** The entry takes no room until it is weighed, so requests that fail evict nothing. */
  add(entry: Entry): Entry {
    const places = this.#bySecret.get(entry.secret) ?? new Map<string, Place<Entry>>();
    this.#bySecret.set(entry.secret, places.set(entry.key, { entry, bytes: 0, isUsed: false, idleSweeps: 0 }));
    return entry;
  }

  /** Notes the size of an entry's value, and makes room. That may evict the entry itself. */
  weigh(entry: Entry, valueBytes: number): void {
    const place = this.#placeOf(entry);
    if (place === undefined) return;
    const bytes = valueBytes + entry.secret.length + entry.key.length;
    this.#bytes += bytes - place.bytes;
    place.bytes = bytes;
    this.#filled.add(place);
    this.#sweepLater();
    if (bytes > cacheBytesMax) this.#evict(place);
    for (const oldest of this.#filled) {
      if (this.#filled.size <= cacheEntriesMax && this.#bytes <= cacheBytesMax) return;
      if (oldest.isUsed) {
        oldest.isUsed = false;
        this.#filled.delete(oldest);
        this.#filled.add(oldest);
      } else this.#evict(oldest);
    }
  }

  delete(entry: Entry): void {
    const place = this.#placeOf(entry);
    if (place === undefined) return;
    const places = this.#bySecret.get(entry.secret);
    places?.delete(entry.key);
    if (places?.size === 0) this.#bySecret.delete(entry.secret);
    this.#bytes -= place.bytes;
    this.#filled.delete(place);
    if (this.#filled.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  *entries(): Iterable<Entry> {
    for (const places of this.#bySecret.values()) for (const { entry } of places.values()) yield entry;
  }

  #placeOf(entry: Entry): Place<Entry> | undefined {
    const place = this.#bySecret.get(entry.secret)?.get(entry.key);
    return place?.entry === entry ? place : undefined;
  }

  #evict({ entry }: Place<Entry>): void {
    this.delete(entry);
    this.#onEvicted(entry);
  }

  #sweepLater(): void {
    this.#sweep ??= this.#clock.after(sweepInterval, () => {
      this.#sweep = undefined;
      this.#sweepLater();
      for (const place of this.#filled) if (++place.idleSweeps > idleSweepsMax) this.#evict(place);
    });
  }
}
