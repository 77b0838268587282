/**
 * The earlier versions of keys. The current version is in the table alone, so a key that is written
 * once costs nothing here.
 *
 * A version goes when its key has too many, or when it is the oldest of all and the bytes are used
 * up. So a key that is written all the time pushes out only its own versions.
 */
import { AgeList } from "../structures/age-list.ts";
import type { RowId } from "../structures/packed-rows.ts";
import { emptyBytes } from "../types/bytes.ts";
import type { LogIndex } from "../types/ids.ts";
import type { Retention } from "./changes.ts";
import { KeptKeys } from "./kept-keys.ts";
import type { KvRecord, LeaderTime } from "./records.ts";

/**
 * A version counts for this much besides its key and value. That is more than its memory, because
 * it also costs time in every snapshot, however small it is.
 */
const versionBytes = 512;

/** The version that says that a key was deleted. No other record has the CreateIndex 0. */
export function deletion(key: string, index: LogIndex, time: LeaderTime): KvRecord {
  return { key, value: emptyBytes, flags: 0, lockIndex: 0, session: undefined, createIndex: 0, modifyIndex: index, time };
}

export function isDeletion(version: KvRecord): boolean {
  return version.createIndex === 0;
}

export function versionsMaxOf({ prefixes, versionsMax }: Retention, key: string): number {
  for (const exception of prefixes) if (key.startsWith(exception.prefix)) return exception.versionsMax;
  return versionsMax;
}

export class KvHistory {
  readonly #kept = new KeptKeys();
  /** The versions of each key, oldest first. No list is empty. */
  readonly #byKey = new Map<string, RowId[]>();
  readonly #ages = new AgeList();

  get bytes(): number {
    return this.#ages.weight;
  }

  /** Adds the newest of a key's earlier versions, and keeps at most `keptMax` of them. */
  add(version: KvRecord, keptMax: number, bytesMax: number): void {
    const bytes = versionBytes + version.key.length + version.value.length;
    let ids = this.#byKey.get(version.key);
    if (keptMax > 0 && bytes <= bytesMax) {
      // All versions of a key share one string.
      const id = this.#kept.add(version, ids === undefined ? version.key : this.#kept.keyOf(ids[0] as RowId));
      this.#ages.push(id, bytes);
      if (ids === undefined) {
        ids = [id];
        this.#byKey.set(version.key, ids);
      } else ids.push(id);
    }
    while (ids !== undefined && ids.length > Math.max(0, keptMax)) this.#dropOldest(version.key, ids);
  }

  /** Forgets the oldest versions until the rest fits, but no more than `rowsMax` of them. */
  trim(bytesMax: number, rowsMax: number): void {
    for (let left = rowsMax; left > 0 && this.#ages.weight > bytesMax; left--) {
      const key = this.#kept.keyOf(this.#ages.oldest);
      this.#dropOldest(key, this.#byKey.get(key) as RowId[]);
    }
  }

  /** Newest first. */
  of(key: string): KvRecord[] {
    return (this.#byKey.get(key) ?? []).map((id) => this.#kept.read(id)).reverse();
  }

  /** All versions of this moment, oldest first. Must be released. */
  freeze(): { records(): Iterable<KvRecord>; release(): void } {
    const { read, release } = this.#kept.freeze();
    const ids = this.#ages.freeze();
    return {
      *records() {
        for (const id of ids) yield read(id);
      },
      release,
    };
  }

  #dropOldest(key: string, ids: RowId[]): void {
    const id = ids.shift() as RowId;
    if (ids.length === 0) this.#byKey.delete(key);
    this.#ages.remove(id);
    this.#kept.remove(id);
  }
}
