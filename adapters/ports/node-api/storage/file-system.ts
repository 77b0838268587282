/**
 * The calls of node:fs that the storage uses, and functions built on them. Tests pass in their own
 * calls, which fail one after the other (tests/runtimes/disk-faults.test.ts).
 */
import { closeSync, constants, promises as fs, fstatSync, openSync, readSync, type Stats } from "node:fs";
import { dirname } from "node:path";
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import { errnoOf, goErrorText } from "../system/go-errors.ts";
import { isGranted } from "../system/permissions.ts";
import type { ExhaustionRetrier } from "../system/resource-exhaustion.ts";
import { withCheckedDirectory, withSafeName, withSafeOpen, withSafeTarget } from "../system/safe-path.ts";
import { denoFiles, withBackgroundWrites } from "./deno-files.ts";
import { withFullSync } from "./full-sync.ts";

export type FileSystem = Pick<typeof fs, "mkdir" | "open" | "readdir" | "rename" | "statfs" | "unlink"> & {
  readonly readSmall: (path: string, bytesMax: number) => Promise<Bytes>;
  /** Runs an operation that makes several calls in one directory. */
  readonly inDirectory: typeof withCheckedDirectory;
};
export type FileHandle = Awaited<ReturnType<FileSystem["open"]>>;

/** With these calls, another user cannot redirect root: see safe-path.ts. */
export const nodeFileSystem: FileSystem = {
  inDirectory: withCheckedDirectory,
  mkdir: ((path: string, options) => withSafeName(path, (safe) => fs.mkdir(safe, options))) as FileSystem["mkdir"],
  open: withSafeOpen(openForRuntime()),
  readdir: ((path: string, options: { withFileTypes: true }) =>
    withSafeTarget(path, (safe) => fs.readdir(safe, options))) as FileSystem["readdir"],
  readSmall: (path, bytesMax) => withSafeTarget(path, (safe) => readSmall(safe, bytesMax, path), { blocks: true }),
  rename: (from, to) =>
    withSafeName(String(from), (safeFrom) => withSafeName(String(to), (safeTo) => fs.rename(safeFrom, safeTo))),
  statfs: fs.statfs,
  unlink: (path) => withSafeName(String(path), (safe) => fs.unlink(safe)),
};

function openForRuntime(): FileSystem["open"] {
  if (denoFiles !== undefined) return withBackgroundWrites(denoFiles, fs.open);
  return process.platform === "darwin" && "Bun" in globalThis ? withFullSync(fs.open) : fs.open;
}

const isWindows = process.platform === "win32";
/** Windows flushes only through a handle that may write. Other systems refuse to open one. */
const directorySyncFlags = isWindows ? "r+" : "r";
/** libuv's UV_FS_O_EXLOCK, with which Windows shares the file with nobody. */
export const windowsLockFlag = 0x1000_0000;

/**
 * Wraps the calls so that they retry while descriptors or memory are exhausted, or a file is in
 * use.
 */
export function retryingFileSystem(fileSystem: FileSystem, resourceExhaustion: ExhaustionRetrier): FileSystem {
  const retrying = <Args extends unknown[], Result>(
    call: (...args: Args) => Promise<Result>,
    use: "open" | "change" = "open",
  ) => {
    return (...args: Args) => resourceExhaustion.retryForFile(use, () => call.apply(fileSystem, args));
  };
  return {
    inDirectory: fileSystem.inDirectory,
    mkdir: retrying(fileSystem.mkdir) as FileSystem["mkdir"],
    // A lock that is already held is a result that the caller needs at once, so it is not retried.
    open: (path, flags, mode) =>
      Number(flags) & windowsLockFlag
        ? resourceExhaustion.retry(() => fileSystem.open(path, flags, mode))
        : retrying(fileSystem.open)(path, flags, mode),
    readdir: retrying(fileSystem.readdir) as unknown as FileSystem["readdir"],
    readSmall: retrying(fileSystem.readSmall),
    rename: retrying(fileSystem.rename, "change"),
    statfs: fileSystem.statfs,
    unlink: retrying(fileSystem.unlink, "change"),
  };
}

/** Wraps the calls so that those that modify anything wait for `permit`, and fail if it rejects. */
export function writeGatedFileSystem(fileSystem: FileSystem, permit: () => Promise<void>): FileSystem {
  const guarded = <Args extends unknown[], Result>(call: (...args: Args) => Promise<Result>) => {
    return (...args: Args) => permit().then(() => call.apply(fileSystem, args));
  };
  const open = guarded(fileSystem.open);
  const onlyReads = (flags: unknown): boolean =>
    flags === directorySyncFlags || flags === (openFlags.read | (constants.O_NONBLOCK ?? 0));
  return {
    ...fileSystem,
    mkdir: guarded(fileSystem.mkdir) as FileSystem["mkdir"],
    open: (path, flags, mode) => (onlyReads(flags) ? fileSystem.open(path, flags, mode) : open(path, flags, mode)),
    rename: guarded(fileSystem.rename),
    unlink: guarded(fileSystem.unlink),
  };
}

const directoryMode = 0o700;
const fileMode = 0o600;

/**
 * Error codes for syncing a directory where the file system does not support it (FAT and some
 * network file systems). It then decides by itself how durable names are. Errors of the disk are
 * not in this list.
 */
