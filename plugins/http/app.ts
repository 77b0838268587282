/**
 * The path that every request takes through the HTTP API.
 *
 *   socket ─────────────────────┐         ┌─ remembered target ─► its shared read ─┐
 *                               ├► handle ┤                                        ├─► finish
 *   fetch ─► fetch-request.ts ──┘         └─ Hono's router ─► serve ─► the route ──┘
 *
 * `serve` does what Consul does around every endpoint: it reads the query string, refuses blocked
 * endpoints, answers OPTIONS, checks the method and the client's address, and turns errors into
 * replies. The target is used as the client sent it. A URL object would silently clean "//" and
 * "..", and the client would write to another key than it named.
 */

import { METHOD_NAME_ALL } from "hono/router";
import { RegExpRouter } from "hono/router/reg-exp-router";
import type { AuditDetails } from "../../core/base/audit-details.ts";
import { copyOfText, utf8, utf8BinaryString } from "../../core/base/bytes.ts";
import { AgentError, hasErrorCode } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { escapePath } from "../../core/formats/go/url.ts";
import { cancelledResponse, type DirectRequest } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import { callerOf, isEndpointBlocked, isWriteAllowedFrom, permissionFor, streamWhileAuthorized } from "./access.ts";
import type { ApiContext } from "./context.ts";
import { FetchRequest, fromResponse, toResponse } from "./fetch-request.ts";
import { gzipIfAccepted } from "./gzip.ts";
import { createUrlToQueryCache, splitBlockingParameters, type UrlToQueryCache } from "./hot-reads.ts";
import { logError, logFinished, redactUrlTokens } from "./log.ts";
import { RequestObserver, type RoutedTarget } from "./observer.ts";
import { headerToken, parseWait } from "./query.ts";
import { parseQueryString, type QueryValues } from "./query-string.ts";
import { checkAllowedMethod, emptyReply, endpointBlockedReply, errorReply, type SharedReply, textReply } from "./reply.ts";
import { ParsedRequest } from "./request.ts";
import { RouteMetrics } from "./request-metrics.ts";
import { callerIpOf, type HttpReply, type HttpRequest, isInProcess, type Route } from "./route.ts";
import { missingPluginReply } from "./routes/unsupported.ts";
import { replyWithCurrentIndex, type SharedReplyRead } from "./shared.ts";
import { cleanPath, isPrintable, parseTarget } from "./target.ts";

interface Routed extends RoutedTarget {
  readonly kind: "route";
}

type Found = Routed | { readonly kind: "reply"; readonly reply: HttpReply };

const uiIsOff =
  "The web UI is off at this agent. Restart the agent with -ui, or with `ui = true` in its configuration. " +
  "To get the web UI without a restart, run `consul console -http-addr=ADDRESS` with the address of this agent.";

/** This message does not include the path, which may contain a secret. */
const writeNotRedirected =
  'Nothing was changed: the path has "//", "." or "..", or lacks its last slash, and a write is never redirected. ' +
  "Look for an empty variable, or a slash at the end of the agent's address. " +
  "If the name is correct, escape its slashes as %2F and its dots as %2E.";

const rootReply = textReply(200, "Consul Agent");
const noQuery = parseQueryString("") as QueryValues;

export class HttpApp {
  /** The paths of all routes. */
  readonly paths: readonly string[];
  readonly hot: UrlToQueryCache;
  readonly #context: ApiContext;
  readonly #router = new RegExpRouter<Route>();
  /** Routes of other kinds than "api" have no metrics. */
  readonly #metrics: ReadonlyMap<Route, RouteMetrics>;
  readonly #observer: RequestObserver;
  #config: AgentConfig | undefined;
  /** The configured headers to add to every response, for API routes and for pages. */
  #extra: ExtraHeaders = { api: [], page: [] };

