/** Requests to agents. They take a proxy exactly where those of Consul's own client would. */

import { utf8 } from "../../../core/base/bytes.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { ProxySelector } from "../../../core/formats/go/http-proxy.ts";
import type { HttpClientRequest } from "../../../core/ports/http.ts";
import type { ByteStream } from "../../../core/ports/mod.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { goErrorText } from "../../ports/node-api/system/go-errors.ts";
import { connectAlongRoute, dialRouteOf, needsAbsoluteFormTarget } from "../../ports/portable/http/http-route.ts";
import type { AgentResponse, Channel } from "../channel.ts";
import { ConsulError, requestError } from "../errors.ts";
import { AttemptError } from "../fetch/sending.ts";
import { singleton } from "../singleton.ts";
import { abortable } from "../waiting.ts";
import { clock, type Route, tls } from "./dial.ts";
import { Pool } from "./pool.ts";
import { encodeRequest } from "./request.ts";
import { toAgentResponse } from "./response.ts";

/** As in Go. The client's `timeout` usually comes first. */
const connectTimeout = 30_000;
/** All clients share it, because an agent limits the connections from one address. */
const pool = new Pool();

/** A blocking query would keep its place in a queue for long. Watches and locks limit their own. */
const blockingPattern = /[?&]index=/;
/**
 * Each of these has a queue of its own, so that it never waits behind a burst of other requests:
 * the renewal of a session, a heartbeat, the requests of a shutdown, and the transactions with
 * which locks are taken, checked and released.
 */
const urgentPatterns = [
  /\/v1\/session\/renew/,
  /\/v1\/agent\/(checks|check\/update)/,
  /\/v1\/(session\/destroy|agent\/service\/deregister)/,
  /\/v1\/txn/,
];
/** An agent accepts 200 connections from all processes of a machine. */
const requestsMax = 16;
/**
 * The requests of each kind to each agent, in order. The first `requestsMax` run. The client's
 * `timeout` bounds the wait of the others.
 */
const queues = singleton("queues", new Map<string, Set<() => void>>());

const tlsHints: readonly (readonly [RegExp, string])[] = [
  [/x509: .*unknown authority/, "Set CONSUL_CACERT to the file of the agent's CA"],
  [/does not match certificate's altnames/, "Set CONSUL_TLS_SERVER_NAME to a name in the agent's certificate"],
  [/x509: /, "Check the agent's certificate"],
  [
    /remote error: tls: .*(certificate|unknown ca|handshake failure)/,
    "Set CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY to a certificate that the agent accepts",
  ],
];

interface AgentAccess {
  readonly proxies: ProxySelector;
  /** By the origin that stands for the socket. */
  readonly socketPaths: ReadonlyMap<string, string>;
  readonly headers: Readonly<Record<string, string>>;
  /** Only clients with the same key share their connections of TLS. */
  readonly tlsKey: string;
  readTls(): Promise<HttpClientRequest["tls"]>;
}

type AgentRoute = Route & { readonly isForProxy: boolean };

export function createAgentChannel(access: AgentAccess): Channel {
  /** One for each address of the client. */
  const routes = new Map<string, AgentRoute>();
  return async ({ method, url: { href, origin, pathname, search }, token, body, cancel }) => {
    const route = routes.get(origin) ?? routeTo(origin, access);
    routes.set(origin, route);

    async function send(): Promise<AgentResponse> {
      const request = await encodeRequest(route, route.isForProxy ? href : pathname + search, { method, body });
      if (token) request.headers["x-consul-token"] = token;
      return pool.request({ ...request, signal: cancel }, 0, toAgentResponse);
    }

    try {
      if (blockingPattern.test(search)) return await send();
      const kind = urgentPatterns.findIndex((pattern) => pattern.test(href));
      return await enqueue(`${kind} ${route.socketPath ?? origin}`, send, cancel);
    } catch (error) {
      throw withTlsHint(error instanceof AttemptError ? error.cause : error, route);
    }
  };
}

function withTlsHint(cause: unknown, { socketPath, origin }: Route): unknown {
  if (cause instanceof ConsulError) return cause;

  const reason = goErrorText(cause);
  const match = tlsHints.find(([pattern]) => pattern.test(reason));
  if (!match) return cause;

  const [, hint] = match;
  return requestError("unavailable", `TLS with ${socketPath ?? origin} failed (${reason}). ${hint}`, { cause });
}

async function enqueue(name: string, send: () => Promise<AgentResponse>, signal: Cancel): Promise<AgentResponse> {
  const queue = queues.get(name) ?? new Set();
  queues.set(name, queue);
  let start!: () => void;
  const started = new Promise<void>((resolve) => {
    start = resolve;
  });
  queue.add(start);

  try {
    if (queue.size > requestsMax) await abortable(started, signal);
    return await send();
  } finally {
    queue.delete(start);
    if (queue.size === 0) queues.delete(name);
    startFirstRequests(queue);
  }
}

/** Starting a request that already runs has no effect. */
function startFirstRequests(queue: ReadonlySet<() => void>): void {
  let started = 0;
  for (const start of queue) {
    start();
    started++;
    if (started === requestsMax) break;
  }
}

function routeTo(origin: string, { proxies, socketPaths, headers, tlsKey, readTls }: AgentAccess): AgentRoute {
  const socketPath = socketPaths.get(origin);
  const url = new URL(origin);
  if (socketPath) url.host = "localhost";
  const way = dialRouteOf({ method: "GET", url: url.origin, ...(socketPath && { socketPath }) }, proxies);
  const { host, port } = way.proxy ?? way.url;
  const isForProxy = needsAbsoluteFormTarget(way);
  const credentials = isForProxy && way.proxy?.credentials;

  const handshake = async (plain: ByteStream) => {
    const settings = way.url.secure ? await readTls() : undefined;
    return connectAlongRoute(
      { clock, tls, proxies, connect: async () => plain },
      way,
      settings === undefined ? {} : { tls: settings },
      connectTimeout,
      new CancelSource(),
    );
  };

  return {
    key: `${origin} ${way.key} ${tlsKey}`,
    name: way.url.host,
    address: { host, port },
    socketPath,
    origin,
    authority: url.host,
    // It asks for no compression, because zlib waits for the thread pool, which may be busy.
    headers: {
      ...headers,
      ...(credentials && { "proxy-authorization": `Basic ${utf8(credentials).toBase64()}` }),
    },
    protocol: "http/1.1",
    connectTimeout,
    handshake: way.proxy || way.url.secure ? handshake : undefined,
    isForProxy,
  };
}
