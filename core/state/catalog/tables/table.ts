/**
 * One table: rows ordered by a primary key, with further indexes to find them by.
 *
 * Keys are compound: their parts are joined by NUL, in lower case where Consul ignores case. So the
 * rows that share a first part are next to one another, ordered by the next part, and a prefix scan
 * finds them.
 */
import { OrderedMap } from "../../../base/structures/ordered-map.ts";
import { foldCase } from "../../../base/text/names.ts";
import { sizeOf } from "../model/size.ts";
import type { Journal } from "./journal.ts";

/**
 * Returns the index part of a row's key. A row for which it returns undefined is not in that index.
 * With a list, the row is found under each of its items.
 */
export type IndexKeyExtractor<Row> = (row: Row) => string | readonly string[] | undefined;

/** Called for each row that is put or deleted, also by a rollback. */
type OnChange<Row> = (before: Row | undefined, after: Row | undefined) => void;

export class Table<Row, Index extends string = never> {
  readonly #journal: Journal;
  readonly #keyOf: (row: Row) => string;
  readonly #indexes: readonly { readonly name: Index; readonly keyOf: IndexKeyExtractor<Row>; rows: OrderedMap<Row> }[];
  readonly #onChange: OnChange<Row> | undefined;
  #rows = new OrderedMap<Row>();
  /** The latest lookup. A command's preconditions, checks and write ask for the same row. */
  #latestKey: string | undefined;
  #latestRow: Row | undefined;
  #bytes = 0;

