/** Requests, replies and routes, and the extension points of the HTTP plugin. */

import type { AuditDetails } from "../../core/base/audit-details.ts";
import type { Bytes } from "../../core/base/bytes.ts";
import type { Cancel } from "../../core/base/types/cancel.ts";
import type { GoType } from "../../core/formats/go/json-decode.ts";
import type { ExtensionPoint } from "../../core/interfaces/plugin/plugin.ts";
import type { DirectRequest, DirectResponse } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import type { Permission } from "../../core/state/acl/authorizer.ts";
import type { QueryValues } from "./query-string.ts";

export type Method = "GET" | "PUT" | "POST" | "DELETE" | "PATCH";

/** A request, from a socket or from inside the process. */
export interface HttpRequest {
  /** The HTTP method, such as "GET" or "PUT". */
  readonly method: string;
  /** Percent-decoded once, and otherwise as it was sent. */
  readonly path: string;
  /**
   * The part of the path after that of the route. "" for an exact route. It may be any text, also
   * "../a", so check it before it becomes part of a file's name or of a URL.
   */
  readonly rest: string;
  /** The path and the query as the client sent them. */
  readonly target: string;
  /** The scheme and host, such as "https://example.com:8501". The client has chosen the host. */
  origin(): string;
  /** The parameters of the query string, percent-decoded. */
  readonly query: QueryValues;
  /** `name` must be in lower case. */
  header(name: string): string | undefined;
  /** All headers, with their names in lower case. */
  headers(): Iterable<[name: string, value: string]>;
  /** The peer's address. A request from inside the process has 127.0.0.1 and port 0. */
  readonly from: Address;
  /**
   * Reads the whole body. Rejects with `too-large` if it is longer than `bytesMax`, and with
   * `connection-closed` if the client disconnects.
   */
  body(bytesMax: number): Promise<Bytes>;
  /** @unstable Like `body`, but in pieces. The client must wait while none is taken. */
  bodyPieces(bytesMax: number): AsyncIterable<Bytes>;
  /** Aborted when the client disconnects. */
  readonly cancel: Cancel;
  /**
   * @unstable Set for a write while auditing is on. A route adds the targets that its path does not
   * name, unless it passes `parseWriteOptions(request)` to the store.
   */
  readonly audit?: AuditDetails | undefined;
}

/** A reply that costs less than a `Response` object. The agent's own routes use it. */
export interface HttpReply {
  /** The HTTP status code, such as 200. */
  readonly status: number;
  /** Names and values in turn, without Content-Length. */
  readonly headers: readonly string[];
  /** The complete, encoded body. Ignored if `stream` is set. */
  readonly body: Bytes;
  /**
   * Replaces the body. The stream ends by itself, or when the client disconnects. Only routes with
   * `streams` may use it.
   */
  readonly stream?: ReadableStream<Uint8Array>;
  /** @unstable The stream is only a large body. Such a reply needs no `streams`. */
  readonly isFinite?: true;
}

/**
 * The permissions that a route needs while ACLs are on. A permission is demanded before the route
 * runs, and for as long as it streams. For "agent" and "node", its name defaults to that of this
 * agent.
 */
export type RoutePermissions =
  | "open" //     nothing: the token is not looked at
  | "store" //    the route passes `readToken(request)` to the store, which decides
  | "inside" //   the route checks the token with `agent.acl`, or passes it to an API that does
  | Permission;

/**
 * The path "/v1/example" matches only itself. "/v1/example/" matches everything below it, and
 * a read of "/v1/example" is redirected to it. An exact route has priority over a prefix, and a
 * long prefix over a short one.
 */
