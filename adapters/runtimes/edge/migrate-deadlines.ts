/** The deadlines of a Durable Object, whose table had other names and a spare column. */

interface Sql {
  exec(query: string, ...values: unknown[]): { toArray(): unknown[] };
}

/**
 * If an object has several of these tables, a rollback has used the oldest one last, or a later
 * release has created its own and then refused the object. So the oldest one is copied last.
 */
const earlierTables = ["alarms", "agenda"];

/** Call this in a transaction, when today's tables exist. */
export function migrateDeadlines(sql: Sql): void {
  for (const table of earlierTables) {
    if (sql.exec("SELECT name FROM sqlite_master WHERE name = ?", table).toArray().length === 0) continue;

    sql.exec("DELETE FROM checkpoint");
    sql.exec("DELETE FROM deadlines");
    sql.exec(`INSERT INTO deadlines SELECT name, item FROM ${table}`);
    sql.exec(`DROP TABLE ${table}`);
  }
}
