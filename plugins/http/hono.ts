/** Runs the Hono apps and the Hono middleware of plugins. */
import { Hono, type MiddlewareHandler } from "hono";
import { escapePath } from "../../core/go/url.ts";
import type { ExtensionPoint } from "../../core/plugin/plugin.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import type { ApiContext } from "./context.ts";
import { fromResponse, toResponse } from "./fetch-request.ts";
import { acceptsGzip, gzip } from "./gzip.ts";
import { logError } from "./log.ts";
import { errorReply, textReply } from "./reply.ts";
import { tooLarge } from "./request.ts";
import type { HttpReply, Route } from "./route.ts";
import { cleanPath } from "./target.ts";

/** The largest body that a Hono app or middleware can read. */
const bodyBytesMax = 1 << 20;

/**
 * Makes a route for `httpRoutes` that passes all requests below `path` to a Hono app. The app sees
 * the rest of the path, as with Hono's `mount`. `path` must end in "/".
 */
export function honoRoute(
  path: string,
  app: { fetch(request: Request): Response | Promise<Response> },
  options: Pick<Route, "needs" | "streams"> = {},
): Route {
  if (!path.endsWith("/")) throw new Error(`The path of a Hono app must end in "/": ${path}`);
  return {
    ...options,
    path,
    methods: [],
    handle(request) {
      const rest = `/${request.rest}`;
      // A URL would resolve these segments, and the app would act on another name than was sent.
      if (cleanPath(rest) !== rest) return textReply(400, 'Bad request: the path has "//", "." or ".."');
      return app.fetch(toRequest(request, rest, () => request.body(bodyBytesMax)));
    },
  };
}

/**
 * Hono middleware around every request from a socket or from `agent.fetch`, in the order of
 * registration. It runs before the ACLs are checked. `path` is a pattern of Hono, by default "*".
 */
export const httpMiddleware: ExtensionPoint<{ readonly path?: string; readonly handler: MiddlewareHandler }> = {
  name: "http.middleware",
  check({ handler }) {
    if (typeof handler !== "function") throw new Error("HTTP middleware is an object such as { path, handler }");
  },
};

interface Api {
  handle(request: DirectRequest): HttpReply | Promise<HttpReply>;
  pathOf(request: DirectRequest): string;
}

interface Exchange {
  readonly request: DirectRequest;
  readonly path: string;
  /** Set once middleware has begun to read the body. */
  body?: Promise<Bytes>;
  streams?: boolean;
  /** Hono drops the body of a reply to HEAD, but the client is told its length. */
  response?: Response;
}

/** Returns `api.handle` inside the middleware. The function never rejects. */
export function withMiddleware(
  context: ApiContext,
  api: Api,
  middleware: readonly { readonly path?: string; readonly handler: MiddlewareHandler }[],
): (request: DirectRequest) => Promise<HttpReply> {
  // Middleware must match the path that the API routes by, or another spelling would get past it.
  const hono = new Hono<{ Bindings: Exchange }>({ getPath: (_, options) => options?.env?.path ?? "/" });
  hono.use(async (c, next) => {
    await next();
    c.env.response = c.res;
  });
  for (const { path = "*", handler } of middleware) hono.use(path, handler);
  hono.all("*", async (c) => {
    const reply = await api.handle(afterMiddleware(c.env, c.req.raw.headers));
    c.env.streams = reply.stream !== undefined;
    return toResponse("GET", reply);
  });
  hono.onError((error, c) => {
    if ("getResponse" in error) return error.getResponse();
    logError(context, c.env.request, error);
    return toResponse("GET", errorReply(error));
  });
  return async (request) => {
    const exchange: Exchange = { request, path: api.pathOf(request) };
    try {
      const read = () => (exchange.body ??= request.body(bodyBytesMax));
      const response = await hono.fetch(toRequest(request, exchange.path, read), exchange);
      const reply = await fromResponse(exchange.response ?? response, exchange.streams === true);
      if (reply.body.length === 0 || !acceptsGzip(request.header("accept-encoding"))) return reply;
      const body = await gzip(reply.body, context.compression);
      return { status: reply.status, headers: [...reply.headers, "Content-Encoding", "gzip"], body };
    } catch (error) {
      logError(context, request, error);
      return errorReply(error);
    }
  };
}

/** The API sees the headers as middleware has left them, and answers without compression. */
function afterMiddleware(exchange: Exchange, headers: Headers): DirectRequest {
  const { request } = exchange;
  return {
    method: request.method,
    target: request.target,
    from: request.from,
    cancel: request.cancel,
    header: (name) => (name === "accept-encoding" ? undefined : (headers.get(name) ?? undefined)),
    headers: () => headers,
    async body(bytesMax) {
      const body = await (exchange.body ?? request.body(bytesMax));
      if (body.length > bytesMax) throw tooLarge(body.length, bytesMax);
      return body;
    },
  };
}

/** `read` is called only if the body is used. */
function toRequest(request: DirectRequest, path: string, read: () => Promise<Bytes>): Request {
  const { method, target, cancel } = request;
  const query = target.includes("?") ? target.slice(target.indexOf("?")).replaceAll("#", "%23") : "";
  const host = request.header("host") ?? "";
  const origin = /^[\w.:[\]-]+$/.test(host) && URL.canParse(`http://${host}`) ? `http://${host}` : "http://localhost";
  const aborter = new AbortController();
  if (cancel.aborted) aborter.abort();
  else cancel.addEventListener("abort", () => aborter.abort());
  const source: UnderlyingDefaultSource<Bytes> = {
    async pull(controller) {
      controller.enqueue(await read());
      controller.close();
    },
  };
  const body = method === "GET" || method === "HEAD" ? null : new ReadableStream(source, { highWaterMark: 0 });
  const init = { method, headers: [...request.headers()], body, duplex: "half", signal: aborter.signal };
  return new Request(origin + escapePath(path) + query, init);
}
