/** Config entries: one for each kind and name. */
import type { EntryKind } from "../../connect/config-entries.ts";
import { commonShape, entryShapes } from "../../connect/entry-schema.ts";
import { resolveServiceConfig } from "../../connect/service-config.ts";
import { filterBudget } from "../../types/budget.ts";
import type { LogIndex } from "../../types/ids.ts";
import { filtered } from "../../types/steps.ts";
import { checkEntries, type EntryChange, entryFinder } from "./entry-checks.ts";
import { markLinks } from "./gateways.ts";
import { selectorsOf } from "../filter/entry-fields.ts";
import { compileFilter } from "../filter/filter.ts";
import { successorOf, underTopic } from "../tables/plain-table.ts";
import type { Answers, Evaluation, QueryOf, Selecting } from "../model/queries.ts";
import type { ConfigEntryRecord, ConnectCommandOf } from "../model/connect-records.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { foldedKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

/** A list with more JSON than this takes longer than a turn to render. */
const shortListLengthMax = 32 * 1024;

/** False if the entry has another index than expected. */
export function putConfigEntry(tables: Tables, index: LogIndex, command: ConnectCommandOf<"configEntryPut">): boolean {
  const { entry } = command;
  const before = tables.configEntries.get(foldedKey(entry.Kind, entry.Name));
  if (command.index !== undefined && command.index !== (before?.modifyIndex ?? 0)) return false;
  const after = successorOf(before, { entry }, index);
  if (after === undefined) return true;
  tables.configEntries.put(after);
  afterChange(tables, index, { before: before?.entry, after: entry }, command.isCopy);
  return true;
}

/** False if the entry is missing, or has another index than expected. */
export function deleteConfigEntry(tables: Tables, index: LogIndex, command: ConnectCommandOf<"configEntryDelete">): boolean {
  const key = foldedKey(command.entryKind, command.name);
  const before = tables.configEntries.get(key);
  if (before === undefined || (command.index !== undefined && command.index !== before.modifyIndex)) return false;
  tables.configEntries.delete(key);
  afterChange(tables, index, { before: before.entry, after: undefined }, command.isCopy);
  return true;
}

function afterChange(tables: Tables, index: LogIndex, change: EntryChange, isCopy = false): void {
  if (!isCopy) checkEntries(tables, change);
  tables.bump(topics.configEntries, index);
  for (const entry of [change.before, change.after]) {
    if (entry === undefined) continue;
    tables.touch(topics.entriesOf(entry.Name));
    markLinks(tables, entry, index);
  }
}

export function configEntry(
  tables: Tables,
  query: QueryOf<"configEntry">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["configEntry"]> {
  const found = tables.configEntries.get(foldedKey(query.entryKind, query.name));
  return underNames(tables, [query.name], found && resultFilter?.configEntry(found) === false ? "hidden" : found);
}

export function configEntries(
  tables: Tables,
  { entryKind, filter = "" }: QueryOf<"configEntries">,
  resultFilter?: ResultFilter,
): Selecting<Answers["configEntries"]> {
  const selectors = selectorsOf(entryKind === "" ? commonShape : entryShapes[entryKind]);
  const matches = compileFilter(filter, selectors, filterBudget(tables.isFrozen));
  const shown = filtered(
    rowsOf(tables, entryKind),
    (row) => resultFilter?.configEntry(row) !== false && matches?.(row.entry) !== false,
  );
  return underTopic(tables, topics.configEntries, shown);
}

export function areEntriesLong(tables: Tables, { entryKind }: QueryOf<"configEntries">): boolean {
  let length = 0;
  for (const { entry } of rowsOf(tables, entryKind)) {
    length += JSON.stringify(entry).length;
    if (length > shortListLengthMax) return true;
  }
  return false;
}

/** As in Consul, the permission to read a service includes the protocols of any upstreams. */
export function serviceConfig(
  tables: Tables,
  query: QueryOf<"serviceConfig">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["serviceConfig"]> {
  const find = entryFinder(tables, resultFilter);
  const [global, own] = [find("proxy-defaults", "global"), find("service-defaults", query.name)];
  const upstreams = new Map(query.upstreams.map((name) => [name, find("service-defaults", name)]));
  const answer = resolveServiceConfig({ global, own, upstreams });
  return underNames(tables, ["global", query.name, ...query.upstreams], answer);
}

function rowsOf({ configEntries }: Tables, kind: EntryKind | ""): readonly ConfigEntryRecord[] {
  return kind === "" ? configEntries.rows() : configEntries.rows(kind);
}

/** The index is that of the table, but only entries with one of the names wake the readers. */
function underNames<Answer>(tables: Tables, names: readonly string[], answer: Answer): Evaluation<Answer> {
  const { index, wakes: stales } = underTopic(tables, topics.configEntries, answer);
  return { index, answer, wakes: [...new Set(names.map(topics.entriesOf))], stales };
}
