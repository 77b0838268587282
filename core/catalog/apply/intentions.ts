/**
 * Intentions: at most one from a source to a destination, however the names are spelled. A command
 * finds them only by their exact names, because the caller's permissions were checked for those.
 */
import {
  type Ends,
  type Intention,
  type IntentionEnd,
  intentionText,
  type Side,
  sameEnd,
  sameEnds,
} from "../../connect/intentions.ts";
import { tooManySources } from "../../connect/service-intentions.ts";
import { goQuote } from "../../go/text.ts";
import type { LogIndex } from "../../types/ids.ts";
import { intentionsPerDestinationMax } from "../../types/work-limits.ts";
import { successorOf } from "../tables/plain-table.ts";
import type { Indexed } from "../model/records.ts";
import { nonExistent, CommandRejected } from "../model/command-rejected.ts";
import type { IntentionRecord, ConnectCommandOf } from "../model/connect-records.ts";
import { intentionKey } from "../tables/connect-tables.ts";
import { foldedKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { idKey } from "../model/uuid.ts";
import { topics } from "../tables/watch.ts";

export function findIntention(tables: Tables, id: string): IntentionRecord | undefined {
  return tables.intentions.by("id", idKey(id))[0];
}

export function intentionBetween(tables: Tables, ends: Ends): IntentionRecord | undefined {
  const found = tables.intentions.get(intentionKey(ends));
  return found && sameEnds(found, ends) ? found : undefined;
}

/** The intentions that have exactly this end. */
export function intentionsAt(tables: Tables, side: Side, end: IntentionEnd): readonly IntentionRecord[] {
  const rows = side === "source" ? tables.intentions.by(side, ...keyParts(end)) : tables.intentions.rows(...keyParts(end));
  return rows.filter((row) => sameEnd(row[side], end));
}

/** True if more than `rowsMax` intentions have this end, in any spelling. */
export function exceedsAt(tables: Tables, side: Side, end: IntentionEnd, rowsMax: number): boolean {
  return tables.intentions.exceeds(rowsMax, side === "source" ? side : undefined, ...keyParts(end));
}

function keyParts({ namespace, name }: IntentionEnd): readonly string[] {
  return [foldedKey(namespace), foldedKey(name)];
}

/** The indexes of the entry that the intentions of one destination form. 0 if there are none. */
export function entryIndexes(rows: readonly Indexed[]): Indexed {
  return {
    createIndex: rows.reduce((first, row) => Math.min(first, row.createIndex), rows[0]?.createIndex ?? 0),
    modifyIndex: rows.reduce((last, row) => Math.max(last, row.modifyIndex), 0),
  };
}

/** Returns the ID. */
export function putIntention(tables: Tables, index: LogIndex, { mode, intention }: ConnectCommandOf<"intentionPut">): string {
  const before = mode === "upsert" ? intentionBetween(tables, intention) : findIntention(tables, intention.id);
  if (mode === "update" && before === undefined) throw new CommandRejected(nonExistent("intention", intention.id));
  if (mode === "copy") copy(tables, index, before, intention);
  else write(tables, index, mode === "create" ? undefined : before, intention);
  if (before !== undefined && sameEnd(before.destination, intention.destination)) return before.id;
  if (mode !== "copy") checkRoom(tables, intention.destination);
  if (before !== undefined) noteRemoval(tables, index, before.destination);
  return (before ?? intention).id;
}

/** False if `row` is undefined. */
export function deleteIntention(tables: Tables, index: LogIndex, row: IntentionRecord | undefined): boolean {
  if (row === undefined) return false;
  exchange(tables, index, row, undefined);
  noteRemoval(tables, index, row.destination);
  return true;
}

/** An intention whose source stays keeps its ID. False if the entry has another index. */
export function replaceIntentions(tables: Tables, index: LogIndex, command: ConnectCommandOf<"intentionsReplace">): boolean {
  const { destination } = command;
  const before = intentionsAt(tables, "destination", destination);
  if (command.index !== undefined && command.index !== entryIndexes(before).modifyIndex) return false;
  // A copy from Consul may have more rows than one entry of the log may delete.
  checkRoom(tables, destination);
  const wanted = new Map<string, Intention>();
  for (const given of command.intentions) {
    const intention = { ...given, destination };
    const key = intentionKey(intention);
    if (wanted.has(key)) throw new CommandRejected(`Sources defines ${goQuote(given.source.name)} more than once`);
    wanted.set(key, intention);
  }
  const gone = before.filter((row) => {
    const successor = wanted.get(intentionKey(row));
    return successor === undefined || !sameEnds(row, successor);
  });
  for (const row of gone) exchange(tables, index, row, undefined);
  for (const intention of wanted.values()) write(tables, index, intentionBetween(tables, intention), intention);
  checkRoom(tables, destination);
  if (gone.length > 0) noteRemoval(tables, index, destination);
  return true;
}

function write(tables: Tables, index: LogIndex, before: IntentionRecord | undefined, intention: Intention): void {
  const { id, created, updated } = before ?? intention;
  if (before === undefined && findIntention(tables, id)) throw new CommandRejected(`intention ${id} exists`);
  const holder = tables.intentions.get(intentionKey(intention));
  if (holder !== undefined && holder !== before) throw new CommandRejected(`duplicate intention found: ${intentionText(holder)}`);
  const after = successorOf(before, { ...intention, id, created, updated }, index);
  if (after !== undefined) exchange(tables, index, before, { ...after, updated: intention.updated });
}

function copy(tables: Tables, index: LogIndex, before: IntentionRecord | undefined, intention: Intention): void {
  const holder = tables.intentions.get(intentionKey(intention));
  if (holder !== before) deleteIntention(tables, index, holder);
  const after = successorOf(before, intention, index);
  if (after !== undefined) exchange(tables, index, before, after);
}

function checkRoom(tables: Tables, destination: IntentionEnd): void {
  if (exceedsAt(tables, "destination", destination, intentionsPerDestinationMax)) throw new CommandRejected(tooManySources);
}

/** One remaining row takes the index of a removal, or `?cas` on the entry could undo it. */
function noteRemoval(tables: Tables, index: LogIndex, destination: IntentionEnd): void {
  const [row] = intentionsAt(tables, "destination", destination);
  if (row !== undefined) exchange(tables, index, row, { ...row, modifyIndex: index });
}

function exchange(
  tables: Tables,
  index: LogIndex,
  before: IntentionRecord | undefined,
  after: IntentionRecord | undefined,
): void {
  if (before !== undefined) tables.intentions.delete(intentionKey(before));
  if (after !== undefined) tables.intentions.put(after);
  tables.bump(topics.intentions, index);
  for (const row of [before, after]) if (row !== undefined) tables.touch(topics.intentionsTo(row.destination.name));
}
