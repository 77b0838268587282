/**
 * Whole agents in a simulated world. Gossip finds the servers, Raft runs over simulated
 * connections, and disks lose data that was not durable. Keys are written through any agent, and a
 * crash loses none of them.
 */

import type { Agent } from "../../core/agent/agent.ts";
import { text } from "../../core/base/bytes.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { randomBelow, randomBetween } from "../../core/ports/random.ts";
import { describeOperation } from "../simulator/checkers/history.ts";
import type { SimHost } from "../simulator/host.ts";
import { World } from "../simulator/world.ts";
import { assert, describe, it } from "../support/harness.ts";
import { eventually, get, machines, put, runAgentSwarm, sleep, startServer } from "./agent-swarm.ts";

/** The number of seeds of the swarm. Each takes about half a second. */
const seeds = Number(process.env["AGENT_SEEDS"] ?? 8);
/**
 * The number of seeds with bootstrap attempts. Each takes about 30 ms. In seed 7, a server once
 * answered before it had read its data. In seed 33, the others once believed forever that a server
 * was leaving. In seed 30, a server with a stalled disk misses that an attempt is void.
 */
const bootstrapSeeds = Number(process.env["BOOTSTRAP_SEEDS"] ?? 60);

describe("a simulated server", () => {
  it("a single server keeps every acknowledged KV write through power failures", async () => {
    for (const seed of [1, 2, 3]) {
      const world = new World(seed);
      const { hosts, addresses } = machines(world, 1);
      const [host] = hosts as [SimHost];
      await world.run(
        (async () => {
          const known = new Map<string, string>();
          for (let boot = 1; boot <= 4; boot++) {
            const agent = await startServer(host, addresses);
            await agent.ready();
            for (const [key, value] of known) assert.equal(await get(agent, key), value, `life ${boot} of seed ${seed}`);
            for (let at = 0; at < 10; at++) {
              const key = `k${at % 4}`;
              await put(agent, key, `${boot}.${at}`);
              known.set(key, `${boot}.${at}`);
            }
            // Another write is under way when the power fails. It may have survived or not, because
            // nobody was told.
            void put(agent, "late", String(boot)).catch(() => undefined);
            await sleep(world, host.runtime.random.uint32() % 3);
            host.crash("power");
            host.restart();
          }
        })(),
      );
    }
  });

  it("a simulated server wakes a blocking query on a key change, at the same virtual time for one seed", async () => {
    const woken = async (): Promise<string> => {
      const world = new World(4);
      const { hosts, addresses } = machines(world, 1);
      const [host] = hosts as [SimHost];
      return world.run(
        (async () => {
          const agent = await startServer(host, addresses);
          await agent.ready();
          await put(agent, "a", "1");
          const request = {
            key: "a",
            query: { kind: "kvGet", key: "a" },
            options: { consistency: "default" },
            render: (result: { readonly value: Uint8Array } | undefined) => ({ value: result && text(result.value) }),
          } as const;
          const first = await agent.store.readShared<"kvGet", { value: string | undefined }>(request);
          const waiting = agent.store.readShared<"kvGet", { value: string | undefined }>(request, {
            minIndex: first.meta.index,
            wait: 60_000,
          });
          await sleep(world, 1000);
          await put(agent, "a", "2");
          const second = await waiting;
          return `${second.rendered.value} at ${world.now}`;
        })(),
      );
    };
    const first = await woken();
    assert.match(first, /^2 at \d/);
    assert.equal(await woken(), first);
  });
});

describe("three simulated servers", () => {
  it("a three-server cluster survives the leader's power failure, and the old leader catches up", async () => {
    const world = new World(7);
    const { hosts, addresses } = machines(world, 3);
    await world.run(
      (async () => {
        const agents = await Promise.all(hosts.map((host) => startServer(host, addresses)));
        for (let at = 0; at < 9; at++) await eventually(world, () => put(agents[at % 3] as Agent, `k${at}`, `v${at}`));
        const leading = agents.findIndex((agent) => agent.stats()["raft"]?.["state"] === "Leader");
        assert.ok(leading >= 0, "one of them leads");
        const host = hosts[leading] as SimHost;
        const survivor = agents[(leading + 1) % 3] as Agent;
        host.crash("power");
        await eventually(world, () => put(survivor, "after", "the crash"));
        for (let at = 0; at < 9; at++) assert.equal(await eventually(world, () => get(survivor, `k${at}`)), `v${at}`);
        host.restart();
        const again = await startServer(host, addresses);
        assert.equal(await eventually(world, () => get(again, "after")), "the crash");
        await eventually(world, async () => {
          const { result } = await again.store.read<"kvGet">({ kind: "kvGet", key: "after" }, { consistency: "stale" });
          assert.equal(result && text(result.value), "the crash");
        });
      })(),
    );
  });
});

