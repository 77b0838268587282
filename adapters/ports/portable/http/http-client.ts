import { concat, emptyBytes, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, closedLocallyError, messageOf } from "../../../../core/base/errors/errors.ts";
import { redactUrl } from "../../../../core/base/text/redact-url.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import { ByteReader } from "../../../../core/formats/codec/byte-reader.ts";
import { isRefusal, repeatIfUnprocessed } from "../../../../core/formats/codec/http2-retry.ts";
import type { HttpUrl } from "../../../../core/formats/go/http-url.ts";
import { pauseAwareClock } from "../../../../core/ports/clock.ts";
import type { HttpClient, HttpClientRequest, HttpClientResponse } from "../../../../core/ports/http.ts";
import type { Http2 } from "../../../../core/ports/http2.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { readResponseBody, readResponseHead } from "./http-message.ts";
import { ConnectionPool, type PooledConnection } from "./http-pool.ts";
import { redirectRequestOf } from "./http-redirect.ts";
import {
  connectAlongRoute,
  type DialRoute,
  dialRouteOf,
  type HttpClientDependencies,
  needsAbsoluteFormTarget,
  proxyAuthorization,
} from "./http-route.ts";
import type { Header } from "./http2-exchange.ts";

/** A caller with `receive` expects no body in memory, and so names no limit for a refusal. */
const errorBodyBytesMax = 65_536;
/** A longer body, such as a snapshot, is not copied behind its head. */
const copiedBodyBytesMax = 1_048_576;

/**
 * `HttpClient`: HTTP/1.1 over byte streams, for checks, the command line and discovery. The
 * platforms' own clients are not used, for three reasons. A command that asks an agent one question
 * should not have to load them. Each of them words its errors differently. And the error texts of a
 * check must be Go's. A request with `offersHttp2` uses HTTP/2 if the TLS handshake selects it.
 *
 *   request ──▶ redirects ──▶ one exchange: pooled or new connection ──▶ write ──▶ read head ──▶ read body
 *
 * A deadline or the caller's cancel aborts the connection, which ends the exchange at any point.
 */
export function createHttpClient(dependencies: HttpClientDependencies): HttpClient {
  const pool = new ConnectionPool(dependencies.clock);
  return { request: (request) => follow(dependencies, pool, request) };
}

async function follow(
  dependencies: HttpClientDependencies,
  pool: ConnectionPool,
  request: HttpClientRequest,
): Promise<HttpClientResponse> {
  const cancelSource = new CancelSource();
  const abort = (error: AgentError): void => cancelSource.abort(error);
  const onCancel = (): void => abort(new AgentError("cancelled", { message: "context canceled", cause: request.cancel?.reason }));
  const timer =
    request.timeout === undefined
      ? undefined
      : pauseAwareClock(dependencies.clock).after(request.timeout, () => abort(timedOut()));
  const endsAt = dependencies.clock.monotonic() + (request.timeout ?? Infinity);
  request.cancel?.addEventListener("abort", onCancel);
  if (request.cancel?.aborted === true) onCancel();
  let current = request;
  try {
    for (let redirects = 0; ; redirects++) {
      const response = await exchangeOrRetry(dependencies, pool, current, endsAt, cancelSource);
      const next =
        request.redirectsMax === undefined || request.redirectsMax === 0 ? undefined : redirectRequestOf(current, response);
      if (next === undefined) return response;
      current = next;
      if (redirects >= request.redirectsMax!)
        throw new AgentError("rejected", { message: `stopped after ${request.redirectsMax} redirects` });
    }
  } catch (error) {
    const reason = cancelSource.aborted ? cancelSource.reason : error;
    const code = reason instanceof AgentError ? reason.code : "connection-closed";
    const message = `${verbOf(request.method)} "${redactUrl(current.url)}": ${messageOf(reason)}`;
    throw new AgentError(code, { message, cause: reason });
  } finally {
    timer?.cancel();
    request.cancel?.removeEventListener("abort", onCancel);
  }
}

/** The method as in Go's url.Error: "Get" for GET. */
function verbOf(method: string): string {
  return method.slice(0, 1).toUpperCase() + method.slice(1).toLowerCase();
}

function timedOut(): AgentError {
  return new AgentError("timeout", { message: "context deadline exceeded (Client.Timeout exceeded while awaiting headers)" });
}

/**
 * The server may have closed a kept connection just before the request was written. A request that
 * is safe to repeat is then repeated once, on a new connection.
 */
async function exchangeOrRetry(
  dependencies: HttpClientDependencies,
  pool: ConnectionPool,
  request: HttpClientRequest,
  endsAt: Millis,
  cancel: Cancel,
): Promise<HttpClientResponse> {
  const route = dialRouteOf(request, dependencies.proxies);
  const kept = route.url.secure ? undefined : pool.take(route.key);
  if (kept !== undefined) {
    try {
      return await exchange(pool, request, route, kept, cancel);
    } catch (error) {
      const repeatable = ["GET", "HEAD", "OPTIONS"].includes(request.method) && kept.reader.bytesRead === 0;
      if (!repeatable || cancel.aborted) throw error;
    }
  }

  const connectAndExchange = async (sent: HttpClientRequest): Promise<HttpClientResponse> => {
    const opened = await connectAlongRoute(dependencies, route, sent, endsAt - dependencies.clock.monotonic(), cancel);
    const { http2 } = dependencies;
    if (http2 !== undefined && opened.protocol === "h2") return exchangeOnce(http2, sent, route.url, opened, cancel);
    return exchange(pool, sent, route, { stream: opened, reader: new ByteReader(opened) }, cancel);
  };
  try {
    return await repeatIfUnprocessed(() => connectAndExchange(request));
  } catch (error) {
    if (!isRefusal(error, "http1Required")) throw error;
    // IIS requires HTTP/1.1 for Windows authentication and for optional client certificates.
    return connectAndExchange({ ...request, offersHttp2: false });
  }
}

