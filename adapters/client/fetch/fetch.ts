/**
 * `proconsul/fetch` where there is only `fetch`: the client, and calls by service name.
 * adapters/client/mesh/fetch.ts adds mutual TLS. docs/guides/fetch.md is the guide.
 *
 * ```
 * client.ts ─► request.ts ─► call.ts ─► picker.ts ─► discovery.ts ─► watches.ts ─► the agent
 *    │            │          retries       │             └─► routing.ts   which targets?
 *    │            ├─► sending.ts           └─► balancer.ts                which instance?
 *    │            └─► request-init.ts, redirect.ts                        the Fetch standard
 *    ├───────► endpoints.ts ─► picker.ts
 *    └───────► servers.ts ─► drain.ts
 * ```
 */
import { createFetchClient } from "./client.ts";
import { createFetchSender } from "./sending.ts";
import type { FetchClient, FetchClientOptions } from "./types.ts";

export type * from "../client.ts";
export { ConsulError } from "../errors.ts";
export type * from "./types.ts";

/**
 * Creates a client from options or from an address. It sends no request until it is used.
 *
 * @throws {ConsulError} `"bad-request"` if an option is invalid. `as` and `tls` are invalid here,
 *   because they need Node, Bun or Deno.
 */
export function createClient(options: FetchClientOptions | string = {}): FetchClient {
  return createFetchClient(options, createFetchSender).client;
}