  constructor(context: ApiContext, routes: readonly Route[]) {
    this.#context = context;
    this.paths = routes.map((route) => route.path);
    const { metrics, agent } = context;
    this.#observer = new RequestObserver(agent.requests, (request) => this.#routeOf(request));
    this.hot = createUrlToQueryCache(agent.cacheBudget);
    const counted = routes.filter((route) => route.kind !== "page");
    this.#metrics = new Map(counted.map((route) => [route, new RouteMetrics(metrics, route.path, agent.config.nodeName)]));
    for (const route of inOrder(routes))
      this.#router.add(METHOD_NAME_ALL, route.path.endsWith("/") ? `${route.path}*` : route.path, route);
  }

  /** Handles a request. Never throws or rejects. For HEAD, the caller must omit the body. */
  handle(request: DirectRequest): HttpReply | Promise<HttpReply> {
    this.#follow(this.#context.agent.config);
    const remembered = request.method === "GET" ? this.#readRemembered(request) : undefined;
    if (remembered !== undefined) return remembered;
    const found = this.#find(request);
    return found.kind === "reply" ? this.observeEarlyReply(request, found.reply) : this.#serve(request, found);
  }

  /** Counts and audits a request that was answered before it reached a route. Returns `reply`. */
  observeEarlyReply(request: DirectRequest, reply: HttpReply): HttpReply {
    const { method } = request;
    const target = this.#routeOf(request);
    const secret = parseQueryString(target?.rawQuery ?? "")?.get("token") || headerToken(request);
    // The root path answers every method with 200, and anybody could fill the audit log with that.
    const isRootPage = reply === rootReply;
    const audit = isRootPage ? undefined : this.#observer.onRequest(method, target?.route, secret);
    const now = this.#context.clock.monotonic();
    this.#observer.onFinished(request, this.#observer.operationOf(target?.route, method), secret, reply.status, now, now, audit);
    return reply;
  }

  /** Adapts `handle`, or a function around it, to web-standard requests. */
  async fetch(request: Request, from: Address, handle: HttpApp["handle"] = (arrived) => this.handle(arrived)): Promise<Response> {
    return toResponse(request.method, await handle(new FetchRequest(request, from, this.#context.closing)));
  }

  /** The decoded path by which a request is routed, or as it was sent if it reaches no route. */
  pathOf(request: DirectRequest): string {
    const found = this.#find(request);
    const path = found.kind === "route" ? found.path : (request.target.split("?")[0] as string);
    return routable(path.startsWith("/") ? path : "/");
  }

  /** Clears cached state after a reload, because a request target may now be parsed differently. */
  #follow(config: AgentConfig): void {
    if (config === this.#config) return;
    this.#config = config;
    this.hot.clear();
    this.#extra = extraHeaders(config);
  }

  /** The fast path for a cached request target. Returns synchronously unless it has to wait. */
  #readRemembered(request: DirectRequest): HttpReply | Promise<HttpReply> | undefined {
    if (hasUnusualHeader(request)) return undefined;
    const { clock } = this.#context;
    const read = this.hot.get(request.target);
    if (read === undefined) return this.#blockRemembered(request);
    const begun = clock.monotonic();
    const secret = headerToken(request);
    const found = read.now(secret);
    if (found === undefined) return this.#wait(request, read, 0, 0);
    this.#record(request, read, secret, found.rendered.status, begun);
    return this.#finish("api", replyWithCurrentIndex(found), request);
  }

  #blockRemembered(request: DirectRequest): Promise<HttpReply> | undefined {
    if (!request.target.includes("index=")) return undefined;
    const split = splitBlockingParameters(request.target);
    const read = split === undefined ? undefined : this.hot.get(split.target);
    if (split === undefined || read === undefined || !/^\d{1,15}$/.test(split.index)) return undefined;
    try {
      return this.#wait(request, read, Number(split.index), parseWait(split.wait));
    } catch {
      return undefined; // `wait` is invalid. The route answers with the error.
    }
  }

  /** Does not block if `index` is 0. */
  async #wait(request: DirectRequest, read: SharedReplyRead, index: number, wait: Millis): Promise<HttpReply> {
    const begun = this.#context.clock.monotonic();
    const secret = headerToken(request);
    try {
      const found = await read.read({ minIndex: index, wait, cancel: request.cancel, source: callerIpOf(request) }, secret);
      const reply = found.rendered.isTooLarge ? await read.stream(found, request, secret) : replyWithCurrentIndex(found);
      this.#record(request, read, secret, reply.status, begun);
      return this.#finish("api", reply, request);
    } catch (error) {
      logError(this.#context, request, error);
      this.#observer.onError(request, error);
      const reply = isCancelled(request, error) ? cancelledResponse : read.onError(error);
      this.#record(request, read, secret, reply.status, begun);
      return this.#finish("api", reply, request);
    }
  }

  /** Records the metrics and log line of a fast-path read, as `serve` would. */
  #record(request: DirectRequest, read: SharedReplyRead, secret: string | undefined, status: number, begun: Millis): void {
    if (read.metrics === undefined) {
      const found = this.#find(request);
      if (found.kind === "route") read.metrics = this.#metrics.get(found.route);
    }
    const now = this.#context.clock.monotonic();
    read.metrics?.onResponse("GET", status, begun, now);
    read.operation ??= this.#observer.operationOf(this.#routeOf(request)?.route, "GET");
    this.#observer.onFinished(request, read.operation, secret, status, begun, now);
    logFinished(this.#context, request, now - begun);
  }

  #routeOf(request: DirectRequest): Routed | undefined {
    const found = this.#find(request);
    return found.kind === "route" ? found : undefined;
  }

