/**
 * The agent's deadlines in a Durable Object's SQLite, where each written row is billed.
 *
 * An item has a row, which is written when its note changes. A deadline that is only postponed
 * changes in memory. Once the stored deadline of one item is too early for its owner, a single row,
 * the checkpoint, takes the deadlines of all items.
 *
 * Invariant: a stored deadline is never later than the real one, so an eviction extends no TTL.
 */

import type { EpochMillis } from "../../../core/base/types/ids.ts";
import type { Alarm, Alarms } from "../../../core/ports/alarms.ts";
import { migrateDeadlines } from "./migrate-deadlines.ts";
import type { SqlStorage } from "./platform.ts";

/** The platform refuses rows of more than 2 MB, and a character takes up to three bytes. */
const checkpointLengthMax = 600_000;

interface Entry {
  item: Alarm<unknown>;
  /** The deadline that the next object would find. */
  storedDue: EpochMillis | undefined;
  /** The deadline in the item's own row. */
  readonly rowDue: EpochMillis | undefined;
  /** The owner accepts any earlier deadline, so only `flush` stores a later one. */
  isLazy: boolean;
}

interface Checkpoint {
  /** Rows with a higher revision are newer than the checkpoint, which does not apply to them. */
  readonly revision: number;
  readonly deadlines: readonly (readonly [name: string, due: EpochMillis | undefined])[];
}

export class SqlAlarms implements Omit<Alarms, "keepAwake"> {
  readonly #sql: SqlStorage["sql"];
  #entries = new Map<string, Entry>();
  /** Counts the writes of items' rows. */
  #revision = 0;
  #unclaimed = new Set<string>();

  constructor(storage: SqlStorage) {
    this.#sql = storage.sql;
    // An index would double the cost of each write.
    this.#sql.exec("CREATE TABLE IF NOT EXISTS deadlines (name TEXT PRIMARY KEY, item TEXT) WITHOUT ROWID");
    this.#sql.exec("CREATE TABLE IF NOT EXISTS checkpoint (id INTEGER PRIMARY KEY, content TEXT)");
    storage.transactionSync(() => migrateDeadlines(this.#sql));
    this.load();
  }

  /** Infinity if nothing will be due. */
  get firstDue(): EpochMillis {
    let first = Infinity;
    for (const { item } of this.#entries.values()) first = Math.min(first, item.due ?? Infinity);
    return first;
  }

  get<Note>(name: string): Alarm<Note> | undefined {
    this.#unclaimed.delete(name);
    return this.#entries.get(name)?.item as Alarm<Note> | undefined;
  }

  set<Note>(name: string, item: Alarm<Note>, dueMin?: EpochMillis): void {
    this.#unclaimed.delete(name);
    const entry = this.#entries.get(name);
    const hasSameNote = entry !== undefined && JSON.stringify(entry.item.note) === JSON.stringify(item.note);
    const storedDue = entry?.storedDue ?? Infinity;
    const isPostponed = dueMin !== undefined && item.due !== undefined && item.due > storedDue;

    if (hasSameNote && item.due === entry.storedDue) {
      entry.item = item;
    } else if (hasSameNote && isPostponed) {
      entry.item = item;
      entry.isLazy = dueMin === 0;
      if (storedDue < dueMin) this.#writeCheckpoint((each) => (each.isLazy ? each.storedDue : each.item.due));
    } else {
      this.#writeRow(name, item);
    }
  }

  delete(name: string): void {
    this.#sql.exec("DELETE FROM deadlines WHERE name = ?", name);
    this.#entries.delete(name);
  }

  /** Stores the deadlines that are only in memory. */
  flush(): void {
    const isBehind = [...this.#entries.values()].some(({ item, storedDue }) => item.due !== storedDue);
    if (isBehind) this.#writeCheckpoint(({ item }) => item.due);
  }

  /** Replaces the items in memory with the stored ones. */
  load(): void {
    const [stored] = this.#sql.exec<{ content: string }>("SELECT content FROM checkpoint").toArray();
    const checkpoint: Checkpoint = stored === undefined ? { revision: 0, deadlines: [] } : JSON.parse(stored.content);
    const deadlines = new Map(checkpoint.deadlines);
    const rows = this.#sql.exec<{ name: string; item: string }>("SELECT name, item FROM deadlines").toArray();

    this.#entries = new Map();
    this.#revision = checkpoint.revision;
    for (const row of rows) {
      const { revision = 0, ...written }: Alarm<unknown> & { revision?: number } = JSON.parse(row.item);
      const due = revision <= checkpoint.revision ? deadlines.get(row.name) : undefined;
      const item = due === undefined ? written : { ...written, due };
      this.#entries.set(row.name, { item, storedDue: item.due, rowDue: written.due, isLazy: false });
      this.#revision = Math.max(this.#revision, revision);
    }
  }

  /** Runs `start`. If it succeeds, drops the items that it has neither read nor written. */
  async droppingUnclaimed<Started>(start: () => Promise<Started>): Promise<Started> {
    this.#unclaimed = new Set(this.#entries.keys());
    const started = await start();
    for (const name of this.#unclaimed) this.delete(name);
    return started;
  }

  #writeRow(name: string, item: Alarm<unknown>): void {
    this.#revision++;
    const content = JSON.stringify({ ...item, revision: this.#revision });
    this.#sql.exec("INSERT INTO deadlines (name, item) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET item = ?2", name, content);
    this.#entries.set(name, { item, storedDue: item.due, rowDue: item.due, isLazy: false });
  }

  #writeCheckpoint(dueOf: (entry: Entry) => EpochMillis | undefined): void {
    const postponed = [...this.#entries].filter(([, entry]) => dueOf(entry) !== entry.rowDue);
    const deadlines = postponed.map(([name, entry]) => [name, dueOf(entry)] as const);
    const content = JSON.stringify({ revision: this.#revision, deadlines } satisfies Checkpoint);
    if (content.length > checkpointLengthMax) {
      for (const [name, { item }] of postponed) this.#writeRow(name, item);
      return;
    }

    this.#sql.exec("INSERT INTO checkpoint VALUES (1, ?1) ON CONFLICT DO UPDATE SET content = ?1", content);
    for (const [, entry] of postponed) entry.storedDue = dueOf(entry);
  }
}