describe("three simulated servers under faults", () => {
  it("a three-server cluster keeps KV operations linearizable under random faults", async () => {
    let completed = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const history = await runAgentSwarm(seed);
      for (const key of ["k0", "k1"]) completed += history.of(key).filter((operation) => operation.output !== undefined).length;
      try {
        history.check();
      } catch (error) {
        const told = ["k0", "k1"].map((key) => `${key}\n${history.of(key).map(describeOperation).join("\n")}`);
        throw new Error(`seed ${seed}: ${told.join("\n")}`, { cause: error });
      }
    }
    assert.ok(completed > seeds * 20, `${completed} operations were answered in ${seeds} seeds`);
  });
});

/**
 * Starts three servers, or five of which three are expected, within half a minute. Their machines
 * are slow, cut off or crash. After these faults, there must soon be one group, the same for all
 * servers, and no other may have been bootstrapped. bootstrap-swarm.ts tests the bootstrap alone
 * under worse faults.
 */
async function runBootstrap(seed: number): Promise<void> {
  const log: string[] = [];
  const world = new World(seed);
  const random = world.random.fork("bootstrap");
  const count = randomBelow(random, 3) === 0 ? 5 : 3;
  const hosts = Array.from({ length: count }, (_, at) => at + 1).map((number) =>
    world.host(`s${number}`, { logSink: (line) => void log.push(`${world.now.toFixed(0)} s${number} ${line}`) }),
  );
  const addresses = hosts.map(({ address }) => address);
  const cut = new Set<string>();
  const { faults } = world.network;
  faults.delayMax = 1 + randomBelow(random, 300);
  faults.loss = randomBelow(random, 300);
  faults.streamCuts = randomBelow(random, 2) === 0 ? randomBelow(random, 60) : 0;
  faults.cut = (from, to) => cut.has(from) || cut.has(to);
  for (const host of hosts) host.disk.faults.latencyMax = 1 + randomBelow(random, 2) * randomBelow(random, 3000);
  const spread = [1, 1000, 30_000][randomBelow(random, 3)] as Millis;
  // Either all servers have the address of the first one, or each has those of the others.
  const joins = randomBelow(random, 2) === 0 ? addresses.slice(0, 1) : undefined;
  const agents: Agent[] = [];
  const start = async (host: SimHost, at: number): Promise<void> => {
    await sleep(world, randomBetween(random, 0, spread));
    agents[at] = await startServer(host, addresses, joins, 3);
  };
  const injectFaults = async (): Promise<void> => {
    for (let times = randomBelow(random, 4); times > 0; times--) {
      await sleep(world, randomBetween(random, 0, 15_000));
      const at = randomBelow(random, count);
      const host = hosts[at] as SimHost;
      const { address, disk } = host;
      const pause = randomBetween(random, 200, 20_000);
      if (agents[at] !== undefined && randomBelow(random, 3) === 0) {
        host.crash(randomBelow(random, 2) === 0 ? "power" : "process");
        await sleep(world, pause / 4);
        host.restart();
        agents[at] = await startServer(host, addresses, addresses, 3);
        continue;
      }
      cut.add(address);
      disk.faults.stalledUntil = world.now + pause;
      await sleep(world, pause);
      cut.delete(address);
    }
  };
  const form = async (): Promise<void> => {
    await Promise.all([...hosts.map(start), injectFaults()]);
    faults.loss = 0;
    faults.streamCuts = 0;
    faults.delayMax = 1;
    for (const { disk } of hosts) disk.faults.latencyMax = 1;
    const limit = sleep(world, 60_000).then(() => {
      throw new Error("no group comes about");
    });
    const all = [...addresses].map((address) => `${address}:8300`).sort();
    const member = async (agent: Agent): Promise<void> => {
      await put(agent, "last", agent.nodeId);
      assert.deepEqual([...agent.cluster.peers()].sort(), all);
    };
    await Promise.race([limit, Promise.all(agents.map((agent) => eventually(world, () => member(agent))))]);
    const founded = new Set(log.flatMap((line) => /attempting bootstrap: peers=(\S+)/.exec(line)?.[1] ?? []));
    assert.equal(founded.size, 1, "one set of servers bootstraps");
  };
  await world.run(form(), 600_000).catch((error: unknown) => {
    throw new Error(`seed ${seed}: ${String(error)}\n${log.join("\n")}`, { cause: error });
  });
}

describe("three simulated servers that have no data yet", () => {
  it("servers with bootstrap_expect = 3 form exactly one cluster once startup faults end", async () => {
    for (let seed = 1; seed <= bootstrapSeeds; seed++) await runBootstrap(seed);
  });
});
