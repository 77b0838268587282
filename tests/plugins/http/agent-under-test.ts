/**
 * An agent for tests of the HTTP plugin. It has the real catalog, shared reads and registrations.
 * Function calls replace Raft and gossip. Its state is that of the Consul agent from which
 * tests/cases/http was recorded.
 */

import { compression } from "../../../adapters/ports/node-api/compression.ts";
import { createCrypto } from "../../../adapters/ports/node-api/crypto.ts";
import { AgentCache } from "../../../core/agent/cache/cache.ts";
import { PluginCheckTypes } from "../../../core/agent/checks/plugin-types.ts";
import { Events } from "../../../core/agent/events/events.ts";
import { LocalState } from "../../../core/agent/local/local.ts";
import { Registrations } from "../../../core/agent/local/registrations.ts";
import { RequestMonitor } from "../../../core/agent/requests/requests.ts";
import { QueryCache } from "../../../core/agent/server/blocking-queries.ts";
import { AgentError, noPathToDatacenter } from "../../../core/base/errors/errors.ts";
import { Warnings } from "../../../core/base/warnings/warnings.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { disabledAclApi } from "../../../core/interfaces/api/acl.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import type { Member } from "../../../core/interfaces/api/cluster.ts";
import type { BlockingOptions, ReadOptions, SharedRead, StoreApi } from "../../../core/interfaces/api/store.ts";
import { Archiver, LocalSnapshotApi } from "../../../core/interfaces/archive/archive.ts";
import { SnapshotRouter } from "../../../core/interfaces/archive/remote.ts";
import { iterateChanges } from "../../../core/interfaces/operations/changes.ts";
import { createHooks } from "../../../core/interfaces/plugin/hooks.ts";
import type { Logger, LogLevel, LogMonitor, Metrics } from "../../../core/ports/telemetry.ts";
import { RefusalLog } from "../../../core/scheduling/limits/refusal-log.ts";
import { Catalog } from "../../../core/state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../../core/state/catalog/model/commands.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../../core/state/catalog/model/queries.ts";
import { dataFormat } from "../../../core/version.ts";
import { aclRoutes } from "../../../plugins/acl/routes/routes.ts";
import { type ConnectApi, connectRoutes } from "../../../plugins/connect/plugin.ts";
import type { HttpApp } from "../../../plugins/http/app.ts";
import type { Route } from "../../../plugins/http/extension.ts";
import { createApp } from "../../../plugins/http/plugin.ts";
import { queryRoutes } from "../../../plugins/prepared-queries/routes.ts";
import { FakeHost } from "../../support/fake-host.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

const nodeId = "703d2115-9d36-b5c7-5f45-d8fb9b80a18c";

const baseConfig = `
  server = true
  bootstrap_expect = 1
  node_name = "node-a"
  node_id = "${nodeId}"
  bind_addr = "127.0.0.1"
  node_meta { env = "inv" }
  enable_script_checks = true
  data_dir = "/data"
  ports { http = 18700 dns = -1 server = 18701 serf_lan = 18702 serf_wan = 18703 }
`;

export interface AgentUnderTest {
  readonly app: HttpApp;
  readonly agent: AgentApi & { config: AgentConfig };
  readonly catalog: Catalog;
  readonly clock: VirtualClock;
  readonly shared: QueryCache;
  /** The lines of the log that have the level "error". */
  readonly errors: string[];
  /** Writes a line to everyone who follows the log. */
  writeLog(level: LogLevel, line: string): void;
  /** Returns the number of those who follow the log. */
  followers(): number;
  apply(command: Command): CommandResult;
  /** The latest data format that all servers know. A test may lower it. */
  readonly servers: { format: number };
  /** With false, there is no leader. */
  setLeader(known: boolean): void;
}

