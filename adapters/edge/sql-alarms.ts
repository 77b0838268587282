import type { Alarm, Alarms } from "../../core/ports/alarms.ts";
import type { EpochMillis } from "../../core/types/ids.ts";
import type { SqlStorage } from "./platform.ts";

/**
 * The persistent alarms in a Durable Object's SQLite. The alarm is never later than the first item.
 * It may be earlier, because moving it at each renewal would cost a write.
 */
export class SqlAlarms implements Alarms {
  readonly #storage: SqlStorage;
  readonly #sql: SqlStorage["sql"];
  /** The alarm that this object has set. One from before an eviction is not known. */
  #alarm: EpochMillis = Infinity;
  #unclaimed = new Set<string>();

  constructor(storage: SqlStorage) {
    this.#storage = storage;
    this.#sql = storage.sql;
    this.#sql.exec("CREATE TABLE IF NOT EXISTS alarms (name TEXT PRIMARY KEY, due REAL, item TEXT) WITHOUT ROWID");
    this.#sql.exec("CREATE INDEX IF NOT EXISTS alarms_by_due ON alarms (due)");
  }

  /** Infinity if nothing will be due. */
  get firstDue(): EpochMillis {
    return this.#sql.exec<{ due: number | null }>("SELECT min(due) AS due FROM alarms").toArray()[0]?.due ?? Infinity;
  }

  get<Note>(name: string): Alarm<Note> | undefined {
    this.#unclaimed.delete(name);
    const [row] = this.#sql.exec<{ item: string }>("SELECT item FROM alarms WHERE name = ?", name).toArray();
    return row && JSON.parse(row.item);
  }

  set<Note>(name: string, item: Alarm<Note>): void {
    this.#unclaimed.delete(name);
    const query = "INSERT INTO alarms VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET due = ?2, item = ?3 WHERE item <> ?3";
    this.#sql.exec(query, name, item.due ?? null, JSON.stringify(item));
    if ((item.due ?? Infinity) < this.#alarm) this.setAlarm();
  }

  delete(name: string): void {
    this.#sql.exec("DELETE FROM alarms WHERE name = ?", name);
  }

  /** Sets the alarm for the first item. */
  setAlarm(): void {
    this.#alarm = this.firstDue;
    // The platform stores it together with the items, and discards the object if it cannot.
    if (this.#alarm !== Infinity) void this.#storage.setAlarm(Math.ceil(this.#alarm));
  }

  /** Runs `start`. If it succeeds, drops the items that it has neither read nor written. */
  async droppingUnclaimed<Started>(start: () => Promise<Started>): Promise<Started> {
    const rows = this.#sql.exec<{ name: string }>("SELECT name FROM alarms").toArray();
    this.#unclaimed = new Set(rows.map(({ name }) => name));
    const started = await start();
    for (const name of this.#unclaimed) this.delete(name);
    return started;
  }
}
