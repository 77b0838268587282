/** The rows of snapshots. Each earlier form is recognized by its shape. */

import { isRecord } from "../../../formats/schema/validate.ts";
import type { CaRecord } from "../model/ca-records.ts";
import { lockDelayMax } from "../tables/lock-delays.ts";
import type { Tables } from "../tables/tables.ts";
import { migrateCa } from "./ca.ts";
import { renameField } from "./rename-field.ts";

/** Rows may have any form. Those that are not recognized are returned as they are. */
export function migrateRows(table: string, rows: unknown[]): unknown[] {
  switch (table) {
    case "lockDelays":
      return rows.map(migrateLockDelay);
    case "changes":
      return rows.map(migrateChange);
    case "changeLog":
      return rows.map((row) => (isRecord(row) ? renameField(row, "departures", "removalLog") : row));
    case "ca":
      return rows.map((row) => (isRecord(row) ? migrateCaRow(row as unknown as CaRecord) : row));
    default:
      return rows;
  }
}

/** A delay had only the time of its end. Its duration is unknown, so it gets the longest one. */
function migrateLockDelay(row: unknown): unknown {
  if (!Array.isArray(row) || row.length !== 2) return row;
  const [key, expires] = row;
  return [key, 0, lockDelayMax, Math.ceil(expires)];
}

/** While all keys had a history, each change of a key had its values. */
function migrateChange(row: unknown): unknown {
  const lacksFlag = Array.isArray(row) && row[4] === "key" && row.length === 7;
  return lacksFlag ? [...row, true] : row;
}

function migrateCaRow(row: CaRecord): CaRecord {
  return migrateCa(row, { createIndex: row.createIndex, modifyIndex: row.modifyIndex });
}

/** Called after a snapshot was read. Only an early one has versions without a rule. */
export function migrateTables(tables: Tables): void {
  if (tables.history.bytes > 0) enableHistoryOfAllKeys(tables);
}

/** Up to 0.1.0, all keys had a history. Without a rule, their versions would be purged. */
export function enableHistoryOfAllKeys({ history, changes }: Tables): void {
  if (history.rules.length === 0 && changes.retention.isOnByDefault !== true) history.rules = [{ prefix: "", isEnabled: true }];
}
