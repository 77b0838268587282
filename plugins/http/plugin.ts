/**
 * Consul's HTTP API, version 1.8.
 *
 *   listener ─┬─ direct.ts   known reads and plain KV writes, from finished bytes
 *             └─ app.ts      Hono: target.ts ─► routes/* ─► core's AgentApi
 *                                 query*.ts, bodies.ts      json-decode.ts in, shapes.ts and json-write.ts out
 *
 * Routes only translate. They turn parameters and bodies into commands and queries, and records
 * into JSON. The core decides what is allowed and what it means. Reads are shared (shared.ts): all
 * clients that ask the same question between two changes get the same bytes, which are made once.
 * Texts, statuses, the order of fields and the form of empty fields are those of Consul 1.8.7.
 * tests/cases/http has recordings of them. origin.ts keeps foreign web pages away. With
 * `read_threads`, replicas listen in place of this plugin (threads/threads.ts).
 *
 * Limits: bodies (`jsonBodyBytesMax`, `kv_max_value_size`, `txn_max_req_len`), headers
 * (`headerBytesMax`), connections per client (`http_max_conns_per_client`) and remembered targets
 * (`hotTargetsMax`). The core limits waiting requests and renderings.
 */
import { CancelSource } from "../../core/time/cancel-source.ts";
import type { ListenAddress } from "../../core/config/config.ts";
import { fronts, offer } from "../../core/plugin/listening.ts";
import type { Lifecycle, Plugin, PluginContext } from "../../core/plugin/plugin.ts";
import type { DirectRequest, DirectResponse, HttpListener, HttpServer } from "../../core/ports/http.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { HttpApp } from "./app.ts";
import type { ApiContext } from "./context.ts";
import { DirectApi } from "./direct.ts";
import { httpRoutes, innerApi, type Route } from "./extension.ts";
import { HotReads } from "./hot-reads.ts";
import { httpEntrances, type ListenerParts, listenOverTcp, type MainEntrance, serve } from "./listener.ts";
import { redact } from "./log.ts";
import { refuseForeignPage } from "./origin.ts";
import { apiRoutes } from "./routes/all.ts";

export const httpPlugin: Plugin = {
  name: "http",
  needs: ["httpServer"],
  setup: (context) => new HttpSurface(context),
};

class HttpSurface implements Lifecycle {
  readonly #context: PluginContext<undefined>;
  readonly #listeners: HttpListener[] = [];
  readonly #closing = new CancelSource();
  #handlers: Handlers | undefined;

  constructor(context: PluginContext<undefined>) {
    this.#context = context;
    context.extend(innerApi, { ask: (request) => this.#ask(request) });
  }

  async start(): Promise<void> {
    const { agent, runtime, logger, hooks } = this.#context;
    const api: ApiContext = {
      agent,
      clock: runtime.clock,
      compression: runtime.compression,
      crypto: runtime.crypto,
      logger,
      metrics: runtime.metrics,
      hot: new HotReads(),
      closing: this.#closing,
      collectMetrics: this.#context.extensions(fronts)[0]?.collectMetrics,
      ...(runtime.host === undefined ? {} : { host: runtime.host }),
      ...(runtime.logFollow === undefined ? {} : { logFollow: runtime.logFollow }),
    };
    const extensions = this.#context.extensions(httpRoutes);
    this.#handlers = createHandlers(api, extensions);
    const { app, direct } = this.#handlers;
    const entrance: MainEntrance = {
      direct: (request, scheme) => refuseForeignPage(agent.config, request, scheme) ?? direct.handle(request),
      fetch: (request, from) => app.fetch(request, from),
      paths: () => ({ all: app.paths, ofPlugins: extensions.map((route) => route.path) }),
    };
    this.#context.extend(httpEntrances, entrance);
    hooks.onNotify("configReloaded", () => api.hot.clear());
    const parts = { server: runtime.httpServer as HttpServer, agent, entrance };
    for (const at of agent.config.httpAddrs) await this.#listen({ ...parts, scheme: "http" }, at);
    for (const at of agent.config.httpsAddrs) await this.#listen({ ...parts, scheme: "https" }, at);
  }

  async stop(deadline: Millis): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close(deadline)));
  }

  async #ask(request: DirectRequest): Promise<DirectResponse> {
    if (this.#handlers === undefined) throw new AgentError("closed", { message: "The agent's HTTP API is not running" });
    const answer = await this.#handlers.direct.handle(request);
    if (answer !== undefined) return answer;
    throw new AgentError("not-supported", { message: `${redact(request.target)} streams its answer` });
  }

  async #listen(parts: ListenerParts, at: ListenAddress): Promise<void> {
    const kind = parts.scheme;
    const listener = await ("path" in at ? serve(parts, at) : offer(this.#context, { kind, at, listen: listenOverTcp(parts) }));
    this.#listeners.push(listener);
    this.#context.announce(kind, listener.local);
  }
}

export interface Handlers {
  readonly app: HttpApp;
  readonly direct: DirectApi;
}

/** Creates the API without a listener, for tests and for runtimes that only call `fetch`. */
export function createHandlers(context: ApiContext, extensions: readonly Route[]): Handlers {
  const taken = new Set(extensions.map((route) => route.path));
  const app = new HttpApp(context, [...extensions, ...apiRoutes(context).filter((route) => !taken.has(route.path))]);
  return { app, direct: new DirectApi(context, app) };
}
