/**
 * A smaller client for web pages, which calls only the HTTP API.
 *
 * @module proconsul/client/basic
 * @privateRemarks
 * `proconsul/client/basic`: the part of the client that calls only agents. It needs `fetch` and
 * timers, and stays small enough for a web page. docs/guides/client.md is its guide.
 *
 * ```
 * kv.ts, service.ts ─► watch.ts ─► transport.ts ─► fetch
 * lock.ts, register.ts ───────────────┘              errors.ts and waiting.ts serve all
 * ```
 *
 * - A write of the user is sent once. Only requests that do no harm twice go to a second agent.
 * - Every request has a time limit.
 * - Each public function checks its arguments first. After that, durations are milliseconds.
 * - Nothing runs in the background but watches, locks and registrations. shutdown.ts ends them.
 */
import { type BasicClient, createClientParts } from "./create.ts";
import { type BasicClientOptions, basicClientRules, parseClientOptions } from "./options.ts";

export { ConsulError } from "./errors.ts";
export type * from "./types.ts";

/**
 * Creates a small client for web pages, from options or from an address. It sends no request until
 * it is used. Unlike `createClient`, it does not call services, read files or handle signals.
 *
 * @throws {ConsulError} `"bad-request"` if an option or a `CONSUL_*` variable is invalid.
 * @example
 * import { createBasicClient } from "proconsul/client/basic";
 *
 * const { kv } = createBasicClient("https://app.example.com");
 * for await (const flags of kv.watchList("flags/")) console.log(flags);
 */
export function createBasicClient(options: BasicClientOptions | string = {}): BasicClient {
  return createClientParts(parseClientOptions(basicClientRules, options)).client;
}
