/**
 * Whole agents under faults. Three clients write and read two keys at any of three servers, with
 * either consistency. Now and then a machine loses its power or its network. One disk may be far
 * slower than the network, so that a group decides before one of its servers knows. The answers to
 * the clients must be linearizable, and a reader of changes must see each write once.
 */

import { Agent, type AgentDependencies } from "../../core/agent/agent.ts";
import { loadOrCreateNodeId } from "../../core/agent/identity.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import { text, utf8 } from "../../core/base/bytes.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { emptySources, loadConfig } from "../../core/config/load.ts";
import type { Consistency } from "../../core/interfaces/api/store.ts";
import { randomBelow, randomBetween } from "../../core/ports/random.ts";
import { configHost } from "../core/config/host.ts";
import { History, type KeyOutput } from "../simulator/checkers/history.ts";
import type { SimHost } from "../simulator/host.ts";
import { World } from "../simulator/world.ts";
import type { Catch } from "./mutants.ts";
import { WanderingReader } from "./wandering-reader.ts";

/** A server on a simulated machine, as `consul agent -server` starts it. */
export function startServer(
  host: SimHost,
  servers: readonly string[],
  joins?: readonly string[],
  expect = servers.length,
): Promise<Agent> {
  return startAgent(host, {
    retry_join: joins ?? servers.filter((address) => address !== host.address),
    ...(expect === 1 ? { bootstrap: true } : { bootstrap_expect: expect }),
  });
}

/** Like {@link startServer}, with any `settings` of a configuration file. */
export async function startAgent(host: SimHost, settings: object, parts: Partial<AgentDependencies> = {}): Promise<Agent> {
  const { runtime } = host;
  const config = await loadConfig(
    {
      ...emptySources,
      fragments: [
        JSON.stringify({
          node_name: host.name,
          server: true,
          data_dir: "/data",
          bind_addr: host.address,
          ports: { serf_wan: -1 },
          ...settings,
        }),
      ],
    },
    configHost({}, [host.address]),
  );
  const storage = await runtime.openStorage(config.dataDir);
  const nodeId = await loadOrCreateNodeId(config, storage.files, runtime.crypto, runtime.logger);
  const agent = new Agent({ runtime, storage, config, nodeId, plugins: [], createServer, network, ...parts });
  await agent.start();
  return agent;
}

export const sleep = (world: World, duration: Millis): Promise<void> =>
  new Promise((resolve) => world.at(duration, () => resolve()));

export async function put(agent: Agent, key: string, value: string): Promise<void> {
  const op = { op: "set", key, value: utf8(value), flags: 0 } as const;
  const result = await agent.store.write({ kind: "kv", op, now: agent.store.now() });
  if (result.kind === "rejected") throw new Error(result.message);
}

export async function get(agent: Agent, key: string, consistency: Consistency = "consistent"): Promise<string | undefined> {
  const { result } = await agent.store.read<"kvGet">({ kind: "kvGet", key }, { consistency });
  return result === undefined ? undefined : text(result.value);
}

/** Repeats `act` in virtual time until it succeeds. */
export async function eventually<Result>(world: World, act: () => Promise<Result>): Promise<Result> {
  for (let tries = 0; ; tries++) {
    try {
      return await act();
    } catch (error) {
      if (tries === 200) throw error;
      await sleep(world, 500);
    }
  }
}

/** Creates a session without checks, and returns its ID. */
export async function createSession({ store }: Agent, node: string, ttl: string, id = ""): Promise<string> {
  const session = { id, name: "", node, lockDelay: 0, behavior: "release", ttl } as const;
  const checks = { checks: undefined, nodeChecks: [], serviceChecks: undefined };
  const created = await store.write({ kind: "sessionCreate", session: { ...session, ...checks }, now: 0 });
  if (created.kind !== "session") throw new Error(`no session was created: ${JSON.stringify(created)}`);
  return created.id;
}

export function machines(world: World, count: number): { hosts: SimHost[]; addresses: string[] } {
  const hosts = Array.from({ length: count }, (_, at) => world.host(`s${at + 1}`));
  return { hosts, addresses: hosts.map(({ address }) => address) };
}

