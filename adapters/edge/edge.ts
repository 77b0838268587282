/**
 * `proconsul/edge`: Consul as a Durable Object. docs/guides/edge.md explains how to deploy it.
 *
 *   request ─► /rendezvous/… ─► the rendezvous server, which has tokens of its own
 *          └─► the token ─► on-demand-agent.ts ─► the agent ─► sql-store.ts    its log, snapshots and files
 *   alarm ─────────────────────┘              └──────► sql-alarms.ts   its deadlines
 *
 * The platform may evict the object at any moment. It holds each answer back until all writes
 * before it are durable, so nothing that a client has seen is lost. settings.ts reads the Worker's
 * variables, and platform.ts has the types of the platform.
 */
import { parseOptions } from "../../core/config/arguments.ts";
import { isChangedByUrlParser } from "../../core/go/url.ts";
import { isInternalPlugin } from "../../core/plugin/host.ts";
import type { Alarms } from "../../core/ports/alarms.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { type Duration, duration, listOf, type Rules } from "../../core/values/rules.ts";
import { createRendezvous, durableObjectStorage, type Rendezvous } from "../../plugins/auto-join/rendezvous/extension.ts";
import { hashOf, matchesHash } from "../../plugins/auto-join/rendezvous/secrets.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { readToken } from "../../plugins/http/query.ts";
import { createEmbeddedAgent } from "../compose/embed.ts";
import { override, tokens } from "../compose/tokens.ts";
import { type AgentPlugin, parseAgentPlugin } from "../compose/user-plugins.ts";
import { createClock } from "../web/clock.ts";
import { createRuntimeWithHttpClient } from "../web/runtime.ts";
import { withoutCompression } from "../web/uncompressed.ts";
import { OnDemandAgent } from "./on-demand-agent.ts";
import type { DurableObjectContext } from "./platform.ts";
import { agentDefaults, type ConsulVariables, httpTokenFromEnv, localConfigFromEnv } from "./settings.ts";
import { createSqlStore } from "./sql-store.ts";

export type { ConsulVariables } from "./settings.ts";

/** A subclass passes these to `super`. */
export interface ConsulOptions {
  readonly plugins?: readonly AgentPlugin[];
  /** The time without a request or a running check after which the agent stops. Default: 30 s. */
  readonly idleTime?: Duration;
}

const consulRules: Rules<ConsulOptions> = { plugins: listOf(parseAgentPlugin), idleTime: duration };
const rendezvousPath = "/rendezvous";

/** The agent decodes a path before it resolves "..", so no spelling of that may pass. */
const isUiPath = (path: string): boolean => /^\/ui(?:\/|$)/.test(path) && !/(?:\/|%2f)(?:\.|%2e){2}(?:\/|%2f|$)/i.test(path);

/**
 * Passes a Worker's request on to the object. Only the Worker sees the path as it was sent: the
 * object's `fetch` would turn "/v1/kv/x/../a" into a request about the key "a".
 */
export async function forward(request: Request, object: { fetch(request: Request): Promise<Response> }): Promise<Response> {
  if (!isChangedByUrlParser(request.url)) return object.fetch(request);
  const remedy = "If the name is correct, write a backslash as %5C, and the slash before dots as %2F.";
  return new Response(`Request rejected: URL normalization would change the path. ${remedy}`, { status: 400 });
}

/** The Durable Object. Each one is a Consul of its own, and needs SQLite storage. */
export class Consul {
  readonly #state: DurableObjectContext;
  readonly #variables: ConsulVariables;
  readonly #agent: OnDemandAgent;
  readonly #hasUi: boolean;
  #rendezvous: Promise<Rendezvous> | undefined;

  constructor(state: DurableObjectContext, variables: ConsulVariables, options?: ConsulOptions) {
    const { plugins = [], idleTime = 30_000 } = parseOptions(consulRules, options, "Consul");
    this.#state = state;
    this.#variables = variables;
    this.#hasUi = plugins.some((plugin) => isInternalPlugin(plugin) && plugin.name === "ui");
    const openStore = async () => createSqlStore(state.storage);
    const start = (alarms: Alarms) =>
      createEmbeddedAgent(
        {
          createRuntime: (logging) => createRuntimeWithHttpClient({ ...logging, openStore }),
          overrides: [override(tokens.port("alarms"), () => alarms)],
          settings: { ...agentDefaults, ui: this.#hasUi },
          plugins: [httpPlugin],
        },
        {
          listen: "none",
          dataDir: "durable-object",
          config: localConfigFromEnv(variables),
          plugins,
          log: (line) => console.log(line),
        },
      ).then(withoutCompression);
    this.#agent = new OnDemandAgent({ clock: createClock(), storage: state.storage, idleTime, start });
  }

  /** Answers 403 without the token, and 500 with the reason if the agent cannot start. */
  async fetch(request: Request): Promise<Response> {
    try {
      const token = httpTokenFromEnv(this.#variables);
      const url = new URL(request.url);
      if (url.pathname.startsWith(`${rendezvousPath}/`)) return await this.#meet(request, token);
      const given = readToken({ query: url.searchParams, header: (name) => request.headers.get(name) ?? undefined });
      if (await matchesHash(given ?? "", await hashOf(token))) return await this.#serve(request, url);
      // A browser cannot send the token for a page. The UI's files hold no data, and ask for it.
      if (this.#hasUi && request.method === "GET" && isUiPath(url.pathname))
        return await this.#agent.fetch(request).catch(() => new Response("The agent cannot start", { status: 500 }));
      return new Response("Permission denied: send this Consul's token as X-Consul-Token", { status: 403 });
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      return new Response(messageOf(error), { status: 500 });
    }
  }

  /** The platform calls this when something is due, and again if it rejects. */
  alarm(): Promise<void> {
    return this.#agent.onAlarm();
  }

  /** The UI signs in by reading its token, of which an agent without ACLs knows nothing. */
  async #serve(request: Request, { pathname }: URL): Promise<Response> {
    const response = await this.#agent.fetch(request);
    if (!this.#hasUi || pathname !== "/v1/acl/token/self" || ![401, 501].includes(response.status)) return response;
    await response.body?.cancel();
    return Response.json({ AccessorID: "00000000-0000-0000-0000-000000000000", Description: "CONSUL_HTTP_TOKEN" });
  }

  async #meet(request: Request, adminToken: string): Promise<Response> {
    const storage = durableObjectStorage(this.#state.storage);
    // If this fails, the platform makes a new object, which tries again.
    this.#rendezvous ??= this.#state.blockConcurrencyWhile(() => createRendezvous({ storage, adminToken }));
    const url = new URL(request.url);
    url.pathname = url.pathname.slice(rendezvousPath.length);
    return (await this.#rendezvous).fetch(new Request(url, request), request.headers.get("CF-Connecting-IP"));
  }
}
