/** The readiness of whole agents, and servers that are replaced as the Helm chart's Pods are. */
import { randomBetween } from "../../core/ports/random.ts";
import { assert, describe, it } from "../support/harness.ts";
import { eventually, get, put, sleep } from "./agent-swarm.ts";
import { Datacenter, groupOf, type Machine } from "./identity-swarm.ts";

const seeds = Number(process.env["POD_SEEDS"] ?? 3);
const noContact = "the agent cannot reach the leader, or has not caught up with it";

function simulated(name: string, test: (datacenter: Datacenter) => Promise<void>, runs = 1): void {
  it(name, async () => {
    for (let seed = 1; seed <= runs; seed++) {
      const datacenter = new Datacenter(seed);
      await datacenter.world.run(test(datacenter), 1_800_000).catch((error: Error) => {
        const logs = [...datacenter.logs].map(([address, lines]) => `${address}\n${lines.slice(-25).join("\n")}`);
        throw new Error(`seed ${seed}: ${error.message}\n${logs.join("\n")}`);
      });
    }
  });
}

/** Resolves when the agent is ready, with the reasons that it gave before. */
async function waitUntilReady({ world }: Datacenter, { agent }: Machine): Promise<ReadonlySet<string>> {
  const reasons = new Set<string>();
  const deadline = world.now + 300_000;
  for (let reason = await agent.notReadyReason(); reason !== undefined; reason = await agent.notReadyReason()) {
    assert.ok(world.now < deadline, `${agent.config.nodeName}: ${reason}`);
    reasons.add(reason);
    await sleep(world, 100);
  }
  return reasons;
}

/** SIGTERM with `leave_on_terminate`. A server that must not leave only stops. */
async function terminate({ agent, host }: Machine): Promise<void> {
  await agent.leave().catch(() => undefined);
  await agent.stop();
  host.crash("process");
}

/** Starts a server with its data at a new address. */
function startElsewhere(datacenter: Datacenter, { host, agent }: Machine): Promise<Machine> {
  return datacenter.start(datacenter.host(host), agent.config.nodeName, { bootstrap_expect: 3 });
}

describe("readiness", () => {
  simulated("a new server is ready only when it votes, and a read replica without a vote", async (datacenter) => {
    const [leader] = await datacenter.found();
    const replica = await datacenter.start(datacenter.host(), "r1", { read_replica: true });
    const server = await datacenter.start(datacenter.host(), "s4");
    await waitUntilReady(datacenter, replica);
    assert.ok((await waitUntilReady(datacenter, server)).has("the server is not a voter yet"));
    assert.deepEqual((await groupOf(leader)).slice(3), [`${replica.host.address}?`, server.host.address]);
  });

  for (const [at, role] of ["leader", "follower", "client agent"].entries())
    simulated(`a ${role} that is cut off is not ready, and says so within two seconds`, async (datacenter) => {
      const { world } = datacenter;
      const [leader, follower] = await datacenter.found();
      const machine = [leader, follower, await datacenter.start(datacenter.host(), "c1", { server: false })][at] as Machine;
      await waitUntilReady(datacenter, machine);
      world.network.faults.cut = (from, to) => (from === machine.host.address) !== (to === machine.host.address);
      // A leader may serve until its lease ends. It steps down only after more than five seconds.
      if (machine === leader) await sleep(world, 5000);
      const before = world.now;
      assert.equal(await machine.agent.notReadyReason(), noContact);
      assert.ok(world.now - before < 2100);
      if (machine === leader) assert.equal(await machine.agent.notReadyReason(), "no leader is known");
      world.network.faults.cut = () => false;
      await waitUntilReady(datacenter, machine);
    });

  for (const role of ["sole server", "leader", "follower"])
    simulated(`a ${role} whose disk hangs is not ready, and sets raft.cannot_write`, async (datacenter) => {
      const { world } = datacenter;
      const machine =
        role === "sole server"
          ? await datacenter.start(datacenter.host(), "s1", { bootstrap: true })
          : (await datacenter.found())[role === "leader" ? 0 : 1];
      await waitUntilReady(datacenter, machine);
      machine.host.disk.faults.stalledUntil = world.now + 60_000;
      void put(machine.agent, "hangs", "yes").catch(() => undefined);
      await sleep(world, 30_000);
      assert.equal(await machine.agent.notReadyReason(), "the server cannot write to its disk");
      const gauge = () => machine.host.runtime.metrics.snapshot().gauges.find(({ name }) => name.endsWith("raft.cannot_write"));
      assert.equal(gauge()?.value, 1);
      await waitUntilReady(datacenter, machine);
      await eventually(world, async () => assert.equal(gauge()?.value, 0));
    });

  simulated("a server whose disk takes two seconds for each write stays ready", async (datacenter) => {
    const server = await datacenter.start(datacenter.host(), "s1", { bootstrap: true, performance: { raft_multiplier: 1 } });
    await waitUntilReady(datacenter, server);
    Object.assign(server.host.disk.faults, { latencyMin: 2000, latencyMax: 2000 });
    const writes: Promise<void>[] = [];
    while (writes.length < 30) {
      writes.push(put(server.agent, "slow", String(writes.length)));
      await sleep(datacenter.world, 300);
      assert.equal(await server.agent.notReadyReason(), undefined);
    }
    await Promise.all(writes);
  });

  simulated("a client agent is not ready without servers, nor with servers that have no leader", async (datacenter) => {
    const client = await datacenter.start(datacenter.host(), "c1", { server: false });
    assert.equal(await client.agent.notReadyReason(), "no server is known");
    await datacenter.start(datacenter.host(), "s1", { bootstrap_expect: 3 });
    await eventually(datacenter.world, async () => assert.equal(await client.agent.notReadyReason(), "no leader is known"));
  });

  simulated("a server is not ready from the moment that it begins to leave", async (datacenter) => {
    const [, { agent }] = await datacenter.found();
    const left = agent.leave();
    assert.equal(await agent.notReadyReason(), "the agent is shutting down");
    await left;
  });
});

describe("servers that are replaced like Pods", () => {
  for (const how of ["terminated", "killed"])
    simulated(
      `the next server can be ${how} as soon as the last one is ready at its new address`,
      async (datacenter) => {
        const servers: Machine[] = await datacenter.found();
        for (const [at, server] of servers.entries()) {
          if (how === "killed") server.host.crash("power");
          else await terminate(server);
          await eventually(datacenter.world, () => put((servers[(at + 1) % 3] as Machine).agent, "without", String(at)));
          servers[at] = await startElsewhere(datacenter, server);
          await waitUntilReady(datacenter, servers[at]);
        }
      },
      seeds,
    );

  for (const spread of [20, 1000, 15_000])
    for (const count of [3, 5])
      simulated(
        `${count} servers that are terminated within ${spread} ms become ready at new addresses`,
        async (datacenter) => {
          const { world } = datacenter;
          const random = world.random.fork("pods");
          const servers: Machine[] = await datacenter.found();
          while (servers.length < count) servers.push(await datacenter.start(datacenter.host(), `s${servers.length + 1}`));
          for (const server of servers) await waitUntilReady(datacenter, server);
          const replace = async (server: Machine): Promise<Machine> => {
            await sleep(world, randomBetween(random, 0, spread));
            await terminate(server);
            await sleep(world, randomBetween(random, 500, 10_000));
            return startElsewhere(datacenter, server);
          };
          for (const server of await Promise.all(servers.map(replace))) {
            await waitUntilReady(datacenter, server);
            assert.equal(await eventually(world, () => get(server.agent, "founded")), "yes");
          }
        },
        seeds,
      );
});
