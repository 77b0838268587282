/**
 * Prevents two agents from using the same data directory. The lock file names the process that
 * holds it:
 *
 *   PROCESS-ID BOOT:TICKS NAMESPACE BEACON
 *
 * The file is written under another name and then linked to its own. So it appears with its whole
 * content, or the link fails because there is a lock already. A lock that a dead process left
 * behind is taken over.
 *
 * The process id alone does not tell whether the holder is alive, because after a reboot or in a
 * container another process may have the same id. So the file also has the time at which the
 * process started, where the system reports it (Linux). Ids from another PID namespace mean nothing
 * here. That is the case for another container, and for this one before it was restarted. Then the
 * liveness socket decides (liveness-socket.ts). It also decides where Deno's permissions hide other
 * processes.
 *
 * If a directory is shared over a network, a living process on another machine cannot be
 * recognised.
 */
import { readlinkSync } from "node:fs";
import { dirname } from "node:path";
import type { Clock } from "../../core/ports/clock.ts";
import { directoryInUseCause } from "../../core/ports/storage.ts";
import type { Millis } from "../../core/types/ids.ts";
import { AgentError } from "../../core/types/errors.ts";
import { utf8 } from "../../core/types/bytes.ts";
import { isDiskFailure } from "../shared/directory.ts";
import { canProbe, removeLivenessSocket, isOwnerAlive, openLivenessSocket } from "./liveness-socket.ts";
import { withFileHandle, type FileSystem, openRegularFile, storageFailed } from "./file-system.ts";
import { errnoOf } from "./go-errors.ts";
import { ifReadable, isGranted, readOptionalText } from "./permissions.ts";

const attemptsMax = 10;
/**
 * A lock file that does not end with a line break may not be complete yet. This is how long to wait
 * before it is read again.
 */
const unfinishedWait: Millis = 50;
const unfinishedWaitsMax = 5;
/**
 * Time between two checks whether the holder of the lock has ended. A killed process with much
 * memory still exists for a moment.
 */
const exitPollInterval: Millis = 50;
const exitPollsMax = 20;
const contentBytesMax = 200;
/** Error codes of `link` on file systems without hard links. */
const noLinks = new Set(["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EMLINK", "EINVAL"]);
/**
 * The locks that this process holds. The lock file alone cannot tell this process from a dead one
 * that had the same id.
 */
const held = new Set<string>();
let written = 0;

/** Is called after the file has been created, which shows that the disk is writable. */
type LockContent = () => Promise<string>;

export interface DirectoryLock {
  /** Only the first call has an effect. */
  release(): Promise<void>;
}

export interface LockOptions {
  readonly clock: Pick<Clock, "after">;
  readonly fileSystem: FileSystem;
  readonly onTakenOver: (holder: string) => void;
}

/** Rejects with `storage-failed` if another process, or this one, is using the directory. */
export async function lockDirectory(path: string, { clock, fileSystem, onTakenOver }: LockOptions): Promise<DirectoryLock> {
  let beacon = await openLivenessSocket(dirname(path), fileSystem);
  const identity = `${process.pid} ${startOf(process.pid) ?? "-"} ${namespace() ?? "-"}`;
  const self = (): string => `${identity} ${beacon.name ?? "-"}\n`;
  const content: LockContent = async () => {
    // The disk may have just recovered, and other containers take over a lock that has no socket.
    if (beacon.name === undefined) beacon = await openLivenessSocket(dirname(path), fileSystem);
    return self();
  };
  try {
    await take(path, content, { clock, fileSystem, onTakenOver });
  } catch (error) {
    await beacon.close();
    throw error;
  }
  let released: Promise<void> | undefined;
  return { release: () => (released ??= release(fileSystem, path, self()).then(() => beacon.close())) };
}

