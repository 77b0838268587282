/** Puts the basic client together. fetch/client.ts adds the other members of `Client`. */

import { withAccessCheck } from "./access.ts";
import { parseOptions } from "./arguments.ts";
import { withDefaults } from "./defaults.ts";
import type { RegistrationOptions } from "./definition.ts";
import { createHealth, type Health } from "./health.ts";
import { createKv, type Kv } from "./kv.ts";
import { type LockContext, type LockOptions, lock, type Work } from "./lock.ts";
import { type RequestOptions, requestRules, type WatchOptions, watchRules } from "./options.ts";
import { type Registration, register } from "./register.ts";
import { createServiceLookup, type Service, type ServiceOptions } from "./service.ts";
import { addParticipant, closeClient, type Lifecycle } from "./shutdown.ts";
import { createTransport, type Transport, type TransportOptions } from "./transport.ts";
import { type Watch, watch } from "./watch.ts";

/**
 * A client of Consul's HTTP API. `Client` adds calls by service name to it.
 *
 * Every call can fail with a `ConsulError`. Its code is `"permission-denied"` after the status 401
 * or 403, `"not-found"` after 404, `"not-supported"` after 501, and `"unavailable"` after 429 or
 * another 5xx, or if no agent answers in time. It is `"bad-request"` after any other status, or for
 * a wrong argument. An aborted call rejects with the reason of its `signal`.
 */
export interface BasicClient {
  /** The key-value store. */
  readonly kv: Kv;

  /** The health checks in the catalog. */
  readonly health: Health;

  /**
   * Returns a handle for finding the healthy instances of a service. It sends no request yet.
   *
   * @throws {ConsulError} `"bad-request"` if the name is empty or an option is invalid.
   * @example
   * const { host } = await consul.service("db", { tags: ["primary"] }).pick();
   */
  service(name: string, options?: ServiceOptions): Service;

  /**
   * Waits for the lock on `key`, runs `work`, and releases the lock when `work` has settled. With
   * `options.limit`, that many may hold the lock at once.
   *
   * It also excludes the command `consul lock KEY`. The calls of one client get a lock in order.
   *
   * @returns The result of `work`.
   * @throws {ConsulError} `"lock-lost"` if the lock was lost meanwhile, whatever `work` returned.
   *   `"contended"` if `options.wait` has passed, `"closed"` if the client is closed, and
   *   `"bad-request"` if the key holds data that the lock would erase, or if others use it with
   *   another limit.
   * @example
   * await consul.lock("jobs/report", async ({ signal }) => {
   *   await fetch("https://example.com/report", { method: "POST", signal });
   * });
   */
  lock<Result>(key: string, work: Work<Result>, options?: LockOptions): Promise<Result>;

  /**
   * Registers an instance, reports its health, and registers it again if its agent forgets it.
   *
   * @throws {ConsulError} `"closed"` while the client is shutting down.
   * @example
   * const registration = await consul.register({ name: "web", port: 8080 });
   * await registration.deregister();
   */
  register(options: RegistrationOptions): Promise<Registration>;

  /** Yields the body of a path as text, or `undefined` for a missing key. */
  watch(path: string, options: WatchOptions & { readonly responseType: "text" }): Watch<string | undefined>;

  /** Yields the body of a path as a Uint8Array, or `undefined` for a missing key. */
  watch(
    path: string,
    options: WatchOptions & { readonly responseType: "bytes" },
  ): Watch<ReturnType<Uint8Array["slice"]> | undefined>;

  /**
   * Yields the JSON of any path that supports blocking queries, now and whenever it changes.
   *
   * @throws {ConsulError} `"bad-request"`, during the iteration, if the path has no blocking
   *   queries.
   * @example
   * for await (const nodes of consul.watch("/v1/catalog/nodes")) console.log(nodes);
   */
  watch<Body = unknown>(path: string, options?: WatchOptions): Watch<Body>;

  /** Calls any path, and returns the body as text, or `undefined` for a missing key. */
  request(path: string, options: RequestOptions & { readonly responseType: "text" }): Promise<string | undefined>;

  /** Calls any path, and returns the body as a Uint8Array, or `undefined` for a missing key. */
  request(
    path: string,
    options: RequestOptions & { readonly responseType: "bytes" },
  ): Promise<ReturnType<Uint8Array["slice"]> | undefined>;

  /**
   * Calls any path of the HTTP API.
   *
   * @returns The body of the response as `options.responseType` says, by default its parsed JSON.
   *   `undefined` stands for a missing key, and for an empty body instead of JSON.
   * @throws {ConsulError} `"unavailable"` if the response is not JSON, and no other type is given.
   * @example
   * const leader = await consul.request<string>("/v1/status/leader");
   * const snapshot = await consul.request("/v1/snapshot", { responseType: "bytes" });
   */
  request<Body = unknown>(path: string, options?: RequestOptions): Promise<Body>;

  /**
   * Shuts down gracefully: deregisters instances, drains servers, releases locks and ends watches.
   * It does not reject; failures go to `onError`.
   *
   * From the last step on, new and waiting calls to `lock` reject with `"closed"`. A function that
   * ignores its signal keeps its lock, which then expires as after a crash. `register` rejects
   * during the shutdown, and reopens the client after it. Other calls keep working.
   */
  close(): Promise<void>;

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface ClientParts {
  readonly client: BasicClient;
  readonly transport: Transport;
  /** For the user's calls: has the client's defaults and the access check, and tracks watches. */
  readonly tracked: Transport;
  readonly lifecycle: Lifecycle;
}

export type LifecycleHooks = Partial<Pick<Lifecycle, "onChange" | "platform">>;

export function createClientParts(options: TransportOptions, { onChange, platform }: LifecycleHooks = {}): ClientParts {
  const transport = createTransport(options);
  const lifecycle: Lifecycle = { options, participants: new Set(), report: transport.report, onChange, platform };

  // The shutdown ends only the user's watches. A lock's watch must last as long as its work.
  const tracked: Transport = {
    ...withDefaults(withAccessCheck(transport), options),
    renewsToken: typeof options.token === "function",
    trackWatch: (end) => addParticipant(lifecycle, { end }),
  };
  const lockContext: LockContext = { transport, lifecycle, sharings: new Map() };
  const close = () => closeClient(lifecycle);
  const client: BasicClient = {
    kv: createKv(tracked),
    health: createHealth(tracked),
    service: (name, options) => createServiceLookup(tracked, name, options),
    lock: (key, work, options) => lock(lockContext, key, work, options),
    register: (options) => register(transport, lifecycle, options),
    watch: (path: string, options?: WatchOptions) =>
      watch(tracked, path, parseOptions(watchRules, options), (body: never) => body),
    request: async (path: string, options?: RequestOptions) => tracked.send<never>(path, parseOptions(requestRules, options)),
    close,
    [Symbol.asyncDispose]: close,
  };

  return { client, transport, tracked, lifecycle };
}
