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

/**
 * Creates a client from options or from an address. It sends no request until it is used.
 *
 * @throws {ConsulError} `"bad-request"` if an option or a `CONSUL_*` variable is invalid.
 * @example
 * import { createClient } from "proconsul/client";
 *
 * const consul = createClient("127.0.0.1:8500");
 * await consul.kv.put("greeting", "hello");
 * await consul.close();
 */
export function createClient(options: ClientOptions | string = {}): Client {
  const parsed = withEnvironment(parseClientOptions(clientRules, options));
  return createClientParts(parsed, updateSignalListeners, platform).client;
}

/**
 * Prepares calls to a service over mutual TLS. Only on Node, Bun and Deno.
 *
 * @throws {ConsulError} `"permission-denied"` or `"unavailable"` if the agent gives no certificate
 *   for `options.as`.
 * @example
 * import { connect } from "proconsul/client";
 *
 * const orders = await connect("orders", { as: "web" });
 * const response = await orders.fetch("/orders/7");
 * console.log(await response.json());
 * await orders.close();
 */
export async function connect(service: string, options: ConnectOptions): Promise<Upstream> {
  const { openUpstream } = await import("./connect.ts");
  return openUpstream(service, options);
}

/**
 * Serves HTTP over mutual TLS, and registers the instance. The handler gets only the requests that
 * intentions allow. Only on Node, Bun and Deno.
 *
 * @throws {ConsulError} `"permission-denied"` if the agent denies the certificate or the
 *   registration, and `"unavailable"` if no agent answers or the port cannot be bound.
 * @example
 * import { serve } from "proconsul/client";
 *
 * await serve("orders", (_request, caller) => new Response(`Hello, ${caller.service}`));
 */
export async function serve(service: string, handler: Handler, options: ServeOptions = {}): Promise<Server> {
  const { openServer } = await import("./serve.ts");
  return openServer(service, handler, options);
}
