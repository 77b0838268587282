/**
 * Servers that share one catalog, and the store of a client agent that asks them, over a network in
 * memory.
 */

import { ServerCalls } from "../../../../core/agent/client/calls.ts";
import { ClientStore } from "../../../../core/agent/client/client-store.ts";
import { ServerList } from "../../../../core/agent/client/server-list.ts";
import { QueryCache } from "../../../../core/agent/server/blocking-queries.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { emptySources, loadConfig } from "../../../../core/config/load.ts";
import { disabledAclApi } from "../../../../core/interfaces/api/acl.ts";
import type { ClusterApi } from "../../../../core/interfaces/api/cluster.ts";
import type { ReadOptions, StoreApi } from "../../../../core/interfaces/api/store.ts";
import { rpcEndpoints } from "../../../../core/interfaces/endpoints/endpoints.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { Crypto } from "../../../../core/ports/crypto.ts";
import type { MemorySizes } from "../../../../core/ports/memory.ts";
import type { Logger } from "../../../../core/ports/telemetry.ts";
import { RpcClient } from "../../../../core/protocols/rpc/client.ts";
import { createRpcServer, type RpcHandler, type RpcServer } from "../../../../core/protocols/rpc/server.ts";
import { ResponseBudget } from "../../../../core/scheduling/limits/response-budget.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../../../core/state/catalog/model/commands.ts";
import { noServerMonitor, noSilenceDetector } from "../../../support/current-server.ts";
import { FakeHost } from "../../../support/fake-host.ts";
import { VirtualWorld } from "../../../support/virtual.ts";
import { platformCrypto } from "../../protocols/swim/support.ts";

const random = { uint32: () => 0x80000000, fork: () => random };

export function recordingLogger(lines: string[]): Logger {
  const logger: Logger = {
    log: (level, message, fields) =>
      void lines.push(`${level}: ${message}${fields?.["error"] === undefined ? "" : ` (${fields["error"]})`}`),
    enabled: () => true,
    child: () => logger,
  };
  return logger;
}

export interface ServedCatalog extends CatalogStore {
  readonly world: VirtualWorld;
  readonly handlers: ReadonlyMap<string, RpcHandler>;
  /** The methods that were called on any server, in order. */
  readonly calls: string[];
  set(key: string, value: string): void;
}

export interface CatalogStore {
  readonly shared: QueryCache;
  readonly catalog: Catalog;
  readonly store: StoreApi;
  leading: boolean;
  apply(command: Command): CommandResult;
}

/** Creates a store over a catalog. A function call replaces Raft. */
export function catalogStore(clock: Clock): CatalogStore {
  const catalog = new Catalog();
  let index = 9;
  const served = { leading: true };
  const apply = (command: Command): CommandResult => {
    const result = catalog.apply(++index, command);
    catalog.watches.flush();
    return result;
  };
  const meta = (at: number) => ({ index: at, knownLeader: true, lastContact: 0 });
  const limits = { defaultWait: 300_000, maxWait: 600_000 };
  const shared = new QueryCache({ catalog, clock, random: { ...random, uint32: () => 0 }, limits, meta });
  const check = ({ datacenter }: Partial<ReadOptions>): void => {
    if ((datacenter ?? "dc1") !== "dc1") throw new AgentError("no-datacenter", { message: "No path to datacenter" });
    if (!served.leading) throw new AgentError("no-leader", { message: "No cluster leader" });
  };
  const store: StoreApi = {
    now: () => clock.wall(),
    async read(query, options) {
      check(options);
      const found = catalog.evaluate(query);
      return { meta: meta(found.index), result: found.result as never };
    },
    async readShared(request, blocking) {
      check(request.options);
      return shared.read(request, blocking);
    },
    sharedNow: () => undefined,
    async write(command, options = {}) {
      check(options);
      return apply(command);
    },
    async renewSession(id) {
      check({});
      return catalog.evaluate<"session">({ kind: "session", id }).result;
    },
  };
  return Object.assign(served, { catalog, store, apply, shared });
}

const notServed = (): never => {
  throw new AgentError("rejected", { message: "this test serves only a catalog" });
};

