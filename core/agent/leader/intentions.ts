/** A secondary datacenter copies the intentions of the primary one. */
import type { Command } from "../../catalog/commands.ts";
import type { Intention } from "../../connect/intentions.ts";
import type { LeaderRoutine } from "../../plugin/server.ts";
import { Replication, type ReplicationOptions } from "./replication.ts";
import { type CopiedList, type TableCopyOptions, tableCopy } from "./table-copy.ts";

export function intentionDuty(options: ReplicationOptions & TableCopyOptions): LeaderRoutine {
  return new Replication(options, "Intention", (asking) => tableCopy(options, copiedIntentions, asking));
}

/** Denials come first and go last, so that a half-made copy errs towards denying. */
export const copiedIntentions: CopiedList<"intentions"> = {
  query: { kind: "intentions" },
  keyOf: ({ id }) => id,
  commandsFor: ({ changed, gone }) => [
    ...beginningWith("deny", changed).map((intention): Command => ({ kind: "intentionPut", mode: "copy", intention })),
    ...beginningWith("allow", gone).map(({ id }): Command => ({ kind: "intentionDelete", id })),
  ],
};

function beginningWith(first: Intention["action"], all: readonly Intention[]): readonly Intention[] {
  return [...all.filter(({ action }) => action === first), ...all.filter(({ action }) => action !== first)];
}
