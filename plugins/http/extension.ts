/**
 * `proconsul/http`: how a plugin adds a route to the HTTP API.
 *
 * ```ts
 * context.extend(httpRoutes, {
 *   path: "/v1/hello/",
 *   methods: ["GET"],
 *   handle: (request) => Response.json({ hello: request.rest }),
 * });
 * ```
 */

// Routes and middleware.

export { type HttpMiddleware, honoRoute, httpMiddleware } from "./hono.ts";
export { type HttpReply, type HttpRequest, httpRoutes, type Route } from "./route.ts";

// Requests and replies, with Consul's parameters and headers.

export { isPretty, parseWriteOptions } from "./query.ts";
export { jsonReply } from "./reply.ts";
export { serveQuery } from "./serve-query.ts";
export { readToken } from "./token.ts";
