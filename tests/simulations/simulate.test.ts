/**
 * Simulated groups must be safe under faults, and answer again afterwards. `SIM_SEEDS` and
 * `SIM_FROM` choose other seeds.
 */
import { simulate } from "../simulator/group/simulate.ts";
import { assert, describe, it } from "../support/harness.ts";
import { run } from "./run.ts";

const from = Number(process.env["SIM_FROM"] ?? 10_000);
const count = Number(process.env["SIM_SEEDS"] ?? 200);
const slowCount = Math.ceil(count / 4);

describe("a simulated cluster", () => {
  it(`a simulated cluster is safe under faults and then recovers, for seeds ${from} to ${from + count - 1}`, async () => {
    let committed = 0;
    let undecided = 0;
    for (let seed = from; seed < from + count; seed++) {
      const simulation = await run({ seed });
      committed += simulation.committed;
      undecided += simulation.undecided;
    }
    assert.equal(undecided, 0, "every history was checked to its end");
    assert.ok(committed > count * 20, `${committed} entries committed: too few to mean anything`);
  });

  it(`a simulated cluster recovers on slow disks and networks, for seeds ${from} to ${from + slowCount - 1}`, async () => {
    for (let seed = from; seed < from + slowCount; seed++) await run({ seed, recovery: "slow" });
  });

  it("a simulated cluster without faults commits its workload within 5 s of virtual time", async () => {
    for (const servers of [3, 5]) {
      const simulation = await run({ seed: servers, servers, clients: 4, operations: 60, faults: "none" });
      assert.ok(simulation.committed > 100 && simulation.virtualMillis < 5_000, `${simulation.committed} entries`);
    }
  });

  it("simulate() produces the same history for the same seed, and another for another seed", async () => {
    const one = await run({ seed: 1, trace: true });
    const again = await run({ seed: 1, trace: true });
    const other = await run({ seed: 2 });
    assert.equal(one.hash, again.hash);
    assert.deepEqual(one.trace, again.trace);
    assert.notEqual(one.hash, other.hash);
  });

  it("simulate() produces the same history with and without tracing", async () => {
    assert.equal((await run({ seed: 3, trace: true })).hash, (await run({ seed: 3 })).hash);
  });
});

describe("simulate() option ranges", () => {
  it("simulate() rejects an out-of-range option and names it", async () => {
    for (const options of [{ servers: 0 }, { servers: 8 }, { clients: 1.5 }, { operations: 1000 }])
      await assert.rejects(simulate({ seed: 1, ...options }), new RegExp(`"${Object.keys(options)[0]}" must be`));
  });

  it("simulate() runs with one, two and seven servers", async () => {
    for (const servers of [1, 2, 7]) await run({ seed: 1, servers });
  });
});

describe("custom simulator workloads", () => {
  it("simulate() reports a custom workload's exception as a failure with its message", async () => {
    const { failure } = await simulate({
      seed: 1,
      faults: "none",
      workload: async (client) => {
        await client.put("a", "1");
        throw new Error(`client ${client.number} has had enough`);
      },
    });
    assert.equal(failure?.kind, "workload");
    assert.match(failure?.message ?? "", /has had enough/);
  });

  it("simulate() reports no failure when a custom workload gives up after a request without a response", async () => {
    let unavailable = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const { failure } = await simulate({
        seed,
        workload: async (client) => {
          const session = await client.createSession({ ttl: 200, lockDelay: 50 }).catch((error: unknown) => {
            unavailable++;
            throw error;
          });
          if (await client.acquire("leader", String(client.number), session)) await client.renewSession(session);
        },
      });
      assert.equal(failure, undefined, `seed ${seed}`);
    }
    assert.ok(unavailable > 0);
  });

  it("simulate() reports a liveness failure for a workload that never ends", async () => {
    const { failure } = await simulate({ seed: 1, faults: "none", clients: 1, workload: () => new Promise(() => {}) });
    assert.equal(failure?.kind, "liveness");
  });

  it("simulate() returns the final state of a workload that increments a counter under a lock", async () => {
    const { failure, state } = await simulate({
      seed: 5,
      faults: "none",
      clients: 3,
      workload: async (client) => {
        const session = await client.createSession();
        while (!(await client.acquire("lock", `held by ${client.number}`, session))) await client.sleep(10);
        assert.equal((await client.get("lock"))?.holder, session);
        const count = Number((await client.get("count"))?.value ?? 0);
        await client.sleep(5);
        await client.put("count", String(count + 1));
        await client.destroySession(session);
      },
    });
    assert.equal(failure, undefined);
    assert.equal(state.get("count"), "3");
  });

  it("a simulated client keeps its lock while it renews the session, and loses it after the TTL", async () => {
    const { failure } = await simulate({
      seed: 6,
      faults: "none",
      clients: 1,
      workload: async (client) => {
        const session = await client.createSession({ ttl: 100, behavior: "delete" });
        assert.equal(await client.acquire("lock", "mine", session), true);
        for (let round = 0; round < 5; round++) {
          await client.sleep(90);
          assert.equal(await client.renewSession(session), true);
        }
        assert.equal((await client.get("lock"))?.holder, session);
        await client.sleep(300);
        assert.equal(await client.get("lock"), undefined);
        assert.equal(await client.renewSession(session), false);
      },
    });
    assert.equal(failure, undefined);
  });
});