/** Operations of one client. */
const operations = 40;

/**
 * Rejects if an agent does not recover after the faults. The caller checks the answers to the
 * clients.
 */
export async function runAgentSwarm(seed: number): Promise<History> {
  const world = new World(seed);
  const random = world.random.fork("swarm");
  const { hosts, addresses } = machines(world, 3);
  const history = new History();
  const agents: (Agent | undefined)[] = [];
  const cut = new Set<string>();
  world.network.faults.delayMax = 1 + randomBelow(random, 20);
  world.network.faults.corruption = randomBelow(random, 30);
  world.network.faults.streamCuts = randomBelow(random, [1, 6, 60][randomBelow(random, 3)] as number);
  world.network.faults.cut = (from, to) => cut.has(from) || cut.has(to);
  for (const host of hosts) host.disk.faults.latencyMax = 1 + randomBelow(random, randomBelow(random, 3) === 0 ? 400 : 20);
  // The pauses of the clients differ: some hurry each other, others leave time for elections.
  const pauseMax = [30, 300, 1500][randomBelow(random, 3)] as Millis;
  let working = 3;
  const reader = new WanderingReader(world, agents);

  const injectFaults = async (): Promise<void> => {
    while (working > 0 && world.now < 60_000) {
      await sleep(world, randomBetween(random, 500, 6000));
      const at = randomBelow(random, 3);
      const host = hosts[at] as SimHost;
      if (agents[at] === undefined) continue;
      if (randomBelow(random, 2) === 0) {
        cut.add(host.address);
        await sleep(world, randomBetween(random, 500, 8000));
        cut.delete(host.address);
      } else {
        agents[at] = undefined;
        host.crash(randomBelow(random, 2) === 0 ? "power" : "process");
        await sleep(world, randomBetween(random, 100, 5000));
        host.restart();
        agents[at] = await startServer(host, addresses);
      }
    }
  };

  const client = async (number: number): Promise<void> => {
    const mine = random.fork(`client ${number}`);
    for (let done = 0; done < operations; done++) {
      await sleep(world, randomBetween(mine, 0, pauseMax));
      const agent = agents[randomBelow(mine, 3)];
      if (agent === undefined) continue;
      const key = `k${randomBelow(mine, 2)}`;
      const reading = randomBelow(mine, 3) > 0;
      const consistency = randomBelow(mine, 4) === 0 ? "consistent" : "default";
      const value = `${number}.${done}`;
      const complete = history.called(number, [key], reading ? { kind: "get" } : { kind: "put", value }, world.now);
      const act = async (): Promise<KeyOutput> => {
        if (reading) return { kind: "value", value: await get(agent, key, consistency), holder: undefined };
        await put(agent, key, value);
        return { kind: "conditional", isApplied: true };
      };
      // An agent without power never answers, so its client stops waiting.
      const lost = sleep(world, 20_000).then(() => undefined);
      const output = await Promise.race([act().catch(() => undefined), lost]);
      if (output !== undefined) complete(output, world.now);
      if (output?.kind === "conditional") reader.expect(value);
    }
    working--;
  };

  await world.run(
    (async () => {
      agents.push(...(await Promise.all(hosts.map((host) => startServer(host, addresses)))));
      await Promise.all([injectFaults(), client(1), client(2), client(3), reader.wander(() => working > 0)]);
      for (const agent of agents) {
        if (agent === undefined) throw new Error("an agent did not start again");
        await eventually(world, () => put(agent, "last", agent.nodeId));
      }
      await reader.finish("last");
    })(),
    600_000,
  );
  return history;
}

/**
 * Returns the first seed in which the agents do not recover, or their answers are not linearizable.
 */
export async function huntAgents(seeds: number): Promise<Catch | undefined> {
  for (let seed = 1; seed <= seeds; seed++) {
    let checker = "agents live on after the faults";
    try {
      const history = await runAgentSwarm(seed);
      checker = "what clients were told is linearizable";
      history.check();
    } catch (error) {
      return { seed, failure: { checker, message: error instanceof Error ? error.message : String(error) } };
    }
  }
  return undefined;
}
