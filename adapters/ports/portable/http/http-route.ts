import { utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import { ByteReader } from "../../../../core/formats/codec/byte-reader.ts";
import type { HttpProxy, ProxySelector } from "../../../../core/formats/go/http-proxy.ts";
import { type HttpUrl, parseHttpUrl } from "../../../../core/formats/go/http-url.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { HttpClientRequest } from "../../../../core/ports/http.ts";
import type { Http2 } from "../../../../core/ports/http2.ts";
import { type Address, formatAddress } from "../../../../core/ports/net.ts";
import type { ByteStream, SecureStream, Tls } from "../../../../core/ports/streams.ts";
import { readResponseHead } from "./http-message.ts";
import { socksConnect } from "./socks.ts";

/** The parts of the platform that the client needs. */
export interface HttpClientDependencies {
  readonly clock: Clock;
  readonly tls: Pick<Tls, "wrap">;
  /** Without it, no request offers HTTP/2. */
  readonly http2?: Pick<Http2, "connect">;
  readonly proxies: ProxySelector;
  /**
   * Like `Streams.connect`, and also to a Unix socket. The caller cancels after its timeout, which
   * the addresses of a name share.
   */
  connect(
    to: Address | { readonly path: string },
    options: {
      readonly timeout: Millis;
      readonly waitMax: Millis;
      readonly cancel: Cancel;
      readonly onResourceWait?: (() => void) | undefined;
    },
  ): Promise<ByteStream>;
}

/** How a request reaches its server. */
export interface DialRoute {
  readonly url: HttpUrl;
  readonly to: Address | { readonly path: string };
  readonly proxy: HttpProxy | undefined;
  /** Connections with the same key lead to the same place. */
  readonly key: string;
}

/** As Go's cleanhttp, which Consul uses everywhere. */
const dialTimeout: Millis = 30_000;

export function dialRouteOf(request: HttpClientRequest, proxies: ProxySelector): DialRoute {
  const url = parseHttpUrl(request.url);
  const { socketPath } = request;
  const proxy = socketPath === undefined && request.withoutProxy !== true ? proxies(url) : undefined;
  if (socketPath !== undefined) return { url, to: { path: socketPath }, proxy, key: socketPath };
  const to = { host: url.host, port: url.port };
  // All requests for plain HTTP may share the connections to a proxy.
  return proxy === undefined
    ? { url, to, proxy, key: formatAddress(to) }
    : { url, to: { host: proxy.host, port: proxy.port }, proxy, key: `by ${formatAddress(proxy)}` };
}

/** Whether the request names its whole URL, because a proxy has to read it. */
export function needsAbsoluteFormTarget({ url, proxy }: DialRoute): boolean {
  return proxy !== undefined && proxy.kind !== "socks5" && !url.secure;
}

export function proxyAuthorization(proxy: HttpProxy | undefined): string {
  return proxy?.credentials === undefined ? "" : `Proxy-Authorization: Basic ${utf8(proxy.credentials).toBase64()}\r\n`;
}

/**
 * Connects to the server, through a proxy if there is one, and starts TLS if the URL asks for it.
 */
export async function connectAlongRoute(
  dependencies: HttpClientDependencies,
  route: DialRoute,
  { tls, offersHttp2, onResourceWait }: Pick<HttpClientRequest, "tls" | "offersHttp2" | "onResourceWait">,
  waitMax: Millis,
  cancel: Cancel,
): Promise<SecureStream> {
  if (cancel.aborted) throw cancel.reason;
  const { url, proxy } = route;
  const connecting = dependencies.connect(route.to, { timeout: dialTimeout, waitMax, cancel, onResourceWait });
  let stream = proxy === undefined ? await connecting : await connecting.catch(proxyFailed);
  const onAbort = (): void => stream.abort(cancel.reason as Error);
  cancel.addEventListener("abort", onAbort);
  try {
    if (proxy?.kind === "https")
      stream = await dependencies.tls.wrap(stream, "client", { serverName: proxy.host, verifyPeer: true });
    if (proxy?.kind === "socks5") await socksConnect(stream, url, proxy.credentials);
    else if (proxy !== undefined && url.secure) await requestTunnel(stream, url, proxy);
    if (!url.secure) return stream;
    const { skipVerify, ...options } = tls ?? {};
    const alpn = offersHttp2 === true && dependencies.http2 !== undefined ? { protocols: ["h2", "http/1.1"] } : {};
    return await dependencies.tls.wrap(stream, "client", {
      serverName: url.host,
      ...options,
      ...alpn,
      verifyPeer: skipVerify !== true,
    });
  } catch (error) {
    stream.abort(error instanceof Error ? error : new Error(messageOf(error)));
    throw error;
  } finally {
    cancel.removeEventListener("abort", onAbort);
  }
}

function proxyFailed(error: unknown): never {
  const code = error instanceof AgentError ? error.code : "connection-refused";
  throw new AgentError(code, { message: `proxyconnect tcp: ${messageOf(error)}`, cause: error });
}

async function requestTunnel(stream: ByteStream, url: HttpUrl, proxy: HttpProxy): Promise<void> {
  const to = formatAddress(url);
  stream.write(
    utf8(`CONNECT ${to} HTTP/1.1\r\nHost: ${to}\r\nUser-Agent: Go-http-client/1.1\r\n${proxyAuthorization(proxy)}\r\n`),
  );
  const { status, statusText } = await readResponseHead(new ByteReader(stream));
  if (status === 200) return;
  const message = `The proxy ${formatAddress(proxy)} refuses a connection to ${to}: ${status} ${statusText}`;
  throw new AgentError("connection-refused", { message });
}