/** The parts of a server beside its catalog, for tests that call none of them. */
export const catalogOnly = {
  autopilot: { configuration: notServed, configure: notServed, health: notServed },
  keyring: { run: notServed },
  raftStats: notServed,
  fireEvent: notServed,
};

/** Creates a catalog, and the handlers that answer from it. */
export async function servedCatalog(crypto: Crypto = platformCrypto): Promise<ServedCatalog> {
  const world = new VirtualWorld();
  const config = await testConfig();
  const served = catalogStore(world.clock);
  const { handlers } = rpcEndpoints({
    ...catalogOnly,
    acl: disabledAclApi,
    store: served.store,
    cluster: cluster(),
    config: () => config,
    clock: world.clock,
    crypto,
    logger: recordingLogger([]),
  });
  const calls: string[] = [];
  const counted = new Map(
    [...handlers].map(([method, handler]): [string, RpcHandler] => [
      method,
      (args, call) => {
        calls.push(method);
        return handler(args, call);
      },
    ]),
  );
  return Object.assign(served, {
    world,
    handlers: counted,
    calls,
    set(key: string, value: string): void {
      served.apply({ kind: "kv", op: { op: "set", key, value: new TextEncoder().encode(value), flags: 0 }, now: 0 });
    },
  });
}

export async function startServer({ world, handlers }: ServedCatalog, host: string): Promise<RpcServer> {
  const server = createRpcServer({
    streams: world.streams(host),
    clock: world.clock,
    logger: recordingLogger([]),
    at: { host, port: 8300 },
    handlers,
    limits: { connectionsPerClientMax: () => 100, handshakeTimeout: 5000 },
  });
  await server.start();
  return server;
}

export interface ClientUnderTest {
  readonly store: ClientStore;
  readonly servers: ServerList;
  readonly lines: string[];
}

export async function clientOf(
  { world }: ServedCatalog,
  hosts: readonly string[],
  limits?: MemorySizes,
): Promise<ClientUnderTest> {
  const config = await testConfig();
  const lines: string[] = [];
  const { clock } = world;
  const client = new RpcClient({ streams: world.streams("127.0.0.9"), clock });
  const logger = recordingLogger(lines);
  const servers = new ServerList({
    clock,
    random,
    logger,
    ping: ({ address }) =>
      client.call(address, "Status.Ping", {}, { timeout: 1000 }).then(
        () => true,
        () => false,
      ),
    leaderOf: async () => `${hosts[0]}:8300`,
    isCurrent: async () => true,
    clusterSize: () => 3,
  });
  servers.set(hosts.map((host) => ({ name: host, address: { host, port: 8300 } })));
  const calls = new ServerCalls({
    client,
    servers,
    monitor: noServerMonitor,
    responses: new ResponseBudget({ clock, logger, part: "responses", limits }),
    silence: noSilenceDetector,
    clock,
    random,
    logger,
    holdTimeout: () => config.rpcHoldTimeout,
  });
  return { store: new ClientStore({ calls, clock, random, config: () => config, probe: async () => true }), servers, lines };
}

export function testConfig(): Promise<AgentConfig> {
  return loadConfig(
    {
      ...emptySources,
      fragments: ['server = true bootstrap = true data_dir = "/data" bind_addr = "127.0.0.1" node_name = "s1"'],
    },
    new FakeHost(),
  );
}

export function cluster(): ClusterApi {
  const member = {
    name: "s1",
    address: "127.0.0.1",
    port: 8301,
    tags: { role: "consul", dc: "dc1", id: "0cf6e69d-cae7-7d98-bfb1-20909cacc9a8", port: "8300", raft_vsn: "3" },
    status: "alive",
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 4,
  } as const;
  return {
    members: () => [member],
    self: () => member,
    coordinate: () => ({ vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: 0, height: 1e-5 }),
    leader: () => "127.0.0.1:8300",
    peers: () => ["127.0.0.1:8300"],
    raftServers: async () => [{ id: member.tags.id, node: "s1", address: "127.0.0.1:8300", voter: true, leader: true }],
    datacenters: () => ["dc1"],
    datacenterMaps: async () => [],
    statusOf: notServed,
    removeRaftServer: notServed,
    transferLeadership: notServed,
    isLeader: () => true,
    join: async () => 0,
    forceLeave: async () => {},
  } as ClusterApi;
}
