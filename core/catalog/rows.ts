/**
 * Finds single rows as commands do, so that a guard can tell which rows a command would replace.
 */
import type { CheckRecord, NodeRecord, ServiceRecord } from "./records.ts";
import type { ConfigEntryRecord, IntentionRecord, PreparedQueryRecord } from "./routing-records.ts";

export interface Rows {
  node(name: string): NodeRecord | undefined;
  nodeById(id: string): NodeRecord | undefined;
  service(node: string, id: string): ServiceRecord | undefined;
  check(node: string, id: string): CheckRecord | undefined;
  preparedQuery(id: string): PreparedQueryRecord | undefined;
  configEntry(kind: string, name: string): ConfigEntryRecord | undefined;
  intention(id: string): IntentionRecord | undefined;
}
