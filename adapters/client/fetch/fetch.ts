/**
 * `proconsul/fetch` where there is only `fetch`: the client, and calls by service name.
 * adapters/client/mesh/fetch.ts adds mutual TLS. docs/guides/fetch.md is the guide.
 *
 * ```
 * client.ts ─► call.ts ─► routing.ts     which targets? the discovery chain decides
 *    │            ├─────► discovery.ts ─► watches.ts ─► adapters/client ─► the agent
 *    │            ├─────► balancer.ts    which instance?
 *    │            └─────► sending.ts     one attempt
 *    └───────► servers.ts
 * ```
 */
import { createFetchClient } from "./client.ts";
import { createFetchSender } from "./sending.ts";
import type { FetchClient, FetchClientOptions } from "./types.ts";

export { ConsulError } from "../errors.ts";

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: FetchClientOptions | string = {}): FetchClient {
  return createFetchClient(options, createFetchSender);
}
