/**
 * Lets Node keep the compiled code of short commands on disk.
 *
 * Node runs what it finds in the cache. Its default directory is in /tmp, where another user could
 * create it first. So the cache is in the user's home, and is only used if nobody else can write to
 * it. After `sudo -E`, for example, the home is not root's, and root neither reads nor writes it.
 */
import { existsSync, mkdirSync, type Stats } from "node:fs";
import { enableCompileCache } from "node:module";
import { dirname, isAbsolute, join } from "node:path";
import { resolveTrusted } from "../../../ports/node-api/system/path-trust.ts";

const cacheName = "proconsul";
const ownerOnly = 0o700;
const othersHaveAccess = 0o077;

export function useCompileCache(): void {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE) return;

  try {
    const directory = process.platform === "win32" ? directoryOnWindows() : directoryOnUnix();
    if (directory !== undefined) enableCompileCache(directory);
  } catch {
    // The home may be missing, read-only or unsafe. The command then only starts more slowly.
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

  const { path, stats } = ownDirectory(join(caches, cacheName));
  // Node's own files in it get the usual permissions, which may let a group write.
  const isPrivate = (stats.mode & othersHaveAccess) === 0;
  return isPrivate ? path : undefined;
}

/**
 * Returns `path` without links. Throws unless it is a directory of this user that no other user can
 * replace. A missing directory is created if its parent passes the same test.
 */
function ownDirectory(path: string): { readonly path: string; readonly stats: Stats } {
  if (!existsSync(path)) {
    ownDirectory(dirname(path));
    mkdirSync(path, { mode: ownerOnly });
  }

  const uid = process.geteuid?.();
  const resolved = resolveTrusted(path, { uid });
  if (!resolved.stats.isDirectory() || resolved.stats.uid !== uid) throw new Error(`${path} is not a directory of this user`);
  return resolved;
}