/** Rejects like {@link lockDirectory} if a living process holds the lock. Changes nothing. */
export async function requireUnlocked(path: string, fileSystem: FileSystem): Promise<void> {
  const holder = await readHolder(fileSystem, path);
  if (holder !== undefined && (await isAlive(holder.trim(), path))) throw inUse(path, pidOf(holder));
}

async function take(path: string, content: LockContent, { clock, fileSystem, onTakenOver }: LockOptions): Promise<void> {
  const wait = (time: Millis): Promise<void> => new Promise((resolve) => void clock.after(time, resolve));
  let waits = 0;
  let exitPolls = 0;
  for (let attempt = 0; attempt < attemptsMax + unfinishedWaitsMax + exitPollsMax; attempt++) {
    if (held.has(path)) throw inUse(path, String(process.pid));
    let failure: AgentError | undefined;
    try {
      if (await createLockFile(fileSystem, path, content)) {
        held.add(path);
        return;
      }
    } catch (error) {
      failure = storageFailed(`lock the data directory with ${path}`, error);
      // A disk that is full must not hide that another agent is using it.
      if (!isDiskFailure(failure)) throw failure;
    }
    const holder = await readHolder(fileSystem, path);
    if (holder === undefined && failure !== undefined) throw failure;
    if (holder === undefined) continue; // it was released just now
    if (!holder.endsWith("\n") && waits++ < unfinishedWaitsMax) {
      await wait(unfinishedWait);
      continue;
    }
    if (await isAlive(holder.trim(), path)) {
      if (exitPolls++ === exitPollsMax) throw inUse(path, pidOf(holder));
      await wait(exitPollInterval);
      continue;
    }
    if (!(await remove(fileSystem, path, holder))) continue;
    await removeLivenessSocket(dirname(path), holder.trim().split(" ")[3] ?? "", fileSystem);
    onTakenOver(pidOf(holder));
    // The liveness socket may have failed, too. The next attempt has the room of the old one.
    if (failure !== undefined) throw failure;
  }
  throw inUse(path, "unknown");
}

/** Creates the lock file. False if there is one already. */
async function createLockFile(fileSystem: FileSystem, path: string, content: LockContent): Promise<boolean> {
  const aside = `${path}.${process.pid}-${++written}.new`;
  try {
    await write(fileSystem, aside, content);
    try {
      await fileSystem.link(aside, path);
      return true;
    } catch (error) {
      const code = errnoOf(error) ?? "";
      if (code === "EEXIST") return false;
      if (!noLinks.has(code)) throw error;
    }
  } finally {
    await fileSystem.unlink(aside).catch(() => undefined); // it is missing, or only takes up space
  }
  // Without links, another process may see the file before it is complete. That process then waits
  // a moment.
  try {
    await write(fileSystem, path, content);
    return true;
  } catch (error) {
    if (errnoOf(error) === "EEXIST") return false;
    throw error;
  }
}

/** Creates a file. If that fails, no partial file remains. */
async function write(fileSystem: FileSystem, path: string, content: LockContent): Promise<void> {
  const handle = await openRegularFile(fileSystem, path, "new");
  try {
    await withFileHandle(handle, async (file) => file.writeFile(utf8(await content())));
  } catch (error) {
    await fileSystem.unlink(path).catch(() => undefined);
    throw error;
  }
}

/**
 * Removes the lock, unless another process has taken it over. Never rejects, because a leftover
 * lock counts as stale.
 */
async function release(fileSystem: FileSystem, path: string, self: string): Promise<void> {
  if (!held.delete(path)) return;
  try {
    if ((await readHolder(fileSystem, path)) === self) await fileSystem.unlink(path);
  } catch {}
}

/**
 * Removes a stale lock. The file is renamed first, so that only one of several processes gets it.
 * If that was a new lock, which had replaced the stale one, it is put back. False if the stale lock
 * was gone.
 */
