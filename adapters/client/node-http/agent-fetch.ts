/** Requests to agents. They take a proxy exactly where those of Consul's own client would. */
import { proxyFromEnvironment } from "../../../core/go/http-proxy.ts";
import type { Address, ByteStream } from "../../../core/ports/mod.ts";
import { CancelSource } from "../../../core/time/cancel-source.ts";
import { toBase64, utf8 } from "../../../core/types/bytes.ts";
import { grantedEnvironment } from "../../node-api/permissions.ts";
import { connectAlongRoute, dialRouteOf, needsAbsoluteFormTarget } from "../../shared/http-route.ts";
import { AttemptError } from "../fetch/sending.ts";
import { abortable } from "../waiting.ts";
import { clock, type Route, tls } from "./dial.ts";
import { Pool } from "./pool.ts";

/** As in Go. The client's `timeout` usually comes first. */
const connectTimeout = 30_000;
/** All clients share it, because an agent limits the connections from one address. */
const pool = new Pool();

/** With their watches, four processes stay below the 200 connections that an agent accepts. */
const requestsMax = 16;
/** Blocking queries would hold their place. Heartbeats and a shutdown must not wait. */
const unqueued = /[?&](index|release)=|\/v1\/(session\/(renew|destroy)|agent\/(checks|check\/update|service\/deregister))/;
/** By agent, in order. The first `requestsMax` run, and `timeout` bounds the wait of the rest. */
const queues = new Map<string, Set<() => void>>();

/** The default of the option `fetch`. */
export async function fetchFromAgent(href: string, init: RequestInit): Promise<Response> {
  if (unqueued.test(href)) return send(href, init);
  const { origin } = new URL(href);
  const queue = queues.get(origin) ?? new Set();
  queues.set(origin, queue);
  let start!: () => void;
  const started = new Promise<void>((resolve) => (start = resolve));
  try {
    if (queue.add(start).size > requestsMax) await abortable(started, init.signal!);
    return await send(href, init);
  } finally {
    queue.delete(start);
    if (queue.size === 0) queues.delete(origin);
    let place = 0;
    for (const wake of queue) {
      wake();
      if (++place === requestsMax) break;
    }
  }
}

async function send(href: string, init: RequestInit): Promise<Response> {
  const proxies = proxyFromEnvironment(grantedEnvironment());
  const { origin, host: authority, pathname, search } = new URL(href);
  const way = dialRouteOf({ method: "GET", url: origin }, proxies);
  const isForProxy = needsAbsoluteFormTarget(way);
  const credentials = isForProxy && way.proxy?.credentials;
  const handshake = (plain: ByteStream) =>
    connectAlongRoute({ clock, tls, proxies, connect: async () => plain }, way, undefined, connectTimeout, new CancelSource());
  const route: Route = {
    key: `${origin} ${way.key}`,
    name: way.url.host,
    address: way.to as Address,
    origin,
    authority,
    headers: { "accept-encoding": "gzip", ...(credentials && { "proxy-authorization": `Basic ${toBase64(utf8(credentials))}` }) },
    protocol: "http/1.1",
    connectTimeout,
    handshake: way.proxy || way.url.secure ? handshake : undefined,
  };
  return pool.send(route, isForProxy ? href : pathname + search, init, 0).catch((error: unknown) => {
    throw error instanceof AttemptError ? error.cause : error;
  });
}
