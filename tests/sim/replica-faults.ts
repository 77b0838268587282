/**
 * The faults that a swarm of servers with replicas goes through, one in each run. A replica whose
 * event loop is paused can still be asked: that is a request which overtakes main's messages.
 */
import assert from "node:assert/strict";
import { Violation } from "../../adapters/sim/judges/violation.ts";
import type { StoreApi } from "../../core/api/store.ts";
import { below, between } from "../../core/ports/random.ts";
import { messageOf } from "../../core/types/errors.ts";
import { linksTo, tokenOf } from "../support/acl-records.ts";
import { eventually, put, sleep } from "./agent-swarm.ts";
import type { Catch } from "./mutants.ts";
import { mainSlot, type ReplicaServer, replicaSlots, ringBytes } from "./replica-server.ts";
import { ReplicaSwarm } from "./replica-swarm.ts";

type Fault = (swarm: ReplicaSwarm, leader: ReplicaServer) => Promise<void>;

const managementPolicy = "00000000-0000-0000-0000-000000000001";

const readAtReplicas = (swarm: ReplicaSwarm, server: ReplicaServer): Promise<boolean[]> =>
  Promise.all(replicaSlots.map((slot) => swarm.read(server, slot, "probe")));

const writeAtLeader = (swarm: ReplicaSwarm): Promise<void> =>
  eventually(swarm.world, async () => assert.ok(await swarm.write(await swarm.leader(), "probe")));

const storeOf = (server: ReplicaServer, slot: number): StoreApi =>
  server.store(slot) ?? assert.fail("the replica does not serve");

/** Writes twice as much as a ring holds, and more entries than a log keeps. */
async function flood({ agent }: ReplicaServer): Promise<void> {
  for (let at = 0; at < 32; at++) await put(agent, `flood/${at}`, "x".repeat(ringBytes / 16));
}

async function whilePaused(server: ReplicaServer, slots: readonly number[], act: () => Promise<unknown>): Promise<void> {
  for (const slot of slots) server.loop(slot).pause();
  await act();
  for (const slot of slots) server.loop(slot).resume();
}

/** Checks that `act` makes each replica load again, in its thread, and that a watch survives. */
async function reloading(swarm: ReplicaSwarm, server: ReplicaServer, act: () => Promise<void>): Promise<void> {
  const [, ...before] = await server.replicas.report();
  const store = storeOf(server, 1);
  const query = { kind: "kvGet", key: "watched" } as const;
  const watch = async (): Promise<void> => {
    for (let minIndex = 0, isThere = false; !isThere; ) {
      const { meta, rendered } = await store.readShared<"kvGet", { isThere: boolean }>(
        { key: query.key, query, options: { consistency: "stale" }, render: (entry) => ({ isThere: entry !== undefined }) },
        { minIndex, wait: 3_600_000 },
      );
      [minIndex, isThere] = [meta.index, rendered.isThere];
    }
  };
  const change = async (): Promise<void> => {
    await act();
    await swarm.settle();
    await put(server.agent, query.key, "");
  };
  await Promise.all([watch(), change()]);
  const after = await server.replicas.report();
  for (const { slot, loads, starts } of before)
    assert.ok((after[slot]?.loads ?? 0) > loads && after[slot]?.starts === starts, JSON.stringify({ before, after }));
}

/**
 * The leader's main thread stands still while another server takes over and writes. Its replicas
 * still see its last lease. `lostBy` names the clock that does not show the time which has passed.
 */
const deposed =
  (lostBy?: "monotonic" | "wall"): Fault =>
  (swarm, leader) =>
    swarm.underLoad(async () => {
      const since = swarm.world.now;
      swarm.cut.add(leader.host);
      await whilePaused(leader, lostBy === "monotonic" ? [mainSlot, ...replicaSlots] : [mainSlot], async () => {
        await writeAtLeader(swarm);
        if (lostBy !== undefined) leader.steps[lostBy] -= Math.floor(swarm.world.now - since) - 50;
        await readAtReplicas(swarm, leader);
      });
      swarm.cut.clear();
    });

