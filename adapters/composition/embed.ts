/**
 * An agent inside your process.
 *
 * ```ts
 * const agent = await createAgent();
 * await agent.local.registerService({ name: "web", port: 80 });
 * const instances = await agent.consul.service("web").healthy();
 * await agent.stop();
 * ```
 */

import type { Agent } from "../../core/agent/agent.ts";
import { serverOf } from "../../core/agent/members/servers.ts";
import type { NetworkComponents } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import { callback, json, listOf, nonEmpty, object, oneOf, type Rules, rule, string } from "../../core/base/argument-rules.ts";
import { AgentError, hasErrorCode } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { parseArgument, parseOptions, parseSetting } from "../../core/config/arguments.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { parseCheck, parseService } from "../../core/config/definitions-from-code.ts";
import type { ConfigInput } from "../../core/config/input.ts";
import type { CheckDefinitionInput, ServiceDefinitionInput } from "../../core/config/input-keys.ts";
import { emptySources, loadConfig } from "../../core/config/load.ts";
import { type LocalApi, unknownIdError } from "../../core/interfaces/api/local.ts";
import type { PluginStatus } from "../../core/interfaces/api/plugins.ts";
import type { DiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import { type AnyPlugin, isInternalPlugin } from "../../core/interfaces/plugin/host.ts";
import type { InternalPlugin } from "../../core/interfaces/plugin/plugin.ts";
import { type Clock, formatAddress, type Host, type Runtime } from "../../core/ports/mod.ts";
import { withTimeout } from "../../core/scheduling/time/with-timeout.ts";
import type { ClientFactory } from "../client/fetch/client.ts";
import type { Client } from "../client/fetch/types.ts";
import type { Plugin } from "../plugin-host/plugin.ts";
import { disconnectedError } from "../plugin-host/support/client.ts";
import type { HostedRuntime, RuntimeOptions } from "../ports/portable/hosted-runtime.ts";
import { type InProcessHttpServer, withInProcessFetch } from "../ports/portable/http/capture-http.ts";
import { embeddedAgentRequest } from "../ports/portable/http/request-for.ts";
import { openKeyValueStorage } from "../ports/portable/storage/key-value-storage.ts";
import type { OpenKeyValueStore } from "../ports/portable/storage/key-value-store.ts";
import { createLogger } from "../ports/portable/telemetry/logger.ts";
import { type AgentLogger, createRecordSink, loggerRule } from "./agent-logger.ts";
import { AgentPlugins } from "./agent-plugins.ts";
import { withPluginDefaults } from "./config-defaults.ts";
import { Container } from "./container.ts";
import { type AgentClientOptions, EmbeddedClients } from "./embedded-clients.ts";
import { agentInternalsKey, createAgentInternals } from "./internals/internals.ts";
import { type Override, override, tokens } from "./internals/tokens.ts";
import {
  type Feature,
  parseWithout,
  refuseUnsupportedServices,
  requireConfiguredFeatures,
  requireFeature,
  withFeaturesOff,
} from "./left-out.ts";
import type { LoadedModule } from "./loading/loading.ts";
import { openAgent } from "./open-agent.ts";
import { type AgentPlugin, type BuiltInPlugin, parseAgentPlugin } from "./user-plugins.ts";

/**
 * How long `createAgent` waits for other agents. After that it resolves anyway, and the agent keeps
 * trying to join in the background, as `consul agent` does.
 */
const othersMax: Millis = 10_000;
/** The delay between two tries to reach the catalog. */
const othersPause: Millis = 50;
const leftOutSuffix = 'which the option "without" leaves out';

/** The options of `createAgent`. An unknown option is rejected with `config-invalid`. */
export interface CreateAgentOptions {
  /** Same keys as in a configuration file: `{ node_name: "a", datacenter: "dc2" }`. */
  readonly config?: ConfigInput;
  /**
   * Which ports the agent listens on. Default: "random".
   *
   * - "random": HTTP, DNS and the other services use free ports of 127.0.0.1, unless `config`
   *   sets their ports.
   * - "none": the agent opens no sockets. `fetch` and `consul` still work.
   * - "configured": the agent uses the ports in `config`, or else Consul's default ports.
   */
  readonly listen?: "random" | "none" | "configured";
  /**
   * The directory in which the agent stores its data or, with `storage`, the name of its database.
   * Default: all data stays in memory.
   */
  readonly dataDir?: string;
  /**
   * Opens your own database, in which the agent then stores all its data. It receives `dataDir`,
   * which must be set, too. The agent closes the store when it stops, or fails to start. Default:
   * files, or IndexedDB in a browser.
   */
  readonly storage?: OpenKeyValueStore;
  /** A code from `consul invite`. The agent joins that cluster, as a client by default. */
  readonly joinCode?: string;
  /**
   * Plugins that run in addition to the built-in ones. Their settings go into `config.plugins`,
   * under their names. `{ name, discover }` is a provider for `retry_join`.
   */
  readonly plugins?: readonly (Plugin | DiscoveryProvider | BuiltInPlugin)[];
  /**
   * Receives the agent's log: a function that takes lines, or an object such as `console`. Default:
   * the agent prints only the errors of plugins, to standard error.
   */
  readonly logger?: AgentLogger;
  /** Built-in features to leave out. A configuration that needs one is rejected. Default: none. */
  readonly without?: readonly Feature[];
  /**
   * Replaces parts of the agent, with `override` of `proconsul/unstable`. Any release may change
   * this option.
   *
   * @experimental
   */
  readonly overrides?: readonly Override[];
}

export const agentRules: Rules<CreateAgentOptions> = {
  config: object,
  listen: oneOf("random", "none", "configured"),
  dataDir: nonEmpty,
  joinCode: nonEmpty,
  plugins: listOf(parseAgentPlugin),
  storage: callback,
  logger: loggerRule,
  without: parseWithout,
  overrides: listOf(rule<Override>("the result of override()", (given) => given?.kind === "override")),
};

/**
 * A running agent.
 *
 * Once it has stopped, left its cluster or been killed, `local`, `fetch` and `ready` reject with an
 * `AgentError` of the code `"closed"`. `createClient` and the calls of its clients fail with a
 * `ConsulError` of that code. Only `plugins` and `stop` still work.
 */
export interface AgentHandle {
  /** The UUID of the agent's node. */
  readonly nodeId: string;
  /** URL of the HTTP API, such as "http://127.0.0.1:49152". Undefined without sockets. */
  readonly url: string | undefined;
  /** The IP address and port of the DNS server. Undefined without sockets, or without DNS. */
  readonly dns: { readonly host: string; readonly port: number } | undefined;
  /**
   * The address that other agents join, such as "127.0.0.1:49153". Undefined without sockets, and
   * for a member of `createCluster`.
   *
   * Each agent needs its own `node_name`. The default is the host name, which all agents of one
   * process share.
   *
   * @example
   * import { createAgent } from "proconsul";
   *
   * const first = await createAgent({ config: { node_name: "a" } });
   * await createAgent({ config: { node_name: "b", retry_join: [first.joinAddress] } });
   */
  readonly joinAddress: string | undefined;
  /**
   * A `proconsul/client` client that calls this agent in process, with the agent's default token.
   * Its watches, locks and registrations are closed when the agent stops.
   *
   * @example
   * import { createAgent } from "proconsul";
   *
   * const agent = await createAgent();
   * await agent.consul.kv.put("greeting", "hello");
   */
  readonly consul: Client;
  /**
   * Returns a client like {@link consul} with other options, such as `token`, `datacenter` or `as`.
   *
   * @throws {ConsulError} With the code `"bad-request"` if an option is invalid, or if `token` is
   *   present but undefined.
   */
  createClient(options: AgentClientOptions): Client;
  /** Returns the state and last error of each plugin, as `consul plugin list` shows them. */
  plugins(): readonly PluginStatus[];
  /**
   * Manages this agent's own services and checks. Definitions use the keys of a configuration file,
   * in snake_case or camelCase. With a `dataDir`, they survive a restart, like those registered
   * over HTTP.
   */
  readonly local: {
    /**
     * Registers a service and its checks, or replaces the service with the same ID. The ID defaults
     * to the name.
     *
     * @param definition A `service` as in a configuration file. Keys may also be in camelCase, and
     *   durations in milliseconds.
     * @throws {AgentError} With the code `"bad-request"` if the definition is invalid.
     * @example
     * import { createAgent } from "proconsul";
     *
     * const agent = await createAgent();
     * await agent.local.registerService({ name: "web", port: 8080, tags: ["v2"] });
     */
    registerService(definition: ServiceDefinitionInput & { readonly name: string }): Promise<void>;
    /**
     * Removes a service, its checks and its sidecar.
     *
     * @throws {AgentError} With the code `"not-found"` if the ID is unknown.
     */
    deregisterService(id: string): Promise<void>;
    /**
     * Registers a health check, or replaces the check with the same ID. The ID defaults to the
     * name.
     *
     * @param definition A `check` as in a configuration file. Keys may also be in camelCase, and
     *   durations in milliseconds.
     * @throws {AgentError} With the code `"bad-request"` if the definition is invalid, or
     *   `"not-found"` if it refers to a service that this agent does not have.
     */
    registerCheck(definition: CheckDefinitionInput & { readonly name: string }): Promise<void>;
    /**
     * Removes a health check.
     *
     * @throws {AgentError} With the code `"not-found"` if the ID is unknown.
     */
    deregisterCheck(id: string): Promise<void>;
    /**
     * Sets the status of a TTL check, and restarts its TTL.
     *
     * @param output The text shown with the status. Default: "".
     * @throws {AgentError} With the code `"not-found"` if the ID is unknown, `"rejected"` if the
     *   check has no TTL, or `"bad-request"` if the status is invalid.
     * @example
     * import { createAgent } from "proconsul";
     *
     * const agent = await createAgent();
     * await agent.local.registerCheck({ name: "worker", ttl: "30s" });
     * await agent.local.updateTtl("worker", "passing", "The queue is empty");
     */
    updateTtl(checkId: string, status: "passing" | "warning" | "critical", output?: string): Promise<void>;
  };
  /**
   * Sends a request to the HTTP API in process, with or without sockets. Like the global `fetch`,
   * it also resolves for an error status.
   *
   * @param input A path such as "/v1/status/leader", a URL or a `Request`.
   * @example
   * import { createAgent } from "proconsul";
   *
   * const agent = await createAgent({ listen: "none" });
   * const response = await agent.fetch("/v1/catalog/services");
   * console.log(await response.json());
   */
  fetch(input: string | URL | Request, init?: RequestInit): Promise<Response>;
  /**
   * Waits until the agent can read and write, and then until its plugins have started. The first
   * wait gives up after 10 s without an error. Only servers with `bootstrap_expect` need this,
   * because `createAgent` does not wait for them.
   */
  ready(): Promise<void>;
  /**
   * Stops the agent, and closes its sockets and storage.
   *
   * @throws {AgentError} If a fatal error has already stopped the agent, for example with the code
   *   `"storage-failed"`.
   */
  stop(): Promise<void>;
  /** Calls {@link stop}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface Preset {
  readonly createRuntime: (options: RuntimeOptions) => HostedRuntime;
  /** Applied before the overrides in the options. */
  readonly overrides?: readonly Override[];
  /** Defaults for `config`. */
  readonly settings?: object;
  readonly plugins: readonly AnyPlugin[];
  /** Absent on a runtime without sockets. */
  readonly network?: NetworkComponents;
  /** Absent on a runtime without sockets. */
  readonly clientFactory?: ClientFactory;
  /** Plugins that run only if the agent has sockets. */
  readonly socketPlugins?: readonly AnyPlugin[];
  /** Imports the plugin modules that the configuration names. Absent on a runtime without files. */
  loadModules?(
    entries: AgentConfig["plugins"],
    runtime: Runtime,
    takenNames: readonly string[],
  ): Promise<readonly LoadedModule[]>;
}

/**
 * Resolves when the catalog accepts writes and contains this agent's node. An agent that depends on
 * others waits for them for a while; a server with `bootstrap_expect` does not, because its program
 * may start the others next. If this rejects, nothing is left running.
 */
export async function createEmbeddedAgent(preset: Preset, given?: CreateAgentOptions): Promise<AgentHandle> {
  const options = parseOptions(agentRules, given, "createAgent");
  refuseUndefinedTokens(options.config?.plugins);
  const { listen = "random", without = [], logger } = options;
  const overrides = [
    ...(preset.overrides ?? []),
    ...storageOverrides(options),
    ...(options.overrides ?? []),
    override(tokens.port("httpServer"), (server) => withInProcessFetch(listen === "none" ? undefined : server)),
  ];
  const container = new Container(overrides);
  const ports = preset.createRuntime({ logSink() {}, logLevel: logger === undefined ? "error" : "info", container });
  const runtime = ports as HostedRuntime & { readonly httpServer: InProcessHttpServer };
  if (logger !== undefined) runtime.rootLogger.redirect(createRecordSink(logger, runtime.host));

  const plugins = new AgentPlugins({
    plugins: listedPlugins(preset, options),
    unusedPlugins: [...preset.plugins, ...(preset.socketPlugins ?? [])],
    container,
  });
  const hasOwnStorage = container.overriddenPorts.includes("openStorage");
  const { config, others } = await configure(preset, options, { runtime, plugins: plugins.builtIn(), hasOwnStorage });
  if (logger !== undefined) runtime.rootLogger.setLevel(config.logLevel);

  const { loadModules = refuseModules } = preset;
  const hasOwnLogger = runtime.logger !== runtime.rootLogger;
  const pluginRuntime = logger !== undefined || hasOwnLogger ? runtime : withStderrLogger(runtime);
  const prepared = await plugins.prepare({
    clientFactory: preset.clientFactory,
    runtime: pluginRuntime,
    entries: config.plugins,
    without,
    leftOutSuffix,
    loadModules: (entries, takenNames) => loadModules(entries, pluginRuntime, takenNames),
  });

  let fatal: AgentError | undefined;
  let onJoined = (): void => {};
  const joined = new Promise<void>((resolve) => {
    onJoined = resolve;
  });
  const clients = new EmbeddedClients(preset.clientFactory);
  const agent = await openAgent({
    runtime,
    config,
    plugins: [...prepared.plugins, clients],
    createServer,
    network: listen === "none" ? undefined : preset.network,
    onJoined,
    onEnd: (code, failure = "its log can no longer be written") => {
      if (code !== 0) fatal = new AgentError("storage-failed", { message: `The agent stopped: ${failure}` });
      void agent.stop();
    },
  });
  refuseUnsupportedServices(agent.hooks, without, leftOutSuffix);
  await agent.start();
  try {
    await settle(agent, others, joined, runtime.clock);
    // A plugin's `start` may need the other servers, which the program has yet to create.
    await prepared.waitForStart(others === "expected" ? "required" : "all");
  } catch (error) {
    await agent.stop().catch(() => undefined); // the first error says more
    throw error;
  }
  void prepared.fatalError.then((error) => {
    fatal = error;
    return agent.stop();
  });

  const [httpAddress] = listen === "none" ? [] : agent.addresses("http");
  const [dns] = agent.addresses("dns");
  const [gossip] = agent.addresses("serf_lan");
  const base = httpAddress !== undefined && "host" in httpAddress ? `http://${formatAddress(httpAddress)}` : undefined;
  const stop = async (): Promise<void> => {
    await agent.stop();
    if (fatal !== undefined) throw fatal;
  };
  const handle: AgentHandle = {
    nodeId: agent.nodeId,
    url: base,
    dns: dns !== undefined && "host" in dns ? dns : undefined,
    joinAddress: gossip !== undefined && "host" in gossip ? formatAddress(gossip) : undefined,
    consul: clients.create({}),
    createClient(clientOptions) {
      if (agent.isStopped) throw disconnectedError();
      return clients.create(clientOptions);
    },
    plugins: () => agent.plugins(),
    local: localOf(agent),
    async fetch(input, init) {
      requireRunning(agent);
      return runtime.httpServer.fetch(embeddedAgentRequest(input, base, init));
    },
    async ready() {
      await readyWithOthers(agent, runtime.clock);
      requireRunning(agent);
      await prepared.waitForStart("all");
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
  const internals = createAgentInternals(agent);
  return Object.assign(handle, { [agentInternalsKey]: () => internals });
}

function storageOverrides({ storage }: CreateAgentOptions): readonly Override[] {
  if (storage === undefined) return [];

  return [
    override(tokens.storage, () => async (dataDir) => {
      // Without a dataDir, the agent would not save its node ID, keys and services.
      if (dataDir !== undefined) return openKeyValueStorage(storage, dataDir);
      const message = 'createAgent: options.storage needs the name of a database. Pass "dataDir", too';
      throw new AgentError("config-invalid", { message });
    }),
  ];
}

/** The configuration drops `undefined`, so an unset variable would select the default token. */
function refuseUndefinedTokens(plugins: ConfigInput["plugins"]): void {
  for (const [name, block] of Object.entries(plugins ?? {}))
    if ("token" in Object(block)) parseSetting(string, Object(block).token, `The token of the plugin "${name}"`);
}

function requireRunning(agent: Agent): void {
  if (agent.isStopped) throw new AgentError("closed", { message: "The agent has stopped. Create a new one to continue" });
}

function localOf(agent: Agent): AgentHandle["local"] {
  const parseId = (id: string) => parseArgument(nonEmpty, id, "id");
  const local = (): LocalApi => {
    requireRunning(agent);
    return agent.local;
  };
  const requireKnown = (kind: "service" | "check", id: string): void => {
    const known = kind === "service" ? agent.local.services : agent.local.checks;
    if (!known.has(id)) throw unknownIdError(kind, id);
  };

  return {
    registerService: async (definition) => local().registerService(parseService(definition)),
    deregisterService: async (id) => local().deregisterService(parseId(id), () => requireKnown("service", id)),
    registerCheck: async (definition) => local().registerCheck(parseCheck(definition)),
    deregisterCheck: async (id) => local().deregisterCheck(parseId(id), () => requireKnown("check", id)),
    async updateTtl(id, status, output = "") {
      try {
        await local().updateTtl(parseId(id), status, parseArgument(string, output, "output"));
      } catch (error) {
        // Like Consul, the agent has one error for an unknown check and for a check without a TTL.
        if (hasErrorCode(error, "rejected")) requireKnown("check", id);
        throw error;
      }
    },
  };
}

/** Returns the built-in plugins that are not left out, followed by those in the options. */
function listedPlugins(
  preset: Preset,
  { listen, logger, plugins = [], without = [] }: CreateAgentOptions,
): readonly AgentPlugin[] {
  const socketPlugins = listen === "none" ? [] : [...(preset.socketPlugins ?? []), twoClustersWarning(logger !== undefined)];
  const builtIn = [...preset.plugins, ...socketPlugins].filter(({ name }) => !without.includes(name as Feature));

  const given = plugins.map(parseAgentPlugin);
  for (const plugin of given) {
    if (isInternalPlugin(plugin) && builtIn.some(({ name }) => name === plugin.name)) {
      const message = `The feature "${plugin.name}" is already built in. Remove it from the option "plugins"`;
      throw new AgentError("config-invalid", { message });
    }

    const hasProviders = !isInternalPlugin(plugin) && Boolean(plugin.providers?.length);
    if (hasProviders) requireFeature(without, "auto-join", `The plugin "${plugin.name}"`, leftOutSuffix);
  }
  return [...builtIn, ...given];
}

/** Without a log, the errors of plugins go to standard error, so that they do not go unnoticed. */
function withStderrLogger(runtime: Runtime & { readonly host: Host }): Runtime {
  const sink = (line: string) => runtime.host.stderr(`${line}\n`);
  return { ...runtime, logger: createLogger({ clock: runtime.clock, sink, level: "error", json: false }) };
}

async function refuseModules([entry]: AgentConfig["plugins"]): Promise<never> {
  const message = `Cannot load plugins from files here. Import "${entry?.module}", and pass it in the option "plugins"`;
  throw new AgentError("config-invalid", { message });
}

/**
 * The other agents that an agent depends on: none, those that it joins, or servers that bootstrap a
 * cluster together with it.
 */
type Others = "none" | "joined" | "expected";

interface ConfigureParts {
  readonly runtime: Runtime & { readonly host: Host };
  readonly plugins: readonly AnyPlugin[];
  readonly hasOwnStorage: boolean;
}

/** Loads the configuration. A server that depends on no other agent bootstraps its own cluster. */
async function configure(
  { settings = {} }: Preset,
  options: CreateAgentOptions,
  { runtime, plugins, hasOwnStorage }: ConfigureParts,
): Promise<{ readonly config: AgentConfig; readonly others: Others }> {
  const { listen, without = [] } = options;
  const sources = withPluginDefaults(
    {
      ...emptySources,
      inMemory: options.dataDir === undefined,
      hasOwnStorage,
      freePorts: listen !== "configured",
      fragmentsName: "the config of createAgent",
      fragments: [defaults(options), settings, options.config ?? {}].map((fragment) =>
        parseSetting(json, fragment, "Cannot use the config of createAgent"),
      ),
    },
    { runtime, plugins, joinCode: options.joinCode, print: (sentence) => runtime.logger.child("agent").log("info", sentence) },
  );
  const config = await loadConfig(withFeaturesOff(sources, without), runtime.host);
  requireConfiguredFeatures(config, without, leftOutSuffix);
  refuseProcessSettings(config);

  const others = listen === "none" ? "none" : othersOf(config);
  return { config: others === "none" && config.server ? { ...config, bootstrap: true } : config, others };
}

/** Only `consul agent` applies these settings, because it owns its process and its log. */
function refuseProcessSettings({ logJson, logFile, enableSyslog, pidFile }: AgentConfig): void {
  const settings = { log_json: logJson, log_file: logFile, enable_syslog: enableSyslog, pid_file: pidFile };
  for (const [key, value] of Object.entries(settings)) {
    if (!value) continue;
    const advice = key === "pid_file" ? "Leave it out" : 'Use the option "logger" instead';
    throw new AgentError("config-invalid", { message: `config.${key} has no effect in an embedded agent. ${advice}` });
  }
}

function othersOf(config: AgentConfig): Others {
  if (config.server && config.bootstrapExpect > 1) return "expected";
  return config.server && config.retryJoin.length === 0 ? "none" : "joined";
}

async function settle(agent: Agent, others: Others, joined: Promise<void>, clock: Clock): Promise<void> {
  if (others === "joined") {
    // A try before the join would fail, and cost a whole pause.
    await withTimeout(clock, othersPause, joined).catch(() => undefined);
    await readyWithOthers(agent, clock);
  }
  if (others !== "none") return;
  await agent.ready().catch((error: unknown) => {
    // A server that cannot write to its disk answers stale reads until it can.
    if (!agent.stats()["raft"]?.["write_failure"]) throw error;
  });
}

/** Resolves when the agent can read and write, or when `othersMax` is over. */
async function readyWithOthers(agent: Agent, clock: Clock): Promise<void> {
  let waiting = true;
  const ready = async (): Promise<void> => {
    while (waiting && !agent.isStopped) {
      const reached = await agent.ready().then(
        () => true,
        () => false, // no server is known yet, or none of them leads
      );
      if (reached) return;
      await new Promise<void>((resolve) => void clock.after(othersPause, resolve));
    }
  };
  await withTimeout(clock, othersMax, ready()).catch(() => undefined); // the agent goes on looking
  waiting = false;
}

function defaults(options: CreateAgentOptions): Record<string, unknown> {
  const data = options.dataDir === undefined ? {} : { data_dir: options.dataDir };
  const dns = options.without?.includes("dns") ? -1 : 0;
  const ports = options.listen === "configured" ? {} : { ports: { http: 0, dns, server: 0, serf_lan: 0, serf_wan: 0 } };
  const alone = options.joinCode || options.config?.["join_code"] ? {} : { server: true, bind_addr: "127.0.0.1" };
  // Deno reveals the host name only with a permission, which an agent with a `node_name` may lack.
  return { ...alone, ...data, ...ports, client_addr: "127.0.0.1", telemetry: { disable_hostname: true } };
}

/**
 * Warns when two embedded servers meet after each has bootstrapped its own cluster. Such clusters
 * never merge.
 *
 * The warning goes to standard error if there is no log, because the mistake has no other sign.
 */
function twoClustersWarning(hasLog: boolean): InternalPlugin {
  return {
    kind: "internal",
    name: "two-clusters",
    setup({ agent, hooks, logger, runtime }) {
      hooks.onNotify("memberJoined", (member) => {
        const { bootstrap, datacenter, nodeName } = agent.config;
        const other = serverOf(member, datacenter);
        if (!bootstrap || other?.bootstrap !== true || other.id === agent.nodeId) return;
        const warning =
          `The servers "${nodeName}" and ${JSON.stringify(other.name)} have each bootstrapped a cluster, and will never share their data. ` +
          "Create the second with config: { retry_join: [first.joinAddress] }, or use createCluster";
        if (hasLog) logger.log("warn", warning);
        else runtime.host?.stderr(`proconsul: ${warning}\n`);
      });
    },
  };
}
