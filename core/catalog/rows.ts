/**
 * Finds single rows as commands do, so that a guard can tell which rows a command would replace.
 */
import type { EntryKind } from "../connect/config-entries.ts";
import { findIntention } from "./intentions.ts";
import { findNodeById } from "./nodes.ts";
import type { CheckRecord, NodeRecord, ServiceRecord } from "./records.ts";
import type { ConfigEntryRecord, IntentionRecord, PreparedQueryRecord } from "./routing-records.ts";
import { foldedKey } from "./table.ts";
import type { Tables } from "./tables.ts";
import { idKey } from "./uuid.ts";

export interface Rows {
  node(name: string): NodeRecord | undefined;
  nodeById(id: string): NodeRecord | undefined;
  service(node: string, id: string): ServiceRecord | undefined;
  check(node: string, id: string): CheckRecord | undefined;
  preparedQuery(id: string): PreparedQueryRecord | undefined;
  configEntry(kind: EntryKind, name: string): ConfigEntryRecord | undefined;
  intention(id: string): IntentionRecord | undefined;
}

/** A restore replaces the tables, hence the function. */
export function rowsOf(tables: () => Tables): Rows {
  return {
    node: (name) => tables().nodes.get(foldedKey(name)),
    nodeById: (id) => (id === "" ? undefined : findNodeById(tables(), id)),
    service: (node, id) => tables().services.get(foldedKey(node, id)),
    check: (node, id) => tables().checks.get(foldedKey(node, id)),
    preparedQuery: (id) => tables().preparedQueries.get(idKey(id)),
    configEntry: (kind, name) => tables().configEntries.get(foldedKey(kind, name)),
    intention: (id) => findIntention(tables(), id),
  };
}
