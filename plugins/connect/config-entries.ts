/**
 * The leader's work for config entries and intentions. In the primary datacenter it writes those of
 * `config_entries.bootstrap` that are missing. In any other it copies the primary's.
 */
import {
  type ConfigEntry,
  type ConfigEntryRecord,
  entryShapes,
  foldedKey,
  type Intention,
  intentionsKind,
  intentionsReplace,
  isPrimary,
  type LeaderRoutine,
  Replication,
  type ReplicationOptions,
  type IdAndTimeSource,
} from "../../core/agent/extension.ts";
import type { AgentConfig, Command } from "../../core/plugin/mod.ts";
import { type CopiedList, tableCopy, type TableCopyOptions } from "./table-copy.ts";

interface ConfigEntryRoutineOptions extends ReplicationOptions, TableCopyOptions, IdAndTimeSource {
  readonly currentConfig: () => Pick<AgentConfig, "bootstrapEntries">;
}

export function configEntryRoutine(options: ConfigEntryRoutineOptions): LeaderRoutine {
  if (!isPrimary(options.config)) return new Replication(options, "Config entry", (asking) => tableCopy(options, copied, asking));
  return { initialize: () => bootstrap(options), reconfigure: () => bootstrap(options) };
}

/** An entry that does not fit the others is logged, because it must not keep a leader from work. */
async function bootstrap(options: ConfigEntryRoutineOptions): Promise<void> {
  const { currentConfig, store, raft, logger } = options;
  async function write(kind: string, name: string, command: Command): Promise<void> {
    const result = await raft.write(command);
    if (result.kind === "rejected")
      logger.log("error", "Cannot write an entry of config_entries.bootstrap. Fix it, and reload", {
        kind,
        name,
        error: result.message,
      });
  }
  const entries = currentConfig().bootstrapEntries;
  for (const draft of entries.filter((entry) => "drafts" in entry))
    await write(intentionsKind, draft.destination.name, await intentionsReplace(options, draft, 0));
  for (const entry of foundationsFirst(entries.filter((entry) => "Kind" in entry))) {
    const { Kind: entryKind, Name: name } = entry;
    const { answer } = await store.read<"configEntry">({ kind: "configEntry", entryKind, name }, { consistency: "stale" });
    if (answer === undefined) await write(entryKind, name, { kind: "configEntryPut", entry, index: 0 });
  }
}

const copied: CopiedList<"configEntries"> = {
  query: { kind: "configEntries", entryKind: "" },
  keyOf: ({ entry }) => foldedKey(entry.Kind, entry.Name),
  commandsFor({ changed, gone }) {
    const ordered = (records: readonly ConfigEntryRecord[]) => foundationsFirst(records.map(({ entry }) => entry));
    const put = (entry: ConfigEntry): Command => ({ kind: "configEntryPut", entry, isCopy: true });
    const remove = ({ Kind, Name }: ConfigEntry): Command => ({
      kind: "configEntryDelete",
      entryKind: Kind,
      name: Name,
      isCopy: true,
    });
    return [...ordered(changed).map(put), ...ordered(gone).reverse().map(remove)];
  },
};

function foundationsFirst(entries: readonly ConfigEntry[]): ConfigEntry[] {
  return Object.keys(entryShapes).flatMap((kind) => entries.filter((entry) => entry.Kind === kind));
}

/** A secondary datacenter copies the intentions of the primary one. */
export function intentionRoutine(options: ReplicationOptions & TableCopyOptions): LeaderRoutine {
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