export interface Route {
  /** Begins with a slash. With a slash at its end, it matches all paths below it. */
  readonly path: string;
  /**
   * Other methods get 405 with `Allow`, and OPTIONS is answered automatically. If the list is
   * empty, `handle` gets all methods.
   */
  readonly methods: readonly Method[];
  /** By default a page is open, a GET needs agent:read, and other methods need agent:write. */
  readonly needs?: RoutePermissions;
  /** @unstable The type as which `handle` decodes a JSON body, for /v1/openapi.json. */
  readonly body?: GoType | undefined;
  /**
   * Replies of kind "api", the default, are compressed if the client accepts that, and
   * `block_endpoints` and `allow_write_http_from` apply. Replies of kind "page" only get the
   * `response_headers`.
   */
  readonly kind?: "api" | "page";
  /**
   * Returns true if the reply to this request is a stream. Streams are never compressed. By
   * default, no reply is a stream.
   */
  readonly streams?: (method: string, rawQuery: string, accept: string | undefined) => boolean;
  /**
   * A thrown AgentError becomes the status of its code, with its message as the body. The body of a
   * `Response` must not be compressed, and `fetch` returns it that way.
   */
  handle(request: HttpRequest): HttpReply | Response | Promise<HttpReply | Response>;
}

/** The extension point for routes. Use it during `setup`. */
export const httpRoutes: ExtensionPoint<Route> = {
  name: "http.routes",
  check(route) {
    if (!route.path.startsWith("/")) throw new Error(`An HTTP route's path must start with "/": ${route.path}`);
    if (/[:*{}?#]/.test(route.path)) throw new Error(`An HTTP route's path must be plain text without parameters: ${route.path}`);
    if (!Array.isArray(route.methods) || typeof route.handle !== "function")
      throw new Error(`An HTTP route needs a list of methods and a function handle: ${route.path}`);
    if (typeof route.needs === "string" && !["open", "store", "inside"].includes(route.needs))
      throw new Error(`An HTTP route's needs is "open", "store", "inside" or { resource, action }: ${route.path}`);
  },
};

/**
 * The HTTP plugin extends this point with a function that lists its own routes, and then those of
 * `httpRoutes`. If several have the same path, the last one is served.
 */
export const routeTableExtensionPoint: ExtensionPoint<() => readonly Route[]> = { name: "http.route-table" };

/**
 * The HTTP API inside the process. It gives the same replies as over a socket, and compresses them
 * only if the request asks for that.
 */
export interface InProcessHttpApi {
  /**
   * Rejects with `closed` before the HTTP plugin has started, and with `not-supported` if the route
   * streams its reply.
   */
  send(request: DirectRequest): Promise<DirectResponse>;
  /** Like `send`, for the typed client. It also runs middleware, and its reply may stream. */
  call(request: ClientCall): Promise<HttpReply>;
}

/** A request of a typed client inside the process. */
export interface ClientCall {
  readonly method: string;
  readonly url: Pick<URL, "origin" | "pathname" | "search">;
  /** If it is empty, the agent's default token applies. */
  readonly token: string;
  readonly body: Bytes;
  readonly cancel: Cancel;
  /**
   * The HTTP client on whose behalf the request is made. `allow_write_http_from` does not apply to
   * {@link inProcessAddress}.
   */
  readonly from: Address;
}

/** The origin of the agent's own requests. It is compared by identity, so nobody can forge it. */
export const inProcessAddress: Address = { host: "127.0.0.1", port: 0 };

const pluginsByAddress = new WeakMap<Address, string>();

/** Like {@link inProcessAddress}, but the log shows the name of the plugin. */
export function addressOfPlugin(name: string): Address {
  const address = { ...inProcessAddress };
  pluginsByAddress.set(address, name);
  return address;
}

/** The name of the plugin whose client has sent a request, if any has. */
export function pluginAt(from: Address): string | undefined {
  return pluginsByAddress.get(from);
}

export function isInProcess(from: Address): boolean {
  return from === inProcessAddress || pluginsByAddress.has(from);
}

/** The caller's IP address. Undefined for a Unix socket, and for the agent's own requests. */
export function callerIpOf({ from }: { readonly from: Address }): string | undefined {
  return isInProcess(from) || from.host === "" ? undefined : from.host;
}

/**
 * The HTTP plugin extends this point during its `setup`. So plugins that come `after` it can use
 * the API.
 */
export const inProcessHttpApiPoint: ExtensionPoint<InProcessHttpApi> = { name: "http.inner-api" };
