/** Intentions: at most one from a source to a destination. */
import type { LogIndex } from "../types/ids.ts";
import { successorOf, underTopic } from "./plain-table.ts";
import type { Answers, Evaluation } from "./queries.ts";
import { nonExistent, Refusal } from "./refusal.ts";
import type { IntentionRecord, RoutingCommandOf } from "./routing-records.ts";
import { intentionKey } from "./routing-tables.ts";
import type { Sight } from "./sight.ts";
import type { Tables } from "./tables.ts";
import { idKey } from "./uuid.ts";
import { topics } from "./watch.ts";

export function findIntention(tables: Tables, id: string): IntentionRecord | undefined {
  return tables.intentions.by("id", idKey(id))[0];
}

/** Returns the ID. */
export function putIntention(tables: Tables, index: LogIndex, { mode, intention }: RoutingCommandOf<"intentionPut">): string {
  const { id } = intention;
  const before = findIntention(tables, id);
  if (mode === "update" && before === undefined) throw new Refusal(nonExistent("intention", id));
  if (mode === "create" && before !== undefined) throw new Refusal(`intention ${id} exists`);
  const holder = tables.intentions.get(intentionKey(intention));
  if (mode !== "copy" && holder !== undefined && holder !== before) throw new Refusal(`duplicate intention found: ${holder.id}`);
  const { created } = mode === "copy" ? intention : (before ?? intention);
  const after = successorOf(before, { ...intention, created }, index);
  if (after === undefined) return id;
  if (before !== undefined) tables.intentions.delete(intentionKey(before));
  tables.intentions.put(after);
  tables.bump(topics.intentions, index);
  return id;
}

/** False if there is no such intention. */
export function deleteIntention(tables: Tables, index: LogIndex, id: string): boolean {
  const before = findIntention(tables, id);
  if (before === undefined) return false;
  tables.intentions.delete(intentionKey(before));
  tables.bump(topics.intentions, index);
  return true;
}

export function intention(tables: Tables, id: string, sight?: Sight): Evaluation<Answers["intention"]> {
  const found = findIntention(tables, id);
  return underTopic(tables, topics.intentions, found && sight?.intention(found) === false ? "hidden" : found);
}

export function intentions(tables: Tables, sight?: Sight): Evaluation<Answers["intentions"]> {
  const shown = tables.intentions.rows().filter((row) => sight?.intention(row) !== false);
  return underTopic(tables, topics.intentions, shown);
}