/** The exchange on a connection of HTTP/2, which is never kept. */
async function exchangeOnce(
  http2: Pick<Http2, "connect">,
  request: HttpClientRequest,
  url: HttpUrl,
  stream: ByteStream,
  cancel: Cancel,
): Promise<HttpClientResponse> {
  const onAbort = (): void => stream.abort(cancel.reason as Error);
  cancel.addEventListener("abort", onAbort);
  try {
    // Only checks offer HTTP/2, so commands need not load it.
    const { exchangeOverHttp2 } = await import("./http2-exchange.ts");
    if (cancel.aborted) throw cancel.reason;

    const response = await exchangeOverHttp2(http2.connect(stream), request, url, requestHeaders(request, url));
    if (cancel.aborted && codeOf(cancel.reason) === "cancelled") throw cancel.reason;
    return response;
  } finally {
    cancel.removeEventListener("abort", onAbort);
    stream.abort(closedLocallyError);
  }
}

async function exchange(
  pool: ConnectionPool,
  request: HttpClientRequest,
  route: DialRoute,
  connection: PooledConnection,
  cancel: Cancel,
): Promise<HttpClientResponse> {
  const { stream, reader } = connection;
  const onAbort = (): void => stream.abort(cancel.reason as Error);
  cancel.addEventListener("abort", onAbort);
  try {
    if (cancel.aborted) throw cancel.reason;
    const head = requestHead(request, route);
    const { body: content = emptyBytes } = request;
    const pieces = content.length > copiedBodyBytesMax ? [utf8(head), content] : [concat([utf8(head), content])];
    // A server may answer and close before it has read everything. Then its answer counts, and the
    // error of this write does not.
    for (const piece of pieces) stream.write(piece);
    const responseHead = await readResponseHead(reader).catch((error: unknown) => {
      throw reader.bytesRead === 0 && messageOf(error) === "unexpected EOF"
        ? new AgentError("connection-closed", { message: "EOF" })
        : error;
    });
    const isStreamed = responseHead.status < 300;
    const body = await readResponseBody(reader, responseHead, {
      toHead: request.method === "HEAD",
      bytesMax: request.responseBytesMax ?? (isStreamed || request.receive === undefined ? Infinity : errorBodyBytesMax),
      mayBreakOff: request.bodyMayBreakOff === true,
      receive: isStreamed ? request.receive : undefined,
      receiveHead: isStreamed ? request.receiveHead : undefined,
    });
    if (cancel.aborted && codeOf(cancel.reason) === "cancelled") throw cancel.reason;
    const keeps =
      responseHead.keeps &&
      body.complete &&
      reader.isDrained &&
      request.closeAfter !== true &&
      !route.url.secure &&
      !cancel.aborted;
    if (keeps) pool.keep(route.key, connection);
    else stream.abort(closedLocallyError);
    const { status, statusText, headers } = responseHead;
    return { status, statusText, headers, body: body.content, truncated: body.truncated };
  } catch (error) {
    stream.abort(error instanceof Error ? error : new Error(messageOf(error)));
    throw error;
  } finally {
    cancel.removeEventListener("abort", onAbort);
  }
}

function codeOf(error: unknown): string | undefined {
  return error instanceof AgentError ? error.code : undefined;
}

function requestHead(request: HttpClientRequest, route: DialRoute): string {
  const { url, proxy } = route;
  const whole = needsAbsoluteFormTarget(route);
  let head = `${request.method} ${whole ? `http://${url.authority}` : ""}${url.target} HTTP/1.1\r\n`;
  if (whole) head += proxyAuthorization(proxy);
  for (const [name, value] of requestHeaders(request, url)) head += `${name}: ${value}\r\n`;
  return `${head}${request.closeAfter === true ? "Connection: close\r\n" : ""}\r\n`;
}

/** Throws `bad-request` for an invalid method or header. */
function requestHeaders(request: HttpClientRequest, url: HttpUrl): readonly Header[] {
  const given = Object.entries(request.headers ?? {}).flatMap(([name, values]) =>
    (typeof values === "string" ? [values] : values).map((value) => [name, value] as const),
  );
  const has = (name: string): boolean => given.some(([other]) => other.toLowerCase() === name);
  if (!/^[A-Za-z]{1,32}$/.test(request.method))
    throw new AgentError("bad-request", { message: `net/http: invalid method ${JSON.stringify(request.method)}` });

  const headers: Header[] = [];
  if (!has("host")) headers.push(["Host", url.authority]);
  if (!has("user-agent")) headers.push(["User-Agent", "Go-http-client/1.1"]);
  if (url.credentials !== undefined && !has("authorization"))
    headers.push(["Authorization", `Basic ${utf8(url.credentials).toBase64()}`]);
  for (const [name, value] of given) {
    if (!/^[-!#$%&'*+.^_`|~0-9A-Za-z]+$/.test(name))
      throw new AgentError("bad-request", { message: `net/http: invalid header field name ${JSON.stringify(name)}` });
    // The message leaves out the value, which may be a token.
    if (/[\x00-\x08\x0a-\x1f\x7f]/.test(value))
      throw new AgentError("bad-request", { message: `net/http: invalid header field value for "${name}"` });
    if (/^(content-length|transfer-encoding|connection)$/i.test(name)) continue;
    headers.push([name, value]);
  }
  if (request.body !== undefined || ["PUT", "POST", "PATCH"].includes(request.method))
    headers.push(["Content-Length", `${request.body?.length ?? 0}`]);
  return headers;
}
