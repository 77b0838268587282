/**
 * The key-value table. It holds a million keys in little memory, and reads and writes single keys
 * at memory speed.
 *
 *   #ids       B+ tree    key → row ID          changes only when a key is added or deleted
 *   #rows      slabs      row ID → indexes, time, value
 *   #extras    Map        row ID → flags, lock  only for keys that have any
 *   overlays   Map each   row ID → old record   the records that a running snapshot must still see
 *
 * Deleting all keys with a prefix takes microseconds, however many there are: the B+ tree drops
 * whole branches. Nobody can find the rows of these keys any more, and `sweep` frees them bit by
 * bit.
 *
 * Records are created when they are read. A snapshot is O(1): it clones the tree and opens an
 * overlay, where the first change of each row saves the old record. Tombstones remember deletions
 * until they are reaped, so that a listing's index never falls while somebody may still watch it.
 */
import { OrderedMap } from "../../../base/structures/ordered-map.ts";
import { PackedRows, type RowId } from "../../../base/structures/packed-rows.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import type { KvRecord } from "../model/records.ts";
import { KvAuthorColumn, withAuthor } from "./authors.ts";
import type { Journal } from "./journal.ts";
import { PrefixIndexes } from "./prefix-indexes.ts";

/** The records at one moment. Must be released. */
export interface FrozenKv {
  /**
   * In order of age. The reader of a snapshot needs them in that order, and sorting a million of
   * them would take a while.
   */
  tombstones(): Iterable<readonly [key: string, index: LogIndex]>;
  get(key: string): KvRecord | undefined;
  /** The records whose key starts with `prefix`, in key order. All records when there is none. */
  records(prefix?: string): Iterable<KvRecord>;
  readonly scanKeys: KvTable["scanKeys"];
  /** The indexes of the deletions that {@link KvTable.lastDeletion} considers. */
  deletions(prefix: string): Iterable<LogIndex>;
  release(): void;
}

/** The fields of a record that most keys do not use. */
type Extras = Pick<KvRecord, "flags" | "lockIndex" | "session">;

interface Tombstone {
  readonly index: LogIndex;
  readonly key: string;
}

/** The keys of a deleted tree whose rows are not freed yet. */
interface DeletedTree {
  readonly entries: Iterator<readonly [key: string, id: RowId]>;
  /** Snapshots that were open at the deletion. They still read the rows. */
  readonly readers: readonly object[];
}

/** The number of a session's keys that are kept in any order. */
const unorderedMax = 128;
const noExtras: Extras = { flags: 0, lockIndex: 0, session: undefined };

export class KvTable {
  readonly prefixIndexes = new PrefixIndexes();
  readonly #journal: Journal;
  #ids = new OrderedMap<RowId>();
  readonly #rows = new PackedRows();
  readonly #authors = new KvAuthorColumn();
  readonly #extras = new Map<RowId, Extras>();
  /**
   * The last key that was looked up, and its row. A caller that puts a key has just looked at it,
   * so this saves a second search of the tree.
   */
  #lastKey: string | undefined;
  #lastId: RowId | undefined;
  /** Many keys are kept in order, so that the first of them are found without sorting all. */
  readonly #bySession = new Map<string, Set<string> | OrderedMap<true>>();
  readonly #tombstones = new OrderedMap<LogIndex>();
  /**
   * Tombstones in order of age, so that reaping does not have to search.
   * `#tombstoneQueue[#reaped…]` are not reaped yet.
   */
  #tombstoneQueue: Tombstone[] = [];
  #reaped = 0;
  #nameLength = 0;
  readonly #overlays = new Set<Map<RowId, KvRecord>>();
  readonly #deletedTrees: DeletedTree[] = [];
  readonly #onSweepable: (() => void) | undefined;

  /** `onSweepable` is called when a reader that may have kept deleted keys is released. */
  constructor(journal: Journal, onSweepable?: () => void) {
    this.#journal = journal;
    this.#onSweepable = onSweepable;
  }

  /** Whether keys of deleted trees still take memory. */
  get hasUnsweptKeys(): boolean {
    return this.#deletedTrees.length > 0;
  }

