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

import { messageOf } from "../../../core/base/errors/errors.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import type { ArchiveMeta } from "../../../core/interfaces/archive/format.ts";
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
import type { Effect, UserManagedField } from "./effects.ts";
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
  const action = options.isDryRun ? "Dry run: nothing was changed. Would roll back" : "Rolled back";
  const outcome = steps === 0 ? "Already rolled back" : action;
  return `${outcome} ${path} to ${from}. Do not start ${from} until this command has succeeded on every server that you prepared`;
}

/** Returns the target program of the last migration, even if that was interrupted. */
async function findDirection(directory: DataDirectory): Promise<ConsulOrProconsul | undefined> {
  const names = await listDirectory(directory.host, directory.path);
  for (const pattern of [stagedFolder, undoneFolder])
    for (const name of names) {
      const program = pattern.exec(name)?.[1];
      if (program !== undefined) return program === "consul" ? "Consul" : "Proconsul";
    }

  const record = await readRecord(directory, "raft");
  return record?.to;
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

  // Without a kept log, the original log is already in place, so there is nothing to check.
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

  // Rename the directory that `findDirection` relies on last, so that it survives an interruption.
  const leftOver = [undoneFolder, stagedFolder].flatMap((pattern) => names.filter((name) => pattern.test(name)));
  const replaced = kept !== undefined && names.includes("raft") ? ["raft"] : [];
  const folders = record?.to === to ? [...leftOver, ...replaced] : [...replaced, ...leftOver];
  const last = folders.pop();
  const undone = undoneLogName(to);

  const plan = new Plan(directory, names);
  for (const name of folders) plan.setAside(name);
  if (last !== undefined && last !== undone) plan.rename(last, undone);
  if (kept !== undefined) plan.rename(kept, "raft");
  return { reasons, plan };
}

function moveCommands(to: ConsulOrProconsul): string {
  return `"consul migrate save" and "consul migrate ${to === "Consul" ? "back" : "in"}"`;
}

/** Returns the reason to refuse the undo, or undefined if discarding the new log loses nothing. */
async function checkNewLog(directory: DataDirectory, { to, index, start }: MoveRecord, owner: ConsulOrProconsul | undefined) {
  const folder = `${directory.path}/raft`;
  const from = otherProgram(to);
  if (start === undefined)
    return `${folder} was prepared by an earlier release, so this command cannot check it for new writes, and ${keptLogName(from)} may not be the newest ${from} Raft log. Migrate the cluster with ${moveCommands(from)} instead`;

  const after = to === "Consul" ? index : 0;
  const describeUnreadable = (error: unknown) => `a log that cannot be read (${messageOf(error)})`;
  const found = owner === undefined ? undefined : await findWriteSinceMove(directory, to, after, start).catch(describeUnreadable);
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

  const userWrites = new UserWriteDetector(start, isSecondary);
  const nodes = new NodeChanges(start);
  const intentions = new IntentionChanges();
  const continuity = new LogContinuity(after);

  // Some entries prove a loss by themselves.
  for await (const { index, effect } of readLogEntries(directory, program, { folder, after })) {
    if (effect.kind === "configuration" && !hasVoters(effect.servers, start.voters))
      return `a change of the voting servers at index ${index}, after which writes could be acknowledged without the original voters`;
    if (userWrites.isUserWrite(effect)) return `a write at index ${index}`;

    userWrites.record(effect);
    nodes.record(index, effect);
    intentions.record(index, effect);
    continuity.record(index, effect);
  }

  // Others can be judged only at the end, because a later entry may show that they are harmless.
  const lostChange = nodes.findChangeWithoutAgent();
  if (lostChange !== undefined)
    return `a write at index ${lostChange.index} to the node "${lostChange.node}", which has no running agent`;

  // In a secondary datacenter, only replication writes intentions.
  if (!isSecondary && intentions.userWriteIndex !== undefined) return `a write at index ${intentions.userWriteIndex}`;

  // An entry that could not be read may have been a write.
  const compacted = "a compacted log, so some entries since the migration cannot be checked";
  if (continuity.hasGap) return compacted;

  const snapshot = await findNewestSnapshot(directory, folder);
  if (snapshot !== undefined && snapshot.index > continuity.lastIndex) return compacted;

  return undefined;
}

