/**
 * Watchers of every kind at every agent, while servers fall behind or are cut off. After an
 * acknowledged write, each of them must have the change or an error within {@link silenceMax}.
 */
import type { Agent } from "../../core/agent/agent.ts";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { LogIndex, Millis } from "../../core/base/types/ids.ts";
import type { Consistency } from "../../core/interfaces/api/store.ts";
import { randomBelow, randomBetween, shuffle } from "../../core/ports/random.ts";
import { register } from "../core/state/catalog/random-commands.ts";
import type { World } from "../simulator/world.ts";
import { put, sleep } from "./agent-swarm.ts";
import { Datacenter, type Machine } from "./identity-swarm.ts";
import type { Catch } from "./mutants.ts";
import { drawFaults, type FaultyCluster, injectFaults, intactServers, startCluster } from "./recovery-faults.ts";

/** The bound of docs/reference/failures.md. */
const silenceMax: Millis = 30_000;
const retryPause: Millis = 1000;
const writeInterval: Millis = 2000;
const observation: Millis = 60_000;

const keyQuery = { kind: "kvGet", key: "watched" } as const;
const healthQuery = { kind: "checkedInstances", service: "web", passingOnly: false } as const;

/** Each waits for a change after `index`, and resolves with the new index. */
export const watchKinds = {
  "default watch": (agent, index) => blockingQuery(agent, keyQuery, "default", index),
  "consistent watch": (agent, index) => blockingQuery(agent, keyQuery, "consistent", index),
  "health watch": (agent, index) => blockingQuery(agent, healthQuery, "default", index),
  async "change stream"(agent, index) {
    for await (const change of agent.changes({ prefix: keyQuery.key, after: index || "state" }))
      if (change.index > index) return change.index;
    throw new Error("the agent has stopped");
  },
} satisfies Record<string, (agent: Agent, index: LogIndex) => Promise<LogIndex>>;

async function blockingQuery(
  { store }: Agent,
  query: typeof keyQuery | typeof healthQuery,
  consistency: Consistency,
  minIndex: LogIndex,
): Promise<LogIndex> {
  const request = { key: `${query.kind} ${consistency}`, query, options: { consistency }, render: () => ({}) };
  return (await store.readShared(request, { minIndex, wait: 0 })).meta.index;
}

/** Changes what the watchers watch. Resolves with an index that each of them must pass. */
export async function writeWatched(agent: Agent, serial: number): Promise<LogIndex> {
  const before = await Promise.all([keyQuery, healthQuery].map((query) => blockingQuery(agent, query, "default", 0)));
  await put(agent, keyQuery.key, String(serial));
  await agent.store.write(register("external", { port: serial }));
  return Math.max(...before);
}

class Watcher {
  readonly name: string;
  readonly machine: Machine;
  index: LogIndex = 0;
  failedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(world: World, machine: Machine, kind: keyof typeof watchKinds) {
    this.name = `the ${kind} at ${machine.agent.config.nodeName}`;
    this.machine = machine;
    const run = async (): Promise<void> => {
      try {
        for (;;) this.index = await watchKinds[kind](machine.agent, this.index);
      } catch {
        this.failedAt = world.now;
        machine.host.plan(retryPause, () => void run());
      }
    };
    void run();
  }
}

/** The faults that leave one agent behind, besides those of recovery-faults.ts. */
const lagFaults = {
  /** Heartbeats arrive, but later and later. */
  "congested link"({ datacenter, random, servers }, victim) {
    const { faults } = datacenter.world.network;
    const before = faults.linkDelay;
    const delay = randomBetween(random, 500, 4000);
    const others = servers.map(({ host }) => host.address);
    faults.linkDelay = (from, to) => (to === victim.host.address && others.includes(from) ? delay : before(from, to));
  },
  partition({ datacenter }, victim) {
    datacenter.world.network.faults.cut = (from, to) => (from === victim.host.address) !== (to === victim.host.address);
  },
  /** Gossip notices nothing, and a client agent can still reach a server that is behind. */
  "one cut link"({ datacenter, random, servers }, victim) {
    const ends = [victim, shuffle(random, [...servers])[0] as Machine].map(({ host }) => host.address);
    datacenter.world.network.faults.cut = (from, to) => from !== to && ends.includes(from) && ends.includes(to);
  },
} satisfies Record<string, (cluster: FaultyCluster, victim: Machine) => void>;

/** Rejects if a watcher stays silent for too long, or if no write was acknowledged. */
async function runWatchSwarm(seed: number): Promise<void> {
  const datacenter = new Datacenter(seed);
  const { world } = datacenter;
  const run = async (): Promise<void> => {
    const cluster = await startCluster(datacenter, 3);
    const { random } = cluster;
    const clients = await Promise.all(["c1", "c2"].map((name) => datacenter.start(datacenter.host(), name, { server: false })));
    await writeWatched(cluster.servers[0]?.agent as Agent, 1);
    await sleep(world, 5000);
    const kinds = Object.keys(watchKinds) as (keyof typeof watchKinds)[];
    const watchers = [...cluster.servers, ...clients].flatMap((machine) =>
      kinds.map((kind) => new Watcher(world, machine, kind)),
    );
    await sleep(world, randomBetween(random, 1000, 20_000));
    const faults = drawFaults(random).slice(0, randomBelow(random, 3));
    await injectFaults(cluster, faults);
    if (faults.length < 2) {
      // A second server must not be lost.
      const victims = [...clients, ...(cluster.disabled.size === 0 ? cluster.servers : [])];
      const lagFault = shuffle(random, Object.values(lagFaults))[0];
      lagFault?.(cluster, shuffle(random, victims)[0] as Machine);
    }
    const running = watchers.filter(({ machine }) => clients.includes(machine) || cluster.servers.includes(machine));
    await checkWatchers(cluster, running);
  };
  await world.run(run(), 900_000);
}

async function checkWatchers(cluster: FaultyCluster, watchers: readonly Watcher[]): Promise<void> {
  const { world } = cluster.datacenter;
  const checks: Promise<string | undefined>[] = [];
  const check = async (index: LogIndex): Promise<string | undefined> => {
    const acknowledgedAt = world.now;
    await sleep(world, silenceMax);
    const silent = watchers.find((one) => one.machine.host.up && one.index <= index && one.failedAt < acknowledgedAt);
    return silent && `${silent.name} has neither the change after index ${index} nor an error`;
  };
  let endsAt = Number.POSITIVE_INFINITY;
  for (let serial = 2; world.now < endsAt; serial++) {
    const { agent } = shuffle(cluster.random, intactServers(cluster))[0] as Machine;
    void writeWatched(agent, serial).then(
      (index) => {
        endsAt = Math.min(endsAt, world.now + observation);
        checks.push(check(index));
      },
      () => undefined, // only acknowledged writes count
    );
    await sleep(world, writeInterval);
  }
  const violation = (await Promise.all(checks)).find((found) => found !== undefined);
  if (violation !== undefined) throw new Error(violation);
}

/** Returns the first seed in which a watcher stays silent. */
export async function huntWatchers(seeds: number): Promise<Catch | undefined> {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await runWatchSwarm(seed);
    } catch (error) {
      return { seed, failure: { checker: "a watcher gets the change or an error", message: messageOf(error) } };
    }
  }
  return undefined;
}
