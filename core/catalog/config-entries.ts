/** Config entries: one for each kind and name. */
import type { LogIndex } from "../types/ids.ts";
import { successorOf, underTopic } from "./plain-table.ts";
import type { Answers, Evaluation, QueryOf } from "./queries.ts";
import type { RoutingCommandOf } from "./routing-records.ts";
import type { Sight } from "./sight.ts";
import { foldedKey } from "./table.ts";
import type { Tables } from "./tables.ts";
import { topics } from "./watch.ts";

/** False if the entry has another index than expected. */
export function putConfigEntry(tables: Tables, index: LogIndex, command: RoutingCommandOf<"configEntryPut">): boolean {
  const { entry } = command;
  const before = tables.configEntries.get(foldedKey(entry.Kind, entry.Name));
  if (command.index !== undefined && command.index !== (before?.modifyIndex ?? 0)) return false;
  const after = successorOf(before, { entry }, index);
  if (after === undefined) return true;
  tables.configEntries.put(after);
  tables.bump(topics.configEntries, index);
  return true;
}

/** False if the entry is missing, or has another index than expected. */
export function deleteConfigEntry(tables: Tables, index: LogIndex, command: RoutingCommandOf<"configEntryDelete">): boolean {
  const key = foldedKey(command.entryKind, command.name);
  const before = tables.configEntries.get(key);
  if (before === undefined || (command.index !== undefined && command.index !== before.modifyIndex)) return false;
  tables.configEntries.delete(key);
  tables.bump(topics.configEntries, index);
  return true;
}

export function configEntry(tables: Tables, query: QueryOf<"configEntry">, sight?: Sight): Evaluation<Answers["configEntry"]> {
  const found = tables.configEntries.get(foldedKey(query.entryKind, query.name));
  return underTopic(tables, topics.configEntries, found && sight?.configEntry(found) === false ? "hidden" : found);
}

export function configEntries(
  tables: Tables,
  { entryKind }: QueryOf<"configEntries">,
  sight?: Sight,
): Evaluation<Answers["configEntries"]> {
  const rows = entryKind === "" ? tables.configEntries.rows() : tables.configEntries.rows(entryKind);
  const shown = rows.filter((row) => sight?.configEntry(row) !== false);
  return underTopic(tables, topics.configEntries, shown);
}
