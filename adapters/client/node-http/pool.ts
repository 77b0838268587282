/**
 * Keeps connections between requests. `http.Agent` does not fit: it knows no HTTP/2, and the
 * runtimes attach their proxies and their silent repeats to it.
 *
 *   pool.ts ─► request.ts ─► exchange.ts ─► response.ts
 *      └─────► dial.ts ─► http1.ts or http2.ts
 */
import { setMaxListeners } from "node:events";
import { clearInterval, setInterval } from "node:timers";
import type { TLSSocket } from "node:tls";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import { abortWith, CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { runDetached } from "../context.ts";
import { AttemptError } from "../fetch/sending.ts";
import { abortAfter, abortable, linkedAbortController } from "../waiting.ts";
import { dial, type Route } from "./dial.ts";
import { type Connection, exchange } from "./exchange.ts";
import { Http1Connection } from "./http1.ts";
import { type EncodedRequest, encodeRequest } from "./request.ts";
import { type ResponseHead, toResponse } from "./response.ts";

const sweepInterval = 500;

export class Pool {
  readonly #connections = new Map<string, Connection[]>();
  /** Connections that may turn out to be of HTTP/2, so that other requests can share them. */
  readonly #opening = new Map<string, Promise<unknown>>();
  readonly #closing = new CancelSource();
  #sweeper: ReturnType<typeof setInterval> | undefined;

  /** Rejects as `Sender.send` does. */
  async send(route: Route, path: string, init: RequestInit, timeout: number): Promise<Response> {
    if (init.signal) allowManyListeners(init.signal);
    return this.request(await encodeRequest(route, path, init), timeout, toResponse);
  }

  /** Like {@link send}, but resolves with the result of `read`, which must consume the body. */
  async request<Result>(
    request: EncodedRequest,
    timeout: number,
    read: (head: ResponseHead) => Result | Promise<Result>,
  ): Promise<Result> {
    const { route, signal } = request;
    const deadline = performance.now() + (timeout || Infinity);

    for (let isRepeat = false; ; isRepeat = true) {
      if (signal?.aborted) throw signal.reason;
      const connection = this.#take(route) ?? (await this.#openBefore(deadline, route, signal));
      try {
        return await exchange(connection, request, deadline - performance.now()).then(read);
      } catch (error) {
        // Healthy servers of HTTP/2 retire connections, and refuse the requests that are under way.
        if (isRepeat || !isUnsent(error)) throw error;
      }
    }
  }

  /** Reserves a connection for one request that another HTTP client sends. Rejects as `send`. */
  async acquireHttp1(given: Route): Promise<Http1Connection> {
    const route: Route = { ...given, key: `http/1.1 ${given.key}`, protocol: "http/1.1" };
    return (this.#take(route) ?? (await this.#openBefore(Infinity, route, undefined))) as Http1Connection;
  }

  /** Closes the idle connections that expire before `time`. */
  closeIdle(time = Infinity): void {
    for (const [key, connections] of this.#connections) {
      for (const connection of connections) {
        if (connection.requests === 0 && connection.expiresAt < time) connection.close();
      }

      const open = connections.filter(({ isClosed }) => !isClosed);
      if (open.length > 0) this.#connections.set(key, open);
      else this.#connections.delete(key);
    }

    if (this.#connections.size > 0) return;

    clearInterval(this.#sweeper);
    this.#sweeper = undefined;
  }

  /** Ends all requests, also later ones. */
  close(): void {
    this.#closing.abort();
    for (const connection of [...this.#connections.values()].flat()) connection.close();
  }

  #take({ key }: Route): Connection | undefined {
    // The sweeper is late after the process was busy or frozen.
    const now = performance.now();
    const isUsable = ({ requests, expiresAt }: Connection) => requests > 0 || expiresAt > now;
    const found = this.#connections.get(key)?.find((connection) => isUsable(connection) && connection.hasCapacity);
    if (found) found.requests++;
    return found;
  }

  async #openBefore(deadline: number, route: Route, signal: Cancel | undefined): Promise<Connection> {
    const limit = linkedAbortController(signal);
    const end = abortWith(this.#closing, limit);
    abortAfter(limit, deadline - performance.now(), () => new Error("no connection within the timeout of the request"));
    return asConnectAttempt(() => this.#open(route, limit.signal), signal).finally(end);
  }

  async #open(route: Route, signal: AbortSignal): Promise<Connection> {
    const { key } = route;
    const earlier = this.#opening.get(key);
    const outcome = earlier && (await abortable(earlier, signal));
    if (isUnsent(outcome)) throw outcome;

    const shared = this.#take(route);
    if (shared) return shared;

    // Another request has already begun to replace a connection of HTTP/2 that was full at once.
    if (this.#opening.has(key) && !(outcome instanceof Http1Connection)) return this.#open(route, signal);

    const opening = asConnectAttempt(() => this.#add(route, signal), signal);
    if (route.protocol !== "http/1.1") {
      const settled = opening.catch((error: unknown) => error).finally(() => this.#opening.delete(key));
      this.#opening.set(key, settled);
    }

    return opening;
  }

  async #add(route: Route, signal: AbortSignal): Promise<Connection> {
    const http2 = route.protocol === "http/1.1" ? undefined : await import("./http2.ts");
    const socket = await dial(route, signal);
    const isHttp2 = http2 && (route.protocol === "h2" || (socket as TLSSocket).alpnProtocol === "h2");
    const connection = isHttp2 ? await http2.openHttp2(socket, route, signal) : new Http1Connection(socket);

    const others = this.#connections.get(route.key) ?? [];
    this.#connections.set(route.key, [...others, connection]);
    this.#sweeper ??= setInterval(() => this.closeIdle(performance.now()), sweepInterval).unref();
    return connection;
  }
}

/** Runs `open` outside the caller's context. Its failure proves that no request was sent. */
function asConnectAttempt<Result>(open: () => Promise<Result>, signal?: Cancel): Promise<Result> {
  return runDetached(open).catch((cause: unknown) => {
    if (signal?.aborted) throw signal.reason;
    throw isUnsent(cause) ? cause : new AttemptError("connect-failure", cause);
  });
}

function isUnsent(error: unknown): boolean {
  return error instanceof AttemptError && error.outcome === "connect-failure";
}

/** As `fetch` does, because a runtime may warn when more than ten requests share a signal. */
function allowManyListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // The signal is that of a library, such as jsdom, and has no limit.
  }
}
