/**
 * The hot path. It answers the most frequent requests without a `Request` object, without a router
 * and, if possible, without a promise.
 *
 *   GET  a target that was answered before ──► one look-up ──► finished bytes
 *        the same with index and wait      ──► waits in the store, and holds nothing else
 *   PUT  /v1/kv/key with at most one of flags, cas, acquire, release
 *
 *   all other requests: the routes of app.ts, without a web-standard Request and Response
 *
 * Hono's `fetch` in app.ts leads to the same routes. Both ways give the same bytes, because they
 * share routes, renderings, headers and error texts. A test sends every recorded request through
 * both.
 */
import type { AgentConfig } from "../../core/config/config.ts";
import type { WriteOptions } from "../../core/api/store.ts";
import { isChangedByUrlParser } from "../../core/go/url.ts";
import type { DirectRequest, DirectResponse } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import { type Bytes, emptyBytes } from "../../core/types/bytes.ts";
import type { Cancel } from "../../core/types/cancel.ts";
import { extraHeaders, type Found, type HttpApp } from "./app.ts";
import type { ApiContext } from "./context.ts";
import type { HttpReply, HttpRequest } from "./extension.ts";
import { tooLarge } from "./fetch-request.ts";
import { splitBlocking } from "./hot-reads.ts";
import { logError, logFinished } from "./log.ts";
import { headerToken, parseWait } from "./query.ts";
import type { QueryValues } from "./query-string.ts";
import type { RouteMetrics } from "./request-metrics.ts";
import { booleanReply, errorReply, textReply } from "./reply.ts";
import { type KvChange, kvOp, writeKv } from "./routes/kv.ts";
import type { FoundBody, ReplyRead } from "./shared.ts";
import { sharedResponse } from "./shared-response.ts";
import { isPrintable, parseTarget } from "./target.ts";

type Answer = DirectResponse | Promise<DirectResponse> | undefined;

const kvPrefix = "/v1/kv/";
const unfitForStream = 'The path of a stream cannot have a backslash, "#" or a segment of dots. Escape them, and their slashes.';
const kvNumber = /^(flags|cas)=(\d{1,15})$/;
const kvSession = /^(acquire|release)=([0-9a-fA-F-]{36})$/;

export class DirectApi {
  readonly #context: ApiContext;
  readonly #app: HttpApp;
  /** Found at the first write, because the first match compiles the router. */
  #kvMetrics: RouteMetrics | undefined;
  #config: AgentConfig | undefined;
  #extra: readonly string[] = [];
  /** False if the configuration limits writes or blocks endpoints. */
  #writesOpen = false;

  constructor(context: ApiContext, app: HttpApp) {
    this.#context = context;
    this.#app = app;
    this.#follow(context.agent.config);
  }

  /**
   * Never throws and never rejects. Returns undefined if the route streams its reply, because only
   * `fetch` can do that.
   */
  handle(request: DirectRequest): Answer {
    this.#follow(this.#context.agent.config);
    return (hasUnusualHeader(request) ? undefined : this.#hot(request)) ?? this.#route(request);
  }

  #hot(request: DirectRequest): Answer {
    if (request.method === "GET") return this.#get(request);
    return request.method === "PUT" && request.target.startsWith(kvPrefix) ? this.#put(request) : undefined;
  }

  /**
   * A reload replaces the configuration. Everything that was derived from the old one is then
   * computed again.
   */
  #follow(config: AgentConfig): void {
    if (config === this.#config) return;
    this.#config = config;
    this.#context.hot.clear();
    this.#extra = extraHeaders(config, "api");
    this.#writesOpen = config.http.allowWriteHttpFrom.length === 0 && config.http.blockEndpoints.length === 0;
  }

  #get(request: DirectRequest): Answer {
    const { hot, logger } = this.#context;
    const read = hot.get(request.target);
    if (read === undefined) return this.#getBlocking(request);
    const begun = this.#context.clock.monotonic();
    const shared = read.now(headerToken(request));
    if (shared === undefined) return this.#wait(request, read, 0, 0);
    if (logger.enabled("debug")) logFinished(this.#context, request, 0);
    const answer = this.#answer(request, shared);
    this.#metricsOf(request, read)?.onAnswered("GET", shared.rendered.status, begun, this.#context.clock.monotonic());
    return answer;
  }

