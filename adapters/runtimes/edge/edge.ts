/**
 * Runs a server in a Durable Object of Cloudflare Workers.
 *
 * @module proconsul/edge
 * @privateRemarks
 * `proconsul/edge`: Consul as a Durable Object. docs/guides/edge.md explains how to deploy it.
 *
 *   request ─► /rendezvous/… ─► the rendezvous server, which has tokens of its own
 *          └─► the token ─► on-demand-agent.ts ─► the agent ─► sql-store.ts    its log, snapshots and files
 *   alarm ─────────────────────┘              └──────► sql-alarms.ts   its deadlines
 *
 * The platform may evict the object at any moment. It delays each response until all writes
 * before it are durable, so nothing that a client has seen is lost. settings.ts reads the Worker's
 * variables, and platform.ts has the types of the platform.
 */

import { type Duration, duration, listOf, type Rules } from "../../../core/base/argument-rules.ts";
import { AgentError, messageOf } from "../../../core/base/errors/errors.ts";
import { parseOptions } from "../../../core/config/arguments.ts";
import { isChangedByUrlParser } from "../../../core/formats/go/url.ts";
import { isInternalPlugin } from "../../../core/interfaces/plugin/host.ts";
import type { Alarms } from "../../../core/ports/alarms.ts";
import { createRendezvous, durableObjectStorage, type Rendezvous } from "../../../plugins/auto-join/rendezvous/mod.ts";
import { hashOf, matchesHash } from "../../../plugins/auto-join/rendezvous/secrets.ts";
import { httpPlugin } from "../../../plugins/http/plugin.ts";
import { readToken } from "../../../plugins/http/query.ts";
import { createEmbeddedAgent } from "../../composition/embed.ts";
import { type BuiltInPlugin, parseAgentPlugin } from "../../composition/user-plugins.ts";
import type { Plugin } from "../../plugin-host/plugin.ts";
import { buildRuntime, type Factories } from "../../ports/portable/factories.ts";
import type { HostedRuntime } from "../../ports/portable/hosted-runtime.ts";
import { createClock } from "../web/clock.ts";
import { fetchClient } from "../web/http-client.ts";
import { webFactories } from "../web/runtime.ts";
import { withoutCompression } from "../web/uncompressed.ts";
import { edgeCrypto } from "./crypto.ts";
import { OnDemandAgent } from "./on-demand-agent.ts";
import type { DurableObjectContext } from "./platform.ts";
import { agentDefaults, type ConsulVariables, httpTokenFromEnv, localConfigFromEnv } from "./settings.ts";
import { createSqlStore } from "./sql-store.ts";
import type { SubrequestBudget } from "./subrequest-budget.ts";

export type { ConfigInput } from "../../../core/config/input.ts";
export type { DurableObjectContext, SqlStorage } from "./platform.ts";
export type { ConsulVariables } from "./settings.ts";
export type { BuiltInPlugin, Plugin };
export { AgentError };

/** The options of {@link Consul}. A subclass passes them to `super`. */
export interface ConsulOptions {
  /** Plugins to run, such as those of `proconsul/features`. Default: only the HTTP API. */
  readonly plugins?: readonly (Plugin | BuiltInPlugin)[];
  /**
   * How long the agent keeps running without a request or a running check: milliseconds, or a
   * string such as "1m". Default: 30 s.
   */
  readonly idleTimeout?: Duration;
}

const consulRules: Rules<ConsulOptions> = { plugins: listOf(parseAgentPlugin), idleTimeout: duration };
const rendezvousPath = "/rendezvous";
/** https://developers.cloudflare.com/workers/platform/limits/#simultaneous-open-connections */
const concurrentRequestsMax = 6;
/** https://developers.cloudflare.com/workers/platform/limits/#memory */
const memoryBytes = 128_000_000;

/** The agent decodes a path before it resolves "..", so encoded forms must be rejected, too. */
const isUiPath = (path: string): boolean => /^\/ui(?:\/|$)/.test(path) && !/(?:\/|%2f)(?:\.|%2e){2}(?:\/|%2f|$)/i.test(path);

/**
 * Forwards a Worker's request to the Durable Object. Use it instead of the object's own `fetch`,
 * which normalizes the URL and would turn "/v1/kv/x/../a" into a request for the key "a". Only the
 * Worker sees the original path.
 *
 * @returns The object's response, or a 400 response if URL normalization would change the path.
 * @example
 * import { forward } from "proconsul/edge";
 *
 * interface Env {
 *   CONSUL: { getByName(name: string): { fetch(request: Request): Promise<Response> } };
 * }
 *
 * export default {
 *   fetch: (request: Request, env: Env) => forward(request, env.CONSUL.getByName("main")),
 * };
 */
export async function forward(request: Request, object: { fetch(request: Request): Promise<Response> }): Promise<Response> {
  if (!isChangedByUrlParser(request.url)) return object.fetch(request);
  const remedy = "If the name is correct, write a backslash as %5C, and the slash before dots as %2F.";
  return new Response(`Request rejected: URL normalization would change the path. ${remedy}`, { status: 400 });
}

