/**
 * Whole agents that must find one another. The network or a server may come late, and their lists
 * of addresses contain their own. Time is virtual.
 */

import { Agent } from "../../core/agent/agent.ts";
import { loadOrCreateNodeId } from "../../core/agent/identity.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { emptySources, loadConfig } from "../../core/config/load.ts";
import { configHost } from "../core/config/host.ts";
import type { SimHost } from "../simulator/host.ts";
import { World } from "../simulator/world.ts";
import { assert, describe, it } from "../support/harness.ts";
import { eventually, get, put, sleep } from "./agent-swarm.ts";

/** One agent: its settings, given the addresses of all agents of the case in their order. */
interface Starting {
  readonly settings: (all: readonly string[]) => Readonly<Record<string, unknown>>;
  /** The time at which the agent starts. Default: at once. */
  readonly at?: Millis;
}

interface Case {
  readonly title: string;
  readonly agents: readonly Starting[];
  /**
   * Until this time, agents of different groups cannot reach one another. Default: each agent is a
   * group.
   */
  readonly networkAt?: Millis;
  readonly groups?: string;
  /**
   * From this time on, "servers.test" stands for all agents. Before, it stands for the one that
   * asks.
   */
  readonly nameAt?: Millis;
  /** The condition that must hold soon after the last agent and the network have started. */
  readonly finally: (agents: readonly Agent[]) => boolean;
  readonly within: Millis;
}

const server = (settings: (all: readonly string[]) => Readonly<Record<string, unknown>>, at = 0): Starting => ({
  settings: (all) => ({ server: true, bootstrap_expect: 3, ...settings(all) }),
  at,
});
const three = (settings: (all: readonly string[]) => Readonly<Record<string, unknown>>): readonly Starting[] =>
  [0, 1, 2].map(() => server(settings));
const haveLeader = (agents: readonly Agent[]): boolean => agents.every((agent) => agent.cluster.leader() !== "");
const seeEachOther = (pool: "lan" | "wan") => (agents: readonly Agent[]) =>
  agents.every((agent) => agent.cluster.members(pool).filter(({ status }) => status === "alive").length === agents.length);

/** A connection that begins while the network is down fails after this time. */
const dialTimeout: Millis = 10_000;

const lateServer = (at: Millis): Case => ({
  title: `retry_join forms a cluster when the only listed server starts ${at / 1000} s late`,
  agents: [
    server(() => ({}), at),
    server(([first]) => ({ retry_join: [first] })),
    server(([first]) => ({ retry_join: [first] })),
  ],
  finally: haveLeader,
  within: 3000 + at / 40,
});

const cases: readonly Case[] = [
  lateServer(8000),
  lateServer(12_000),
  lateServer(31_000),
  lateServer(275_000),
  {
    title: "servers with the same retry_join list elect a leader when the network comes up late",
    agents: three((all) => ({ retry_join: all })),
    networkAt: 60_000,
    finally: haveLeader,
    within: dialTimeout + 5000,
  },
  {
    title: "servers with the same start_join list elect a leader when the network comes up late",
    agents: three((all) => ({ start_join: all })),
    networkAt: 60_000,
    finally: haveLeader,
    within: dialTimeout + 5000,
  },
  {
    title: "retry_join forms a cluster from a DNS name that at first resolves only to each server itself",
    agents: three(() => ({ retry_join: ["servers.test"] })),
    nameAt: 40_000,
    finally: haveLeader,
    within: 5000,
  },
  {
    title: "retry_join forms a cluster of five servers when the link between their two racks comes up late",
    agents: Array.from({ length: 5 }, () => server((all) => ({ bootstrap_expect: 5, retry_join: all }))),
    groups: "aabbb",
    networkAt: 60_000,
    finally: haveLeader,
    within: dialTimeout + 5000,
  },
  {
    title: "a lone leader whose retry_join lists itself keeps retrying until it joins a late server",
    agents: [server((all) => ({ bootstrap_expect: 1, retry_join: all })), server(() => ({ bootstrap_expect: 0 }), 50_000)],
    finally: haveLeader,
    within: 5000,
  },
  {
    title: "a client whose retry_join lists itself keeps retrying until it joins a late server",
    agents: [server(() => ({ bootstrap_expect: 1 }), 50_000), { settings: (all) => ({ retry_join: all }) }],
    finally: seeEachOther("lan"),
    within: 5000,
  },
  {
    title: "a shared retry_join_wan list joins two datacenters when the link between them comes up late",
    agents: ["dc1", "dc1", "dc2", "dc2"].map((datacenter) =>
      server((all) => ({
        datacenter,
        bootstrap_expect: 2,
        retry_join: datacenter === "dc1" ? all.slice(0, 2) : all.slice(2),
        retry_join_wan: all,
      })),
    ),
    groups: "aabb",
    networkAt: 60_000,
    finally: seeEachOther("wan"),
    within: dialTimeout + 5000,
  },
];

