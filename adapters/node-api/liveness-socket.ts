/**
 * A liveness socket shows all other processes of this machine that its owner is alive, even across
 * containers that share a volume, where process ids mean nothing. It is a Unix socket in the shared
 * directory, at which the owner listens. The system closes it when the process ends.
 *
 * There is no liveness socket where a socket cannot be created: on file systems without sockets, if
 * the path would be too long, and on Deno without --allow-net.
 */
import { randomBytes } from "node:crypto";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import type { FileSystem } from "./file-system.ts";
import { isGranted } from "./permissions.ts";

/** Longest path of a socket that works everywhere. Some runtimes silently truncate longer ones. */
const pathBytesMax = 100;
const namePattern = /^proconsul\.[0-9a-f]{16}\.alive$/;

export interface LivenessSocket {
  /** Name of the socket in its directory. Undefined if none could be created. */
  readonly name: string | undefined;
  close(): Promise<void>;
}

/** Creates a liveness socket. Never rejects. */
export async function openLivenessSocket(directory: string, fileSystem: FileSystem): Promise<LivenessSocket> {
  const name = `proconsul.${randomBytes(8).toString("hex")}.alive`;
  const path = join(directory, name);
  const none: LivenessSocket = { name: undefined, close: async () => {} };
  if (process.platform === "win32" || Buffer.byteLength(path) > pathBytesMax || !isGranted({ name: "net" })) return none;
  const server = createServer((socket) => socket.destroy());
  const listens = await new Promise<boolean>((resolve) => {
    server.on("error", () => resolve(false));
    server.listen(path, () => resolve(true));
  });
  if (!listens) return none;
  server.unref();
  return {
    name,
    close: async () => {
      await new Promise<void>((resolve) => server.close(() => resolve()));
      await fileSystem.unlink(path).catch(() => undefined); // some runtimes have removed it already
    },
  };
}

/** True for the name of a liveness socket, which is not one of the agent's files. */
export function isLivenessSocketName(name: string): boolean {
  return namePattern.test(name);
}

/** True if the name is a liveness socket's, and this process may connect to it. */
export function canProbe(name: string): boolean {
  return namePattern.test(name) && isGranted({ name: "net" });
}

/** Tells whether the socket's owner is alive. Never rejects. False unless {@link canProbe}. */
export function isOwnerAlive(directory: string, name: string): Promise<boolean> {
  if (!canProbe(name)) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connect(join(directory, name));
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

/**
 * Removes the socket of a dead process. Never rejects, because a leftover socket only takes up
 * space.
 */
export async function removeLivenessSocket(directory: string, name: string, fileSystem: FileSystem): Promise<void> {
  if (namePattern.test(name)) await fileSystem.unlink(join(directory, name)).catch(() => undefined);
}
