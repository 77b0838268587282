/**
 * Three whole agents without data, whose disks and network are always slow. They must find a leader
 * nevertheless. Some seeds of bootstrap-swarm.ts test the bootstrap alone in this way, together
 * with other faults.
 */
import type { SimHost } from "../simulator/host.ts";
import { World } from "../simulator/world.ts";
import type { Millis } from "../../core/types/ids.ts";
import { assert, describe, it } from "../support/harness.ts";
import { machines, sleep, startServer } from "./agent-swarm.ts";

interface Slowness {
  /**
   * The duration of each sync on the first, second and third server. Storing a promise takes two
   * syncs.
   */
  readonly syncs: readonly [Millis, Millis, Millis];
  /** The delay of a message. Default: a millisecond. */
  readonly delay?: Millis;
}

const cases: Readonly<Record<string, Slowness>> = {
  "syncs of 1.1 s": { syncs: [1100, 1100, 1100] },
  "syncs of 2 s": { syncs: [2000, 2000, 2000] },
  "syncs of 3 s": { syncs: [3000, 3000, 3000] },
  "syncs of 10 s at the founder": { syncs: [10_000, 1, 1] },
  "syncs of 10 s at one of the others": { syncs: [1, 10_000, 1] },
  "a network with 600 ms there and back": { syncs: [1, 1, 1], delay: 300 },
};

/** A bootstrap takes about ten syncs, an agent's start about as many, and an election a few. */
const patience: Millis = 300_000;

async function findLeader(seed: number, { syncs, delay = 1 }: Slowness): Promise<void> {
  const world = new World(seed);
  const { hosts, addresses } = machines(world, 3);
  Object.assign(world.network.faults, { delayMin: 0.9 * delay, delayMax: delay });
  for (const [at, { disk }] of hosts.entries())
    Object.assign(disk.faults, { latencyMin: 0.9 * (syncs[at] as Millis), latencyMax: syncs[at] });
  const start = async (): Promise<void> => {
    const agents = await Promise.all(hosts.map((host: SimHost) => startServer(host, addresses)));
    while (agents.some((agent) => agent.cluster.leader() === "")) {
      assert.ok(world.now < patience, `seed ${seed}: no leader after ${patience / 1000} s`);
      await sleep(world, 100);
    }
  };
  await world.run(start());
}

describe("three servers without data find a leader with", () => {
  for (const [title, slowness] of Object.entries(cases))
    it(title, async () => {
      for (const seed of [1, 2]) await findLeader(seed, slowness);
    });
});
