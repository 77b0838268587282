/** Opens the API's listeners, in the same way in every thread. */
import type { ReadingAgent } from "../../core/api/replicas.ts";
import { connectionsMax, type ListenAddress } from "../../core/config/config.ts";
import type { Listen, Listening } from "../../core/plugin/listening.ts";
import type { ExtensionPoint } from "../../core/plugin/plugin.ts";
import type { DirectAnswer, DirectRequest, HttpListener, HttpServer } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";

/**
 * The maximum size of the request line and the headers together. Go's server has the same limit: 1
 * MiB and a buffer.
 */
const headerBytesMax = 1024 * 1024 + 4096;

export type Scheme = "http" | "https";

/** Answers requests from sockets. `direct` sees each of them first, and applies origin.ts. */
export interface Entrance {
  direct(request: DirectRequest, scheme: Scheme): DirectAnswer;
  fetch(request: Request, from: Address): Response | Promise<Response>;
}

/** The paths of all routes. A plugin's route replaces ours of the same path. */
export interface RoutePaths {
  readonly all: readonly string[];
  readonly ofPlugins: readonly string[];
}

export interface MainEntrance extends Entrance {
  paths(): RoutePaths;
}

/** The HTTP plugin extends this point before it opens its first address. */
export const httpEntrances: ExtensionPoint<MainEntrance> = { name: "http.entrances" };

export interface ListenerParts {
  readonly server: HttpServer;
  readonly agent: ReadingAgent;
  readonly entrance: Entrance;
  readonly scheme: Scheme;
}

/** Rejects with `address-in-use`. */
export function serve(
  { server, agent, entrance, scheme }: ListenerParts,
  at: ListenAddress,
  isShared = false,
): Promise<HttpListener> {
  const tls = () => ({ ...agent.tls.serving("https"), timeout: agent.config.limits.httpsHandshakeTimeout });
  return server.serve({
    at,
    isShared,
    ...(scheme === "https" && { tls }),
    socketAccess: agent.config.unixSockets,
    fetch: (request, from) => entrance.fetch(request as Request, from),
    direct: (request) => entrance.direct(request, scheme),
    limits: { headerBytesMax, connectionsPerClientMax: () => connectionsMax(agent.config.limits.httpMaxConnsPerClient) },
  });
}

/** {@link serve} for addresses with a port, at which `local` is never a path. */
export function listenOverTcp(parts: ListenerParts): Listen {
  return (at, isShared) => serve(parts, at, isShared) as Promise<Listening>;
}