  constructor(
    journal: Journal,
    keyOf: (row: Row) => string,
    indexes: Readonly<Record<Index, IndexKeyExtractor<Row>>>,
    onChange?: OnChange<Row>,
  ) {
    this.#onChange = onChange;
    this.#journal = journal;
    this.#keyOf = keyOf;
    this.#indexes = (Object.entries(indexes) as [Index, IndexKeyExtractor<Row>][]).map(([name, indexKeyOf]) => ({
      name,
      keyOf: indexKeyOf,
      rows: new OrderedMap<Row>(),
    }));
  }

  get size(): number {
    return this.#rows.size;
  }

  /** The sum of `sizeOf` over all rows. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): Row | undefined {
    if (key !== this.#latestKey) {
      this.#latestKey = key;
      this.#latestRow = this.#rows.get(key);
    }
    return this.#latestRow;
  }

  /** The row that `row` would replace. */
  held(row: Row): Row | undefined {
    return this.get(this.#keyOf(row));
  }

  /** Inserts, or replaces the row with the same key. */
  put(row: Row): void {
    const key = this.#keyOf(row);
    const before = this.get(key);
    this.#change(key, before, row);
    if (this.#journal.open) this.#journal.record(() => this.#change(key, row, before));
  }

  /** Deletes a row and returns it. */
  delete(key: string): Row | undefined {
    const before = this.get(key);
    if (before === undefined) return undefined;
    this.#change(key, before, undefined);
    if (this.#journal.open) this.#journal.record(() => this.#change(key, undefined, before));
    return before;
  }

  /** The rows whose key starts with these parts, in key order. All rows when there are no parts. */
  rows(...parts: readonly string[]): Row[] {
    return this.#rows.valuesOf(prefixOf(parts));
  }

  /** Like {@link rows}, but `prefix` may end within a part. */
  withKeyPrefix(prefix: string): Row[] {
    return this.#rows.valuesOf(prefix);
  }

  /** The rows that `index` has under these parts, in key order. Without parts, all its rows. */
  by(index: Index, ...parts: readonly string[]): Row[] {
    return this.#index(index).valuesOf(prefixOf(parts));
  }

  hasBy(index: Index, ...parts: readonly string[]): boolean {
    return this.#index(index).hasPrefix(prefixOf(parts));
  }

  /** The number of different keys in `index`. Skips the rows that share one. */
  countKeys(index: Index): number {
    const rows = this.#index(index);
    let count = 0;
    for (let key = rows.keyFrom(""); key !== undefined; key = rows.keyFrom(`${key.slice(0, key.indexOf("\0"))}\u0001`)) count++;
    return count;
  }

  /** Visits the rows whose key in `index` starts with `prefix`. Ends when `visit` returns false. */
  scanBy(index: Index, prefix: string, visit: (row: Row) => boolean | void): void {
    this.#index(index).scan(prefix, (_key, row) => visit(row));
  }

  /**
   * True when `index`, or the table itself if undefined, has more than `rowsMax` rows under these
   * parts. Counts no further.
   */
  exceeds(rowsMax: number, index: Index | undefined, ...parts: readonly string[]): boolean {
    if (this.#rows.size <= rowsMax) return false;
    let rows = 0;
    const searched = index === undefined ? this.#rows : this.#index(index);
    searched.scan(prefixOf(parts), () => ++rows <= rowsMax);
    return rows > rowsMax;
  }

  /** The first `rowsMax` of the rows that {@link exceeds} would count. */
  first(rowsMax: number, index: Index | undefined, ...parts: readonly string[]): Row[] {
    const rows: Row[] = [];
    const searched = index === undefined ? this.#rows : this.#index(index);
    if (rowsMax > 0) searched.scan(prefixOf(parts), (_key, row) => rows.push(row) < rowsMax);
    return rows;
  }

  /** Takes over the rows and indexes that another such table has now. O(1). */
  copy(other: Table<Row, Index>): void {
    this.#latestKey = undefined;
    this.#rows = other.#rows.clone();
    this.#bytes = other.#bytes;
    this.#indexes.forEach((index, at) => {
      index.rows = (other.#indexes[at] as { readonly rows: OrderedMap<Row> }).rows.clone();
    });
  }

  /** The rows as they are now, unaffected by later writes. O(1). */
  freeze(): OrderedMap<Row> {
    return this.#rows.clone();
  }

  #index(name: Index): OrderedMap<Row> {
    return (this.#indexes.find((index) => index.name === name) as { readonly rows: OrderedMap<Row> }).rows;
  }

  #change(key: string, before: Row | undefined, after: Row | undefined): void {
    this.#latestKey = key;
    this.#latestRow = after;
    this.#bytes += (after === undefined ? 0 : sizeOf(after)) - (before === undefined ? 0 : sizeOf(before));
    this.#onChange?.(before, after);
    if (after === undefined) this.#rows.delete(key);
    else this.#rows.set(key, after);
    for (const { keyOf, rows } of this.#indexes) {
      const old = before === undefined ? undefined : keyOf(before);
      const now = after === undefined ? undefined : keyOf(after);
      if (typeof old === "object") for (const each of old) rows.delete(`${each}\0${key}`);
      else if (old !== undefined && old !== now) rows.delete(`${old}\0${key}`);
      if (typeof now === "object") for (const each of now) rows.set(`${each}\0${key}`, after as Row);
      else if (now !== undefined) rows.set(`${now}\0${key}`, after as Row);
    }
  }
}

function prefixOf(parts: readonly string[]): string {
  let prefix = "";
  for (const part of parts) prefix += `${part}\0`;
  return prefix;
}

/** Keeps a part from looking like two. Apart from U+0001, this preserves the order. */
function escaped(part: string): string {
  if (!part.includes("\0") && !part.includes("\u0001")) return part;
  return part.replaceAll("\u0001", "\u0001\u0002").replaceAll("\0", "\u0001\u0001");
}

/**
 * Joins names, such as those of a node and a service ID, into one opaque key. Two keys are equal if
 * the catalog takes the names for the same.
 */
export function caseInsensitiveKey(first: string, second?: string, ...more: readonly string[]): string {
  if (second === undefined) return folded(first);
  const key = `${folded(first)}\0${folded(second)}`;
  return more.length === 0 ? key : [key, ...more.map(folded)].join("\0");
}

/** Everything that `escaped` or `foldCase` may change. */
const needsFolding = /[\x00\x01A-Z\u0080-\uffff]/;

function folded(part: string): string {
  return needsFolding.test(part) ? foldCase(escaped(part)) : part;
}