/** `hcl` is added to the configuration of the recorded agent. */
export async function createAgentUnderTest(hcl = "", extensions: readonly Route[] = []): Promise<AgentUnderTest> {
  const config = await loadConfig({ ...emptySources, fragments: [baseConfig, hcl] }, new FakeHost());
  const clock = new VirtualClock();
  const catalog = new Catalog();
  const random = { uint32: () => 0, fork: () => random };
  const errors: string[] = [];
  const logger = createTestLogger(errors);
  let leading = true;
  let index = 10;
  const servers = { format: dataFormat };
  const apply = (command: Command): CommandResult => {
    const result = catalog.apply(++index, catalog.dependsOnFormat(command) ? { format: servers.format, ...command } : command);
    catalog.watches.flush();
    return result;
  };
  const meta = (at: number) => ({ index: at, knownLeader: leading, lastContact: 0 });
  const shared = new QueryCache({ catalog, clock, random, limits: { defaultWait: 300_000, maxWait: 600_000 }, meta });
  const store = createStore({ catalog, shared, apply, clock, isLeading: () => leading });
  const local = createLocal(config, clock, logger, apply);
  const events: Events = new Events({
    onEvent: () => {},
    config: () => config,
    local,
    crypto,
    clock,
    logger,
    send: async (_name, payload, { datacenter }) => {
      if ((datacenter ?? "dc1") !== "dc1") throw new AgentError("no-datacenter", { message: "No path to datacenter" });
      events.receive(payload, ++eventTime);
    },
  });
  let eventTime = 1;
  const tokens: AgentApi["tokens"] = { get: () => "", toSend: (given) => given ?? "", set: async () => {}, adopt() {} };
  const agent = {
    config,
    nodeId,
    version: "1.8.7",
    store: Object.assign(store, { counted: <Result>(call: () => Promise<Result>) => call() }),
    cache: new AgentCache({ store, clock, random, tokens, acl: disabledAclApi, metrics: silentMetrics, config: () => config }),
    requests: new RequestMonitor({
      clock,
      logger,
      metrics: silentMetrics,
      hasAcls: false,
      tokens,
      acl: () => disabledAclApi,
      members: () => [],
    }),
    local,
    cluster: createCluster(),
    autopilot: { configuration: notServed, configure: notServed, health: notServed },
    acl: disabledAclApi,
    tokens,
    addresses: () => [],
    events,
    snapshots: new SnapshotRouter({
      here: new LocalSnapshotApi(
        new Archiver({
          catalog,
          store: Object.assign(store, { meta }),
          raft: { term: 2, appliedIndex: 0, servers: () => [{ id: nodeId, address: "127.0.0.1:18701", voter: true }] },
          clock,
          crypto,
          logger,
        }),
        compression,
      ),
      config,
      datacenters: {
        snapshots: () => {
          throw new AgentError("no-datacenter", { message: "No path to datacenter" });
        },
      },
    }),
    changes: (options = {}) => iterateChanges(store, clock, options),
    discovered: () => [],
    reload: async () => [],
    leave: async () => {},
    notReadyReason: async () => undefined,
    tls: { serving: () => ({ verifyPeer: false }) },
    stats: () => ({ consul: { server: "true" } }),
    plugins: () => [],
    warnings: new Warnings(clock),
    clusterWarnings: { list: notServed },
  } satisfies AgentApi & { config: AgentConfig };
  const followers = new Set<{ readonly level: LogLevel; readonly take: (line: string) => void }>();
  const logFollow: LogMonitor = {
    follow({ level }, take) {
      const follower = { level, take };
      followers.add(follower);
      return () => void followers.delete(follower);
    },
  };
  const writeLog = (level: LogLevel, line: string): void => {
    for (const follower of followers) if (rank(level) >= rank(follower.level)) follower.take(line);
  };
  const context = {
    agent,
    clock,
    compression,
    crypto,
    logger,
    refusals: new RefusalLog(clock, logger),
    metrics: silentMetrics,
    logFollow,
  };
  const executor = { execute: () => Promise.reject(new Error("Only whole agents execute prepared queries")) };
  // Certificates need a server, so tests/plugins/connect asks for them.
  const connect = connectRoutes(context, {} as ConnectApi);
  const aclsOff = () => Promise.reject(new Error("ACLs are off in this test"));
  const app = createApp(context, [
    ...connect,
    ...aclRoutes({ ...context, admin: { perform: aclsOff }, rpc: { call: aclsOff } }),
    ...queryRoutes({ ...context, executor }),
    ...extensions,
  ]);
  for (const command of initialCommands(config)) apply(command);
  const setLeader = (known: boolean): void => {
    leading = known;
  };
  return { app, agent, catalog, clock, shared, errors, apply, servers, setLeader, writeLog, followers: () => followers.size };
}