  /** The memory of the values, which is outside of the heap. */
  get valueBytes(): number {
    return this.#rows.memory.live;
  }

  /** The length of all keys together, with tombstones and rows that are not swept yet. */
  get nameLength(): number {
    return this.#nameLength;
  }

  get size(): number {
    return this.#ids.size;
  }

  get tombstoneCount(): number {
    return this.#tombstones.size;
  }

  get(key: string): KvRecord | undefined {
    const id = this.#find(key);
    return id === undefined ? undefined : this.#read(key, id);
  }

  /** Copies the value. A caller that has just read the key passes that record as `before`. */
  put(record: KvRecord, before: KvRecord | undefined = this.get(record.key)): void {
    this.#replace(record.key, before, record);
    this.prefixIndexes.onWrite(record.key, record.modifyIndex);
    if (!this.#journal.open) return;
    this.#journal.record(() => {
      this.#replace(record.key, record, before);
      this.prefixIndexes.clear();
    });
  }

  delete(key: string): void {
    const before = this.get(key);
    if (before === undefined) return;
    this.#replace(key, before, undefined);
    if (this.#journal.open) this.#journal.record(() => this.#replace(key, undefined, before));
  }

  /**
   * Deletes all keys that start with `prefix` ("" for all), in O(log n). Returns the keys as they
   * were before, deleted ones and others; undefined when there was nothing to delete.
   */
  deleteTree(prefix: string): Pick<OrderedMap<unknown>, "has" | "hasPrefix"> | undefined {
    const before = this.#ids.clone();
    if (this.#ids.deletePrefix(prefix) === 0) return undefined;
    this.#lastKey = undefined;
    this.prefixIndexes.clear();
    this.#deletedTrees.push({ entries: before.entriesOf(prefix), readers: [...this.#overlays] });
    if (this.#journal.open)
      this.#journal.record(() => {
        this.#ids = before;
        this.#lastKey = undefined;
        this.#deletedTrees.pop();
      });
    return before;
  }

  /**
   * Frees the rows of up to `rowsMax` keys of deleted trees. Returns true when more can be freed
   * now. Must not be called while a command is open, because that may still be undone.
   */
  sweep(rowsMax: number): boolean {
    for (let left = rowsMax; left > 0 && this.#deletedTrees.length > 0; left--) {
      const at = this.#deletedTrees.findIndex(({ readers }) => !readers.some((reader) => this.#overlays.has(reader as never)));
      const next = this.#deletedTrees[at]?.entries.next();
      if (next === undefined) return false;
      if (next.done === true) this.#deletedTrees.splice(at, 1);
      else this.#giveBack(next.value[0], next.value[1]);
    }
    return this.#deletedTrees.length > 0;
  }

  /** Visits the records in key order. Ends when `visit` returns false. */
  scan(prefix: string, visit: (record: KvRecord) => boolean | void): void {
    this.#ids.scan(prefix, (key, id) => visit(this.#read(key, id)));
  }

  /** Like {@link scan}, but without creating records. Begins at the key `from`. */
  scanKeys(prefix: string, visit: (key: string, modifyIndex: LogIndex) => boolean | void, from = prefix): void {
    this.#ids.scan(prefix, (key, id) => visit(key, this.#rows.secondOf(id)), from);
  }

  /** Visits the length of each value in key order. Ends when `visit` returns false. */
  scanLengths(prefix: string, visit: (length: number) => boolean): void {
    this.#ids.scan(prefix, (_key, id) => visit(this.#rows.lengthOf(id)));
  }

  /**
   * True when more than `limits.rows` keys start with `prefix`, or when their values have more than
   * `limits.bytes` bytes together. Counts no further.
   */
  exceeds(prefix: string, limits: { readonly rows: number; readonly bytes: number }): boolean {
    if (this.#ids.size <= limits.rows && this.#rows.memory.live <= limits.bytes) return false;
    let rows = 0;
    let bytes = 0;
    this.#ids.scan(prefix, (_key, id) => {
      rows++;
      bytes += this.#rows.lengthOf(id);
      return rows <= limits.rows && bytes <= limits.bytes;
    });
    return rows > limits.rows || bytes > limits.bytes;
  }

  /** The first keys that a session has locked, in order. */
  heldBy(session: string, keysMax = Number.POSITIVE_INFINITY): string[] {
    const held = this.#bySession.get(session);
    const found: string[] = [];
    if (held === undefined) return found;
    for (const key of held instanceof Set ? [...held].sort() : held.keys()) {
      if (found.length >= keysMax) break;
      // A key that was deleted with its tree is listed here until it is swept, and may have been
      // created again meanwhile.
      if (this.get(key)?.session === session) found.push(key);
    }
    return found;
  }

  /** True when a session has locked more than `keysMax` keys. */
  holdsMoreThan(session: string, keysMax: number): boolean {
    return (this.#bySession.get(session)?.size ?? 0) > keysMax && this.heldBy(session, keysMax + 1).length > keysMax;
  }

  addTombstone(key: string, index: LogIndex): void {
    const before = this.#tombstones.get(key);
    this.#tombstones.set(key, index);
    this.#tombstoneQueue.push({ index, key });
    this.#nameLength += key.length;
    if (!this.#journal.open) return;
    this.#journal.record(() => {
      this.#tombstoneQueue.pop();
      this.#nameLength -= key.length;
      if (before === undefined) this.#tombstones.delete(key);
      else this.#tombstones.set(key, before);
    });
  }

  /** Sorts the tombstones by age. Call this after they were added in another order. */
  sortTombstones(): void {
    this.#tombstoneQueue.sort((left, right) => left.index - right.index);
  }

  /** Forgets tombstones up to and including `index`. */
  reap(index: LogIndex): void {
    this.prefixIndexes.clear();
    for (; this.#reaped < this.#tombstoneQueue.length; this.#reaped++) {
      const tombstone = this.#tombstoneQueue[this.#reaped] as Tombstone;
      if (tombstone.index > index) break;
      this.#nameLength -= tombstone.key.length;
      // If the key was deleted again since then, its newer tombstone stays.
      if (this.#tombstones.get(tombstone.key) === tombstone.index) this.#tombstones.delete(tombstone.key);
    }
    if (this.#reaped * 2 > this.#tombstoneQueue.length) {
      this.#tombstoneQueue = this.#tombstoneQueue.slice(this.#reaped);
      this.#reaped = 0;
    }
  }

  /**
   * Index of the last deletion that may have removed a key with `prefix`; 0 for none. If a whole
   * tree was deleted, its only tombstone can be at a shorter prefix than this one. Consul 1.8
   * overlooks it there, and does not wake readers that wait for the longer prefix.
   */
  lastDeletion(prefix: string): LogIndex {
    let last = deletionAbove(this.#tombstones, prefix);
    this.#tombstones.scan(prefix, (_key, index) => {
      if (index > last) last = index;
    });
    return last;
  }

  freeze(): FrozenKv {
    const overlay = new Map<RowId, KvRecord>();
    this.#overlays.add(overlay);
    const ids = this.#ids.clone();
    // This array is only extended at its end, or replaced as a whole.
    const tombstoneQueue = this.#tombstoneQueue;
    const from = this.#reaped;
    const to = tombstoneQueue.length;
    const tombstones = this.#tombstones.clone();
    const read = (key: string, id: RowId): KvRecord => overlay.get(id) ?? this.#read(key, id);
    const secondOf = (id: RowId): LogIndex => this.#rows.secondOf(id);
    return {
      get(key) {
        const id = ids.get(key);
        return id === undefined ? undefined : read(key, id);
      },
      *tombstones() {
        for (let at = from; at < to; at++) {
          const { key, index } = tombstoneQueue[at] as Tombstone;
          // If the key was deleted again since then, its newer tombstone counts.
          if (tombstones.get(key) === index) yield [key, index] as const;
        }
      },
      *records(prefix = "") {
        for (const [key, id] of ids.entriesOf(prefix)) yield read(key, id);
      },
      scanKeys(prefix, visit, from) {
        ids.scan(prefix, (key, id) => visit(key, overlay.get(id)?.modifyIndex ?? secondOf(id)), from);
      },
      *deletions(prefix) {
        yield deletionAbove(tombstones, prefix);
        for (const [, index] of tombstones.entriesOf(prefix)) yield index;
      },
      release: () => {
        if (this.#overlays.delete(overlay) && this.hasUnsweptKeys) this.#onSweepable?.();
      },
    };
  }

  #find(key: string): RowId | undefined {
    if (key !== this.#lastKey) {
      this.#lastId = this.#ids.get(key);
      this.#lastKey = key;
    }
    return this.#lastId;
  }

  #read(key: string, id: RowId): KvRecord {
    const { flags, lockIndex, session } = this.#extras.get(id) ?? noExtras;
    return withAuthor(this.#authors.of(id), {
      key,
      value: this.#rows.bytesOf(id),
      flags,
      lockIndex,
      session,
      createIndex: this.#rows.firstOf(id),
      modifyIndex: this.#rows.secondOf(id),
      time: this.#rows.thirdOf(id),
    });
  }

  #replace(key: string, before: KvRecord | undefined, after: KvRecord | undefined): void {
    const id = this.#find(key);
    if (before !== undefined && id !== undefined) {
      for (const overlay of this.#overlays) if (!overlay.has(id)) overlay.set(id, before);
    }
    if (after !== undefined) this.#write(key, id, after);
    else if (id !== undefined) {
      this.#rows.remove(id);
      this.#extras.delete(id);
      this.#ids.delete(key);
      this.#nameLength -= key.length;
      this.#lastId = undefined;
    }
    const held = before?.session;
    const holds = after?.session;
    if (held !== holds) this.#moveLock(key, held, holds);
  }

  #write(key: string, id: RowId | undefined, record: KvRecord): void {
    const { value, flags, lockIndex, session, createIndex, modifyIndex, time = 0 } = record;
    if (id === undefined) {
      this.#lastId = this.#rows.insert(createIndex, modifyIndex, time, value);
      this.#ids.set(key, this.#lastId);
      this.#nameLength += key.length;
    } else this.#rows.replace(id, createIndex, modifyIndex, time, value);
    this.#authors.set(this.#lastId as RowId, record.author);
    if (flags !== 0 || lockIndex !== 0 || session !== undefined) {
      this.#extras.set(this.#lastId as RowId, { flags, lockIndex, session });
    } else if (id !== undefined && this.#extras.size > 0) this.#extras.delete(id);
  }

  #giveBack(key: string, id: RowId): void {
    const held = this.#extras.get(id)?.session;
    if (held !== undefined && this.get(key)?.session !== held) this.#moveLock(key, held, undefined);
    this.#extras.delete(id);
    this.#rows.remove(id);
    this.#nameLength -= key.length;
  }

  #moveLock(key: string, from: string | undefined, to: string | undefined): void {
    if (from !== undefined) {
      const keys = this.#bySession.get(from);
      keys?.delete(key);
      if (keys?.size === 0) this.#bySession.delete(from);
    }
    if (to === undefined) return;
    const keys = this.#bySession.get(to);
    if (keys === undefined) this.#bySession.set(to, new Set([key]));
    else if (!(keys instanceof Set)) keys.set(key, true);
    else if (keys.size < unorderedMax) keys.add(key);
    else {
      const ordered = new OrderedMap<true>();
      for (const each of keys) ordered.set(each, true);
      ordered.set(key, true);
      this.#bySession.set(to, ordered);
    }
  }
}

/** Index of the latest deletion of a tree that contains `prefix`; 0 for none. */
function deletionAbove(tombstones: OrderedMap<LogIndex>, prefix: string): LogIndex {
  let last = 0;
  if (tombstones.size === 0) return last;
  for (let length = 1; length < prefix.length; length++) last = Math.max(last, tombstones.get(prefix.slice(0, length)) ?? 0);
  return last;
}
