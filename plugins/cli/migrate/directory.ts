/**
 * Hands the data directory of a stopped server from one program to the other.
 *
 *   check ─► fill raft.new-… ─► rename server_metadata.json ─► rename raft to raft.consul ─► rename raft.new-… to raft
 *                                                                       or raft.proconsul
 *
 * Only the last step puts anything in place, and each step is durable before the next one begins.
 * So a run after an interruption checks the old log again, under whichever name it has by then, and
 * takes the steps that are left. The other files of the directory have the same form in both
 * programs, and each keeps them up to date: the node ID, keyrings, members, tokens, registrations.
 */
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { parseAddress } from "../../../core/ports/net.ts";
import { type Bytes, text, toHex, utf8 } from "../../../core/types/bytes.ts";
import { messageOf } from "../../../core/types/errors.ts";
import { CommandError, orFail, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { probePort } from "../port-probe.ts";
import { findWriteAfterSnapshot } from "./last-state.ts";
import { consulLogStoreFiles, type Disk, listDirectory, type ConsulOrProconsul, detectLogOwner } from "./logs.ts";

export interface MigrationOptions {
  readonly to: ConsulOrProconsul;
  readonly dataDir: string;
  readonly snapshot: { readonly content: Bytes; readonly meta: ArchiveMeta };
  readonly isDryRun: boolean;
  readonly isForced: boolean;
  /** Writes the files of the new folder `raft`. It may find those of an interrupted run. */
  readonly fill: (folder: string) => Promise<void>;
}

/** Says which snapshot a folder `raft` was prepared with. */
interface MoveRecord {
  readonly to: ConsulOrProconsul;
  readonly sha256: string;
  readonly index: number;
}

interface Step {
  /** Follows "Would". */
  readonly text: string;
  readonly run: () => Promise<void>;
}

/** The folders that a move makes. Others, such as a backup of root, may not be readable. */
const raftFolder = /^raft(\.new-\w+-\w+|\.(consul|proconsul|unused)(\.\d+)?)?$/;
const recordName = "migrate.json";
/**
 * Consul notes in this file when it last ran, and refuses to start if that was longer ago than
 * `server_rejoin_age_max`, by default a week. It accepts a missing file.
 */
const lastSeenName = "server_metadata.json";

/** Returns false if the directory was prepared with this snapshot before. Throws `CommandError`. */
export async function migrateDataDirectory(context: CliContext, move: MigrationOptions): Promise<boolean> {
  if (context.dataFiles === undefined) throw new CommandError("This runtime has no disk.");
  const disk = { host: context.host, files: await context.dataFiles() };
  const { dataDir, to, snapshot } = move;
  const failed = "Error reading the data directory";
  await orFail(failed, requireOwnDirectory(disk, dataDir));
  const sha256 = toHex(context.crypto.sha256().update(snapshot.content).digest());
  const found = await orFail(failed, readRecord(disk, `${dataDir}/raft`));
  if (found?.to === to && found.sha256 === sha256) return false;
  const lock = await orFail("Cannot prepare the directory", disk.files.lock(dataDir, { isDryRun: move.isDryRun }));
  try {
    const current = await orFail(failed, requireStopped(disk, move));
    const rejectReason = await orFail(failed, checkMove(context, disk, move, current));
    if (rejectReason !== undefined && !move.isForced) throw new CommandError(`${rejectReason}. Nothing was changed`);
    if (rejectReason !== undefined) printLine(context, `Ignored because of -force: ${rejectReason}`);
    for (const step of await orFail(failed, plan(disk, move, current, { to, sha256, index: snapshot.meta.index }))) {
      printLine(context, `${move.isDryRun ? "Would" : "Will"} ${step.text}`);
      if (!move.isDryRun) await orFail(`Cannot ${step.text}. Remove the cause, and repeat the command`, step.run());
    }
    return true;
  } finally {
    await lock.release();
  }
}

/** Writes a file for its owner alone, so that it is complete and durable once it has its name. */
export async function writeFileAtomically(host: Disk["host"], path: string, content: Bytes): Promise<void> {
  await host.writeFile(`${path}.tmp`, content, 0o600);
  await host.renameFile(`${path}.tmp`, path);
}

async function requireOwnDirectory({ host, files }: Disk, dataDir: string): Promise<void> {
  const names = await listDirectory(host, dataDir);
  const own = ["node-id", "serf"].find((name) => names.includes(name));
  if (own === undefined)
    throw new CommandError(`${dataDir} is not the data directory of an agent: it has neither node-id nor serf`);
  if (await files.isForeign(`${dataDir}/${own}`))
    throw new CommandError(`${dataDir}/${own} belongs to another user, who could not read the new files. Run this as that user`);
  if (names.includes("raft") && (await files.isMountPoint(`${dataDir}/raft`)))
    throw new CommandError(
      `${dataDir}/raft is a mount point, which cannot be renamed. Copy the data directory with "cp -a", prepare the copy, replace the contents of this raft with those of the copy's, and remove ${lastSeenName} here`,
    );
}

/** Returns the program whose log is in the folder `raft`, if there is one. */
async function requireStopped(disk: Disk, { dataDir, to }: MigrationOptions): Promise<ConsulOrProconsul | undefined> {
  const program = await detectLogOwner(disk, `${dataDir}/raft`);
  if (program === to)
    throw new CommandError(
      `${dataDir}/raft holds a log of ${to} already. If ${to} was started by mistake, or is to begin again, stop it, and move that folder out of the data directory`,
    );
  for (const store of program === "Consul" ? consulLogStoreFiles : []) {
    const path = `${dataDir}/raft/${store}`;
    const pid = await disk.files.lockHolder(path);
    const user = pid === undefined ? "another process" : `process ${pid}`;
    if (pid !== undefined || (await disk.files.isLocked(path)))
      throw new CommandError(`The data directory is in use by ${user}. Stop that server first`);
  }
  return program;
}

/** Returns why Consul may still run on the directory, although no lock of it was found. */
async function checkAddress(context: CliContext, { files }: Disk, dataDir: string, written: string): Promise<string | undefined> {
  const address = parseAddress(written);
  const port = address === undefined ? "unreachable" : await probePort(context, address);
  if (port === "open") return `This server still seems to run: its address ${written} accepts connections. Stop it first`;
  const locks = await Promise.all(consulLogStoreFiles.map((store) => files.isLocked(`${dataDir}/raft/${store}`)));
  if (port === "closed" || !locks.includes(undefined)) return undefined;
  return `Cannot tell whether this server still runs: its lock cannot be seen from here, and its address ${written} does not answer. If it has stopped, use -force`;
}

/** Returns why the move could lose data, as one or more sentences. */
async function checkMove(
  context: CliContext,
  disk: Disk,
  move: MigrationOptions,
  current: ConsulOrProconsul | undefined,
): Promise<string | undefined> {
  const { dataDir, snapshot } = move;
  const names = await listDirectory(disk.host, dataDir);
  // Without this file, the ID is in the server's configuration.
  const id = names.includes("node-id")
    ? text(await disk.host.readFile(`${dataDir}/node-id`))
        .trim()
        .toLowerCase()
    : undefined;
  const self = snapshot.meta.servers.find((server) => server.id === id);
  if (id !== undefined && self === undefined)
    return `The node ${id} of ${dataDir} is not among the servers in the snapshot. Use a new snapshot of its cluster. If this server was removed from that cluster, leave it stopped, or use -force to let it join again`;
  const mayRun =
    current === "Consul" && self !== undefined ? await checkAddress(context, disk, dataDir, self.address) : undefined;
  if (mayRun !== undefined) return mayRun;
  const outdated = (what: string): string =>
    `The snapshot is not the cluster's last state: ${what}. Start the servers again, and save a new one with "consul migrate save". To give up the later writes instead, use -force`;
  // The indexes of a log say nothing about a snapshot from before an earlier move.
  for (const name of names.filter((name) => raftFolder.test(name))) {
    const index = (await readRecord(disk, `${dataDir}/${name}`))?.index ?? 0;
    if (index > snapshot.meta.index) return outdated(`${dataDir}/${name} was prepared with a later one, of index ${index}`);
  }
  const from = move.to === "Consul" ? "Proconsul" : "Consul";
  const folder = `${dataDir}/${current === undefined ? numbered(names, `raft.${from.toLowerCase()}`).last : "raft"}`;
  if ((await detectLogOwner(disk, folder)) !== from)
    return `${dataDir} has no log of ${from}, so the snapshot cannot be compared with it. A client agent needs no preparation. For a server that has lost its log, use -force`;
  try {
    const later = await findWriteAfterSnapshot(disk, folder, from, snapshot.meta);
    if (later !== undefined) return outdated(`${folder} has ${later}`);
  } catch (error) {
    return `Cannot read the log in ${folder}: ${messageOf(error)}. If the other servers accept the snapshot, use -force here`;
  }
  printLine(context, `Checked ${folder}: the snapshot lacks none of its acknowledged writes`);
  return undefined;
}

async function plan(
  { host }: Disk,
  move: MigrationOptions,
  current: ConsulOrProconsul | undefined,
  record: MoveRecord,
): Promise<readonly Step[]> {
  const { dataDir, to } = move;
  const names = await listDirectory(host, dataDir);
  // Another snapshot gets another folder, so that the files of two runs never mix.
  const staged = `raft.new-${to.toLowerCase()}-${record.sha256.slice(0, 12)}`;
  const fill = async (): Promise<void> => {
    await host.makeDirectory(`${dataDir}/${staged}`);
    await move.fill(`${dataDir}/${staged}`);
    await writeFileAtomically(host, `${dataDir}/${staged}/${recordName}`, utf8(`${JSON.stringify(record)}\n`));
  };
  const rename = (from: string, name: string): Step => ({
    text: `rename ${from} to ${name}`,
    run: () => host.renameFile(`${dataDir}/${from}`, `${dataDir}/${name}`),
  });
  const setAside = (name: string, suffix: string): readonly Step[] =>
    names.includes(name) ? [rename(name, numbered(names, `${name}.${suffix}`).next)] : [];
  return [
    { text: `write the snapshot for ${to} to ${staged}`, run: fill },
    ...setAside(lastSeenName, "consul"),
    ...setAside("raft", current?.toLowerCase() ?? "unused"),
    rename(staged, "raft"),
  ];
}

/** Of the series `base`, `base.2`, `base.3`…, the last one among `names`, and the one after it. */
function numbered(names: readonly string[], base: string): { readonly last: string; readonly next: string } {
  const numberOf = (name: string): number =>
    name === base ? 1 : name.startsWith(base) ? Number(/^\.(\d{1,9})$/.exec(name.slice(base.length))?.[1] ?? 0) : 0;
  const highest = Math.max(0, ...names.map(numberOf));
  const nameOf = (number: number): string => (number <= 1 ? base : `${base}.${number}`);
  return { last: nameOf(highest), next: nameOf(highest + 1) };
}

async function readRecord({ host }: Disk, folder: string): Promise<MoveRecord | undefined> {
  if (!(await listDirectory(host, folder)).includes(recordName)) return undefined;
  const content = text(await host.readFile(`${folder}/${recordName}`));
  try {
    return JSON.parse(content);
  } catch {
    throw new CommandError(`${folder}/${recordName} is corrupt. Move it out of the data directory`);
  }
}
