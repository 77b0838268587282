/**
 * A plugin runs with all privileges of the agent, so only the agent's user and root may be able to
 * change it, or the file that names it. That includes each directory and link in its path, because
 * anyone who can write them can replace the file.
 */
import { readFileSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { userInfo } from "node:os";
import { resolveTrusted } from "../../ports/node-api/system/path-trust.ts";

/** Resolves with the absolute `path` without links. Rejects if another user can change it. */
export async function trustedPath(path: string): Promise<string> {
  // Windows uses access control lists, which file modes do not reflect.
  if (process.platform === "win32") return realpath(path);

  const { path: real, stats } = resolveTrusted(path, { uid: process.geteuid?.(), includesGroup: isPrivateGroup });
  // Files such as /proc/PID/cmdline belong to root, but any user can choose their content. Their
  // size is 0.
  const hasContent = stats.isFile() && stats.size > 0;
  if (!stats.isDirectory() && !hasContent) throw new Error(`refused, because ${real} is empty or not a regular file`);
  return real;
}

/** Many systems give each user a group without other members, and let it write to all new files. */
function isPrivateGroup(gid: number): boolean {
  try {
    return gid !== 0 && readFileSync("/etc/group", "utf8").split("\n").includes(`${userInfo().username}:x:${gid}:`);
  } catch {
    return false;
  }
}
