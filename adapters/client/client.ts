/**
 * `proconsul/client`: a client of any Consul. It needs `fetch` and timers, and imports nothing from
 * the agent, so that it stays small enough for a web page. docs/guides/client.md is its guide.
 *
 * ```
 * lock.ts ─► kv.ts, service.ts ─► watch.ts ─► transport.ts ─► fetch
 *    └─────► lease.ts, register.ts ──────────────┘              errors.ts and waiting.ts serve all
 * ```
 *
 * - A write of the user is sent once. Only requests that do no harm twice go to a second agent.
 * - Every request has a time limit.
 * - Each public function checks its arguments first. After that, durations are milliseconds.
 * - Nothing runs in the background but watches, locks and registrations. shutdown.ts ends them.
 */
import { type Client, createClientParts } from "./create.ts";
import { type ClientOptions, clientRules, parseClientOptions } from "./transport.ts";

export type { Duration } from "../../core/values/rules.ts";
export type { CheckOptions, RegistrationOptions } from "./definition.ts";
export type { Entry, Value } from "./entry.ts";
export { ConsulError } from "./errors.ts";
export type { Health, HealthCheck, HealthOptions } from "./health.ts";
export type { DeleteOptions, Kv, PutOptions, WriteOptions } from "./kv.ts";
export type { LockOptions, Work, WorkContext } from "./lock.ts";
export type { Registration } from "./register.ts";
export type { Instance, Service, ServiceOptions } from "./service.ts";
export type { FailedOperation, KvOperation, TransactionResult } from "./transaction.ts";
export type { CallOptions, Consistency, ReadOptions, RequestOptions, WatchOptions } from "./transport.ts";
export type { Watch } from "./watch.ts";
export type { Client, ClientOptions };

/**
 * Creates a client from options or from an address. It sends no request until it is used.
 *
 * @throws {ConsulError} `"bad-request"` if an option or a `CONSUL_*` variable is invalid.
 */
export function createClient(options: ClientOptions | string = {}): Client {
  return createClientParts(parseClientOptions(clientRules, options)).client;
}
