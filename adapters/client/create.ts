/** Puts a client together. Each entry point adds what its runtimes have. */
import { parseOptions } from "./arguments.ts";
import type { RegistrationOptions } from "./definition.ts";
import { createHealth, type Health } from "./health.ts";
import { createKv, type Kv } from "./kv.ts";
import { type LockOptions, lock, type Work } from "./lock.ts";
import { type Registration, register } from "./register.ts";
import { createServiceLookup, type Service, type ServiceOptions } from "./service.ts";
import { addParticipant, closeClient, type Lifecycle } from "./shutdown.ts";
import {
  createTransport,
  type RequestOptions,
  requestRules,
  type Transport,
  type TransportOptions,
  type WatchOptions,
  watchRules,
} from "./transport.ts";
import { type Watch, watch } from "./watch.ts";

/** Calls reject with a `ConsulError`, or with the reason of their `signal`. */
export interface Client {
  readonly kv: Kv;
  readonly health: Health;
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
  watch<Body = unknown>(path: string, options?: WatchOptions): Watch<Body>;
  /** Calls any path that answers with JSON or with nothing. */
  request<Body = unknown>(path: string, options?: RequestOptions): Promise<Body>;
  /**
   * The graceful shutdown: deregisters, drains servers, releases locks and ends watches. Failures
   * go to `onError`. Afterwards, `lock` rejects with "closed"; other calls still work.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export function createClientParts(
  options: TransportOptions,
  onChange?: Lifecycle["onChange"],
  platform?: Lifecycle["platform"],
): { readonly client: Client; readonly transport: Transport; readonly tracked: Transport; readonly lifecycle: Lifecycle } {
  const transport = createTransport(options);
  const lifecycle: Lifecycle = { options, participants: new Set(), report: transport.report, onChange, platform };
  // The shutdown ends only the user's watches. That of a lock must last as long as its work.
  const tracked: Transport = { ...transport, trackWatch: (end) => addParticipant(lifecycle, { end }) };
  const close = () => closeClient(lifecycle);
  const client: Client = {
    kv: createKv(tracked),
    health: createHealth(tracked),
    service: (name, options) => createServiceLookup(tracked, name, options),
    lock: (key, work, options) => lock(transport, lifecycle, key, work, options),
    register: (options) => register(transport, lifecycle, options),
    watch: (path, options) => watch(tracked, path, parseOptions(watchRules, options), (body: never) => body),
    request: async (path, options) => transport.send(path, parseOptions(requestRules, options)),
    close,
    [Symbol.asyncDispose]: close,
  };
  return { client, transport, tracked, lifecycle };
}
