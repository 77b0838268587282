/**
 * The HTTP API as one Hono application.
 *
 *   request ──find──► Hono's router ──route──► serve ──► finish ──► Response
 *               └─ redirects and errors that need no route
 *
 * `serve` does what Consul does around every endpoint: it reads the query string, refuses blocked
 * endpoints, answers OPTIONS, checks the method and the client's address, and turns errors into
 * replies. Handlers get an {@link HttpRequest} and never a Hono context, so that direct.ts can run
 * the same code without one.
 */
import { Hono } from "hono";
import { METHOD_NAME_ALL } from "hono/router";
import { RegExpRouter } from "hono/router/reg-exp-router";
import type { Address } from "../../core/ports/net.ts";
import { type Bytes, emptyBytes, utf8 } from "../../core/types/bytes.ts";
import { isBlocked, mayWrite } from "../../core/config/http-access.ts";
import { escapePath } from "../../core/go/url.ts";
import { callerOf, guardedStream, permissionFor } from "./access.ts";
import type { ApiContext } from "./context.ts";
import type { HttpReply, HttpRequest, Route } from "./extension.ts";
import { FetchRequest } from "./fetch-request.ts";
import { acceptsGzip, gzip, gzipRendered } from "./gzip.ts";
import { logError, logFinished, redact } from "./log.ts";
import { RouteMetrics } from "./request-metrics.ts";
import { parseQueryString, type QueryValues } from "./query-string.ts";
import { blockedReply, emptyReply, errorReply, otherMethodReply, textReply, type SharedReply } from "./reply.ts";
import { cleanPath, isPrintable, parseTarget } from "./target.ts";

interface Bindings {
  readonly route: Route;
  readonly from: Address;
  readonly target: string;
  readonly path: string;
  readonly rawQuery: string;
}

export type Found =
  | { readonly kind: "route"; readonly route: Route; readonly path: string; readonly rawQuery: string }
  | { readonly kind: "reply"; readonly reply: HttpReply };

/** A request whose query string is not parsed yet. */
export interface Incoming {
  readonly method: string;
  readonly path: string;
  readonly rawQuery: string;
  readonly from: Address;
  withQuery(query: QueryValues): HttpRequest;
}

const uiIsOff =
  "The web UI is off at this agent. Restart the agent with -ui, or with `ui = true` in its configuration. " +
  "To get the web UI without a restart, run `consul console -http-addr=ADDRESS` with the address of this agent.";

/** It does not repeat the path, which may hold a secret. */
const writeNotRedirected =
  'Nothing was changed: the path has "//", "." or "..", or lacks its last slash, and a write is never redirected. ' +
  "Look for an empty variable, or a slash at the end of the agent's address. " +
  "If the name really is like that, escape its slashes as %2F and its dots as %2E.";

const noQuery = parseQueryString("") as QueryValues;

export class HttpApp {
  readonly #context: ApiContext;
  readonly #hono: Hono<{ Bindings: Bindings }>;
  /** The key is the route's pattern in Hono's router. */
  readonly #routes: ReadonlyMap<string, Route>;
  /** Routes of other kinds than "api" have no metrics. */
  readonly #metrics: ReadonlyMap<Route, RouteMetrics>;
  #lastHeaders: Readonly<Record<"own" | "extra" | "all", readonly string[]>> | undefined;

