/**
 * Rolls back a data directory's last migration, even an unfinished one. After `migrate in`:
 *
 *   check ─► rename raft, or raft.new-…, to raft.undone-proconsul ─► rename raft.consul to raft
 *
 * The directory raft.undone-… keeps its name until the next migration. It lets an interrupted undo
 * be finished, and stops a repeated undo from also rolling back the migration before the last one.
 *
 * Each server checks only its own log. An acknowledged write is in the logs of a majority, and all
 * of those servers refuse the undo. The lagging servers that accept it are too few to elect a
 * leader. This argument holds only for the snapshot's voters, and for at most one change to them. A
 * server that has seen one change may have missed a second, so it also refuses.
 */

import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import { messageOf } from "../../../core/errors/errors.ts";
import { CommandError, orFail, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { requireAcceptedSettings } from "./configuration.ts";
import {
  checkStopped,
  type DataDirectory,
  type DirectoryOptions,
  findKeptLog,
  keptLogName,
  type MigratedState,
  type MoveRecord,
  openDataDirectory,
  otherProgram,
  Plan,
  readFailed,
  readRecord,
  runPlan,
  stagedFolder,
  undoneFolder,
  undoneLogName,
} from "./directory.ts";
import type { UserManagedField } from "./effects.ts";
import { type ConsulOrProconsul, detectLogOwner, findNewestSnapshot, listDirectory, readLogEntries } from "./logs.ts";

/** Returns a sentence with the outcome. Throws `CommandError`. */
export async function undoMove(context: CliContext, options: DirectoryOptions): Promise<string> {
  const directory = await openDataDirectory(context, options);
  const { path } = directory;
  const to = await orFail(readFailed, findDirection(directory));
  if (to === undefined) {
    const owner = await orFail(readFailed, detectLogOwner(directory, `${path}/raft`));
    return `There is no migration to undo in ${path}. It contains ${owner === undefined ? "no Raft log" : `a ${owner} Raft log`}`;
  }
  const from = otherProgram(to);
  requireAcceptedSettings(context, options.settings, from);
  const steps = await runPlan(directory, () => planUndo(directory, to));
  const outcome =
    steps === 0 ? "Already rolled back" : options.isDryRun ? "Dry run: nothing was changed. Would roll back" : "Rolled back";
  return `${outcome} ${path} to ${from}. Do not start ${from} until this command has succeeded on every server that you prepared`;
}

/** Returns the target program of the last migration, even if that was interrupted. */
async function findDirection(directory: DataDirectory): Promise<ConsulOrProconsul | undefined> {
  const names = await listDirectory(directory.host, directory.path);
  const [named] = [stagedFolder, undoneFolder].flatMap((pattern) => names.flatMap((name) => pattern.exec(name)?.[1] ?? []));
  if (named === undefined) return (await readRecord(directory, "raft"))?.to;
  return named === "consul" ? "Consul" : "Proconsul";
}

async function planUndo(directory: DataDirectory, to: ConsulOrProconsul) {
  const { host, path, settings } = directory;
  const from = otherProgram(to);
  const names = await listDirectory(host, path);
  const owner = await detectLogOwner(directory, `${path}/raft`);
  const kept = await findKeptLog(directory, from);
  if (kept === undefined && owner !== from)
    throw new CommandError(
      `Cannot undo the migration, because there is no ${from} Raft log in ${path}/${keptLogName(from)}. Migrate the cluster with ${moveCommands(from)} instead. If you have already rolled back the other servers, move this server's data directory aside, and start ${from} as a new server`,
    );
  const reasons: (string | undefined)[] = [];
  const record = await readRecord(directory, "raft");
  if (kept !== undefined) {
    reasons.push(await checkStopped(directory, record?.start?.address ?? settings.address));
    if (record?.to === to && owner !== from) reasons.push(await checkNewLog(directory, record, owner));
    else if (owner !== undefined)
      reasons.push(
        `${owner} was started on ${path} while the migration was incomplete, and created another Raft log in ${path}/raft. To discard that log and its writes, use -force`,
      );
  }
  const plan = new Plan(directory, names);
  // Rename the directory that `findDirection` relies on last, so that it survives an interruption.
  const leftOver = [undoneFolder, stagedFolder].flatMap((pattern) => names.filter((name) => pattern.test(name)));
  const replaced = kept !== undefined && names.includes("raft") ? ["raft"] : [];
  const folders = record?.to === to ? [...leftOver, ...replaced] : [...replaced, ...leftOver];
  const last = folders.pop();
  const undone = undoneLogName(to);
  for (const name of folders) plan.setAside(name);
  if (last !== undefined && last !== undone) plan.rename(last, undone);
  if (kept !== undefined) plan.rename(kept, "raft");
  return { reasons, plan };
}

function moveCommands(to: ConsulOrProconsul): string {
  return `"consul migrate save" and "consul migrate ${to === "Consul" ? "back" : "in"}"`;
}

async function checkNewLog(directory: DataDirectory, { to, index, start }: MoveRecord, owner: ConsulOrProconsul | undefined) {
  const folder = `${directory.path}/raft`;
  const from = otherProgram(to);
  if (start === undefined)
    return `${folder} was prepared by an earlier release, so this command cannot check it for new writes, and ${keptLogName(from)} may not be the newest ${from} Raft log. Migrate the cluster with ${moveCommands(from)} instead`;
  const found =
    owner &&
    (await findWriteSinceMove(directory, to, to === "Consul" ? index : 0, start).catch(
      (error: unknown) => `a log that cannot be read (${messageOf(error)})`,
    ));
  if (found !== undefined)
    return `Undoing the migration could lose acknowledged writes: ${folder} has ${found}. To keep them, start ${to} again, and migrate the cluster with ${moveCommands(from)}. To discard them, use -force`;
  printLine(directory.context, `Checked ${folder}: it contains no writes by users`);
  return undefined;
}

/** Describes the first change that an undo would lose for good. Undefined if there is none. */
async function findWriteSinceMove(
  directory: DataDirectory,
  program: ConsulOrProconsul,
  after: number,
  start: MigratedState,
): Promise<string | undefined> {
  const folder = `${directory.path}/raft`;
  const { config } = directory.settings;
  // If a primary's datacenter is set with a flag, its configuration files look like a secondary's.
  const isSecondary = config !== undefined && config.datacenter === start.datacenter && !isPrimaryDatacenter(config);
  const compacted = "a compacted log, so some entries since the migration cannot be checked";
  const agents = new Set(start.agents);
  const values = new Map(start.values);
  let last = after;
  let hasCa = start.hasCa;
  let hasGap = false;
  /** Anti-entropy repeats or reverts these changes of nodes, but only if their agent is alive. */
  const changedNodes = new Map<string, number>();
  let intentionsIndex: number | undefined;
  for await (const { index, effect } of readLogEntries(directory, program, { folder, after })) {
    const { kind } = effect;
    // A large restore compacts the log while it runs.
    hasGap = (hasGap || index !== last + 1) && kind !== "initialRestore";
    last = index;
    if (kind === "configuration" && !hasVoters(effect.servers, start.voters))
      return `a change of the voting servers at index ${index}, after which writes could be acknowledged without the original voters`;
    const isWrite =
      kind === "write" ||
      (kind === "global" && !isSecondary) ||
      ((kind === "caSettings" || kind === "caRoots") && hasCa) ||
      ("values" in effect && !(kind === "builtInPolicies" && isSecondary) && changesValue(values, effect.values));
    if (isWrite) return `a write at index ${index}`;
    if (kind === "caRoots") hasCa = true;
    if (kind === "intentions" && !isSecondary) intentionsIndex = index;
    if (kind === "intentionsConverted") intentionsIndex = undefined;
    if (kind === "deregister") {
      changedNodes.set(effect.node, index);
      if (effect.isWholeNode) agents.delete(effect.node);
      // A new leader of either program removes the node of a server that is down.
      if (effect.isWholeNode && start.voterNames.includes(effect.node)) changedNodes.delete(effect.node);
    }
    if (kind !== "register") continue;
    if (effect.isAlive === undefined) changedNodes.set(effect.node, index);
    else if (effect.isAlive) agents.add(effect.node);
    // Servers fail because the user stops them one by one for this command. They will be restarted.
    else if (agents.delete(effect.node) && start.voters.includes(effect.id)) changedNodes.delete(effect.node);
  }
  for (const [node, index] of changedNodes)
    if (!agents.has(node)) return `a write at index ${index} to the node "${node}", which has no running agent`;
  if (intentionsIndex !== undefined) return `a write at index ${intentionsIndex}`;
  return hasGap || ((await findNewestSnapshot(directory, folder))?.index ?? 0) > last ? compacted : undefined;
}

/** Also adds the values of new records to `known`. */
function changesValue(known: Map<string, string>, written: readonly UserManagedField[]): boolean {
  for (const [key, value] of written) if (!known.has(key)) known.set(key, value);
  return written.some(([key, value]) => known.get(key) !== value);
}

function hasVoters(servers: ArchiveMeta["servers"], ids: readonly string[]): boolean {
  const voters = servers.filter(({ voter }) => voter);
  return voters.length === ids.length && voters.every(({ id }) => ids.includes(id));
}
