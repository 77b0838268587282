/**
 * `proconsul/client`: a client of any Consul. It needs `fetch` and timers, and imports nothing from
 * the agent, because it must stay under 7 KB gzipped. docs/guides/client.md is its guide.
 *
 * ```
 * lock.ts ─► kv.ts, service.ts ─► watch.ts ─► transport.ts ─► fetch
 *    └─────► lease.ts, register.ts ──────────────┘              errors.ts and waiting.ts serve all
 * ```
 *
 * - A write of the user is sent once. Only requests that do no harm twice go to a second agent.
 * - Every request has a time limit. All durations are in milliseconds.
 * - Nothing runs in the background but watches, locks and registrations, so a client needs no
 *   closing.
 */
import { createKv, type Kv } from "./kv.ts";
import { lock, type LockOptions, type Work } from "./lock.ts";
import { register, type Registration, type RegistrationOptions } from "./register.ts";
import { createServiceLookup, type Service, type ServiceOptions } from "./service.ts";
import {
  type ClientOptions,
  clientRules,
  createTransport,
  parseClientOptions,
  type ReadOptions,
  type RequestOptions,
} from "./transport.ts";
import { type Watch, watch } from "./watch.ts";

export { ConsulError } from "./errors.ts";
export type { Entry, Value, WriteOptions } from "./kv.ts";
export type { Instance } from "./service.ts";
export type { ClientOptions, Kv, LockOptions, ReadOptions, Registration, RegistrationOptions, RequestOptions };
export type { Service, ServiceOptions, Watch, Work };

/** Calls reject with a `ConsulError`, or with the reason of their `signal`. */
export interface Client {
  readonly kv: Kv;
  /** Names a service. Sends nothing yet. */
  service(name: string, options?: ServiceOptions): Service;
  /**
   * Waits for the lock, runs `work`, and releases the lock when `work` has settled. Rejects with
   * "lock-lost" if the lock was lost meanwhile, whatever `work` returned.
   */
  lock<Result>(key: string, work: Work<Result>, options?: LockOptions): Promise<Result>;
  /** Registers an instance, reports its health, and registers it again if its agent forgets it. */
  register(options: RegistrationOptions): Promise<Registration>;
  /** Follows the JSON of any path that has blocking queries, such as "/v1/catalog/nodes". */
  watch<Body = unknown>(path: string, options?: ReadOptions & Pick<RequestOptions, "query">): Watch<Body>;
  /** Calls any path that answers with JSON or with nothing. */
  request<Body = unknown>(path: string, options?: RequestOptions): Promise<Body>;
}

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: ClientOptions | string = {}): Client {
  const transport = createTransport(parseClientOptions(clientRules, options));
  return {
    kv: createKv(transport),
    service: (name, options) => createServiceLookup(transport, name, options),
    lock: (key, work, options) => lock(transport, key, work, options),
    register: (options) => register(transport, options),
    watch: (path, options) => watch(transport, path, { ...options }, (body: never) => body),
    request: transport.send,
  };
}
