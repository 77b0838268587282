/**
 * The file of a Unix socket outlives a process that was killed, and then nobody can listen at its
 * path. Such a file may be removed, but never one whose owner is alive.
 */
import { connect } from "node:net";
import { link, lstat, rename, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { lazyBuiltin } from "./builtin.ts";
import { errnoOf } from "./go-errors.ts";

const crypto = lazyBuiltin<typeof import("node:crypto")>("node:crypto");

/**
 * Removes the socket at `path` if nobody listens there. Resolves with whether it did. Leaves all
 * other kinds of files alone.
 *
 *   path ──is anybody there?──► no ──rename──► aside ──is anybody there?──► no ──► removed
 *                                                                       └─► yes ──► back to path
 *
 * The second question is for two processes that start at the same time. One may have listened at
 * `path` already when the other renames what it takes for a leftover.
 */
export async function removeStaleSocket(path: string): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  if (found === undefined || !found.isSocket() || (await hasListener(path))) return false;
  // A short name, because the path of a socket has 107 bytes at most.
  const aside = join(dirname(path), `~${crypto().randomBytes(2).toString("hex")}`);
  try {
    await rename(path, aside);
  } catch {
    return false; // listening will fail, too, and tell why
  }
  const alive = await hasListener(aside);
  // A link does not replace what a third process may have put there meanwhile.
  if (alive) await link(aside, path).catch(() => undefined);
  await unlink(aside);
  return !alive;
}

/** Only a refused connection proves that nobody listens. Other failures say nothing. */
function hasListener(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", (error) => resolve(errnoOf(error) !== "ECONNREFUSED"));
  });
}