const rank = (level: LogLevel): number => ["trace", "debug", "info", "warn", "error"].indexOf(level);

interface StoreParts {
  readonly catalog: Catalog;
  readonly shared: QueryCache;
  readonly clock: VirtualClock;
  readonly apply: (command: Command) => CommandResult;
  readonly isLeading: () => boolean;
}

function createStore({ catalog, shared, clock, apply, isLeading }: StoreParts): StoreApi {
  const check = (options: { readonly datacenter?: string }): void => {
    if ((options.datacenter ?? "dc1") !== "dc1") throw new AgentError("no-datacenter", { message: "No path to datacenter" });
    if (!isLeading()) throw new AgentError("no-leader", { message: "No cluster leader" });
  };
  return {
    now: () => clock.wall(),
    async read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions) {
      check(options);
      const { index, result } = catalog.evaluate<Kind>(query);
      return { meta: { index, knownLeader: true, lastContact: 0 }, result: result as QueryResults[Kind] };
    },
    async readShared<Kind extends QueryKind, Rendered extends object>(
      request: SharedRead<Kind, Rendered>,
      blocking?: BlockingOptions,
    ) {
      check(request.options);
      return shared.read(request, blocking);
    },
    sharedNow: (key) => (isLeading() ? shared.now(key) : undefined),
    async write(command, options = {}) {
      check(options);
      return apply(command);
    },
    async renewSession(id, options = {}) {
      check(options);
      return catalog.evaluate<"session">({ kind: "session", id }).result;
    },
  };
}

/** No check runs in these tests, but the agent refuses a kind whose plugin it lacks. */
const pluginTypes = new PluginCheckTypes({
  types: () => ["docker", "os_service"].map((name) => ({ name, run: () => new Promise(() => {}) })),
  allowedRemotely: [],
});

/**
 * Writes registrations to the catalog at once. In a real agent, anti-entropy does so a moment
 * later.
 */
function createLocal(config: AgentConfig, clock: VirtualClock, logger: Logger, apply: (command: Command) => CommandResult) {
  const state = new LocalState({ wall: () => 0 });
  const random = { uint32: () => 0, fork: () => random };
  const registrations = new Registrations({
    pluginTypes,
    state,
    config: () => config,
    hooks: createHooks(() => {}),
    logger,
    clock,
    random,
    persisted: undefined,
  });
  const ttls = new Set<string>();
  registrations.attach({
    add: (definition: { readonly id: string; readonly ttl: number }) => void (definition.ttl > 0 && ttls.add(definition.id)),
    remove: (id: string) => void ttls.delete(id),
    definitionOf: () => undefined,
    updateTtl(id: string, status: "passing" | "warning" | "critical", output: string): boolean {
      if (!ttls.has(id)) return false;
      registrations.onCheckResult(id, status, output);
      return true;
    },
    stop: () => {},
  } as never);
  state.onChange(() => {
    const at = clock.wall();
    for (const id of state.removedChecks.keys())
      apply({ kind: "deregister", node: config.nodeName, serviceId: undefined, checkId: id, now: at });
    for (const id of state.removedServices.keys())
      apply({ kind: "deregister", node: config.nodeName, serviceId: id, checkId: undefined, now: at });
    state.removedChecks.clear();
    state.removedServices.clear();
    for (const { service } of state.services.values()) apply({ ...node(config), service, checks: [] });
    for (const { check } of state.checks.values()) apply({ ...node(config), service: undefined, checks: [check] });
  });
  return registrations;
}

