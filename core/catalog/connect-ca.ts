/** The servers' own certificate authority: one record, whose key no query can read. */
import type { LogIndex } from "../types/ids.ts";
import { underTopic } from "./plain-table.ts";
import type { Answers, Evaluation } from "./queries.ts";
import type { CaFields } from "./records.ts";
import type { Tables } from "./tables.ts";
import { topics } from "./watch.ts";

/** False if there is one already. Of several servers that try at once, the first wins. */
export function createCa(tables: Tables, index: LogIndex, { root, key }: CaFields): boolean {
  if (tables.ca.size > 0) return false;
  tables.ca.put({ root, key, createIndex: index, modifyIndex: index });
  tables.bump(topics.ca, index);
  return true;
}

export function caRoots(tables: Tables): Evaluation<Answers["caRoots"]> {
  const roots = tables.ca.rows().map(({ root }) => root);
  return underTopic(tables, topics.ca, { roots, activeId: roots[0]?.id ?? "" });
}