  /** Finds the route of a request, or a reply that needs no route. */
  #find(request: DirectRequest): Found {
    const { method } = request;
    const found = this.#findTarget(method, request.target, request);
    if (found.kind === "route" || !this.#context.agent.config.acl.isEnabled) return found;
    const { headers } = found.reply;
    const location = headers.includes("Location") ? (headers[headers.indexOf("Location") + 1] as string) : "";
    if (redactUrlTokens(location) === location) return found;
    // A redirect would expose the secret or drop it. So an API read is served directly instead.
    if (method === "GET" && location.startsWith("/v1/")) return this.#findTarget(method, location, request);
    return { kind: "reply", reply: textReply(400, `A URL with a token is not redirected. Use ${redactUrlTokens(location)}`) };
  }

  #findTarget(method: string, target: string, request: Pick<HttpRequest, "header">): Found {
    // Copy a read's target, because caches keep slices of it, which would retain the whole request.
    const parsed = parseTarget(method === "GET" ? copyOfText(target) : target);
    switch (parsed.kind) {
      case "malformed":
        return { kind: "reply", reply: textReply(400, "400 Bad Request", ["Connection", "close"]) };
      case "not-utf8":
        return { kind: "reply", reply: textReply(400, "Bad request: the path is not valid UTF-8") };
      case "unclean":
        return {
          kind: "reply",
          reply: redirect(method, lacksSlash(parsed.path, this.#match(parsed.path)) ? withSlash(parsed) : parsed.location),
        };
      case "path": {
        const { path, rawQuery } = parsed;
        if (path === "/") return { kind: "reply", reply: this.#root(method, request) };
        const route = this.#match(path);
        if (route === undefined) return { kind: "reply", reply: this.#notFound(path) };
        // The path of a page may name a file, so it must be clean after decoding, too.
        if (route.kind === "page" && (cleanPath(path) !== path || !isPrintable(path)))
          return { kind: "reply", reply: emptyReply(400) };
        if (!lacksSlash(path, route)) return { kind: "route", route, path, rawQuery };
        const location = route.kind === "page" ? pageLocation(request, path, withSlash(parsed)) : withSlash(parsed);
        return { kind: "reply", reply: redirect(method, location) };
      }
    }
  }

  /**
   * Asks Hono's router for the route of a path. An exact route comes first, then the longest
   * prefix. "/v1/kv" also finds the prefix "/v1/kv/".
   */
  #match(path: string): Route | undefined {
    const [[first]] = this.#router.match(METHOD_NAME_ALL, routable(path));
    return first?.[0];
  }

  #notFound(path: string): HttpReply {
    const { ui, uiDir, uiContentPath } = this.#context.agent.config;
    const isOfDisabledUi = !ui && uiDir === "" && `${path}/`.startsWith(uiContentPath);
    if (!isOfDisabledUi) return emptyReply(404);

    const hasUi = this.#context.agent.plugins().some(({ name }) => name === "ui");
    return hasUi ? textReply(404, uiIsOff) : missingPluginReply("ui");
  }

  #root(method: string, request: Pick<HttpRequest, "header">): HttpReply {
    const { ui, uiDir, uiContentPath } = this.#context.agent.config;
    return ui || uiDir !== "" ? redirect(method, pageLocation(request, "/", uiContentPath)) : rootReply;
  }

