/**
 * Keeps another user from redirecting root's file operations. Root often works in a directory that
 * a service's user can write, and that user can turn any name there into a link at any time.
 *
 * So root resolves a path itself, one name at a time. It follows another user's symbolic link only
 * to something that the same user owns. JavaScript has no openat(2), but on Linux /proc/self/fd/N
 * does the same: each name that could be replaced is opened, checked, and then used through its
 * descriptor. Elsewhere the checks are the same, but a name can be replaced after its check.
 *
 * For other users than root, and on Windows, all functions pass the path on unchanged.
 */
import type { promises, Stats } from "node:fs";
import { lazyBuiltin } from "./builtin.ts";
import { errnoOf } from "./go-errors.ts";
import { isReplaceable, isSticky, linksMax, type Trust } from "./path-trust.ts";
import { ifReadable, isGranted, readOptionalText } from "./permissions.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");
const timers = lazyBuiltin<typeof import("node:timers/promises")>("node:timers/promises");

/** Linux's O_PATH. Such a descriptor refers to a file of any kind, without opening it. */
const pathOnlyFlag = 0o1000_0000;
const onlyRoot: Trust = { uid: 0 };
/** Twice the longest step of the kernel's clock for file times. */
const fileTimeStepMillis = 20;

/** A path to use instead of the requested one. It is valid until `close`. */
export interface SafePath {
  readonly path: string;
  /** Never rejects. */
  close(): Promise<void>;
}

/**
 * For calls that act on a name and never follow it, such as mkdir, rename, unlink and bind. Rejects
 * if the path to its directory is unsafe.
 */
export async function openSafeName(path: string): Promise<SafePath> {
  if (!isRoot()) return { path, close: async () => {} };
  const resolver = new Resolver(path);
  try {
    const { directory, name } = await resolver.findParent();
    return { path: resolver.choose(`${directory.path}/${name}`), close: () => resolver.close() };
  } catch (error) {
    await resolver.close();
    throw error;
  }
}

/** Like {@link openSafeName}, for the duration of `use`. */
export async function withSafeName<Result>(path: string, use: (path: string) => Promise<Result>): Promise<Result> {
  if (!isRoot() || checkedDirectories.has(path.slice(0, path.lastIndexOf("/") + 1))) return use(path);
  const name = await openSafeName(path);
  return use(name.path).finally(name.close);
}

/**
 * For calls that follow links to something that exists, such as readdir and connect. With `blocks`,
 * names that only root can change are looked up on this thread, which is faster.
 */
export async function withSafeTarget<Result>(
  path: string,
  use: (path: string) => Promise<Result>,
  { blocks = false }: { readonly blocks?: boolean } = {},
): Promise<Result> {
  if (!isRoot() || checkedDirectories.has(`${path}/`)) return use(path);
  return withResolver(new Resolver(path, blocks), async (resolver) => {
    const target = existing(await resolver.findTarget());
    return use(resolver.choose(target.path));
  });
}

/** The directories of running calls of {@link withCheckedDirectory}, each with a final slash. */
const checkedDirectories = new Set<string>();

/**
 * For an operation that makes several calls in one directory. If only root can change the names
 * that lead there, they are looked up once, and not again for each call. Nothing is remembered
 * after `use`, because root may give a directory to another user.
 */
export async function withCheckedDirectory<Result>(directory: string, use: () => Promise<Result>): Promise<Result> {
  const path = `${directory}/`;
  if (!isRoot() || checkedDirectories.has(path)) return use();
  const isSafe = await withResolver(new Resolver(path), async (resolver) => {
    await resolver.findTarget();
    return !resolver.hasReplaceableName;
  }).catch(() => false); // each call reports the error itself
  if (!isSafe) return use();

  checkedDirectories.add(path);
  return use().finally(() => checkedDirectories.delete(path));
}

/**
 * Returns an `open` that makes the checks of this file. With the flags "w", it also refuses a file
 * that another user may have put there in order to read the new content.
 */
export function withSafeOpen(open: typeof promises.open): typeof promises.open {
  const { O_CREAT, O_EXCL } = fs().constants;
  return (pathLike, flags = "r", mode) => {
    if (!isRoot()) return open(pathLike, flags, mode);
    const path = String(pathLike);
    const creates = typeof flags === "number" ? (flags & O_CREAT) !== 0 : /[aw]/.test(flags);
    const isExclusive = typeof flags === "number" ? (flags & O_EXCL) !== 0 : flags.includes("x");
    if (isExclusive) return withSafeName(path, (safe) => open(safe, flags, mode));
    if (!creates) return withSafeTarget(path, (safe) => open(safe, flags, mode));

    const attempt = () =>
      withResolver(new Resolver(path), async (resolver) => {
        const target = await resolver.findTarget();
        // Only an exclusive creation is sure not to open what has appeared since the check.
        if (target.stats === undefined) return open(target.path, typeof flags === "number" ? flags | O_EXCL : `${flags}x`, mode);
        requireNotPrepared(existing(target), { replacesContent: flags === "w" });
        return open(resolver.choose(target.path), flags, mode);
      });
    return attempt().catch((error: unknown) => (errnoOf(error) === "EEXIST" ? attempt() : Promise.reject(error)));
  };
}

