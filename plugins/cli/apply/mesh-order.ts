/**
 * Servers refuse a change after which config entries and intentions do not fit together, such as
 * removing a subset that a splitter still uses. Which order works depends on the changes.
 */

import type { Catalog } from "../../../core/state/catalog/catalog.ts";
import type { ConnectCommand } from "../../../core/state/catalog/model/connect-records.ts";
import { entryKinds } from "../../../core/state/connect/entry-schema.ts";
import type { Intention } from "../../../core/state/connect/intentions.ts";
import { type IntentionsEntry, intentionsFromEntry } from "../../../core/state/connect/service-intentions.ts";
import { dataFormat } from "../../../core/version.ts";
import type { Api } from "../api/api.ts";
import { configEntries, entryOf, readEntries } from "./kinds/config-entries.ts";
import { asEntry, intentions } from "./kinds/intentions.ts";
import { throwIfAny } from "./report.ts";
import { type Change, idOf, type Resource } from "./resource.ts";

const isAboutMesh = ({ kind }: Change): boolean => kind === configEntries || kind === intentions;

/** Returns all `changes` in an order that the servers accept. Rejects if there is none. */
export async function orderMeshChanges(api: Api, changes: readonly Change[]): Promise<readonly Change[]> {
  if (!changes.some(isAboutMesh)) return changes;

  const entries = changes.filter(({ kind }) => kind === configEntries).sort((left, right) => rankOf(left) - rankOf(right));
  const usual = changes.map((change) => (change.kind === configEntries ? (entries.shift() as Change) : change));

  // Without the entries that ACLs hide, a simulation would refuse valid changes.
  const { resources, isFiltered } = await readEntries(api, { withIdIntentions: true });
  if (isFiltered) return usual;

  // Loading the catalog takes longer than applying a few keys.
  const { Catalog } = await import("../../../core/state/catalog/catalog.ts");
  return simulate(new Catalog(), resources, usual);
}

/** Writes come first, from the defaults to the gateways, and then deletions in reverse. */
function rankOf({ before, after }: Change): number {
  const position = entryKinds.indexOf(entryOf((after ?? before) as Resource).Kind);
  return after === undefined ? 2 * entryKinds.length - position : position;
}

/** Tries the changes on an empty catalog in memory, and puts off each one that it refuses. */
function simulate(catalog: Catalog, stored: readonly Resource[], changes: readonly Change[]): readonly Change[] {
  const run = (command: ConnectCommand) => catalog.apply(catalog.lastIndex + 1, { ...command, format: dataFormat });
  for (const resource of stored) run({ kind: "configEntryPut", entry: entryOf(resource), isCopy: true });

  const accepted: Change[] = [];
  let pending = changes;
  while (pending.length > 0) {
    const refused = new Map<Change, string>();
    for (const change of pending) {
      const result = isAboutMesh(change) ? run(commandOf(change)) : undefined;
      if (result?.kind === "rejected") refused.set(change, result.message);
      else accepted.push(change);
    }

    const isStuck = refused.size === pending.length;
    if (isStuck) throwIfAny([...refused].map(([change, reason]) => `${subjectOf(change)}: ${reason}`));
    pending = [...refused.keys()];
  }
  return accepted;
}

function subjectOf({ kind, name, after }: Change): string {
  return after?.file ?? `Cannot delete the ${idOf(kind, name)}`;
}

function commandOf({ kind, before, after }: Change): ConnectCommand {
  const resource = (after ?? before) as Resource;
  if (kind === configEntries) {
    const entry = entryOf(resource);
    return after ? { kind: "configEntryPut", entry } : { kind: "configEntryDelete", entryKind: entry.Kind, name: entry.Name };
  }

  // The Meta of an intention without an ID must equal that of its entry, and decides nothing.
  const [intention] = intentionsFromEntry(asEntry({ ...resource.fields, Meta: {} }) as IntentionsEntry) as [Intention];
  const { source, destination } = intention;
  return after ? { kind: "intentionPut", mode: "upsert", intention } : { kind: "intentionDeleteBetween", source, destination };
}
