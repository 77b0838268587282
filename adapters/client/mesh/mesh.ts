/**
 * The client, which works with any Consul. It calls the HTTP API, registers servers, and calls
 * services by name. On Node, Bun and Deno it also has mutual TLS.
 *
 * @module proconsul/client
 * @privateRemarks
 * `proconsul/client` on Node, Bun and Deno, where the client has its own connections and mutual
 * TLS. docs/guides/client.md is its guide.
 *
 * ```
 * client.ts ─► sender.ts ─► renewal.ts ─► join.ts ─► core/state/connect/mesh ─► the runtime's ports
 *     └──────► serve.ts ─────────────────────┘
 * ```
 *
 * serve.ts and join.ts are loaded at their first use.
 */
import { clientRules } from "../fetch/client.ts";
import type { Client, ClientOptions } from "../fetch/types.ts";
import { limitWatchQueries } from "../node-http/watch-queries.ts";
import { parseClientOptions } from "../options.ts";
import { updateSignalListeners } from "../signals.ts";
import { createSocketClient } from "./client.ts";
import { withEnvironment } from "./environment.ts";
import { platform } from "./platform.ts";

export { ConsulError } from "../errors.ts";
export type * from "../fetch/types.ts";
export type * from "../types.ts";

/**
 * Creates a client from options or from an address. It sends no request until it is used.
 *
 * @throws {ConsulError} `"bad-request"` if an option or a `CONSUL_*` variable is invalid, and
 *   `"not-supported"` for `as` and `tls`, except on Node, Bun and Deno.
 * @example
 * import { createClient } from "proconsul/client";
 *
 * const consul = createClient("127.0.0.1:8500");
 * await consul.kv.put("greeting", "hello");
 * const response = await consul.fetch("http://orders/orders/7");
 * console.log(await response.json());
 * await consul.close();
 */
export function createClient(options: ClientOptions | string = {}): Client {
  const parsed = withEnvironment(parseClientOptions(clientRules, options));
  return createSocketClient({ ...parsed, limitWatchQueries }, { onChange: updateSignalListeners, platform }).client;
}
