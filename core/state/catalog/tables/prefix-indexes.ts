/**
 * The highest ModifyIndex below the prefixes of recent long listings. The index of a listing covers
 * all keys in its folders, so without this it would have to visit each of them.
 */
import { copyOfText } from "../../../base/bytes.ts";
import type { LogIndex } from "../../../base/types/ids.ts";

/** Each write of a key is compared with all prefixes. */
const prefixesMax = 16;

export interface PrefixIndex {
  /** It may be that of a deleted key, whose tombstone then has a higher index. */
  latest: LogIndex;
  /** False while `latest` covers only the writes since tracking began. */
  isComplete: boolean;
}

export class PrefixIndexes {
  /** The one that was listed last comes last. */
  #tracked: { readonly prefix: string; readonly index: PrefixIndex }[] = [];

  /** A caller that has visited all keys since this call adds their indexes, and completes it. */
  track(prefix: string): PrefixIndex {
    const known = this.#tracked.find((entry) => entry.prefix === prefix);
    const entry = known ?? { prefix: copyOfText(prefix), index: { latest: 0, isComplete: false } };
    this.#tracked = [...this.#tracked.filter((other) => other !== known), entry].slice(-prefixesMax);
    return entry.index;
  }

  onWrite(key: string, modifyIndex: LogIndex): void {
    for (const { prefix, index } of this.#tracked) if (key.startsWith(prefix)) index.latest = Math.max(index.latest, modifyIndex);
  }

  /** Call this whenever the index of a listing may fall. */
  clear(): void {
    this.#tracked.length = 0;
  }
}
