/**
 * `consul migrate`: moving a cluster from Consul to Proconsul, and back (docs/guides/moving.md).
 */

import { type Bytes, emptyBytes, utf8 } from "../../../core/base/bytes.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import {
  consulPeersInfoPhrase,
  consulStartBlockerFile,
  forcedMigrationPath,
  migrationSnapshotPath,
  termAfterMove,
} from "../../../core/config/migration.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { type ArchiveMeta, archiveBytesMax, raftMeta, readArchive } from "../../../core/interfaces/archive/format.ts";
import {
  dryRunRestore,
  formatDroppedRecords,
  KeysUnreadableByConsul,
  openArchive,
  requireRestorable,
  rewriteArchiveMeta,
  verifyArchive,
} from "../../../core/interfaces/archive/verify.ts";
import { requirementsOf } from "../../../core/state/capacity/requirements.ts";
import { StateSize } from "../../../core/state/capacity/state-size.ts";
import { type Api, openApi } from "../api/api.ts";
import { clientAndServerFlags, clientFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { switchFlag } from "../flags.ts";
import { encodeEmptyLog } from "../migrate/bolt.ts";
import { checkCapacity } from "../migrate/capacity.ts";
import {
  configurationFlags,
  loadServerSettings,
  requireAcceptedSettings,
  requireUsableFiles,
  type ServerSettings,
} from "../migrate/configuration.ts";
import { Crc64 } from "../migrate/crc64.ts";
import { writeFileAtomically } from "../migrate/directory.ts";
import { lossesOfSecondaries, readFederation } from "../migrate/federation.ts";
import { listDirectory } from "../migrate/logs.ts";
import { RulesLostInConsul } from "../migrate/lost-rules.ts";
import { type MigrationOptions, migrateDataDirectory, savedAt } from "../migrate/move.ts";
import { featureGatesNote, report, SnapshotInventory, virtualIpsNote } from "../migrate/report.ts";
import { awaitStepDown, requireLeader } from "../migrate/save.ts";
import { undoMove } from "../migrate/undo.ts";
import { formatLostRules, ownerOnlyMode, readSnapshotFile, saveVerifiedSnapshot, warnOfUnsupportedEntries } from "./snapshot.ts";

const check = defineCommand({
  usage: "consul migrate check [options]",
  description: `
Inspects a running cluster of Consul 1.8 to 2.1, and reports what can be migrated to Proconsul, what cannot, and what depends
on Envoy. It fetches a snapshot and tests the restore in memory. It writes no files, and changes nothing in the cluster.

It also estimates the memory and the disk space that each server needs. It assumes that the servers have as much memory as
this command, unless you set CONSUL_MEMORY_MIB to their limit. Given a server's configuration, it first checks that Proconsul
accepts it, and the files that the server reads at its start.

For a primary datacenter, it also lists what the secondary datacenters would lose. With ACLs it needs a token with acl:write,
agent:read and node:read. Exits with 0 if everything can be migrated, with 2 if something cannot or was not checked, and with
1 if the cluster cannot be read or the server would not start.`,
  examples: [{ purpose: "Check a cluster", line: "consul migrate check -http-addr=10.0.0.1:8500" }],
  flags: { ...configurationFlags, ...clientAndServerFlags },
  async run(call) {
    const { context } = call;
    const { crypto, compression } = context;
    if (call.occurrences.some(({ name }) => name in configurationFlags))
      await requireUsableFiles(context, await loadServerSettings(call));

    const api = await openApi(call);
    const failed = "Error reading the cluster";
    const archive = openArchive(await fetchSnapshot(api), compression);
    const verified = await orFail(failed, verifyArchive(crypto, archive));
    const inventory = new SnapshotInventory();
    const size = new StateSize();
    const restoreError = await dryRunRestore(crypto, archive, verified, (row) => inventory.add(row), size).then(
      () => undefined,
      messageOf,
    );
    const self = await orFail(failed, api.getJson("/v1/agent/self"));
    const members = await orFail(failed, api.getJson("/v1/agent/members"));
    const federation = await orFail(failed, readFederation(api, self, call.flags.datacenter));
    const { dropped = new Map(), firstBinaryKeys = [], virtualIps = 0, featureGates = [] } = verified.summary ?? {};
    const capacity = checkCapacity(context, requirementsOf(size));
    const findings = {
      inventory,
      dropped,
      firstBinaryKeys,
      virtualIps,
      featureGates,
      restoreError,
      self,
      members,
      federation,
      capacity,
    };
    const { lines, movesWhole } = await report(findings);
    printLine(context, lines.join("\n"));
    return movesWhole ? 0 : 2;
  },
});

const partialBackFlag = switchFlag("Continue although Consul would not enforce some of Proconsul's ACL rules.");

const save = defineCommand({
  usage: "consul migrate save [options] FILE",
  description: `
Saves the final state of a Consul or Proconsul cluster, for "consul migrate in" or "consul migrate back". Run it against the
leader while the cluster is still running. It saves a trial snapshot, and then asks you to stop all other servers. When the
leader has lost its majority, it saves the final snapshot.

The final snapshot records the last acknowledged write. Without this record, writes that were still in flight look like
acknowledged writes, and "migrate in" and "migrate back" reject the snapshot. With ACLs it needs a token with acl:write and
agent:read.`,
  examples: [{ purpose: "Start a migration", line: "consul migrate save -http-addr=10.0.0.1:8500 moving.snap" }],
  flags: { ...clientFlags, partial: partialBackFlag },
  async run(call) {
    const { context } = call;
    const [file = ""] = call.args;
    const api = await openApi(call);
    const leadership = await requireLeader(api);
    // The trial snapshot reveals a missing permission or a full disk before any server is stopped.
    const trial = await saveVerifiedSnapshot(context, file, await fetchSnapshot(api));
    warnOfUnsupportedEntries(context, trial);
    warnOfUnreadableKeys(context, trial.unreadableKeys);
    requireRulesKept(call, trial.lostRules);
    const voters = trial.meta.servers.filter(({ voter }) => voter).length;
    if (voters === 1) {
      printLine(
        context,
        `Saved ${file} at index ${trial.meta.index}. This server is the only voter, so it can still accept writes that are not in the snapshot. Stop it now, and stop any other servers.`,
      );
      return 0;
    }
    printLine(
      context,
      `This server is the leader. Stop all other servers now with ${leadership.signal}. Do not use "consul leave". Waiting for the leader to step down...`,
    );
    const lastCommit = await awaitStepDown(context, api, leadership);
    const last = await fetchSnapshot(api, { stale: "" });
    const content = await orFail("Error verifying snapshot", rewriteArchiveMeta(context, last, { lastCommit }));
    const { meta } = await saveVerifiedSnapshot(context, file, content);
    printLine(context, `Saved ${file} at index ${meta.index}. Now stop this server as well, and copy the file to all servers.`);
    return 0;
  },
});

const moveFlags = {
  ...configurationFlags,
  "dry-run": switchFlag("Run all checks and list the steps, but change nothing."),
  force: switchFlag(
    "Continue even if a check fails, for example because the snapshot is older than this server's log. The cluster then starts without the later writes.",
  ),
};
const moveRules = `Run the command on every server with the same file, as the agent's user, before you start any server. It
deletes nothing, and you can run it again after an interruption. A server that was down can be migrated later. Given the
server's configuration, it also checks the settings. Given only -data-dir, it lists the checks that it skipped. Use "consul
migrate undo" to roll back.`;

const moveIn = defineCommand({
  usage: "consul migrate in -config-dir=DIR [options] FILE",
  description: `
Prepares the data directory of a stopped Consul server, so that Proconsul starts on it with the state of the snapshot in FILE.
It checks that Proconsul can restore the snapshot, that its data fits into the memory and on the disk, and that Consul's log
has no later write. Then it renames the raft directory to raft.consul, and puts a new one in its place. The agent needs no
further flag.

${moveRules}`,
  examples: [
    { purpose: "Check a server", line: "consul migrate in -dry-run -config-dir=/etc/consul.d moving.snap" },
    { purpose: "Prepare it", line: "consul migrate in -config-dir=/etc/consul.d moving.snap" },
  ],
  flags: {
    ...moveFlags,
    partial: switchFlag("Skip the data that Proconsul does not support, instead of rejecting the snapshot."),
  },
  async run(call) {
    const { context, flags } = call;
    const { host, crypto, compression } = context;
    const settings = await loadServerSettings(call);
    const inventory = new SnapshotInventory();
    const size = new StateSize();
    const content = await readSnapshotFile(context, call.args[0] ?? "");
    const archive = openArchive(content, compression);
    const verified = await orFail("Error verifying snapshot", verifyArchive(crypto, archive));
    warnOfSecondaries(context, settings, verified.summary?.dropped ?? new Map());
    await orFail(
      "Error verifying snapshot",
      (async () => {
        requireRestorable(verified, flags.partial, "-partial");
        await dryRunRestore(crypto, archive, verified, (row) => inventory.add(row), size);
      })(),
    );
    const { meta, summary } = verified;
    if (summary?.dropped.size) printError(context, `Note: these records will not be migrated: ${formatDroppedRecords(summary)}`);
    if (summary?.virtualIps)
      printError(context, `Note: these records will not be migrated: ${virtualIpsNote(summary.virtualIps)}`);
    if (summary?.featureGates.length)
      printError(context, `Note: these records will not be migrated: ${featureGatesNote(summary.featureGates)}`);
    for (const line of inventory.caseDependentRules.widened()) printError(context, `Note: ${line}`);
    const fill = async (folder: string): Promise<void> => {
      const put = async (name: string, bytes: Bytes): Promise<void> => {
        const path = folder + name.slice("raft".length);
        await host.makeDirectory(path.slice(0, path.lastIndexOf("/")));
        await writeFileAtomically(host, path, bytes);
      };
      await put(migrationSnapshotPath, content);
      if (flags.force) await put(forcedMigrationPath, utf8("restore.snap may lack the last writes of Consul.\n"));
      await put(consulStartBlockerFile.name, utf8(consulStartBlockerFile.text));
    };
    const requirements = requirementsOf(size);
    const { lines, shortage } = checkCapacity(context, requirements);
    for (const line of lines) printLine(context, line);
    // -force also discards writes, so users must have no reason to pass it for this check.
    if (shortage !== undefined) throw new CommandError(`${shortage}. Nothing was changed`);
    // A copy of the snapshot file stays in the data directory.
    const diskBytes = requirements.diskBytes + content.length;
    return move(call, { to: "Proconsul", settings, snapshot: { content, meta, inventory }, diskBytes, fill });
  },
});

const back = defineCommand({
  usage: "consul migrate back -config-dir=DIR [options] FILE",
  description: `
Prepares the data directory of a stopped Proconsul server, so that Consul starts on it with the state of the snapshot in FILE.
It checks that Proconsul's log has no later write. Then it renames the raft directory to raft.proconsul, and puts a new one in
its place. Unlike "consul snapshot restore", this ensures that Consul never serves an empty catalog.

Start one Consul server first, and start the others after it has rejoined the client agents. Otherwise the client agents may
lose their sessions.

${moveRules}`,
  examples: [{ purpose: "Go back to Consul", line: "consul migrate back -config-dir=/etc/consul.d back.snap" }],
  flags: { ...moveFlags, partial: partialBackFlag },
  async run(call) {
    const { context } = call;
    const content = await readSnapshotFile(context, call.args[0] ?? "");
    const archive = openArchive(content, context.compression);
    const verified = await orFail("Error verifying snapshot", verifyArchive(context.crypto, archive));
    const { meta } = verified;
    if (meta.release === undefined)
      throw new CommandError(
        'This snapshot was saved by Consul, so it does not contain the writes that Proconsul has accepted. Save a new snapshot from the Proconsul servers with "consul migrate save"',
      );
    const settings = await loadServerSettings(call);
    const inventory = new SnapshotInventory();
    const unreadableKeys = new KeysUnreadableByConsul();
    const lostRules = new RulesLostInConsul();
    const restored = dryRunRestore(context.crypto, archive, verified, (row) => {
      inventory.add(row);
      unreadableKeys.add(row);
      lostRules.add(row);
    });
    warnOfUnsupportedEntries(context, { unsupportedEntries: await orFail("Error verifying snapshot", restored) });
    warnOfUnreadableKeys(context, unreadableKeys);
    requireRulesKept(call, lostRules.problems());
    const fill = (folder: string) => writeForConsul(context, folder, content, meta);
    const code = await move(call, { to: "Consul", settings, snapshot: { content, meta, inventory }, fill });
    const joinCodes = `${settings.dataDir}/join-codes`;
    if ((await listDirectory(context.host, joinCodes)).length > 0)
      printError(
        context,
        `Note: this server got settings from a join code, and stores them in ${joinCodes}. Consul does not read that directory, so add them to Consul's configuration`,
      );
    return code;
  },
});

const undo = defineCommand({
  usage: "consul migrate undo -config-dir=DIR [options]",
  description: `
Rolls back the last "consul migrate in" or "consul migrate back" on a stopped server, even if it was interrupted, and restores
the previous Raft log. The command fails if the new log contains a user's write. It deletes nothing, and is safe to run again.

Stop all servers, and run it with -dry-run on each before you change any: a server that lags behind may not have all writes.`,
  examples: [{ purpose: "Roll back a migration", line: "consul migrate undo -config-dir=/etc/consul.d" }],
  flags: { ...moveFlags, force: switchFlag("Continue even if a check fails. All writes since the migration are then lost.") },
  async run(call) {
    const { context, flags } = call;
    const settings = await loadServerSettings(call);
    printLine(context, await undoMove(context, { settings, isDryRun: flags["dry-run"], isForced: flags.force }));
    return 0;
  },
});

export const commands = { check, save, in: moveIn, back, undo };

/** -force does not skip this check, because it would also discard writes. */
function requireRulesKept({ context, flags }: Call<{ partial: typeof partialBackFlag }>, lostRules: readonly string[]): void {
  if (lostRules.length === 0) return;
  if (!flags.partial)
    throw new CommandError(`${formatLostRules(lostRules)}\nChange these rules and save a new snapshot, or use -partial`);
  printError(context, `Note: ${formatLostRules(lostRules)}`);
}

function warnOfSecondaries(context: CliContext, { config }: ServerSettings, dropped: ReadonlyMap<string, number>): void {
  const losses = lossesOfSecondaries(dropped);
  if (losses.length === 0 || (config !== undefined && !isPrimaryDatacenter(config))) return;
  const role =
    config === undefined
      ? "Not checked: whether this is the primary datacenter. If it is,"
      : "Warning: this is the primary datacenter, so";
  printError(context, [`${role} -partial also removes these records from all secondary datacenters:`, ...losses].join("\n  "));
}

async function fetchSnapshot(api: Api, query: Readonly<Record<string, string>> = {}): Promise<Bytes> {
  const request = api.request({ method: "GET", path: "/v1/snapshot", query, responseBytesMax: archiveBytesMax });
  return (await orFail("Error fetching a snapshot (with ACLs, the token needs acl:write)", request)).body;
}

async function move(
  call: Call<typeof moveFlags>,
  what: Pick<MigrationOptions, "to" | "settings" | "snapshot" | "diskBytes" | "fill">,
): Promise<number> {
  const { context, flags } = call;
  const { "dry-run": isDryRun, force: isForced } = flags;
  const { dataDir } = what.settings;
  requireAcceptedSettings(context, what.settings, what.to);
  if (what.to === "Proconsul" && !isForced) await requireUsableFiles(context, what.settings);
  const isNew = await migrateDataDirectory(context, { ...what, isDryRun, isForced });
  const { index, servers } = what.snapshot.meta;
  const saved = new Date(savedAt(what.snapshot.meta)).toUTCString();
  const outcome = !isNew ? "Already prepared" : isDryRun ? "Dry run: nothing was changed. Would prepare" : "Prepared";
  printLine(
    context,
    `${outcome} ${dataDir} for ${what.to}, using the snapshot from ${saved} (index ${index}), which lists these servers:`,
  );
  for (const server of servers) printLine(context, `  ${server.id}  ${server.address}`);
  return 0;
}

/**
 * Writes a `raft` directory as if Consul had taken this snapshot and had no log entries after it.
 *
 * The snapshot keeps its own term, and Consul's first entries get a much higher one. As a result, a
 * server that is prepared late, with any file, loses every election against the running servers.
 */
async function writeForConsul(context: CliContext, raft: string, content: Bytes, saved: ArchiveMeta): Promise<void> {
  const { host, crypto, compression } = context;
  const meta = { ...saved, id: `${saved.term}-${saved.index}-0` };
  const folder = `${raft}/snapshots/${meta.id}`;
  const crc = new Crc64();
  await host.makeDirectory(folder);
  await host.writeFile(`${folder}/state.tmp`, emptyBytes, ownerOnlyMode);
  await readArchive(crypto, openArchive(content, compression)(), {
    onState: (piece) => host.appendFile(`${folder}/state.tmp`, crc.update(piece)),
  });
  await host.renameFile(`${folder}/state.tmp`, `${folder}/state.bin`);
  await writeFileAtomically(
    host,
    `${folder}/meta.json`,
    utf8(JSON.stringify({ ...raftMeta(meta), CRC: crc.digest().toBase64() })),
  );
  // Consul reads its term from the log store, and BoltDB is the only store that all versions read.
  await writeFileAtomically(host, `${raft}/raft.db`, encodeEmptyLog(termAfterMove(saved)));
  // This file stops Proconsul from starting here. If it were missing, Consul would also delete a
  // peers.json without reading it.
  const info = `${consulPeersInfoPhrase} 0.7.0, a file peers.json in this folder replaces the list of servers at the next start.\n`;
  await writeFileAtomically(host, `${raft}/peers.info`, utf8(info));
}

function warnOfUnreadableKeys(context: CliContext, { count, examples }: KeysUnreadableByConsul): void {
  if (count === 0) return;
  const names = examples.map((key) => goQuote(key)).join(", ");
  printError(
    context,
    `Note: Consul 1.22 and later cannot read ${count} of the keys by their names, such as ${names}. Rename them before you move back`,
  );
}
