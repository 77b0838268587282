/** `addRoute`: serves a part of the HTTP API with a function or a Hono app. */

import { listOf, nonEmpty, oneOf, parseFields, type Rules, rule, string } from "../../../core/base/argument-rules.ts";
import { emptyBytes } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import { pluginHeader } from "../../../core/formats/http-api/foreign-response.ts";
import { unmapIpv4 } from "../../../core/scheduling/limits/client-network.ts";
import { abortWith } from "../../../core/scheduling/time/cancel-source.ts";
import { aclResources, isNamedResource } from "../../../core/state/acl/authorizer.ts";
import { endToEndHeaders } from "../../../plugins/http/fetch-request.ts";
import { bodyBytesMax, toWebRequest } from "../../../plugins/http/hono.ts";
import { errorReply, HttpError } from "../../../plugins/http/reply.ts";
import { anyCancel } from "../../../plugins/http/request.ts";
import { type HttpReply, type HttpRequest, httpRoutes, routeTableExtensionPoint } from "../../../plugins/http/route.ts";
import { cleanPath } from "../../../plugins/http/target.ts";
import type { Client } from "../../client/fetch/types.ts";
import { createCallerClient } from "../support/caller.ts";
import { takeBody } from "../support/response-body.ts";
import {
  hasResponse,
  isResponse,
  notRunningResponse,
  requireValidResponse,
  responseForError,
  withResponse,
} from "../support/responses.ts";
import type { PluginScope } from "../support/scope.ts";

/** A path of the agent's HTTP API that a plugin serves. */
export interface PluginRoute {
  /**
   * "/v1/example" matches only itself, and "/v1/example/" matches all paths below it. The path has
   * no parameters or wildcards; use a Hono app for those.
   */
  readonly path: string;
  /** The agent responds to other methods with 405. Default: the handler gets all methods. */
  readonly methods?: readonly ("GET" | "PUT" | "POST" | "DELETE" | "PATCH")[];
  /**
   * The permission that the caller's token needs while ACLs are enabled. With "none", anyone may
   * call the route, so it should access data only through {@link RouteContext.caller}. At the edge,
   * every request still needs the Durable Object's token. Default: agent:read for GET, and
   * agent:write for other methods.
   */
  readonly permission?: RoutePermission | "none";
  /**
   * A function, which sees the full URL, or a Hono app, which sees the path below `path`. An app
   * finds the {@link RouteContext} in `c.env`. A request's body may have at most 1 MiB.
   */
  readonly handler: RouteHandler | { fetch: RouteHandler };
}

/** Handles one request. If it throws, the agent records the error and responds with 500. */
export type RouteHandler = (request: Request, context: RouteContext) => Response | Promise<Response>;

/** The second argument of a {@link RouteHandler}. */
export interface RouteContext {
  /**
   * A client that acts with the token of the request. Its defaults are the datacenter and the
   * consistency that the request names, as with `?dc=` and `?stale`. If the handler lets one of its
   * errors pass, the caller gets that status, such as 403. The client is closed when the response
   * has ended.
   *
   * `caller.fetch` looks a service up with the request's token, but does not send that token to the
   * service. It repeats the lookup and opens a new connection for each request, so `consul.fetch`
   * is faster.
   *
   * Reading this property throws an error with the status 400 if those parameters contradict each
   * other, or if the request names a namespace, a partition or a peer.
   */
  readonly caller: Client;
  /** The percent-decoded path below that of the route: "a/b" for "/v1/example/a/b". */
  readonly subpath: string;
  /** The IP address of the HTTP client, or "" on a Unix socket. */
  readonly remoteAddress: string;
}

/** An ACL permission, such as `{ resource: "key", action: "read", name: "config/web" }`. */
export interface RoutePermission {
  /** The kind of ACL rule that must grant the access, named as in a policy. */
  readonly resource:
    | "acl"
    | "agent"
    | "event"
    | "intention"
    | "key"
    | "keyring"
    | "mesh"
    | "node"
    | "operator"
    | "peering"
    | "query"
    | "service"
    | "session";
  /** The access level that the caller's token needs. A "write" rule also grants "read". */
  readonly action: "read" | "write";
  /** Required for resources that have names. For "agent" and "node", the default is this node. */
  readonly name?: string;
}

const permissionRules: Rules<RoutePermission> = {
  resource: oneOf(...aclResources),
  action: oneOf("read", "write"),
  name: string,
};

const routeRules: Rules<PluginRoute> = {
  path: nonEmpty,
  methods: listOf(oneOf("GET", "PUT", "POST", "DELETE", "PATCH")),
  permission: parsePermission,
  handler: rule("a function or a Hono app", (given) => typeof given === "function" || typeof given?.fetch === "function"),
};

/** Without a reason, each request would create an exception with a stack trace. */
const endedReason = new DOMException("This operation was aborted", "AbortError");

/** Segments that need no escaping in a URL, and that mean nothing special to a router. */
const plainPath = /^(?:\/[\w.~-]+)+\/?$/;

