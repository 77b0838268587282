/**
 * Prevents two agents from using the same data directory. The lock is a liveness socket in it
 * (liveness-socket.ts), so the kernel holds the lock, and releases it when the process ends.
 *
 *   probe all sockets ──all dead──► listen ──► probe all others ──all dead──► locked
 *
 * Each process listens before its last probe. So of two that start together, at least one sees the
 * other. If both do, the socket with the greater name gives way. A socket counts as dead only if
 * the kernel says that nobody listens. Any other failure keeps this process out.
 *
 * The holder then writes the file proconsul.lock, which names it in error messages, and keeps out
 * release 1.0.0-rc.1:
 *
 *   PROCESS-ID BOOT:TICKS NAMESPACE SOCKET        "-" stands for a missing field
 *
 * A kernel knows only its own sockets, so the lock does not keep out another machine that shares
 * the directory over a network.
 */
import { readlinkSync } from "node:fs";
import { join } from "node:path";
import type { Clock } from "../../core/ports/clock.ts";
import { directoryInUseCause } from "../../core/ports/storage.ts";
import { utf8 } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { isDiskFailure } from "../shared/directory.ts";
import { bootId } from "./boot-id.ts";
import { type FileSystem, openRegularFile, storageFailed, withFileHandle } from "./file-system.ts";
import { errnoOf, goErrorText } from "./go-errors.ts";
import { isLivenessSocketName, type LivenessSocket, type LivenessSockets, withLivenessSockets } from "./liveness-socket.ts";
import { ifReadable, isGranted } from "./permissions.ts";

export const lockName = "proconsul.lock";

/** The waits between attempts. A killed process with much memory still exists for a moment. */
const retryDelays: readonly Millis[] = [20, 50, 150, 300, 600];
const contentBytesMax = 200;
/** The errors of `listen` on a file system that has no sockets. */
const noSocketCodes = ["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL"];

export interface DirectoryLock {
  /** Only the first call has an effect. Never rejects. */
  release(): Promise<void>;
}

export interface LockOptions {
  readonly clock: Pick<Clock, "after">;
  readonly fileSystem: FileSystem;
  readonly onTakenOver: (pid: string) => void;
}

interface DataDirectory {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly sockets: LivenessSockets;
}

/** The fields of the lock file. */
interface Holder {
  readonly pid: string;
  readonly start: string;
  readonly namespace: string;
  readonly socket: string;
}

interface LockState {
  readonly holder: Holder | undefined;
  /** The names of the other sockets that are dead, and of those that may be alive. */
  readonly dead: readonly string[];
  readonly contenders: readonly string[];
  /** Undefined if no other process uses the directory. */
  readonly conflict: AgentError | undefined;
}

/** Rejects with `storage-failed` if another process, or this one, may be using the directory. */
export function lockDirectory(directory: string, options: LockOptions): Promise<DirectoryLock> {
  return withDirectory(directory, options.fileSystem, async (target) => {
    const socket = await take(target, options);
    const release = async (): Promise<void> => {
      await remove(target, lockName);
      await socket.close();
    };
    let released: Promise<void> | undefined;
    return { release: () => (released ??= release()) };
  });
}

/** Rejects like {@link lockDirectory}, but changes nothing. */
export async function requireUnlocked(directory: string, fileSystem: FileSystem): Promise<void> {
  const { conflict } = await withDirectory(directory, fileSystem, (target) => readLockState(target));
  if (conflict !== undefined) throw conflict;
}

function withDirectory<Result>(directory: string, fileSystem: FileSystem, use: (target: DataDirectory) => Promise<Result>): Promise<Result> {
  return withLivenessSockets(directory, (sockets) => use({ directory, fileSystem, sockets })).catch((error: unknown) => {
    throw storageFailed(`lock the data directory ${directory}`, error);
  });
}

async function take(target: DataDirectory, { clock, onTakenOver }: LockOptions): Promise<LivenessSocket> {
  let own: LivenessSocket | undefined;
  try {
    for (let attempt = 0; ; attempt++) {
      let found = await readLockState(target, own);
      if (own === undefined && found.conflict === undefined) {
        // This makes room on a disk without free inodes.
        if (found.holder !== undefined && found.dead.includes(found.holder.socket)) await remove(target, found.holder.socket);
        own = await listen(target);
        found = await readLockState(target, own);
      }
      if (own !== undefined && found.conflict === undefined && (await claim(target, own, found))) {
        if (found.holder !== undefined) onTakenOver(found.holder.pid);
        return own;
      }
      const name = own?.name ?? "";
      if (found.conflict === undefined || found.contenders.some((other) => other < name)) {
        await own?.close();
        own = undefined;
      }
      const delay = retryDelays[attempt];
      if (delay === undefined) throw found.conflict ?? cannotTell(target, "its own socket does not answer. Use a local disk");
      await new Promise<void>((resolve) => void clock.after(delay, resolve));
    }
  } catch (error) {
    await own?.close();
    throw error;
  }
}

