/**
 * Lets Node keep the compiled code of short commands on disk.
 *
 * Node runs what it finds in the cache. Its default directory is in /tmp, where another user could
 * create it first. So the cache is in the user's home, and is only used if nobody else can write to
 * it. After `sudo -E`, for example, the home is not root's, and root neither reads nor writes it.
 */
import { existsSync, lstatSync, mkdirSync, realpathSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { dirname, isAbsolute, join } from "node:path";

const cacheName = "proconsul";
const ownerOnly = 0o700;
const othersHaveAccess = 0o077;
const othersWrite = 0o022;
/** In a directory with the sticky bit, such as /tmp, only an entry's owner can replace it. */
const sticky = 0o1000;

export function useCompileCache(): void {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE) return;

  try {
    const directory = process.platform === "win32" ? directoryOnWindows() : directoryOnUnix();
    if (directory !== undefined) enableCompileCache(directory);
  } catch {
    // The home may be missing or read-only. The command then only starts more slowly.
  }
}

/** Windows lets only the user and administrators into this directory. */
function directoryOnWindows(): string | undefined {
  const parent = process.env["LOCALAPPDATA"] ?? "";
  return isAbsolute(parent) ? join(parent, cacheName) : undefined;
}

function directoryOnUnix(): string | undefined {
  const { XDG_CACHE_HOME, HOME = "" } = process.env;
  const caches = XDG_CACHE_HOME || join(HOME, ".cache");
  if (!isAbsolute(caches)) return undefined;

  const directory = safeDirectory(join(caches, cacheName));
  if (directory === undefined) return undefined;
  // Node's own files in it get the usual permissions, which may let a group write.
  const isPrivate = (lstatSync(directory).mode & othersHaveAccess) === 0;
  return isPrivate ? directory : undefined;
}

/**
 * Returns `path` without links, or undefined unless it is a directory of this user that no other
 * user can replace. A missing directory is created if its parent passes the same test.
 */
function safeDirectory(path: string): string | undefined {
  if (!existsSync(path)) {
    if (safeDirectory(dirname(path)) === undefined) return undefined;
    mkdirSync(path, { mode: ownerOnly });
  }

  const real = realpathSync.native(path);
  return lstatSync(real).uid === process.geteuid?.() && isSafeFromOthers(real) ? real : undefined;
}

function isSafeFromOthers(path: string): boolean {
  const stats = lstatSync(path);
  const hasTrustedOwner = stats.uid === 0 || stats.uid === process.geteuid?.();
  const isProtected = (stats.mode & othersWrite) === 0 || (stats.mode & sticky) !== 0;
  if (!stats.isDirectory() || !hasTrustedOwner || !isProtected) return false;
  return path === "/" || isSafeFromOthers(dirname(path));
}