/**
 * For chmod and chown of a socket that this process has just created. Rejects if something else has
 * taken its place. `isReplaceable` is true if that can still happen, as on macOS.
 */
export async function withSafeSocket(path: string, use: (path: string, isReplaceable: boolean) => Promise<void>): Promise<void> {
  if (!isRoot()) return use(path, false);
  return withResolver(new Resolver(path), async (resolver) => {
    const { directory, name } = await resolver.findParent();
    const socket = existing(await resolver.lookUp(directory, name));
    if (!socket.stats.isSocket() || socket.stats.nlink !== 1) throw new Error("another file has replaced the socket");
    return use(resolver.choose(socket.path), resolver.hasReplaceableName && !canPin());
  });
}

/** A path with which to open the file of `descriptor` again. It was opened as `path`. */
export function reopeningPath(descriptor: number, path: string): string {
  return isRoot() && canPin() ? descriptorPath(descriptor) : path;
}

/** Not cached, because an application may drop root privileges after startup. */
function isRoot(): boolean {
  return isGranted({ name: "sys", kind: "uid" }) && process.geteuid?.() === 0 && isGranted({ name: "read", path: "/" });
}

let hasDescriptorPaths: boolean | undefined;

function canPin(): boolean {
  hasDescriptorPaths ??= process.platform === "linux" && ifReadable("/proc/self/fd", fs().existsSync) === true;
  return hasDescriptorPaths;
}

function descriptorPath(descriptor: number): string {
  return `/proc/self/fd/${descriptor}`;
}

interface Entry {
  /** The path to pass to system calls. */
  readonly path: string;
  /** The path to show in error messages. */
  readonly shownPath: string;
  /** Undefined if nothing has this name. */
  readonly stats: Stats | undefined;
  /** Undefined where no name was looked up: at the start of a path, and for an open descriptor. */
  readonly directory?: Stats;
}

type ExistingEntry = Entry & { readonly stats: Stats };

function withResolver<Result>(resolver: Resolver, use: (resolver: Resolver) => Promise<Result>): Promise<Result> {
  return use(resolver).finally(() => resolver.close());
}

/** Resolves one path, and keeps the descriptors that it has opened on the way. */
class Resolver {
  /** True once the path has led through a name that another user could replace. */
  hasReplaceableName = false;
  readonly #path: string;
  readonly #blocks: boolean;
  readonly #handles: promises.FileHandle[] = [];
  #links = 0;

  constructor(path: string, blocks = false) {
    this.#path = path;
    this.#blocks = blocks;
  }

  /** The original path is as good as `resolved` if no descriptor was needed. */
  choose(resolved: string): string {
    return this.#handles.length === 0 ? this.#path : resolved;
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#handles.splice(0).map((handle) => handle.close()));
  }

