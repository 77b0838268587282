/**
 * The leader's work for config entries and intentions. In the primary datacenter it writes those of
 * `config_entries.bootstrap`, each only once. In any other it copies the primary's.
 */

import { SecondaryReplicator, type SecondaryReplicatorOptions, unknownFieldLogger } from "../../core/agent/leader/replication.ts";
import { bootstrapEntryRejected } from "../../core/base/warnings/features.ts";
import { isPrimaryDatacenter } from "../../core/config/acl.ts";
import { type AgentConfig, messageOf } from "../../core/interfaces/plugin/mod.ts";
import type { LeaderRoutine } from "../../core/interfaces/plugin/server.ts";
import type { Catalog } from "../../core/state/catalog/catalog.ts";
import type { Command } from "../../core/state/catalog/model/commands.ts";
import type { ConfigEntryRecord } from "../../core/state/catalog/model/connect-records.ts";
import { caseInsensitiveKey } from "../../core/state/catalog/tables/table.ts";
import type { ConfigEntry } from "../../core/state/connect/config-entries.ts";
import { normalizeAndValidateEntry } from "../../core/state/connect/entry-rules.ts";
import { entryKinds, isEntryKind, unsupportedEntryKinds } from "../../core/state/connect/entry-schema.ts";
import { type Intention, storedOrDerivedId } from "../../core/state/connect/intentions.ts";
import { intentionsKind } from "../../core/state/connect/service-intentions.ts";
import { supportsIntentionEntries } from "./supported-kinds.ts";
import { type TableReplicationSpec, type TableReplicatorOptions, tableReplicator } from "./table-copy.ts";

interface ConfigEntryRoutineOptions extends SecondaryReplicatorOptions, TableReplicatorOptions {
  readonly catalog: Pick<Catalog, "isEntryBootstrapped">;
  readonly currentConfig: () => Pick<AgentConfig, "bootstrapEntries">;
}

export function configEntryLeaderRoutine(options: ConfigEntryRoutineOptions): LeaderRoutine {
  if (isPrimaryDatacenter(options.config))
    return {
      initialize: () => bootstrap(options),
      reconfigure: () => bootstrap(options),
      stop: () => options.warnings?.clear(bootstrapEntryRejected),
    };
  const named = new Set<string>();
  const copied = copiedEntries(
    [...entryKinds.filter((kind) => kind !== intentionsKind), ...unsupportedEntryKinds],
    unknownFieldLogger(options.logger),
    (kind) => {
      if (named.size === named.add(kind).size) return;
      options.logger.log(
        "warn",
        "The primary datacenter has config entries of a kind that is not supported. They are not replicated",
        {
          kind,
        },
      );
    },
  );
  return new SecondaryReplicator(options, "Config entry", (readOptions) => tableReplicator(options, copied, readOptions));
}

/** A faulty entry is logged, because it must not keep a leader from work. */
async function bootstrap({ currentConfig, catalog, raft, logger, warnings }: ConfigEntryRoutineOptions): Promise<void> {
  warnings?.clear(bootstrapEntryRejected);
  for (const given of foundationsFirst(currentConfig().bootstrapEntries)) {
    const { Kind: kind, Name: name } = given;
    const complain = (error: string): void => {
      logger.log("error", "Cannot write an entry of config_entries.bootstrap. Fix it, and reload", { kind, name, error });
      warnings?.raise(bootstrapEntryRejected, `The ${kind} entry "${name}" is rejected: ${error}`, `${kind}/${name}`);
    };
    let entry: ConfigEntry;
    try {
      entry = normalizeAndValidateEntry(given);
    } catch (error) {
      complain(messageOf(error));
      continue;
    }
    if (catalog.isEntryBootstrapped(kind, entry.Name)) continue;

    // An existing entry stays as it is, but is recorded too, so that its deletion lasts.
    const result = await raft.write({ kind: "configEntryPut", entry, index: 0, isBootstrap: true });
    if (result.kind === "rejected") complain(result.message);
  }
}

function copiedEntries(
  kinds: readonly string[],
  onUnknownField: (field: string) => void,
  onOmitted?: (kind: string) => void,
): TableReplicationSpec<"configEntries"> {
  return {
    query: { kind: "configEntries", entryKinds: kinds },
    keyOf: ({ entry: { Kind, Name } }) => caseInsensitiveKey(Kind, Name),
    storedFormOf({ unknownFields = [], ...record }) {
      for (const field of unknownFields) onUnknownField(field);
      return record;
    },
    commandsFor({ changed, gone }) {
      for (const { entry } of changed) if (!isEntryKind(entry.Kind)) onOmitted?.(entry.Kind);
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
}

/** Leaves out the kinds that are not supported. */
function foundationsFirst(entries: readonly ConfigEntry[]): ConfigEntry[] {
  return entryKinds.flatMap((kind) => entries.filter((entry) => entry.Kind === kind));
}

/**
 * A secondary datacenter copies the primary's intentions: as entries, or one by one from Consul
 * 1.8.
 */
export function intentionReplicationRoutine(options: SecondaryReplicatorOptions & TableReplicatorOptions): LeaderRoutine {
  const onUnknownField = unknownFieldLogger(options.logger);
  return new SecondaryReplicator<"rows">(options, "Intention", (readOptions) => {
    let copy = tableReplicator(options, copiedEntries([intentionsKind], onUnknownField), readOptions);
    return {
      tables: copy.tables,
      async update() {
        if (!(await supportsIntentionEntries(options.datacenters.store(readOptions.datacenter), readOptions)))
          copy = tableReplicator(options, intentionReplicationSpec, readOptions);
        return copy.update();
      },
      changeOf: (table, minIndex) => copy.changeOf(table, minIndex),
    };
  });
}

/** Denials come first and go last, so that a half-made copy errs towards denying. */
export const intentionReplicationSpec: TableReplicationSpec<"intentions"> = {
  query: { kind: "intentions" },
  keyOf: storedOrDerivedId,
  commandsFor: ({ changed, gone }) => [
    ...beginningWith("deny", changed).map((intention): Command => ({ kind: "intentionPut", mode: "copy", intention })),
    ...beginningWith("allow", gone).map((row): Command => ({ kind: "intentionDelete", id: storedOrDerivedId(row) })),
  ],
};

function beginningWith(first: Intention["action"], all: readonly Intention[]): readonly Intention[] {
  return [...all.filter(({ action }) => action === first), ...all.filter(({ action }) => action !== first)];
}
