/** Applies the commands that log.ts has marked, so that they have the effect that they once had. */

import type { LogIndex } from "../../../base/types/ids.ts";
import { goQuote } from "../../../formats/go/text.ts";
import { type Intention, type IntentionEnd, sameEnds } from "../../connect/intentions.ts";
import { entryRaftIndexes } from "../../connect/service-intentions.ts";
import { deleteIntention, findIntention, intentionBetween, intentionsByExactName, putIntention } from "../apply/intentions.ts";
import { CommandRejected } from "../model/command-rejected.ts";
import type { Command, CommandResult } from "../model/commands.ts";
import type { Tables } from "../tables/tables.ts";
import { enableHistoryOfAllKeys } from "./rows.ts";

/** Wrote the config entry `service-intentions`, as intentions that have IDs. */
interface IntentionsReplace {
  readonly kind: "intentionsReplace";
  readonly destination: IntentionEnd;
  readonly intentions: readonly Intention[];
  readonly index?: LogIndex;
}

export type MarkedCommand = (Command | IntentionsReplace) & { readonly earlyFormat: number };

const lastFormatWithHistoryOfAllKeys = 2;

export function isMarked(command: Command): command is Command & MarkedCommand {
  return "earlyFormat" in command;
}

/** `apply` applies a command by today's rules. */
export function replayMarked(
  tables: Tables,
  index: LogIndex,
  command: MarkedCommand,
  apply: (command: Command) => CommandResult,
): CommandResult {
  // The history came together with the record of the leader.
  const hadHistory = command.earlyFormat <= lastFormatWithHistoryOfAllKeys && tables.changes.leader !== undefined;
  if (hadHistory) enableHistoryOfAllKeys(tables);

  if (command.kind === "intentionsReplace") return { kind: "conditional", isApplied: replaceIntentions(tables, index, command) };
  if (command.kind === "intentionPut" && command.mode === "upsert" && command.intention.id !== "")
    return apply({ ...command, ...asWriteById(tables, command.intention) });
  // The leader once rewrote the CA to add what ca.ts has added already, which moved its index.
  if (command.kind === "caReplace")
    return apply({ ...command, index: Math.min(command.index, tables.ca.get("")?.modifyIndex ?? 0) });
  if (!("now" in command)) return apply(command);

  // No command ended a lock-delay. The time in each command decided whether it was over.
  tables.lockDelays.expire(command.now);
  const result = apply(command);
  tables.lockDelays.setExpiries(index, command.now);
  return result;
}

/** An intention that was written by names got an ID, or kept that of the one it replaced. */
function asWriteById(
  tables: Tables,
  intention: Intention,
): { readonly mode: "create" | "update"; readonly intention: Intention } {
  const before = intentionBetween(tables, intention);
  return before === undefined ? { mode: "create", intention } : { mode: "update", intention: { ...intention, id: before.id } };
}

/** False if the entry has another index than expected. */
function replaceIntentions(tables: Tables, index: LogIndex, command: IntentionsReplace): boolean {
  const { destination } = command;
  const before = intentionsByExactName(tables, "destination", destination);
  if (command.index !== undefined && command.index !== entryRaftIndexes(before).modifyIndex) return false;

  const wanted = command.intentions.map((intention) => ({ ...intention, destination }));
  const repeated = wanted.find((intention) => wanted.find((other) => sameEnds(other, intention)) !== intention);
  if (repeated !== undefined) throw new CommandRejected(`Sources defines ${goQuote(repeated.source.name)} more than once`);

  tables.journal.begin();
  for (const { id } of before.filter((row) => !wanted.some((intention) => sameEnds(row, intention))))
    deleteIntention(tables, index, findIntention(tables, id));
  for (const intention of wanted) putIntention(tables, index, { kind: "intentionPut", ...asWriteById(tables, intention) });
  tables.commit();
  return true;
}
