/**
 * `proconsul/client` on Node, Bun and Deno: the portable client, and the mesh without a proxy.
 * docs/guides/connect.md is its guide.
 *
 * ```
 * connect.ts ─► join.ts ─► core/connect/mesh ─► the runtime's ports
 * serve.ts ───────┘    └─► adapters/client ─► the agent
 * ```
 *
 * These files are loaded at the first call. types.ts has all that a user sees.
 */
import { type Client, createClientParts } from "../create.ts";
import { updateSignalListeners } from "../signals.ts";
import { type ClientOptions, clientRules, parseClientOptions } from "../transport.ts";
import { withEnvironment } from "./environment.ts";
import { platform } from "./platform.ts";
import type { ConnectOptions, Handler, ServeOptions, Server, Upstream } from "./types.ts";

export * from "../client.ts";
export type * from "../fetch/types.ts";
export type * from "./types.ts";

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: ClientOptions | string = {}): Client {
  return createClientParts(withEnvironment(parseClientOptions(clientRules, options)), updateSignalListeners, platform).client;
}

/**
 * Prepares calls of a service over mutual TLS. Only on Node, Bun and Deno. Rejects with a
 * `ConsulError` if the agent gives no certificate for `options.as`.
 */
export async function connect(service: string, options: ConnectOptions): Promise<Upstream> {
  return (await import("./connect.ts")).openUpstream(service, options);
}

/**
 * Serves HTTP over mutual TLS, and registers the instance. The handler gets only the requests that
 * intentions allow. Only on Node, Bun and Deno. Rejects with a `ConsulError`.
 */
export async function serve(service: string, handler: Handler, options: ServeOptions = {}): Promise<Server> {
  return (await import("./serve.ts")).openServer(service, handler, options);
}