  async findParent(): Promise<{ readonly directory: ExistingEntry; readonly name: string }> {
    const start = this.#path.replace(/\/+$/, "").lastIndexOf("/") + 1;
    const directory = existing(await this.#resolve(this.#path.slice(0, start)));
    return { directory, name: this.#path.slice(start) };
  }

  async findTarget(): Promise<Entry> {
    if (this.#path === "") throw systemError("ENOENT");
    const target = await this.#resolve(this.#path);
    requireOwnName(target);
    return target;
  }

  /** Does not follow a link. */
  async lookUp(directory: ExistingEntry, name: string): Promise<Entry> {
    const path = `${directory.path}/${name}`;
    const entry = { path, shownPath: `${directory.shownPath}/${name}`, directory: directory.stats };
    if (this.#handles.length === 0) {
      const stats = await unlessMissing(this.#lstat(path));
      this.hasReplaceableName ||= name === ".." || isReplaceable(directory.stats, stats, onlyRoot);
      if (!this.hasReplaceableName || !canPin() || stats === undefined) return { ...entry, stats };
    }
    const pinned = await unlessMissing(this.#pin(path, fs().constants.O_NOFOLLOW));
    return { ...entry, stats: undefined, ...pinned };
  }

  /** A relative `path` starts at `from`, or else at the working directory. */
  async #resolve(path: string, from?: ExistingEntry): Promise<Entry> {
    let entry: Entry;
    if (path.startsWith("/")) entry = { path: "/.", shownPath: "", stats: await this.#lstat("/") };
    else entry = from ?? { path: ".", shownPath: ".", stats: await this.#lstat(".") };

    for (const name of path.split("/")) {
      if (name === "" || name === ".") continue;
      const directory = existing(entry);
      entry = await this.lookUp(directory, name);
      if (entry.stats?.isSymbolicLink()) entry = await this.#follow(directory, name, existing(entry));
    }
    if (path.endsWith("/") && !existing(entry).stats.isDirectory()) throw systemError("ENOTDIR");
    return entry;
  }

  async #follow(directory: ExistingEntry, name: string, link: ExistingEntry): Promise<Entry> {
    if (++this.#links > linksMax) throw systemError("ELOOP");
    const path = `${directory.path}/${name}`;
    const isInSharedDirectory = isReplaceable(directory.stats, link.stats, onlyRoot);
    const { uid } = link.stats;

    let target: Entry;
    // The links in /proc may lead to a pipe or a deleted file, which only the kernel can find.
    if (canPin() && link.stats.dev === (await this.#lstat("/proc/self")).dev)
      target = { shownPath: link.shownPath, ...(await this.#pin(path, 0)) };
    else if (isInSharedDirectory && uid === 0) target = await this.#resolve(await readUnchangedLink(path, link), directory);
    else target = await this.#resolve(await fs().promises.readlink(path), directory);

    if (!isInSharedDirectory || uid === 0) return target;
    if (isStrangerIn(directory.stats, link.stats))
      throw refusal(`${link.shownPath} is a symbolic link of user ${uid} in a directory that all users share`, linkAdvice);
    if (target.stats?.uid !== uid)
      throw refusal(`${link.shownPath} is a symbolic link of user ${uid} to something that this user does not own`, linkAdvice);
    return target;
  }

  async #pin(path: string, flags: number): Promise<{ readonly path: string; readonly stats: Stats }> {
    const handle = await fs().promises.open(path, pathOnlyFlag | flags);
    this.#handles.push(handle);
    return { path: descriptorPath(handle.fd), stats: await handle.stat() };
  }

  async #lstat(path: string): Promise<Stats> {
    return this.#blocks ? fs().lstatSync(path) : fs().promises.lstat(path);
  }
}

/** Whether the entry belongs to a third user, in a directory such as /tmp. */
function isStrangerIn(directory: Stats, entry: Stats): boolean {
  return isSticky(directory) && entry.uid !== 0 && entry.uid !== directory.uid;
}

/**
 * A link can be read only by its name, which another user could give to another link for a moment.
 * Such a rename changes the link's ctime, provided that the clock has moved since the last one.
 */
async function readUnchangedLink(path: string, { stats, shownPath }: ExistingEntry): Promise<string> {
  if (Math.abs(Date.now() - stats.ctimeMs) < fileTimeStepMillis) await timers().setTimeout(fileTimeStepMillis);
  const before = await fs().promises.lstat(path);
  const target = await fs().promises.readlink(path);
  const after = await fs().promises.lstat(path);
  if ([before, after].some(({ ino, ctimeMs }) => ino !== stats.ino || ctimeMs !== stats.ctimeMs))
    throw refusal(`the symbolic link ${shownPath} was replaced while it was being read`);
  return target;
}

/** Refuses the other ways in which a name can stand for something else: pipes and hard links. */
function requireOwnName({ stats, directory, shownPath }: Entry): void {
  if (stats === undefined || directory === undefined || !isReplaceable(directory, undefined, onlyRoot)) return;
  if (stats.isFIFO() && stats.uid !== 0) throw refusal(`${shownPath} is a pipe of user ${stats.uid}`);
  // With the kernel's hard link protection, users can link only their own files, so the link
  // probably belongs to a backup.
  const mayBeForeign = !stats.isDirectory() && stats.nlink > 1 && (stats.uid === 0 || stats.uid !== directory.uid);
  if (mayBeForeign && !isKernelProtectionOn("protected_hardlinks"))
    throw refusal(`${shownPath} is a hard link that another user may have created`);
}

function requireNotPrepared(
  { stats, directory, shownPath }: ExistingEntry,
  { replacesContent }: { readonly replacesContent: boolean },
): void {
  if (directory === undefined || !stats.isFile() || stats.uid === 0) return;
  // The kernel cannot apply its own rule for /tmp to a file that is opened through a descriptor.
  const isProtected = isStrangerIn(directory, stats) && isKernelProtectionOn("protected_regular");
  if (isProtected || (replacesContent && isReplaceable(directory, stats, onlyRoot)))
    throw refusal(`${shownPath} belongs to user ${stats.uid}, who could read it`);
}

function isKernelProtectionOn(setting: string): boolean {
  return Number(readOptionalText(`/proc/sys/fs/${setting}`) ?? 0) > 0;
}

function existing(entry: Entry): ExistingEntry {
  if (entry.stats === undefined) throw systemError("ENOENT");
  return { ...entry, stats: entry.stats };
}

function unlessMissing<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => (errnoOf(error) === "ENOENT" ? undefined : Promise.reject(error)));
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

const linkAdvice = 'If you trust the link, give it to root with "chown -h root". Otherwise remove it, or run as that user';

function refusal(reason: string, advice = "Remove it, or run as the owner of its directory"): Error {
  return new Error(`refused as root, because ${reason}. ${advice}`);
}