function node(config: AgentConfig) {
  return {
    kind: "register",
    node: config.nodeName,
    id: nodeId,
    address: "127.0.0.1",
    datacenter: "dc1",
    taggedAddresses: { lan: "127.0.0.1", lan_ipv4: "127.0.0.1", wan: "127.0.0.1", wan_ipv4: "127.0.0.1" },
    nodeMeta: { "consul-network-segment": "", env: "inv" },
    skipNodeUpdate: false,
    now: 1_700_000_000_000,
  } as const;
}

/** The commands with which a new leader registers itself. */
function initialCommands(config: AgentConfig): readonly Command[] {
  const meta = {
    non_voter: "false",
    raft_version: "3",
    serf_protocol_current: "2",
    serf_protocol_max: "5",
    serf_protocol_min: "1",
    version: "1.8.7",
  };
  const plain = {
    kind: "",
    tags: [],
    address: "",
    taggedAddresses: undefined,
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
  };
  const serfHealth = {
    checkId: "serfHealth",
    name: "Serf Health Status",
    status: "passing",
    notes: "",
    output: "Agent alive and reachable",
    serviceId: "",
    type: "",
    definition: {},
  };
  return [
    {
      ...node(config),
      service: { ...plain, id: "consul", service: "consul", meta, port: 18701, proxy: undefined, connectNative: false },
      checks: [serfHealth],
    },
  ];
}

function notServed(): never {
  throw new AgentError("not-supported", { message: "This agent has no autopilot" });
}

function createCluster(): AgentApi["cluster"] {
  const tags = {
    acls: "0",
    bootstrap: "1",
    build: "1.8.7:",
    dc: "dc1",
    ft_fs: "1",
    id: nodeId,
    port: "18701",
    raft_vsn: "3",
    role: "consul",
    segment: "",
    vsn: "2",
    vsn_max: "3",
    vsn_min: "2",
  };
  const versions = { protocolMin: 1, protocolMax: 5, protocolCur: 2, delegateMin: 2, delegateMax: 5, delegateCur: 4 };
  const lan: Member = {
    name: "node-a",
    address: "127.0.0.1",
    port: 18702,
    tags: { ...tags, wan_join_port: "18703" },
    status: "alive",
    ...versions,
  };
  const wan: Member = { name: "node-a.dc1", address: "127.0.0.1", port: 18703, tags, status: "alive", ...versions };
  return {
    members: (pool) => [pool === "lan" ? lan : wan],
    self: () => lan,
    coordinate: () => ({ vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: 0, height: 0.00001 }),
    leader: () => "127.0.0.1:18701",
    peers: () => ["127.0.0.1:18701"],
    async raftServers({ datacenter }) {
      if (datacenter !== undefined) throw noPathToDatacenter();
      return [{ id: nodeId, node: "node-a", address: "127.0.0.1:18701", voter: true, leader: true }];
    },
    removeRaftServer: async () => {},
    transferLeadership: async () => {},
    datacenters: () => ["dc1"],
    datacenterMaps: async () => [],
    statusOf: () => Promise.reject(noPathToDatacenter()),
    isLeader: () => true,
    join: async (addresses) => addresses.length,
    async forceLeave(name) {
      throw new AgentError("rejected", { message: `agent: No node found with name '${name}'` });
    },
  };
}

const crypto = createCrypto();

const silent = { add: () => {}, set: () => {}, observe: () => {} };
const silentMetrics: Metrics = { counter: () => silent, gauge: () => silent, sample: () => silent };

function createTestLogger(errors: string[]): Logger {
  const logger: Logger = {
    log: (level, message, fields) => void (level === "error" && errors.push(`${message} ${JSON.stringify(fields)}`)),
    enabled: (level) => level === "error",
    child: () => logger,
  };
  return logger;
}

export { settle };
