/**
 * The earlier versions of keys. The current version is in the table alone, so a key that is written
 * once costs nothing here. The history is off unless an operator has switched it on for a prefix,
 * because programs such as Vault rely on a store that forgets.
 *
 * A version goes when its key has too many, or when it is the oldest of all and the bytes are used
 * up. So a key that is written all the time pushes out only its own versions.
 */
import { WeightedIdQueue } from "../../structures/age-list.ts";
import type { RowId } from "../../structures/packed-rows.ts";
import type { LogIndex } from "../../types/ids.ts";
import { emptyBytes } from "../../values/bytes.ts";
import type { KvHistoryRule, Retention } from "../model/changes.ts";
import type { KvRecord, LeaderTime } from "../model/records.ts";
import { RetainedKvVersions } from "./retained-keys.ts";

/**
 * A version counts for this much besides its key and value. That is more than its memory, because
 * it also costs time in every snapshot, however small it is.
 */
const versionBytes = 512;

/** The version that says that a key was deleted. No other record has the CreateIndex 0. */
export function deletionMarker(key: string, index: LogIndex, time: LeaderTime): KvRecord {
  return { key, value: emptyBytes, flags: 0, lockIndex: 0, session: undefined, createIndex: 0, modifyIndex: index, time };
}

export function isDeletion(version: KvRecord): boolean {
  return version.createIndex === 0;
}

/** `rules` has the longest prefix first. Undefined if none matches. */
export function isHistoryEnabled(rules: readonly KvHistoryRule[], key: string): boolean | undefined {
  for (const rule of rules) if (key.startsWith(rule.prefix)) return rule.isEnabled;
  return undefined;
}

export function sortByLongestPrefix(rules: readonly KvHistoryRule[]): readonly KvHistoryRule[] {
  return rules.toSorted((one, other) => other.prefix.length - one.prefix.length || (one.prefix < other.prefix ? -1 : 1));
}

/** How many versions of a key are kept, the current one included. 0 if it has no history. */
export function versionsMaxOf(
  { history, changes }: { readonly history: KvHistory; readonly changes: { readonly retention: Retention } },
  key: string,
): number {
  const { prefixes, versionsMax, isOnByDefault } = changes.retention;
  if ((isHistoryEnabled(history.rules, key) ?? isOnByDefault) !== true) return 0;
  for (const exception of prefixes) if (key.startsWith(exception.prefix)) return exception.versionsMax;
  return versionsMax;
}

/** The versions of one key. They are linked, because an array that shifts makes garbage. */
interface Chain {
  readonly key: string;
  oldest: RowId;
  newest: RowId;
  length: number;
}

export class KvHistory {
  /** The longest prefix first. The list is replaced, never changed. */
  rules: readonly KvHistoryRule[] = [];
  readonly #kept = new RetainedKvVersions();
  /** No chain is empty. */
  readonly #byKey = new Map<string, Chain>();
  /** By row: its chain, and the next version in it. */
  readonly #chains: (Chain | undefined)[] = [];
  readonly #newer: RowId[] = [];
  readonly #ages = new WeightedIdQueue();

  get bytes(): number {
    return this.#ages.weight;
  }

  /**
   * Adds the newest of a key's earlier versions, and keeps at most `keptMax` of them. Returns the
   * key as the one string that all its versions share.
   */
  add(version: KvRecord, keptMax: number, bytesMax: number): string {
    const bytes = versionBytes + version.key.length + version.value.length;
    const chain = this.#byKey.get(version.key) ?? { key: version.key, oldest: 0, newest: 0, length: 0 };
    if (keptMax > 0 && bytes <= bytesMax) {
      const id = this.#kept.add(version, chain.key);
      this.#ages.push(id, bytes);
      this.#chains[id] = chain;
      this.#newer[id] = id;
      if (chain.length++ === 0) {
        chain.oldest = id;
        this.#byKey.set(chain.key, chain);
      } else this.#newer[chain.newest] = id;
      chain.newest = id;
    }
    while (chain.length > Math.max(0, keptMax)) this.#dropOldest(chain);
    return chain.key;
  }

  /** Forgets the oldest versions until the rest fits, but no more than `rowsMax` of them. */
  trim(bytesMax: number, rowsMax: number): void {
    for (let left = rowsMax; left > 0 && this.#ages.weight > bytesMax; left--)
      this.#dropOldest(this.#chains[this.#ages.oldest] as Chain);
  }

  /** Forgets the oldest versions of each key that has more than `keptMaxOf` allows. */
  purge(keptMaxOf: (key: string) => number): void {
    for (const chain of this.#byKey.values()) {
      const keptMax = Math.max(0, keptMaxOf(chain.key));
      while (chain.length > keptMax) this.#dropOldest(chain);
    }
  }

  /** Newest first. */
  of(key: string): KvRecord[] {
    const { oldest = 0, length = 0 } = this.#byKey.get(key) ?? {};
    const versions: KvRecord[] = [];
    for (let id = oldest; versions.length < length; id = this.#newer[id] as RowId) versions.push(this.#kept.read(id));
    return versions.reverse();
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

  #dropOldest(chain: Chain): void {
    const id = chain.oldest;
    chain.oldest = this.#newer[id] as RowId;
    if (--chain.length === 0) this.#byKey.delete(chain.key);
    this.#chains[id] = undefined;
    this.#ages.remove(id);
    this.#kept.remove(id);
  }
}