function listen({ sockets }: DataDirectory): Promise<LivenessSocket> {
  return sockets.listen().catch((cause: unknown) => {
    if (!noSocketCodes.includes(errnoOf(cause) ?? "")) throw cause;
    throw new Error(`its file system has no Unix sockets (${goErrorText(cause)}). Use a local disk`, { cause });
  });
}

async function readLockState(target: DataDirectory, own?: LivenessSocket): Promise<LockState> {
  const { directory, fileSystem, sockets } = target;
  const names = (await fileSystem.readdir(directory)).filter((name) => isLivenessSocketName(name) && name !== own?.name);
  const holder = await readHolder(target);
  const [dead, contenders]: [string[], string[]] = [[], []];
  let conflict: AgentError | undefined;
  for (const name of names) {
    const liveness = await sockets.probe(name);
    (liveness.kind === "dead" ? dead : contenders).push(name);
    if (liveness.kind === "unknown")
      conflict ??= cannotTell(target, `${name} does not answer: ${goErrorText(liveness.error)}. ${removalHint}`);
    else if (liveness.kind === "alive" && name === holder?.socket) conflict = inUse(target, `process ${holder.pid}`);
    else if (liveness.kind === "alive") conflict ??= inUse(target, "another process");
  }
  if (holder?.socket === "-" && !(await hasEnded(holder)))
    conflict ??= cannotTell(target, `${lockName} names process ${holder.pid} of an earlier release. ${removalHint}`);
  return { holder, dead, contenders, conflict };
}

/** Replaces what earlier processes have left. False if the attempt has to begin again. */
async function claim(target: DataDirectory, own: LivenessSocket, { holder, dead }: LockState): Promise<boolean> {
  // A socket looks dead between bind and listen, so an earlier holder may have removed this one.
  if ((await target.sockets.probe(own.name)).kind !== "alive") return false;
  for (const name of holder === undefined ? dead : [...dead, lockName]) await remove(target, name);
  try {
    const file = await openRegularFile(target.fileSystem, join(target.directory, lockName), "new");
    await withFileHandle(file, () => file.writeFile(utf8(`${process.pid} - - ${own.name}\n`)));
  } catch (error) {
    // The socket is the lock, so a full disk may go without the file.
    if (isDiskFailure(storageFailed("write", error))) return true;
    if (errnoOf(error) !== "EEXIST") throw error;
    // Either the old file could not be removed, or release 1.0.0-rc.1 has started just now.
    return (await readLockState(target, own)).conflict === undefined;
  }
  return true;
}

/** Never rejects, because a leftover only takes up space. */
function remove({ directory, fileSystem }: DataDirectory, name: string): Promise<void> {
  return fileSystem.unlink(join(directory, name)).catch(() => undefined);
}

async function readHolder({ directory, fileSystem }: DataDirectory): Promise<Holder | undefined> {
  try {
    return await withFileHandle(await openRegularFile(fileSystem, join(directory, lockName), "read"), async (file) => {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(contentBytesMax), 0, contentBytesMax, 0);
      const [pid = "", start = "", namespace = "", socket = ""] = buffer.toString("latin1", 0, bytesRead).trim().split(" ");
      return { pid, start, namespace, socket };
    });
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * Release 1.0.0-rc.1 had no socket on Windows and at long paths. Such a holder has certainly ended
 * if the machine has rebooted, or if no other process of its namespace has its ID.
 */
async function hasEnded({ pid, start, namespace }: Holder): Promise<boolean> {
  const boot = await bootId();
  if (boot !== undefined && start !== "-" && !start.startsWith(boot)) return true;
  if (namespace !== (ifReadable("/proc/self/ns/pid", (path) => readlinkSync(path)) ?? "-")) return false;
  try {
    if (isGranted({ name: "run" })) process.kill(Number(pid), 0);
    return Number(pid) === process.pid;
  } catch (error) {
    return errnoOf(error) !== "EPERM";
  }
}

const removalHint = "If no agent runs on the directory, remove that file";

function inUse({ directory }: DataDirectory, user: string): AgentError {
  return new AgentError("storage-failed", {
    cause: directoryInUseCause,
    message: `The data directory is in use by ${user} (${directory}). Stop that agent, or give this one another data directory`,
  });
}

function cannotTell({ directory }: DataDirectory, reason: string): AgentError {
  return new AgentError("storage-failed", {
    cause: directoryInUseCause,
    message: `Cannot tell whether the data directory ${directory} is in use: ${reason}`,
  });
}