export function addRoute(scope: PluginScope, given: PluginRoute): void {
  const route = parseFields(routeRules, ["path", "handler"], given, "addRoute: route");
  const { path, methods, permission, handler } = route;
  if (!plainPath.test(path) || cleanPath(path) !== path)
    throw new TypeError(`addRoute: "${path}" must be a plain path such as "/v1/example/", without parameters or wildcards`);
  if (typeof handler !== "function" && !path.endsWith("/"))
    throw new TypeError(`addRoute: the path of a Hono app must end in "/": ${path}`);
  if (methods?.length === 0) throw new TypeError("addRoute: route.methods is empty. Leave it out to accept all methods");
  requireUnusedPath(scope, path);

  scope.internals.extend(httpRoutes, {
    path,
    methods: methods ?? [],
    ...(permission !== undefined && { needs: permission === "none" ? "open" : permission }),
    // The body of any `Response` may be endless.
    streams: () => true,
    handle: (request) => serve(scope, route, request),
  });
}

function parsePermission(given: unknown, name: string): RoutePermission | "none" {
  if (given === "none") return given;
  if (typeof given === "string") throw new TypeError(`${name} must be "none" or { resource, action, name }`);

  const permission = parseFields(permissionRules, ["resource", "action"], given, name);
  const { resource } = permission;
  const hasName = permission.name !== undefined;
  const hasDefaultName = resource === "agent" || resource === "node";
  if (hasName && !isNamedResource(resource)) throw new TypeError(`${name}.name must be left out for the resource "${resource}"`);
  if (!hasName && isNamedResource(resource) && !hasDefaultName) throw new TypeError(`${name}.name is required`);
  return permission;
}

/** A route that replaced a built-in one would also get the requests of the plugins' clients. */
function requireUnusedPath({ internals }: PluginScope, path: string): void {
  const [listRoutes] = internals.extensions(routeTableExtensionPoint);
  const installed = listRoutes?.() ?? [];
  const covering = installed.find((other) => other.path.endsWith("/") && path.startsWith(other.path));
  const taken = covering ?? [...installed, ...internals.extensions(httpRoutes)].find((other) => other.path === path);
  if (taken === undefined) return;
  throw new Error(`addRoute: the route ${taken.path} already serves ${path}. Choose another path, or use addMiddleware`);
}

async function serve(scope: PluginScope, { path, handler }: PluginRoute, arrived: HttpRequest): Promise<Response | HttpReply> {
  const pathBelow = `/${arrived.rest}`;
  // A URL would resolve these segments, and the handler would act on another name than was sent.
  if (cleanPath(pathBelow) !== pathBelow) throw new HttpError(400, 'Bad request: the path has "//", "." or ".."');
  if (!(await scope.waitUntilRunning())) return notRunningResponse(scope.status);

  const isApp = typeof handler !== "function";
  const ended = new AbortController();
  const request = toWebRequest(arrived, isApp ? pathBelow : arrived.path, () => readBody(arrived), ended.signal);
  const json = () => readJson(request).catch((error: unknown) => Promise.reject(scope.status.claim(error)));
  Object.defineProperty(request, "json", { value: json });
  const end = abortWith(anyCancel(arrived.cancel, scope.stopping), { abort: () => ended.abort(endedReason) });
  const context = createRouteContext(scope, arrived, ended.signal);
  const reason = `failed in the route ${path}`;
  try {
    const response = await (isApp ? handler.fetch(request, context) : handler(request, context));
    if (!isResponse(response)) throw new TypeError("the handler must return a Response");
    requireValidResponse(response);
    // Hono catches the errors of its handlers, so the status is their only trace.
    if (isApp && response.status === 500) scope.status.reportError(reason, "its app responded with the status 500");

    const { status, body } = response;
    const headers = [...endToEndHeaders(response), pluginHeader, "true"];
    if (body === null || request.method === "HEAD") {
      end();
      body?.cancel().catch(() => {}); // nobody reads this body
      return { status, headers, body: emptyBytes };
    }

    const { clock } = scope.internals.runtime;
    const onError = (error: unknown) => hasResponse(error) || scope.status.reportError(reason, error);
    return { status, headers, ...(await takeBody(body, { clock, cancel: ended.signal, onEnd: end, onError })) };
  } catch (error) {
    const wasCancelled = ended.signal.aborted;
    end();
    return wasCancelled
      ? new Response("The request was cancelled", { status: 503 })
      : responseForError(scope.status, reason, error);
  }
}

/** A body that is too large or incomplete is the caller's fault, and not the plugin's. */
function readBody(request: HttpRequest): Promise<Uint8Array> {
  return request.body(bodyBytesMax).catch((error: unknown) => {
    throw error instanceof AgentError ? withResponse(error, errorReply(error).status) : error;
  });
}

async function readJson(request: Request): Promise<unknown> {
  const text = await request.text();
  try {
    return JSON.parse(text);
  } catch {
    throw withResponse(new SyntaxError("Bad request: the body is not valid JSON"), 400);
  }
}

function createRouteContext(scope: PluginScope, request: HttpRequest, ended: AbortSignal): RouteContext {
  let caller: Client | undefined;
  return {
    get caller() {
      caller ??= createCallerClient(scope, request, ended);
      return caller;
    },
    subpath: request.rest,
    remoteAddress: unmapIpv4(request.from.host),
  };
}