export const faults = {
  "a request overtakes the news of a write": (swarm, leader) =>
    whilePaused(leader, replicaSlots, async () => {
      for (let round = 0; round < 4; round++) {
        await writeAtLeader(swarm);
        assert.deepEqual(await readAtReplicas(swarm, leader), [true, true], "the lease spares the question to main");
      }
    }),

  "replicas are killed": (swarm) =>
    swarm.underLoad(async () => {
      for (const { threads } of [...swarm.servers, ...swarm.servers]) {
        threads.kill(1 + below(swarm.random, replicaSlots.length));
        await sleep(swarm.world, between(swarm.random, 0, 200));
      }
    }),

  "replicas are overtaken": (swarm, leader) =>
    reloading(swarm, leader, () =>
      swarm.underLoad(() =>
        whilePaused(leader, replicaSlots, async () => {
          await writeAtLeader(swarm);
          await flood(leader);
          await readAtReplicas(swarm, leader);
        }),
      ),
    ),

  "a command is larger than the ring": (swarm, leader) =>
    reloading(swarm, leader, () => swarm.underLoad(() => put(leader.agent, "large", "x".repeat(ringBytes)))),

  "the leader loses its power": (swarm, { host }) =>
    swarm.underLoad(async () => {
      host.crash("power");
      await writeAtLeader(swarm);
      host.restart();
      await swarm.start(host);
    }),

  "the leader is cut off, and then installs a snapshot": (swarm, leader) =>
    reloading(swarm, leader, () =>
      swarm.underLoad(async () => {
        swarm.cut.add(leader.host);
        await writeAtLeader(swarm);
        await readAtReplicas(swarm, leader);
        await flood(await swarm.leader());
        await sleep(swarm.world, 3000);
        swarm.cut.clear();
      }),
    ),

  "the leader hands over": (swarm) =>
    swarm.underLoad(async () => {
      for (let round = 0; round < 3; round++) {
        const old = await swarm.leader();
        await old.agent.cluster.transferLeadership?.(undefined);
        await writeAtLeader(swarm);
        assert.ok(!old.agent.cluster.isLeader());
        await readAtReplicas(swarm, old);
      }
    }),

  "the leader's main thread stands still": deposed(),
  "the leader's main thread stands still, and the wall clock is set back": deposed("wall"),
  "the leader's machine is suspended": deposed("monotonic"),

  "the wall clock jumps forth and back": (swarm, leader) =>
    swarm.underLoad(async () => {
      for (const step of [60_000, -120_000, 60_000]) {
        leader.steps.wall += step;
        for (const slot of replicaSlots)
          assert.equal(storeOf(leader, slot).readNow<"kvGet">({ kind: "kvGet", key: "probe" }, "default"), undefined);
        assert.deepEqual(await readAtReplicas(swarm, leader), [true, true]);
        await sleep(swarm.world, 300);
      }
    }),

  "an operator restores a snapshot": async (swarm, { agent }) => {
    assert.ok(agent.snapshots !== undefined);
    await put(agent, "restored", "saved");
    const saved = await agent.snapshots.save({ stale: false });
    const file: number[] = [];
    for await (const piece of saved.content) file.push(...piece);
    saved.release();
    await put(agent, "restored", "later");
    await agent.snapshots.restore(Uint8Array.from(file));
    for (const server of swarm.servers)
      assert.equal(await eventually(swarm.world, () => swarm.valueAt(storeOf(server, 1), "restored", "default")), "saved");
  },

  "a token is revoked": async (swarm, leader) => {
    const { aclAdmin } = leader.agent;
    const secret = "aaaaaaaa-2222-3333-4444-555555555555";
    const record = tokenOf("", { secret, policies: linksTo(managementPolicy) });
    const { id } = await aclAdmin.perform({ kind: "put", table: "tokens", record, isNew: true });
    const everywhere = (): Promise<string | undefined>[] =>
      swarm.servers.flatMap((server) =>
        replicaSlots.map((slot) => swarm.valueAt(storeOf(server, slot), "plan", "default", secret)),
      );
    await Promise.all(everywhere());
    let refused: Promise<unknown> | undefined;
    await whilePaused(leader, replicaSlots, async () => {
      await aclAdmin.perform({ kind: "delete", table: "tokens", id });
      await put(leader.agent, "plan", "hidden");
      refused = Promise.all(everywhere().map((read) => assert.rejects(read, /ACL not found/)));
    });
    await refused;
  },
} satisfies Record<string, Fault>;

/** Returns the first seed in which this fault breaks a rule. */
export async function huntReplicas(fault: keyof typeof faults, seeds: number): Promise<Catch | undefined> {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await new ReplicaSwarm(seed).run(faults[fault]);
    } catch (error) {
      return {
        seed,
        failure: { checker: error instanceof Violation ? error.checker : "replicas recover", message: messageOf(error) },
      };
    }
  }
  return undefined;
}
