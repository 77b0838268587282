/**
 * Converts a stopped server's data directory from one program to the other. The steps from Consul:
 *
 *   check ─► give an earlier raft.consul a number ─► fill raft.new-… ─► rename server_metadata.json
 *         ─► rename raft to raft.consul ─► rename raft.new-… to raft
 *
 * Only the last step activates the new directory, and each step is durable before the next begins.
 * After an interruption, the next run checks the old log again, even if it has been renamed, and
 * performs the remaining steps. The other files (node ID, keyrings, members, tokens and
 * registrations) need no conversion, because both programs maintain them in the same format.
 */

import { type Bytes, utf8 } from "../../../core/base/bytes.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { termAfterMove } from "../../../core/config/migration.ts";
import type { ArchiveMeta } from "../../../core/interfaces/archive/format.ts";
import { orFail, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import {
  checkStopped,
  type DataDirectory,
  type DirectoryOptions,
  findKeptLog,
  keptLogName,
  lastSeenName,
  type MoveRecord,
  openDataDirectory,
  otherProgram,
  Plan,
  readFailed,
  readRecord,
  recordName,
  runPlan,
  stagedFolder,
  undoneFolder,
  undoneLogName,
  writeFileAtomically,
} from "./directory.ts";
import { checkIdentity } from "./identity.ts";
import { findWriteAfterSnapshot } from "./last-state.ts";
import { type ConsulOrProconsul, detectLogOwner, type LogIdentity, listDirectory, readLogIdentity } from "./logs.ts";
import type { SnapshotInventory } from "./report.ts";

export interface MigrationOptions extends DirectoryOptions {
  readonly to: ConsulOrProconsul;
  readonly snapshot: { readonly content: Bytes; readonly meta: ArchiveMeta; readonly inventory: SnapshotInventory };
  /** The disk space that the new program needs. Default: the size of the snapshot's state. */
  readonly diskBytes?: number;
  /** Writes the new `raft` directory, which may already contain files from an interrupted run. */
  readonly fill: (folder: string) => Promise<void>;
}

/** The current and earlier logs. Other directories, such as root's backups, may be unreadable. */
const logFolder = /^raft(\.(consul|proconsul)(\.\d+)?)?$/;
const mebibyte = 1024 * 1024;
/** Room for the small files, and for the first entries of the new log. */
const spareBytesMin = mebibyte;

/** Returns false if the directory was prepared with this snapshot before. Throws `CommandError`. */
export async function migrateDataDirectory(context: CliContext, move: MigrationOptions): Promise<boolean> {
  const directory = await openDataDirectory(context, move);
  const { to, snapshot } = move;
  const sha256 = context.crypto.sha256().update(snapshot.content).digest().toHex();
  const found = await orFail(readFailed, readRecord(directory, "raft"));
  if (found?.to === to && found.sha256 === sha256) return false;
  await runPlan(directory, async () => {
    const current = await detectLogOwner(directory, `${directory.path}/raft`);
    const { reasons, address, datacenter } = await checkMove(directory, move, current);
    const { meta, inventory } = snapshot;
    const voters = meta.servers.flatMap(({ id, voter }) => (voter ? [id] : []));
    const start = {
      term: termAfterMove(meta),
      voters,
      voterNames: voters.flatMap((id) => inventory.nodes.get(id)?.node ?? []),
      agents: [...inventory.liveAgents],
      values: inventory.userManagedFields,
      hasCa: inventory.counts.has("ca"),
      address,
      datacenter,
    };
    return { reasons, plan: await planMove(directory, move, current, { to, sha256, index: meta.index, start }) };
  });
  return true;
}

/** Wall time in milliseconds. */
export function savedAt({ id }: ArchiveMeta): number {
  return Number(id.split("-")[2]);
}

function outdated(what: string): string {
  return `The snapshot is outdated: ${what}. Start the servers again, and save a new snapshot with "consul migrate save". To discard the later writes instead, use -force`;
}

/** Runs all checks even if one fails, so that -force can print every failure that it ignores. */
async function checkMove(directory: DataDirectory, move: MigrationOptions, current: ConsulOrProconsul | undefined) {
  const { path, host, context } = directory;
  const { to, snapshot } = move;
  const from = otherProgram(to);
  const name = current === from ? "raft" : await findLastLog(directory, to);
  const reasons: (string | undefined)[] = [];
  const unreadable = (error: unknown): undefined => {
    reasons.push(
      `Cannot read the Raft log in ${path}: ${messageOf(error)}. If all other servers accept the snapshot, use -force on this server`,
    );
  };
  const newest = current === undefined ? name : "raft";
  const log =
    newest === undefined ? undefined : await readLogIdentity(directory, current ?? from, `${path}/${newest}`).catch(unreadable);
  const { reasons: mismatches, address, datacenter } = await checkIdentity(directory, snapshot, log);
  reasons.push(...mismatches, await checkStopped(directory, address));
  // Log indexes cannot reveal that a snapshot predates an earlier migration, but its record can.
  for (const folder of (await listDirectory(host, path)).filter((each) => logFolder.test(each))) {
    const { index = 0, start } = (await readRecord(directory, folder)) ?? {};
    // A restore continues at the index of the last change, which may be below the snapshot's.
    const isAfterThatMove = start !== undefined && snapshot.meta.term > start.term;
    if (index > snapshot.meta.index && !isAfterThatMove)
      reasons.push(outdated(`${path}/${folder} was prepared with a newer snapshot, which ends at index ${index}`));
  }
  if (current === to) reasons.push(await checkMissedMove(directory, move, log));
  else if (name === undefined)
    reasons.push(
      `${path} contains no ${from} Raft log, so this command cannot check that the snapshot has all writes. If another "consul migrate" command was interrupted, run that command again. If this is a client agent, it needs no preparation. If this is a server that has lost its log, use -force`,
    );
  if (name !== undefined && log !== undefined) {
    const later = await findWriteAfterSnapshot(directory, `${path}/${name}`, from, snapshot.meta).catch(unreadable);
    if (later !== undefined) reasons.push(outdated(`${path}/${name} has ${later}`), checkLaterFiles(move));
    if (!reasons.some(Boolean))
      printLine(context, `Checked ${path}/${name}: the snapshot contains every acknowledged write in this log`);
  }
  return { reasons: [...reasons, await checkSpace(directory, move)], address, datacenter };
}

function isMoveBackOfSeveralVoters({ to, snapshot }: MigrationOptions): boolean {
  return to === "Consul" && snapshot.meta.servers.filter(({ voter }) => voter).length > 1;
}

/**
 * Returns an additional warning for an outdated snapshot. A Consul server that was prepared with a
 * newer snapshot restores it at its next start, and then skips the new log's entries up to that
 * snapshot's index.
 */
function checkLaterFiles(move: MigrationOptions): string | undefined {
  if (!isMoveBackOfSeveralVoters(move)) return undefined;
  return "If another server is prepared with a newer snapshot than this one, that server can also lose writes that are made after the migration. Use -force only if you prepare every server with this same file";
}

/**
 * Returns the name of the old log if this migration has already renamed it. A log with that name
 * may instead be left from an earlier migration, if the server has lost its `raft` directory or a
 * migration in the other direction was interrupted. Such a log is outdated, and is not returned.
 */
async function findLastLog(directory: DataDirectory, to: ConsulOrProconsul): Promise<string | undefined> {
  const names = await listDirectory(directory.host, directory.path);
  const hasBegun =
    names.some((name) => (stagedFolder.exec(name) ?? undoneFolder.exec(name))?.[1] === to.toLowerCase()) ||
    (await readRecord(directory, "raft"))?.to === to;
  return hasBegun || !names.includes(keptLogName(to)) ? findKeptLog(directory, otherProgram(to)) : undefined;
}

/**
 * A server that was down during the previous migration still has a log of the target program. That
 * log can be replaced if the snapshot's term shows that the previous migration began after the log
 * ended. This does not hold if the server has undone a migration, because the snapshot may come
 * from the cluster that was rolled back.
 */
async function checkMissedMove({ path, host, context }: DataDirectory, { to, snapshot }: MigrationOptions, log?: LogIdentity) {
  const hasGivenUp = (await listDirectory(host, path)).includes(undoneLogName(otherProgram(to)));
  const savedBy: ConsulOrProconsul = snapshot.meta.release === undefined ? "Consul" : "Proconsul";
  if (savedBy === to || hasGivenUp || log === undefined || termAfterMove(log.last) > snapshot.meta.term)
    return `${path}/raft already contains a ${to} Raft log, which may be newer than the snapshot. To restart the migration, run "consul migrate undo" first. To discard that log, use -force`;
  printLine(
    context,
    `Checked ${path}/raft: this ${to} Raft log is obsolete, because it ends before the cluster migrated to ${savedBy}`,
  );
  return undefined;
}

async function checkSpace({ path, files, context }: DataDirectory, { snapshot, diskBytes }: MigrationOptions) {
  const needed = (diskBytes ?? snapshot.meta.size) + spareBytesMin;
  const free = await files.freeBytes(path);
  if (free === undefined) printError(context, "Not checked: free disk space, because this system does not report it");
  if (free === undefined || free >= needed) return undefined;
  return `The disk that holds ${path} has ${Math.floor(free / mebibyte)} MiB of free space, but the migration needs ${Math.ceil(needed / mebibyte)} MiB. Free up disk space`;
}

/**
 * Whether this server already ran with the same snapshot, and was then rolled back. It must resume
 * that log, because servers that were not rolled back rely on its votes and entries.
 */
async function hasUndoneLog(directory: DataDirectory, { to, sha256 }: MoveRecord, meta: ArchiveMeta): Promise<boolean> {
  if ((await readRecord(directory, undoneLogName(to)))?.sha256 !== sha256) return false;
  const log = await readLogIdentity(directory, to, `${directory.path}/${undoneLogName(to)}`).catch(() => undefined);
  return log !== undefined && log.last.term > termAfterMove(meta);
}

async function planMove(
  directory: DataDirectory,
  { to, fill, snapshot }: MigrationOptions,
  current: ConsulOrProconsul | undefined,
  record: MoveRecord,
): Promise<Plan> {
  const { host, path } = directory;
  const from = otherProgram(to);
  const names = await listDirectory(host, path);
  const plan = new Plan(directory, names);
  // Do this first, so that the unnumbered name never refers to an outdated log during a migration.
  if (current !== undefined || (await findLastLog(directory, to)) === undefined)
    plan.setAside(keptLogName(from), keptLogName(from));
  const isResumed = await hasUndoneLog(directory, record, snapshot.meta);
  // Each snapshot gets its own directory, so that the files of two runs never mix.
  const staged = isResumed ? undoneLogName(to) : `raft.new-${to.toLowerCase()}-${record.sha256.slice(0, 12)}`;
  if (!isResumed)
    plan.add(`write the snapshot for ${to} to ${staged}`, async () => {
      await host.makeDirectory(`${path}/${staged}`);
      await fill(`${path}/${staged}`);
      await writeFileAtomically(host, `${path}/${staged}/${recordName}`, utf8(`${JSON.stringify(record)}\n`));
    });
  for (const name of names) if (name !== staged && (stagedFolder.test(name) || undoneFolder.test(name))) plan.setAside(name);
  plan.setAside(lastSeenName, `${lastSeenName}.consul`);
  if (current === from) plan.rename("raft", keptLogName(from));
  else plan.setAside("raft");
  plan.rename(staged, "raft");
  return plan;
}