async function remove(fileSystem: FileSystem, path: string, holder: string): Promise<boolean> {
  const aside = `${path}.${process.pid}.stale`;
  try {
    await fileSystem.rename(path, aside);
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return false;
    throw storageFailed(`take over ${path}`, error);
  }
  const taken = await readHolder(fileSystem, aside);
  try {
    if (taken !== undefined && taken !== holder) {
      await fileSystem.rename(aside, path);
      return false;
    }
    await fileSystem.unlink(aside);
  } catch (error) {
    if (errnoOf(error) !== "ENOENT") throw storageFailed(`take over ${path}`, error);
  }
  return true;
}

async function readHolder(fileSystem: FileSystem, path: string): Promise<string | undefined> {
  try {
    return await withFileHandle(await openRegularFile(fileSystem, path, "read"), async (file) => {
      const bytes = new Uint8Array(contentBytesMax);
      const { bytesRead } = await file.read(bytes, 0, contentBytesMax, 0);
      return String.fromCharCode(...bytes.subarray(0, bytesRead));
    });
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    throw storageFailed(`read ${path}`, error);
  }
}

function pidOf(holder: string): string {
  return holder.trim().split(" ")[0] ?? holder;
}

async function isAlive(holder: string, path: string): Promise<boolean> {
  const [pid, start, itsNamespace, beacon = ""] = holder.split(" ");
  const number = Number(pid);
  if (!Number.isSafeInteger(number) || number <= 0) return false; // its writer was interrupted and never held the lock
  // The liveness socket comes first, because one of the two processes may not know its namespace.
  if (await isOwnerAlive(dirname(path), beacon)) return true;
  const ours = namespace();
  if (itsNamespace !== undefined && itsNamespace !== "-" && ours !== undefined && itsNamespace !== ours) return false;
  if (hasEnded(number)) return false;
  const now = startOf(number);
  // The lock has the id of this process, which does not hold it. So an earlier process had the same
  // id, unless the start times are the same too.
  if (number === process.pid) return now !== undefined && now === start;
  if (now !== undefined && start !== undefined && start !== "-") return now === start;
  if (!isGranted({ name: "run" })) {
    if (canProbe(beacon)) return false;
    throw new AgentError("storage-failed", {
      cause: directoryInUseCause,
      message: `Cannot tell whether process ${pid} still uses the data directory. Run again with the --allow-run flag, or remove ${path} if that process has ended`,
    });
  }
  try {
    process.kill(number, 0);
    return true;
  } catch (error) {
    return errnoOf(error) === "EPERM";
  }
}

/**
 * True for a process that has ended but whose parent has not asked for its exit status. If the
 * first process of a container never does that, such processes remain forever. A process that
 * still has threads counts as alive, because they may write.
 */
function hasEnded(pid: number): boolean {
  const stat = statOf(pid);
  return stat?.[0] === "Z" && Number(stat[17]) <= 1;
}

/**
 * The fields of /proc/PID/stat from the third on. Undefined if the process is gone or the system
 * does not report it.
 */
function statOf(pid: number): readonly string[] | undefined {
  const stat = readOptionalText(`/proc/${pid}/stat`);
  // The second field is the program's name in parentheses, which may contain anything.
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/**
 * When a process started, as a text that differs between any two processes with the same id.
 * Undefined if the process is gone or the system does not report it.
 */
function startOf(pid: number): string | undefined {
  const ticks = statOf(pid)?.[19];
  const boot = readOptionalText("/proc/sys/kernel/random/boot_id")?.trim();
  return ticks === undefined || boot === undefined ? undefined : `${boot}:${ticks}`;
}

/** The PID namespace of this process. Undefined if the system does not report it. */
function namespace(): string | undefined {
  return ifReadable("/proc/self/ns/pid", (path) => readlinkSync(path));
}

function inUse(path: string, pid: string): AgentError {
  return new AgentError("storage-failed", {
    cause: directoryInUseCause,
    message: `The data directory is in use by process ${pid} (${path}). Stop that agent, or give this one another data directory`,
  });
}