  /** Runs a route, with the checks and error handling that Consul applies to every endpoint. */
  async #serve(request: DirectRequest, routed: Routed): Promise<HttpReply> {
    const { clock } = this.#context;
    const { route, rawQuery } = routed;
    const begun = clock.monotonic();
    const query = parseQueryString(rawQuery);
    const secret = query?.get("token") || headerToken(request);
    const audit = this.#observer.onRequest(request.method, route, secret);
    const reply =
      this.#checkRequest(request, routed, query) ?? (await this.#run(request, routed, query ?? noQuery, begun, audit));
    const now = clock.monotonic();
    this.#metrics.get(route)?.onResponse(request.method, reply.status, begun, now);
    this.#observer.onFinished(
      request,
      this.#observer.operationOf(route, request.method),
      secret,
      reply.status,
      begun,
      now,
      audit,
    );
    return this.#finish(route.kind ?? "api", reply, request);
  }

  #checkRequest({ method, from }: DirectRequest, { route, path }: Routed, query: QueryValues | undefined): HttpReply | undefined {
    const { config } = this.#context.agent;
    if (route.kind === "page") return undefined;
    if (query === undefined) return emptyReply(500);
    if (isEndpointBlocked(config, path)) return endpointBlockedReply;
    const rejection = route.methods.length > 0 ? checkAllowedMethod(method, route.methods) : undefined;
    const isAllowed = isInProcess(from) || isWriteAllowedFrom(config, method, from.host);
    return rejection ?? (isAllowed ? undefined : textReply(403, "Access is restricted"));
  }

  async #run(
    arrived: DirectRequest,
    { route, path, rawQuery }: Routed,
    query: QueryValues,
    begun: Millis,
    audit: AuditDetails | undefined,
  ): Promise<HttpReply> {
    const { agent, clock, closing } = this.#context;
    const streams = route.streams?.(arrived.method, rawQuery, arrived.header("accept")) === true;
    // A streaming response never finishes by itself, so it would delay a shutdown until the
    // deadline.
    const request = new ParsedRequest(
      arrived,
      { path, rest: path.slice(route.path.length), query, audit },
      this.hot,
      streams ? closing : undefined,
    );
    try {
      const permission = permissionFor(agent, route, request.method);
      if (permission !== undefined) agent.acl.demand(await callerOf(agent, request), permission);
      const handled = await route.handle(request);
      const reply = "arrayBuffer" in handled ? await fromResponse(handled, streams) : handled;
      if (permission === undefined || reply.stream === undefined) return reply;
      return { ...reply, stream: streamWhileAuthorized(agent, request, permission, reply.stream) };
    } catch (error) {
      logError(this.#context, request, error);
      if (audit !== undefined && error instanceof AgentError) audit.errorCode = error.code;
      this.#observer.onError(arrived, error);
      return isCancelled(arrived, error) ? cancelledResponse : errorReply(error);
    } finally {
      // A stream has only begun at this point, so its duration is unknown.
      if (!streams) logFinished(this.#context, request, clock.monotonic() - begun);
    }
  }

  /** Adds the headers that every reply has, and compresses the body if the client accepts that. */
  #finish(kind: "api" | "page", reply: HttpReply, request: DirectRequest): HttpReply | Promise<HttpReply> {
    if (reply === cancelledResponse) return reply;
    const extra = this.#extra[kind];
    if (kind === "page") return extra.length === 0 ? reply : { ...reply, headers: [...reply.headers, ...extra] };
    const rendered = (reply as Partial<SharedReply>).rendered;
    const own = rendered === undefined ? [...reply.headers, "Vary", "Accept-Encoding"] : reply.headers;
    const headers = extra.length === 0 ? own : own.concat(extra);
    if (reply.stream !== undefined) return { ...reply, headers };
    return gzipIfAccepted(reply, headers, request, this.#context.compression);
  }
}

function isCancelled(request: DirectRequest, error: unknown): boolean {
  return hasErrorCode(error, "cancelled") && request.cancel.aborted;
}

/**
 * Sorts exact paths before prefixes, and long prefixes before short ones. Hono takes the first
 * route that matches.
 */
function inOrder(routes: readonly Route[]): Route[] {
  return [...routes].sort((left, right) => {
    const byKind = Number(left.path.endsWith("/")) - Number(right.path.endsWith("/"));
    return byKind !== 0 ? byKind : right.path.length - left.path.length;
  });
}

/**
 * Replaces line breaks, which names may contain but the wildcard of Hono's router does not match.
 */
function routable(path: string): string {
  return path.replace(/[\n\r\u2028\u2029]/g, " ");
}

type ExtraHeaders = Readonly<Record<"api" | "page", readonly string[]>>;

/** Returns the configured `response_headers`, and for the API those that describe the agent. */
function extraHeaders(config: AgentConfig): ExtraHeaders {
  // Each character of a header is one byte, and Consul sends these values as UTF-8.
  const page = Object.entries(config.http.responseHeaders).flatMap(([name, value]) => [name, utf8BinaryString(value)]);
  const translation = config.translateWanAddrs ? ["X-Consul-Translate-Addresses", "true"] : [];
  const policy = config.acl.isEnabled ? ["X-Consul-Default-Acl-Policy", config.acl.defaultPolicy] : [];
  return { page, api: [...page, ...translation, ...policy] };
}

/** Whether the request has a header that can make any route reject it, whatever its target. */
function hasUnusualHeader(request: DirectRequest): boolean {
  return (
    request.header("x-consul-namespace") !== undefined ||
    request.header("x-consul-partition") !== undefined ||
    request.header("cache-control") !== undefined
  );
}

/** Returns true if the route is a prefix and the path lacks only its last slash. */
function lacksSlash(path: string, route: Route | undefined): boolean {
  return path.length < (route?.path.length ?? 0);
}

/**
 * A browser gets a relative location, which keeps the path that a reverse proxy has put in front.
 * Other clients get the absolute one, as from Consul. `location` lies below the folder of `path`.
 */
function pageLocation(request: Pick<HttpRequest, "header">, path: string, location: string): string {
  return request.header("accept")?.includes("text/html") ? `.${location.slice(escapePath(path).lastIndexOf("/"))}` : location;
}

/** Returns the target with a slash added to its path. */
function withSlash({ path, rawQuery }: { readonly path: string; readonly rawQuery: string }): string {
  return `${escapePath(path)}/${rawQuery === "" ? "" : `?${rawQuery}`}`;
}

/**
 * Redirects a read as Consul does, but rejects a write. Consul also redirects writes with 301;
 * clients then either repeat the write under another name, or follow with a GET and report success.
 */
function redirect(method: string, location: string): HttpReply {
  if (method !== "GET" && method !== "HEAD") return textReply(400, writeNotRedirected);
  const html = location.replace(/[&<>"']/g, (character) => htmlEscapes[character] as string);
  return {
    status: 301,
    headers: ["Content-Type", "text/html; charset=utf-8", "Location", location],
    body: utf8(`<a href="${html}">Moved Permanently</a>.\n\n`),
  };
}

const htmlEscapes: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&#34;", "'": "&#39;" };