/** Distinguishes the writes of users from those that agents and servers make automatically. */
class UserWriteDetector {
  readonly #isSecondary: boolean;
  /** The value of each user-managed field at the migration, or when its record was created. */
  readonly #initialValues: Map<string, string>;
  #hasCa: boolean;

  constructor(start: MigratedState, isSecondary: boolean) {
    this.#isSecondary = isSecondary;
    this.#initialValues = new Map(start.values);
    this.#hasCa = start.hasCa;
  }

  /** Call this before `record`, because the entry that creates the CA is not a user's write. */
  isUserWrite(effect: Effect): boolean {
    if (effect.kind === "write") return true;
    if (effect.kind === "global") return !this.#isSecondary;
    if (effect.kind === "caSettings" || effect.kind === "caRoots") return this.#hasCa;
    if (effect.kind === "builtInPolicies" && this.#isSecondary) return false;
    return "values" in effect && this.#changesValue(effect.values);
  }

  record(effect: Effect): void {
    if (effect.kind === "caRoots") this.#hasCa = true;
  }

  /** Also remembers the values of new records. */
  #changesValue(written: readonly UserManagedField[]): boolean {
    for (const [key, value] of written) if (!this.#initialValues.has(key)) this.#initialValues.set(key, value);

    return written.some(([key, value]) => this.#initialValues.get(key) !== value);
  }
}

/** After an undo, anti-entropy repeats or reverts a node's changes, but only if its agent runs. */
class NodeChanges {
  readonly #start: MigratedState;
  readonly #nodesWithAgent: Set<string>;
  /** By node name. */
  readonly #lastChangeIndexes = new Map<string, number>();

  constructor(start: MigratedState) {
    this.#start = start;
    this.#nodesWithAgent = new Set(start.agents);
  }

  record(index: number, effect: Effect): void {
    if (effect.kind === "deregister") {
      this.#lastChangeIndexes.set(effect.node, index);
      if (effect.isWholeNode) this.#recordRemoval(effect.node);
    }

    if (effect.kind === "register") {
      // Only the leader's registrations have a gossip status.
      if (effect.isAlive === undefined) this.#lastChangeIndexes.set(effect.node, index);
      else if (effect.isAlive) this.#nodesWithAgent.add(effect.node);
      else this.#recordFailure(effect);
    }
  }

  findChangeWithoutAgent(): { readonly node: string; readonly index: number } | undefined {
    for (const [node, index] of this.#lastChangeIndexes) if (!this.#nodesWithAgent.has(node)) return { node, index };
    return undefined;
  }

  #recordRemoval(node: string): void {
    this.#nodesWithAgent.delete(node);

    // A new leader of either program removes the node of a server that is down.
    if (this.#start.voterNames.includes(node)) this.#lastChangeIndexes.delete(node);
  }

  #recordFailure({ node, id }: { readonly node: string; readonly id: string }): void {
    const hadAgent = this.#nodesWithAgent.has(node);
    this.#nodesWithAgent.delete(node);

    // Servers fail because the user stops them one by one for this command. They will be restarted.
    if (hadAgent && this.#start.voters.includes(id)) this.#lastChangeIndexes.delete(node);
  }
}

/** Consul also writes intentions when it converts legacy ones. A later entry then reveals that. */
class IntentionChanges {
  /** The last write of intentions that was not part of a conversion. */
  userWriteIndex: number | undefined;

  record(index: number, effect: Effect): void {
    if (effect.kind === "intentions") this.userWriteIndex = index;
    if (effect.kind === "intentionsConverted") this.userWriteIndex = undefined;
  }
}

/** Detects entries that compaction has removed from the log. */
class LogContinuity {
  lastIndex: number;
  hasGap = false;

  constructor(after: number) {
    this.lastIndex = after;
  }

  record(index: number, effect: Effect): void {
    if (index !== this.lastIndex + 1) this.hasGap = true;
    this.lastIndex = index;

    // A large restore compacts the log while it runs, but no write is accepted before it ends.
    if (effect.kind === "initialRestore") this.hasGap = false;
  }
}

function hasVoters(servers: ArchiveMeta["servers"], ids: readonly string[]): boolean {
  const voters = servers.filter(({ voter }) => voter);
  return voters.length === ids.length && voters.every(({ id }) => ids.includes(id));
}
