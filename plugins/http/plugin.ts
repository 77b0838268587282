/**
 * Consul's HTTP API.
 *
 *   listener ─► app.ts ─► target.ts, Hono's router ─► routes/* ─► core's AgentApi
 *               query*.ts, bodies.ts and json-decode.ts in, shapes.ts and json-write.ts out
 *
 * Routes only translate. They turn parameters and bodies into commands and queries, and records
 * into JSON. The core decides what is allowed and what it means. Reads are shared (shared.ts): all
 * clients that ask the same question between two changes get the same bytes, which are made once.
 * Statuses and fields are those of Consul 1.21 (tests/recordings), and most texts those of 1.8.7
 * (tests/cases/http). origin.ts keeps foreign web pages away.
 *
 * Limits: bodies (`jsonBodyBytesMax`, `kv_max_value_size`, `txn_max_req_len`), headers
 * (`max_header_bytes`), connections per client (`http_max_conns_per_client`) and remembered targets
 * (`hotTargetsMax`). Waiting requests are charged to their connections, or counted by
 * in-process-limit.ts. The core limits encoded responses.
 */

import { type Bytes, emptyBytes } from "../../core/base/bytes.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { type AgentConfig, clientConnectionLimit, type ListenAddress } from "../../core/config/config.ts";
import { type InternalContext, type InternalPlugin, type Lifecycle, repairApi } from "../../core/interfaces/plugin/plugin.ts";
import type { DirectRequest, DirectResponse, HttpListener, HttpServeOptions, HttpServer } from "../../core/ports/http.ts";
import { RefusalLog } from "../../core/scheduling/limits/refusal-log.ts";
import { CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { listenOnIpv6Loopback } from "../shared/ipv6-loopback.ts";
import { verifyConnection } from "./access.ts";
import { HttpApp } from "./app.ts";
import { toDirectRequest } from "./client-call.ts";
import { type ApiContext, apiContext } from "./context.ts";
import { httpMiddleware, withMiddleware } from "./hono.ts";
import { InProcessLimit } from "./in-process-limit.ts";
import { redactUrlTokens } from "./log.ts";
import { checkRequestOrigin } from "./origin.ts";
import { httpRoutes, inProcessHttpApiPoint, type Route, routeTableExtensionPoint } from "./route.ts";
import { apiRoutes } from "./routes/all.ts";
import { missingPluginRoutes } from "./routes/unsupported.ts";

/** For the request line and the headers together. Go's server has the same default. */
const headerBytesDefault = 1024 * 1024;
/** Go's server allows the size of its buffer beyond the limit. */
const headerBufferBytes = 4096;

export const httpPlugin: InternalPlugin = {
  kind: "internal",
  name: "http",
  needs: ["httpServer"],
  setup: (context) => new HttpService(context),
};

interface RunningApi {
  readonly app: HttpApp;
  /** `app.handle` inside the limit and the middleware of the typed clients. */
  readonly handleCall: HttpApp["handle"];
}

class HttpService implements Lifecycle {
  readonly #context: InternalContext<undefined>;
  readonly #listeners: HttpListener[] = [];
  readonly #closing = new CancelSource();
  readonly #inProcessLimit: InProcessLimit;
  #api: RunningApi | undefined;

  constructor(context: InternalContext<undefined>) {
    this.#context = context;
    this.#inProcessLimit = new InProcessLimit(new RefusalLog(context.runtime.clock, context.logger, context.agent.warnings));
    context.extend(inProcessHttpApiPoint, {
      send: (request) => this.#send(request),
      call: async (call) => this.#running().handleCall(toDirectRequest(call, this.#closing)),
    });
    context.extend(routeTableExtensionPoint, () => [...apiRoutes(apiContext(context)), ...context.extensions(httpRoutes)]);
  }

  async start(): Promise<void> {
    const { agent, announce, logger } = this.#context;
    const api = { ...apiContext(this.#context), closing: this.#closing, repairs: this.#context.extensions(repairApi)[0] };
    const app = createApp(api, this.#context.extensions(httpRoutes));
    const middleware = this.#context.extensions(httpMiddleware);
    const handle = withMiddleware(api, app, middleware);
    const inProcessMiddleware = middleware.filter(({ appliesInProcess }) => appliesInProcess);
    this.#api = { app, handleCall: this.#inProcessLimit.apply(withMiddleware(api, app, inProcessMiddleware)) };
    const serve = async (scheme: "http" | "https", addresses: readonly ListenAddress[]): Promise<void> => {
      const bound: ListenAddress[] = [];
      for (const at of addresses) bound.push(await this.#listen(scheme, at, app, handle));
      await listenOnIpv6Loopback(bound, logger, (at) => this.#listen(scheme, at, app, handle));
      for (const at of bound) announce(scheme, at);
    };
    await serve("http", agent.config.httpAddrs);
    await serve("https", agent.config.httpsAddrs);
  }

  async stop(deadline: Millis): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close(deadline)));
  }

  #running(): RunningApi {
    if (this.#api === undefined) throw new AgentError("closed", { message: "The agent's HTTP API is not running" });
    return this.#api;
  }

  async #send(request: DirectRequest): Promise<DirectResponse> {
    const response = await this.#running().app.handle(request);
    if (response.stream === undefined) return request.method === "HEAD" ? { ...response, body: emptyBytes } : response;
    if (response.isFinite) return { status: response.status, headers: response.headers, body: await bodyOf(response.stream) };
    await response.stream.cancel();
    throw new AgentError("not-supported", {
      message: `${redactUrlTokens(request.target)} has a streaming response, which this call does not support`,
    });
  }

  async #listen(scheme: "http" | "https", at: ListenAddress, app: HttpApp, handle: HttpApp["handle"]): Promise<ListenAddress> {
    const { agent, runtime } = this.#context;
    const server = runtime.httpServer as HttpServer;
    const tls = () => ({ ...agent.tls.serving("https"), timeout: agent.config.limits.httpsHandshakeTimeout });
    const listener = await server.serve({
      at,
      ...(scheme === "https" && { tls }),
      socketAccess: agent.config.unixSockets,
      fetch: (request, from) => app.fetch(request as Request, from, this.#inProcessLimit.apply(handle)),
      // `direct` sees every request from a socket first, and none from inside the process.
      direct(request) {
        verifyConnection(agent, request);
        const refusal = checkRequestOrigin(agent.config, request, scheme);
        return refusal === undefined ? handle(request) : app.observeEarlyReply(request, refusal);
      },
      limits: limitsOf(agent),
    });
    this.#listeners.push(listener);
    return listener.local;
  }
}

async function bodyOf(stream: ReadableStream<Uint8Array>): Promise<Bytes> {
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** Creates the API without a listener. */
export function createApp(context: ApiContext, extensions: readonly Route[]): HttpApp {
  // The last route of a path counts, so an internal plugin can replace a route of ours.
  const routes = [...new Map([...apiRoutes(context), ...extensions].map((route) => [route.path, route])).values()];
  return new HttpApp(context, [...routes, ...missingPluginRoutes(routes)]);
}

const renewalPaths = ["/v1/session/renew/", ...["pass", "warn", "fail", "update"].map((verb) => `/v1/agent/check/${verb}/`)];

function limitsOf(agent: { readonly config: AgentConfig }): HttpServeOptions["limits"] {
  const { maxHeaderBytes } = agent.config.http;
  const { kvMaxValueSize, txnMaxReqLen } = agent.config.limits;
  return {
    headerBytesMax: (maxHeaderBytes > 0 ? maxHeaderBytes : headerBytesDefault) + headerBufferBytes,
    renewalPaths,
    requestBytesMax: Math.max(kvMaxValueSize, txnMaxReqLen, maxHeaderBytes),
    connectionsPerClientMax: () => clientConnectionLimit(agent.config.limits.httpMaxConnsPerClient),
  };
}
