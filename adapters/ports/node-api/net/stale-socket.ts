/**
 * The file of a Unix socket outlives a process that was killed, and then nobody can listen at its
 * path. Such a file may be removed, but never one whose owner is alive.
 */

import { dirname, join } from "node:path";
import { lazyBuiltin } from "../system/builtin.ts";
import { errnoOf } from "../system/go-errors.ts";
import { openSafeName, withSafeTarget } from "../system/safe-path.ts";
import { outputOf } from "../system/system-program.ts";
import { isStreamSocketBound } from "./unix-datagrams.ts";

const files = lazyBuiltin<typeof import("node:fs/promises")>("node:fs/promises");
const net = lazyBuiltin<typeof import("node:net")>("node:net");
const crypto = lazyBuiltin<typeof import("node:crypto")>("node:crypto");

/** The errors for a socket without a listener. macOS reports the last one for a non-socket file. */
const absentCodes = process.platform === "win32" ? ["ENOENT"] : ["ECONNREFUSED", "ENOTSOCK"];

/**
 * Removes the socket at `path` if nobody listens there. Resolves with whether it did. Leaves all
 * other kinds of files alone.
 *
 *   path ──is anybody there?──► no ──rename──► aside ──is anybody there?──► no ──► removed
 *                                                                       └─► yes ──► back to path
 *
 * The second probe handles two processes that start at the same time. One may already be listening
 * at `path` when the other renames what it believes is a leftover.
 */
export async function removeStaleSocket(path: string): Promise<boolean> {
  const name = await openSafeName(path).catch(() => undefined);
  if (name === undefined) return false; // listening will fail, too, and tell why
  return removeIfStale(name.path).finally(name.close);
}

async function removeIfStale(path: string): Promise<boolean> {
  const found = await files()
    .lstat(path)
    .catch(() => undefined);
  if (found === undefined || !found.isSocket() || (await hasListener(path))) return false;
  // A short name, because the path of a socket has 107 bytes at most.
  const aside = join(dirname(path), `~${crypto().randomBytes(2).toString("hex")}`);
  try {
    await files().rename(path, aside);
  } catch {
    return false; // listening will fail, too, and tell why
  }
  const alive = await hasListener(aside);
  // A link does not replace what a third process may have put there meanwhile.
  if (alive)
    await files()
      .link(aside, path)
      .catch(() => undefined);
  await files().unlink(aside);
  return !alive;
}

async function hasListener(path: string): Promise<boolean> {
  return (await probeSocket(path)).kind !== "dead";
}

export type Liveness = { readonly kind: "alive" | "dead" } | { readonly kind: "unknown"; readonly error: unknown };

/**
 * Tells whether a process listens at a Unix socket, or at a named pipe of Windows. Never rejects.
 * `ending` is the end of the path that the listener has used, if it may have used another one.
 */
export async function probeSocket(path: string, ending = ` ${path}`): Promise<Liveness> {
  try {
    await withSafeTarget(path, connectAndClose);
    return { kind: "alive" };
  } catch (error) {
    const code = errnoOf(error) ?? "";
    // Bun reports a reset if the listener has closed the connection before this thread saw it open.
    if (code === "EAGAIN" || code === "ECONNRESET") return { kind: "alive" };
    if (!absentCodes.includes(code)) return { kind: "unknown", error };
    return hasFullQueue(path, ending).then(
      (isFull) => ({ kind: isFull ? "alive" : "dead" }),
      (cause: unknown) => ({ kind: "unknown", error: cause }),
    );
  }
}

function connectAndClose(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = net()
      .connect(path, () => resolve(void socket.destroy()))
      .on("error", reject);
  });
}

/**
 * Connections to a paused process fill its accept queue. Linux then reports EAGAIN, but Bun and
 * macOS report a refused connection, as for a dead socket.
 */
async function hasFullQueue(path: string, ending: string): Promise<boolean> {
  if (process.platform === "linux") return "Bun" in globalThis && isStreamSocketBound(path);
  if (process.platform !== "darwin") return false;
  const lines = (await outputOf("/usr/sbin/netstat", ["-n", "-f", "unix"]))?.split("\n") ?? [];
  return lines.some((line) => line.endsWith(ending));
}
