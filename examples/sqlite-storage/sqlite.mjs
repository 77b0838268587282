// A KeyValueStore in SQLite. On Node, it needs version 22.16 or newer.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

/** @type {import("proconsul").OpenKeyValueStore} */
export async function openSqlite(dataDir) {
  // The data include ACL tokens and private keys, so other users must not read them.
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const database = new DatabaseSync(join(dataDir, "consul.db"));

  try {
    database.exec(`
      PRAGMA locking_mode = EXCLUSIVE; -- A second agent fails with "database is locked".
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = FULL; -- Raft needs each commit to survive a power failure.
      PRAGMA fullfsync = ON; -- On macOS, that also takes this setting.
      CREATE TABLE IF NOT EXISTS entries (name TEXT PRIMARY KEY, content BLOB);
    `);
  } catch (error) {
    database.close();
    throw error;
  }

  // LIKE would ignore case, and treat "_" as a wildcard.
  const withPrefix = "FROM entries WHERE name BETWEEN :prefix AND :prefix || char(0x10ffff) ORDER BY name";
  const selectNames = database.prepare(`SELECT name ${withPrefix}`);
  const selectContents = database.prepare(`SELECT content ${withPrefix}`);
  const select = database.prepare("SELECT content FROM entries WHERE name = ?");
  // Some versions of node:sqlite bind an empty array as NULL.
  const upsert = database.prepare("INSERT OR REPLACE INTO entries VALUES (?, coalesce(?, x''))");
  const remove = database.prepare("DELETE FROM entries WHERE name = ?");

  return {
    get: async (name) => select.get(name)?.content,
    names: async (prefix) => selectNames.all({ prefix }).map((row) => row.name),
    contents: async (prefix) => selectContents.all({ prefix }).map((row) => row.content),

    async change(changes) {
      database.exec("BEGIN");
      try {
        for (const [name, content] of changes) {
          if (content === undefined) remove.run(name);
          else upsert.run(name, content);
        }
        database.exec("COMMIT");
      } catch (error) {
        // After some errors, such as a full disk, SQLite has already rolled back.
        if (database.isTransaction) database.exec("ROLLBACK");
        throw error;
      }
    },

    close: async () => database.close(),
  };
}