const unsupportedSync = new Set(["EPERM", "EACCES", "EISDIR", "EINVAL", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EBADF"]);

const openFlags = {
  read: constants.O_RDONLY,
  change: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC,
  append: constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND,
  new: constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL,
} as const;

/**
 * On Linux, a write to a file that was opened with this flag does the work of write and fdatasync.
 * One trip to a thread instead of two makes a small record durable in a seventh less time. On other
 * systems the flag promises less than fdatasync, and on Deno it has no effect (deno-files.ts).
 */
export const syncWriteFlag: number | undefined =
  process.platform === "linux" && denoFiles === undefined ? constants.O_DSYNC : undefined;

/**
 * Opens a regular file. Anything else with that name is refused, because reading a pipe could wait
 * forever, and a device may have no end. "new" fails with EEXIST if the name exists; "read" and
 * "change" fail with ENOENT if it does not.
 */
export async function openRegularFile(
  fileSystem: FileSystem,
  path: string,
  how: keyof typeof openFlags,
  moreFlags = 0,
): Promise<FileHandle> {
  // Without O_NONBLOCK, opening a pipe waits for its other end.
  const handle = await fileSystem.open(path, openFlags[how] | moreFlags | (constants.O_NONBLOCK ?? 0), fileMode);
  try {
    if (how !== "new") requirePlainFile(await handle.stat(), path);
    return handle;
  } catch (error) {
    await handle.close().catch(() => undefined); // the first error is the one to report
    throw error;
  }
}

function requirePlainFile(stat: Stats, path: string): void {
  if (stat.isDirectory()) throw Object.assign(new Error("is a directory"), { code: "EISDIR" });
  if (!stat.isFile()) throw storageFailed(`open ${path}`, new Error("it is not a regular file"));
}

/**
 * Reads a whole regular file, and waits for the disk on this thread. An agent reads its small files
 * when it starts, two for each service, and handing the calls to other threads would cost several
 * times as much as the calls themselves.
 */
async function readSmall(path: string, bytesMax: number, shownPath: string): Promise<Bytes> {
  const descriptor = openSync(path, openFlags.read | (constants.O_NONBLOCK ?? 0));
  try {
    const stat = fstatSync(descriptor);
    requirePlainFile(stat, shownPath);
    const { size } = stat;
    if (size > bytesMax)
      throw new AgentError("too-large", { message: `Cannot read ${shownPath}: ${size} bytes exceed the limit of ${bytesMax}` });
    const bytes = new Uint8Array(size);
    for (let done = 0; done < size;) {
      const bytesRead = readSync(descriptor, bytes, done, size - done, done);
      if (bytesRead === 0) return bytes.slice(0, done);
      done += bytesRead;
    }
    return bytes;
  } finally {
    closeSync(descriptor);
  }
}

/** Calls `use` with the file, then closes it. If both fail, the first error is thrown. */
export async function withFileHandle<Result>(handle: FileHandle, use: (handle: FileHandle) => Promise<Result>): Promise<Result> {
  let result: Result;
  try {
    result = await use(handle);
  } catch (error) {
    await handle.close().catch(() => undefined);
    throw error;
  }
  await handle.close();
  return result;
}

/** Makes names durable that were added to a directory or removed from it. */
export async function syncDirectory(fileSystem: Pick<FileSystem, "open">, path: string): Promise<void> {
  if (isWindows && !isGranted({ name: "write", path })) return;
  try {
    await withFileHandle(await fileSystem.open(path, directorySyncFlags), (handle) => handle.sync());
  } catch (error) {
    if (!unsupportedSync.has(errnoOf(error) ?? "")) throw error;
  }
}

/**
 * Creates a directory if it is missing, and makes sure that it survives a power failure. Its
 * parents up to `root` (default: `path` itself) are synced even if nothing was missing, because the
 * process that created them may have been killed before it could sync them.
 */
export async function makeDurableDirectory(fileSystem: FileSystem, path: string, root = path): Promise<void> {
  const created = await makeMissingDirectories(fileSystem, path);
  const top = created === undefined || created.length > root.length ? root : created;
  // A directory is durable when its parent has been synced.
  for (let at = path; ; at = dirname(at)) {
    // Deno's permissions may end at the data directory. Its durability is then up to its creator.
    const existed = created === undefined || at.length < created.length;
    if (existed && !isGranted({ name: "read", path: dirname(at) })) return;
    await syncDirectory(fileSystem, dirname(at));
    if (at === top || at === dirname(at)) return;
  }
}

/**
 * Creates a directory and its missing parents. Returns the first of them that was missing. Node's
 * own option for that is not used: if the system reports ENOENT in a directory that exists (in
 * /proc, or below an automounter's), Node never returns, and blocks a thread.
 */
export async function makeMissingDirectories(fileSystem: Pick<FileSystem, "mkdir">, path: string): Promise<string | undefined> {
  const make = async (): Promise<string | undefined> => {
    try {
      await fileSystem.mkdir(path, { mode: directoryMode });
      return path;
    } catch (error) {
      // The error alone is not enough: for an existing directory, some systems report errors other
      // than EEXIST.
      if (errnoOf(error) !== "ENOENT" && (await isDirectory(path))) return undefined;
      throw error;
    }
  };
  try {
    return await make();
  } catch (error) {
    if (errnoOf(error) !== "ENOENT" || dirname(path) === path) throw error;
    const first = await makeMissingDirectories(fileSystem, dirname(path));
    return (await make()) === undefined ? first : (first ?? path);
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return fs.stat(path).then(
    (stat) => stat.isDirectory(),
    () => false,
  );
}

/** Wraps a disk error in a message that helps an operator. */
export function storageFailed(what: string, cause: unknown): AgentError {
  if (cause instanceof AgentError) return cause;
  const full = ["ENOSPC", "EDQUOT"].includes(errnoOf(cause) ?? "") ? ". Free some space" : "";
  const mayBeOpen = isWindows && ["EBUSY", "EPERM"].includes(errnoOf(cause) ?? "");
  const hint = mayBeOpen ? ". If a backup or a virus scanner has the file open, exclude the data directory there" : full;
  return new AgentError("storage-failed", { cause, message: `Cannot ${what}: ${goErrorText(cause)}${hint}` });
}
