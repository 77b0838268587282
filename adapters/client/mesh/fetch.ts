/** `proconsul/fetch` on Node, Bun and Deno: adapters/client/fetch, over node:http and with mutual TLS. */
import { createFetchClient } from "../fetch/client.ts";
import type { FetchClient, FetchClientOptions } from "../fetch/types.ts";
import { fetchFromAgent } from "../node-http/agent-fetch.ts";
import { createSocketSender } from "./sender.ts";

export { ConsulError } from "../errors.ts";
export type { FetchClient, FetchClientOptions, HttpServer, ServerRegistrationOptions } from "../fetch/types.ts";

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: FetchClientOptions | string = {}): FetchClient {
  return createFetchClient(options, createSocketSender, { fetch: fetchFromAgent });
}