/**
 * A Durable Object that runs an agent. Each instance is an independent Consul, and needs SQLite
 * storage. Export this class from your Worker, or a subclass that passes options.
 *
 * @example
 * import { Consul as BaseConsul } from "proconsul/edge";
 * import type { ConsulVariables, DurableObjectContext } from "proconsul/edge";
 * import { uiPlugin } from "proconsul/features";
 *
 * export class Consul extends BaseConsul {
 *   constructor(state: DurableObjectContext, variables: ConsulVariables) {
 *     super(state, variables, { plugins: [uiPlugin], idleTimeout: "1m" });
 *   }
 * }
 */
export class Consul {
  readonly #state: DurableObjectContext;
  readonly #variables: ConsulVariables;
  readonly #agent: OnDemandAgent;
  readonly #hasUi: boolean;
  #rendezvous: Promise<Rendezvous> | undefined;

  /**
   * Called by the platform. The agent itself starts on demand.
   *
   * @throws {AgentError} With the code `"config-invalid"` if an option is invalid.
   */
  constructor(state: DurableObjectContext, variables: ConsulVariables, options?: ConsulOptions) {
    const { plugins = [], idleTimeout = 30_000 } = parseOptions(consulRules, options, "Consul");
    this.#state = state;
    this.#variables = variables;
    this.#hasUi = plugins.some((plugin) => isInternalPlugin(plugin) && plugin.name === "ui");
    const openStore = async () => createSqlStore(state.storage);
    const start = (alarms: Alarms, subrequests: SubrequestBudget) =>
      createEmbeddedAgent(
        {
          createRuntime(runtimeOptions) {
            const factories: Factories<HostedRuntime> = {
              ...webFactories({ ...runtimeOptions, openStore }, edgeCrypto),
              alarms: () => alarms,
              fixedMemoryBytes: () => memoryBytes,
              httpClient: ({ clock }) => ({
                ...fetchClient(clock, (signal, onWait) => subrequests.take(signal, onWait)),
                concurrentRequestsMax,
              }),
            };
            return buildRuntime(factories, runtimeOptions.container);
          },
          settings: { ...agentDefaults, ui: this.#hasUi },
          plugins: [httpPlugin],
        },
        {
          listen: "none",
          dataDir: "durable-object",
          config: localConfigFromEnv(variables),
          plugins,
          logger: (line) => console.log(line),
        },
      ).then(withoutCompression);
    this.#agent = new OnDemandAgent({ clock: createClock(), storage: state.storage, idleTimeout, start });
  }

  /**
   * Handles a request, and starts the agent if necessary. Responds with 403 if the request lacks
   * `CONSUL_HTTP_TOKEN`, and with 500 and the reason if the agent cannot start.
   */
  async fetch(request: Request): Promise<Response> {
    try {
      const token = httpTokenFromEnv(this.#variables);
      const url = new URL(request.url);
      if (url.pathname.startsWith(`${rendezvousPath}/`)) return await this.#serveRendezvous(request, token);
      const given = readToken({ query: url.searchParams, header: (name) => request.headers.get(name) ?? undefined });
      if (await matchesHash(given ?? "", await hashOf(token))) return await this.#serve(request, url);
      // A browser cannot send the token when it loads a page. The UI's files contain no data, and
      // the UI prompts for the token.
      if (this.#hasUi && request.method === "GET" && isUiPath(url.pathname))
        return await this.#agent.fetch(request).catch(() => new Response("The agent cannot start", { status: 500 }));
      return new Response("Permission denied: send this Consul's token as X-Consul-Token", { status: 403 });
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      return new Response(messageOf(error), { status: 500 });
    }
  }

  /** The alarm handler. The platform calls it when a deadline is due, and retries if it rejects. */
  alarm(): Promise<void> {
    return this.#agent.onAlarm();
  }

  /**
   * The UI logs in by reading its own token. Without ACLs that fails, so respond with a stand-in.
   */
  async #serve(request: Request, { pathname }: URL): Promise<Response> {
    const response = await this.#agent.fetch(request);
    if (!this.#hasUi || pathname !== "/v1/acl/token/self" || ![401, 501].includes(response.status)) return response;
    await response.body?.cancel();
    return Response.json({ AccessorID: "00000000-0000-0000-0000-000000000000", Description: "CONSUL_HTTP_TOKEN" });
  }

  async #serveRendezvous(request: Request, adminToken: string): Promise<Response> {
    const storage = durableObjectStorage(this.#state.storage);
    // If this fails, the platform makes a new object, which tries again.
    this.#rendezvous ??= this.#state.blockConcurrencyWhile(() => createRendezvous({ storage, adminToken }));
    const url = new URL(request.url);
    url.pathname = url.pathname.slice(rendezvousPath.length);
    return (await this.#rendezvous).fetch(new Request(url, request), request.headers.get("CF-Connecting-IP"));
  }
}