  constructor(context: ApiContext, routes: readonly Route[]) {
    this.#context = context;
    const { metrics, agent } = context;
    const counted = routes.filter((route) => route.kind !== "page");
    this.#metrics = new Map(counted.map((route) => [route, new RouteMetrics(metrics, route.path, agent.config.nodeName)]));
    this.#routes = new Map(inOrder(routes).map((route) => [route.path.endsWith("/") ? `${route.path}*` : route.path, route]));
    this.#hono = new Hono<{ Bindings: Bindings }>({
      router: new RegExpRouter(),
      getPath: (_request, options) => (options as { readonly env: Bindings }).env.route.path,
    });
    for (const [pattern, route] of this.#routes) {
      this.#hono.all(pattern, (hono) => {
        const { from, target, path, rawQuery } = hono.env;
        return this.#respond(route, hono.req.raw, target, path, rawQuery, from);
      });
    }
  }

  /** The paths of all routes. */
  get paths(): readonly string[] {
    return [...this.#routes.values()].map((route) => route.path);
  }

  /** Never throws and never rejects. */
  fetch(request: Request, from: Address): Response | Promise<Response> {
    const target = targetOf(request.url);
    const found = this.find(request.method, target, { header: (name) => request.headers.get(name) ?? undefined });
    return found.kind === "reply"
      ? toResponse(request.method, found.reply)
      : this.#hono.fetch(request, { from, target, ...found });
  }

  /**
   * Finds the route of a request, or a reply that needs no route. `target` is the path with the
   * query, as the client sent it.
   */
  find(method: string, target: string, request: Pick<HttpRequest, "header">): Found {
    const found = this.#find(method, target, request);
    if (found.kind === "route" || !this.#context.agent.config.acl.isEnabled) return found;
    const { headers } = found.reply;
    const location = headers.includes("Location") ? (headers[headers.indexOf("Location") + 1] as string) : "";
    if (redact(location) === location) return found;
    // A redirect would echo the secret, or lose it. A read of the API gets its answer at once.
    if (method === "GET" && location.startsWith("/v1/")) return this.#find(method, location, request);
    return { kind: "reply", reply: textReply(400, `A URL with a token is not redirected. Use ${redact(location)}`) };
  }

  #find(method: string, target: string, request: Pick<HttpRequest, "header">): Found {
    const parsed = parseTarget(target);
    switch (parsed.kind) {
      case "malformed":
        return { kind: "reply", reply: textReply(400, "400 Bad Request", ["Connection", "close"]) };
      case "not-utf8":
        return { kind: "reply", reply: textReply(400, "Bad request: the path is not valid UTF-8") };
      case "unclean":
        return {
          kind: "reply",
          reply: redirect(method, lacksSlash(parsed.path, this.match(parsed.path)) ? withSlash(parsed) : parsed.location),
        };
      case "path": {
        const { path, rawQuery } = parsed;
        if (path === "/") return { kind: "reply", reply: this.#root(method, request) };
        const route = this.match(path);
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
  match(path: string): Route | undefined {
    // The router's wildcard does not match the end of a line, which a name may contain.
    const [[first]] = this.#hono.router.match(METHOD_NAME_ALL, path.replace(/[\n\r\u2028\u2029]/g, " "));
    return first === undefined ? undefined : this.#routes.get(first[0][1].path);
  }

  #notFound(path: string): HttpReply {
    const { ui, uiDir, uiContentPath } = this.#context.agent.config;
    return !ui && uiDir === "" && `${path}/`.startsWith(uiContentPath) ? textReply(404, uiIsOff) : emptyReply(404);
  }

  #root(method: string, request: Pick<HttpRequest, "header">): HttpReply {
    const { ui, uiDir, uiContentPath } = this.#context.agent.config;
    return ui || uiDir !== "" ? redirect(method, pageLocation(request, "/", uiContentPath)) : textReply(200, "Consul Agent");
  }

  /** Returns the metrics of a route. Undefined if its requests are not counted. */
  metricsOf(route: Route): RouteMetrics | undefined {
    return this.#metrics.get(route);
  }

  /**
   * Runs a route as Consul runs an endpoint. {@link finish} must complete the reply. Never rejects.
   */
  async serve(route: Route, incoming: Incoming): Promise<HttpReply> {
    const { clock } = this.#context;
    const begun = clock.monotonic();
    const reply = await this.#serve(route, incoming);
    this.#metrics.get(route)?.onAnswered(incoming.method, reply.status, begun, clock.monotonic());
    return reply;
  }

  #serve(route: Route, incoming: Incoming): HttpReply | Promise<HttpReply> {
    const { config } = this.#context.agent;
    const { method, path } = incoming;
    const query = parseQueryString(incoming.rawQuery);
    if (route.kind === "page") return this.#handle(route, incoming, incoming.withQuery(query ?? noQuery));
    if (query === undefined) return emptyReply(500);
    if (isBlocked(config, path)) return blockedReply;
    const refusal = route.methods.length > 0 ? otherMethodReply(method, route.methods) : undefined;
    if (refusal !== undefined) return refusal;
    if (!mayWrite(config, method, incoming.from.host)) return textReply(403, "Access is restricted");
    return this.#handle(route, incoming, incoming.withQuery(query));
  }

  async #handle(route: Route, incoming: Incoming, request: HttpRequest): Promise<HttpReply> {
    const { agent, clock } = this.#context;
    const begun = clock.monotonic();
    const streams = route.streams?.(incoming.method, incoming.rawQuery, request.header("accept")) === true;
    try {
      const permission = permissionFor(agent, route, incoming.method);
      if (permission !== undefined) agent.acl.demand(await callerOf(agent, request), permission);
      const handled = await route.handle(request);
      const reply = "arrayBuffer" in handled ? await fromResponse(handled, streams) : handled;
      if (permission === undefined || reply.stream === undefined) return reply;
      return { ...reply, stream: guardedStream(agent, request, permission, reply.stream) };
    } catch (error) {
      logError(this.#context, request, error);
      return errorReply(error);
    } finally {
      // A stream has only begun at this point, so its duration is unknown.
      if (!streams) logFinished(this.#context, request, clock.monotonic() - begun);
    }
  }

  async #respond(
    route: Route,
    request: Request,
    target: string,
    path: string,
    rawQuery: string,
    from: Address,
  ): Promise<Response> {
    const rest = path.slice(route.path.length);
    const incoming: Incoming = {
      method: request.method,
      path,
      rawQuery,
      from,
      withQuery: (query) => new FetchRequest({ request, target, path, rest, query, from, closing: this.#context.closing }),
    };
    const reply = await this.serve(route, incoming);
    return toResponse(
      request.method,
      await this.finish(route.kind ?? "api", reply, request.headers.get("accept-encoding") ?? undefined),
    );
  }

  /** Adds the headers that every reply has, and compresses the body if the client accepts that. */
  finish(kind: "api" | "page", reply: HttpReply, acceptEncoding: string | undefined): HttpReply | Promise<HttpReply> {
    const extra = extraHeaders(this.#context.agent.config, kind);
    if (kind === "page") return extra.length === 0 ? reply : { ...reply, headers: [...reply.headers, ...extra] };
    const rendered = (reply as Partial<SharedReply>).rendered;
    const own = rendered === undefined ? [...reply.headers, "Vary", "Accept-Encoding"] : reply.headers;
    const headers = this.#withExtra(own, extra);
    if (reply.stream !== undefined) return { ...reply, headers };
    if (reply.body.length === 0 || !acceptsGzip(acceptEncoding)) return { status: reply.status, headers, body: reply.body };
    const zipped = { status: reply.status, headers: [...headers, "Content-Encoding", "gzip"] };
    const { compression } = this.#context;
    const body = rendered === undefined ? gzip(reply.body, compression) : gzipRendered(rendered, compression);
    return body instanceof Uint8Array ? { ...zipped, body } : body.then((bytes) => ({ ...zipped, body: bytes }));
  }

  /** Returns the same list for the same reply in a row, which an adapter then encodes only once. */
  #withExtra(own: readonly string[], extra: readonly string[]): readonly string[] {
    if (extra.length === 0) return own;
    if (this.#lastHeaders?.own !== own || this.#lastHeaders.extra !== extra)
      this.#lastHeaders = { own, extra, all: [...own, ...extra] };
    return this.#lastHeaders.all;
  }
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

type Config = ApiContext["agent"]["config"];
const extras = new WeakMap<Config, { readonly api: readonly string[]; readonly page: readonly string[] }>();

/**
 * Returns the configured `response_headers`. For the API it adds a header if addresses are
 * translated. Computes them once per configuration.
 */
export function extraHeaders(config: Config, kind: "api" | "page"): readonly string[] {
  let made = extras.get(config);
  if (made === undefined) {
    const page = Object.entries(config.http.responseHeaders).flat();
    const translation = config.translateWanAddrs ? ["X-Consul-Translate-Addresses", "true"] : [];
    const policy = config.acl.isEnabled ? ["X-Consul-Default-Acl-Policy", config.acl.defaultPolicy] : [];
    made = { page, api: [...page, ...translation, ...policy] };
    extras.set(config, made);
  }
  return made[kind];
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
 * Redirects a read as Consul does, and refuses a write. Consul answers that with 301, too. Clients
 * then either repeat the write on another name, or follow with a GET and report success.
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

/** Returns the path and the query of a URL without changing them. */
function targetOf(url: string): string {
  const scheme = url.indexOf("://");
  const slash = scheme < 0 ? url.indexOf("/") : url.indexOf("/", scheme + 3);
  return slash < 0 ? "/" : url.slice(slash);
}

/**
 * Headers about how a body was transferred. `fetch` leaves them in a response after it has
 * decompressed the body, but this API transfers and compresses bodies by itself.
 */
const ofTransport = new Set(["connection", "content-encoding", "content-length", "keep-alive", "transfer-encoding"]);

/** If the route streams, the body is passed on piece by piece. Otherwise it is read completely. */
async function fromResponse(response: Response, streams: boolean): Promise<HttpReply> {
  const { status, body } = response;
  const headers = [...response.headers].filter(([name]) => !ofTransport.has(name)).flat();
  if (streams && body !== null) return { status, headers, body: emptyBytes, stream: body };
  return { status, headers, body: new Uint8Array(await response.arrayBuffer()) };
}

function toResponse(method: string, reply: HttpReply): Response {
  const headers = new Headers();
  for (let at = 0; at < reply.headers.length; at += 2)
    headers.append(reply.headers[at] as string, reply.headers[at + 1] as string);
  if (reply.stream !== undefined) return new Response(method === "HEAD" ? null : reply.stream, { status: reply.status, headers });
  headers.set("Content-Length", String(reply.body.length));
  const bodiless = method === "HEAD" || reply.body.length === 0;
  return new Response(bodiless ? null : (reply.body as Bytes & Uint8Array<ArrayBuffer>), { status: reply.status, headers });
}