  #getBlocking(request: DirectRequest): Answer {
    if (!request.target.includes("index=")) return undefined;
    const split = splitBlocking(request.target);
    const read = split === undefined ? undefined : this.#context.hot.get(split.target);
    if (split === undefined || read === undefined || !/^\d{1,15}$/.test(split.index)) return undefined;
    try {
      return this.#wait(request, read, Number(split.index), parseWait(split.wait));
    } catch {
      return undefined; // `wait` is invalid. The application answers with the error.
    }
  }

  /** Does not block if `index` is 0. */
  async #wait(request: DirectRequest, read: ReplyRead, index: number, wait: number): Promise<DirectResponse> {
    const begun = this.#context.clock.monotonic();
    let status = 200;
    try {
      const shared = await read.read({ minIndex: index, wait, cancel: request.cancel }, headerToken(request));
      status = shared.rendered.status;
      return this.#answer(request, shared);
    } catch (error) {
      logError(this.#context, request, error);
      const reply = read.onError(error);
      status = reply.status;
      return this.#finish(request, reply);
    } finally {
      const now = this.#context.clock.monotonic();
      this.#metricsOf(request, read)?.onAnswered("GET", status, begun, now);
      logFinished(this.#context, request, now - begun);
    }
  }

  #answer(request: DirectRequest, shared: FoundBody): DirectResponse | Promise<DirectResponse> {
    return sharedResponse(shared, this.#extra, request.header("accept-encoding"), this.#context.compression);
  }

  #put(request: DirectRequest): Answer {
    if (!this.#writesOpen) return undefined;
    const { config } = this.#context.agent;
    const target = parseTarget(request.target);
    if (target.kind !== "path") return undefined;
    const key = target.path.slice(kvPrefix.length);
    const change = kvChange(target.rawQuery);
    if (key === "" || !isPrintable(key) || change === undefined) return undefined;
    const length = request.header("content-length");
    if (length === undefined || Number(length) > config.limits.kvMaxValueSize) return undefined;
    return this.#putKey(request, key, change);
  }

  async #putKey(request: DirectRequest, key: string, change: KvChange): Promise<DirectResponse> {
    const { agent, clock } = this.#context;
    const begun = clock.monotonic();
    try {
      const value = await request.body(agent.config.limits.kvMaxValueSize);
      const effect = await writeKv(this.#context, kvOp(key, change, value), new DirectWrite(request));
      return this.#finish(request, booleanReply(effect, agent.config.devMode));
    } catch (error) {
      logError(this.#context, request, error);
      return this.#finish(request, errorReply(error));
    } finally {
      const now = clock.monotonic();
      this.#kvMetrics ??= this.#metricsFor(kvPrefix);
      this.#kvMetrics?.onAnswered("PUT", 200, begun, now);
      logFinished(this.#context, request, now - begun);
    }
  }

  #metricsOf(request: DirectRequest, read: ReplyRead): RouteMetrics | undefined {
    if (read.metrics !== undefined) return read.metrics;
    const target = parseTarget(request.target);
    read.metrics = target.kind === "path" ? this.#metricsFor(target.path) : undefined;
    return read.metrics;
  }

  #metricsFor(path: string): RouteMetrics | undefined {
    const route = this.#app.match(path);
    return route === undefined ? undefined : this.#app.metricsOf(route);
  }

  /**
   * Runs any route. It uses the target as the client sent it. A URL object would silently clean
   * "//" and "..", and the client would write to another key than it named.
   */
  #route(request: DirectRequest): Answer {
    const { method } = request;
    const found = this.#app.find(method, request.target, request);
    if (found.kind === "reply") return withoutBody(method, found.reply);
    if (found.route.streams?.(method, found.rawQuery, request.header("accept")) !== true) return this.#serve(request, found);
    // `fetch` gets a Request, whose URL must still have the same path.
    return isChangedByUrlParser(request.target) ? withoutBody(method, textReply(400, unfitForStream)) : undefined;
  }

  async #serve(request: DirectRequest, { route, path, rawQuery }: Extract<Found, { kind: "route" }>): Promise<DirectResponse> {
    const { method, from } = request;
    const rest = path.slice(route.path.length);
    const withQuery = (query: QueryValues): HttpRequest => new RoutedRequest(request, path, rest, query);
    const reply = await this.#app.serve(route, { method, path, rawQuery, from, withQuery });
    const finished = this.#app.finish(route.kind ?? "api", reply, request.header("accept-encoding"));
    return withoutBody(method, finished instanceof Promise ? await finished : finished);
  }

  #finish(request: DirectRequest, reply: HttpReply): DirectResponse | Promise<DirectResponse> {
    return this.#app.finish("api", reply, request.header("accept-encoding"));
  }
}

/** The options of a write. A request creates its `cancel` only when that is read. */
class DirectWrite implements WriteOptions {
  readonly token: string;
  readonly #request: DirectRequest;

  constructor(request: DirectRequest) {
    this.#request = request;
    this.token = headerToken(request) ?? "";
  }

  get cancel(): Cancel {
    return this.#request.cancel;
  }
}

/** An {@link HttpRequest} based on a {@link DirectRequest}. */
class RoutedRequest implements HttpRequest {
  readonly path: string;
  readonly rest: string;
  readonly query: QueryValues;
  readonly #request: DirectRequest;

  constructor(request: DirectRequest, path: string, rest: string, query: QueryValues) {
    this.#request = request;
    this.path = path;
    this.rest = rest;
    this.query = query;
  }

  get method(): string {
    return this.#request.method;
  }

  get target(): string {
    return this.#request.target;
  }

  get from(): Address {
    return this.#request.from;
  }

  get cancel(): Cancel {
    return this.#request.cancel;
  }

  header(name: string): string | undefined {
    return this.#request.header(name);
  }

  body(bytesMax: number): Promise<Bytes> {
    const declared = Number(this.#request.header("content-length") ?? 0);
    return declared > bytesMax ? Promise.reject(tooLarge(declared, bytesMax)) : this.#request.body(bytesMax);
  }
}

function withoutBody(method: string, reply: HttpReply): DirectResponse {
  return method === "HEAD" ? { ...reply, body: emptyBytes } : reply;
}

function hasUnusualHeader(request: DirectRequest): boolean {
  return (
    request.header("x-consul-namespace") !== undefined ||
    request.header("x-consul-partition") !== undefined ||
    request.header("cache-control") !== undefined
  );
}

/** Returns undefined if the query string is not one of the simple forms. */
function kvChange(rawQuery: string): KvChange | undefined {
  if (rawQuery === "") return { op: "set", flags: 0 };
  const number = kvNumber.exec(rawQuery);
  if (number !== null) {
    const value = Number(number[2]);
    return number[1] === "flags" ? { op: "set", flags: value } : { op: "cas", flags: 0, index: value };
  }
  const session = kvSession.exec(rawQuery);
  return session === null ? undefined : { op: session[1] as "acquire" | "release", flags: 0, session: session[2] as string };
}