async function start(
  host: SimHost,
  settings: Readonly<Record<string, unknown>>,
  resolve: () => readonly string[],
): Promise<Agent> {
  const runtime = { ...host.runtime, streams: { ...host.runtime.streams, resolve: async () => resolve() } };
  const fragments = [JSON.stringify({ node_name: host.name, data_dir: "/data", bind_addr: host.address, ...settings })];
  const config = await loadConfig({ ...emptySources, fragments }, configHost({}, [host.address]));
  const storage = await runtime.openStorage(config.dataDir);
  const nodeId = await loadOrCreateNodeId(config, storage.files, runtime.crypto, runtime.logger);
  const agent = new Agent({ runtime, storage, config, nodeId, plugins: [], createServer, network });
  await agent.start();
  return agent;
}

async function play(scenario: Case, seed: number): Promise<void> {
  const log: string[] = [];
  const world = new World(seed);
  const hosts = scenario.agents.map((_, at) =>
    world.host(`s${at + 1}`, { logSink: (line) => void log.push(`${world.now.toFixed(0)} s${at + 1} ${line}`) }),
  );
  const all = hosts.map(({ address }) => address);
  const { groups, networkAt = 0, nameAt = 0 } = scenario;
  const groupOf = (address: string): string | undefined => (groups === undefined ? address : groups[all.indexOf(address)]);
  world.network.faults.cut = (from, to) => world.now < networkAt && groupOf(from) !== groupOf(to);
  const clearAt = Math.max(networkAt, nameAt, ...scenario.agents.map(({ at = 0 }) => at));
  const run = async (): Promise<void> => {
    const agents = await Promise.all(
      scenario.agents.map(async ({ settings, at = 0 }, index) => {
        await sleep(world, at);
        const host = hosts[index] as SimHost;
        return start(host, settings(all), () => (world.now < nameAt ? [host.address] : all));
      }),
    );
    while (!scenario.finally(agents)) {
      assert.ok(world.now < clearAt + scenario.within, `seed ${seed}: not within ${scenario.within} ms\n${log.join("")}`);
      await sleep(world, 50);
    }
  };
  await world.run(run());
}

describe("a client agent that comes back", () => {
  it("a restarted client agent without join addresses serves a KV read right after startup", async () => {
    const world = new World(1);
    const first = world.host("s1");
    const second = world.host("c1");
    await world.run(
      (async () => {
        await start(first, { server: true, bootstrap: true }, () => []);
        const client = await start(second, { start_join: [first.address] }, () => []);
        await eventually(world, () => put(client, "a", "1"));
        await sleep(world, 5000);
        second.crash("process");
        second.restart();
        const again = await start(second, {}, () => []);
        assert.equal(await get(again, "a", "default"), "1");
      })(),
    );
  });
});

describe("joining with late servers or networks", () => {
  for (const scenario of cases)
    it(scenario.title, async () => {
      for (const seed of [1, 2]) await play(scenario, seed);
    });
});
