/**
 * The leader's work for config entries. In the primary datacenter it writes those of
 * `config_entries.bootstrap` that are missing. In any other it copies the primary's.
 */
import { intentionsReplace, type Stamping } from "../../api/intentions.ts";
import type { Command } from "../../catalog/commands.ts";
import type { ConfigEntryRecord } from "../../catalog/routing-records.ts";
import { foldedKey } from "../../catalog/table.ts";
import { isPrimary } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { ConfigEntry } from "../../connect/config-entries.ts";
import { entryShapes } from "../../connect/entry-schema.ts";
import { intentionsKind } from "../../connect/service-intentions.ts";
import type { LeaderRoutine } from "../../plugin/server.ts";
import { Replication, type ReplicationOptions } from "./replication.ts";
import { type CopiedList, type TableCopyOptions, tableCopy } from "./table-copy.ts";

interface ConfigEntryDutyOptions extends ReplicationOptions, TableCopyOptions, Stamping {
  readonly currentConfig: () => Pick<AgentConfig, "bootstrapEntries">;
}

export function configEntryDuty(options: ConfigEntryDutyOptions): LeaderRoutine {
  if (!isPrimary(options.config)) return new Replication(options, "Config entry", (asking) => tableCopy(options, copied, asking));
  return { initialise: () => bootstrap(options), reconfigure: () => bootstrap(options) };
}

/** An entry that does not fit the others is logged, because it must not keep a leader from work. */
async function bootstrap(options: ConfigEntryDutyOptions): Promise<void> {
  const { currentConfig, store, group, logger } = options;
  async function write(kind: string, name: string, command: Command): Promise<void> {
    const result = await group.write(command);
    if (result.kind === "rejected")
      logger.log("error", "Cannot write an entry of config_entries.bootstrap. Mend it, and reload", {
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
