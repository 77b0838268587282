/**
 * A plugin runs with all rights of the agent, so only the agent's user and root may be able to
 * change it. That includes each folder above it, because its writers can replace what it holds.
 */
import type { Stats } from "node:fs";
import { lstat, readFile, realpath } from "node:fs/promises";
import { userInfo } from "node:os";
import { dirname } from "node:path";

const groupWrites = 0o020;
const everybodyWrites = 0o002;
/** In such a folder, as in /tmp, only the owner of an entry can replace it. */
const sticky = 0o1000;

/** Resolves with the absolute path `file` without links. Rejects if another user can change it. */
export async function trustedPath(file: string): Promise<string> {
  const real = await realpath(file);
  // Windows has access lists, about which the modes say nothing.
  if (process.platform === "win32") return real;
  for (const path of new Set([...withFolders(real), ...withFolders(file)])) {
    const stats = await lstat(path);
    if (stats.uid !== 0 && stats.uid !== process.geteuid?.())
      throw new Error(
        `refused, because ${path} belongs to another user (${stats.uid}). Run as that user, or: chown root ${path}`,
      );
    if (await othersMayWrite(stats)) throw new Error(`refused, because others may write to ${path}. Run: chmod go-w ${path}`);
  }
  return real;
}

function withFolders(path: string): readonly string[] {
  return dirname(path) === path ? [path] : [path, ...withFolders(dirname(path))];
}

async function othersMayWrite(stats: Stats): Promise<boolean> {
  if (stats.isSymbolicLink() || (stats.isDirectory() && (stats.mode & sticky) !== 0)) return false;
  if ((stats.mode & everybodyWrites) !== 0) return true;
  return (stats.mode & groupWrites) !== 0 && !(await isPrivateGroup(stats.gid).catch(() => false));
}

/** Many systems give each user a group without other members, and let it write to all new files. */
async function isPrivateGroup(gid: number): Promise<boolean> {
  return gid !== 0 && (await readFile("/etc/group", "utf8")).split("\n").includes(`${userInfo().username}:x:${gid}:`);
}
