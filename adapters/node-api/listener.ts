import type { Server, Socket } from "node:net";
import type { UnixSocketPermissions } from "../../core/ports/http.ts";
import { type Address, formatAddress } from "../../core/ports/net.ts";
import { AgentError } from "../../core/types/errors.ts";
import { connectionErrorCode, socketErrorText } from "./go-errors.ts";
import { requireNetPermission } from "./permissions.ts";

/** An address, or the path of a Unix socket and who may use it. */
export type ListenTarget = Address | { readonly path: string; readonly access?: UnixSocketPermissions | undefined };

/** Creates a server that passes on each connection. It must not listen yet. */
export type MakeServer = (accept: (socket: Socket) => void) => Server;

export interface Listener {
  readonly local: ListenTarget;
  /** Accepts no further connections. Resolves when the earlier ones have ended. */
  close(): Promise<void>;
}

/** Rejects with `address-in-use` and the like. The message is Go's. */
export type OpenListener = (at: ListenTarget, make: MakeServer, accept: (socket: Socket) => void) => Promise<Listener>;

export const openListener: OpenListener = async (at, make, accept) => {
  const server = make(accept);
  await listen(server, at);
  return { local: listenTargetOf(server), close: () => closeServer(server) };
};

export async function listen(server: Server, at: ListenTarget): Promise<void> {
  if ("port" in at) requireNetPermission(at);
  await bind(server, at);
  if (!("path" in at) || at.access === undefined) return;
  const { setSocketAccess } = await import("./socket-access.ts");
  await setSocketAccess(at.path, at.access).catch((error: unknown) => closeServer(server).then(() => Promise.reject(error)));
}

function bind(server: Server, at: ListenTarget): Promise<void> {
  const described = "path" in at ? `listen unix ${at.path}` : `listen tcp ${formatAddress(at)}`;
  return new Promise((resolve, reject) => {
    const refuse = (error: Error): void =>
      reject(
        new AgentError(connectionErrorCode(error), {
          message: `${described}: bind: ${socketErrorText(error, at)}`,
          cause: error,
        }),
      );
    server.once("error", refuse);
    server.listen("path" in at ? { path: at.path } : { host: at.host, port: at.port, exclusive: true }, () => {
      server.off("error", refuse);
      // Any later error concerns a single accept (no file descriptor was left, for example). The
      // listener continues.
      server.on("error", () => {});
      resolve();
    });
  });
}

export function listenTargetOf(server: Server): ListenTarget {
  const bound = server.address();
  return bound === null || typeof bound === "string" ? { path: bound ?? "" } : { host: bound.address, port: bound.port };
}

export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => void server.close(() => resolve()));
}
