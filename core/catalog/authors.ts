/** The authors of packed rows of keys. Without ACLs there are none, and they take no memory. */
import { BoundedMap } from "../types/bounded-map.ts";
import type { RowId } from "../structures/packed-rows.ts";
import type { KvRecord } from "./records.ts";

const sharedMax = 1024;

export class Authors {
  readonly #byRow: (string | undefined)[] = [];
  /** Each decoded command brings its own string, and a million rows should share one. */
  readonly #shared = new BoundedMap<string, string>(sharedMax);

  of(id: RowId): string | undefined {
    return id < this.#byRow.length ? this.#byRow[id] : undefined;
  }

  /** Must be called for every write of a row, because IDs are used again. */
  set(id: RowId, author: string | undefined): void {
    if (author === this.of(id)) return;
    while (this.#byRow.length < id) this.#byRow.push(undefined);
    if (author !== undefined && this.#shared.get(author) === undefined) this.#shared.set(author, author);
    this.#byRow[id] = author === undefined ? undefined : this.#shared.get(author);
  }
}

/** Adds the author, if there is one, to a record that was just made. */
export function signed(author: string | undefined, record: KvRecord): KvRecord {
  if (author !== undefined) (record as { author?: string }).author = author;
  return record;
}
