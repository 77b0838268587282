/** A majority of intact disks elects a leader by itself, at any addresses. */
import { assert, describe, it } from "../support/harness.ts";
import { eventually, get, put, sleep } from "./agent-swarm.ts";
import { Datacenter, type Machine } from "./identity-swarm.ts";
import { startCluster } from "./recovery-faults.ts";
import { huntOutages, writeWithin } from "./recovery-swarm.ts";

const seeds = Number(process.env["RECOVERY_SEEDS"] ?? 12);
/** Shorter than the heartbeat timeout, so no election timer can explain the recovery. */
const promptly = 3000;

function simulated(name: string, test: (datacenter: Datacenter) => Promise<void>): void {
  it(name, () => {
    const datacenter = new Datacenter(1);
    return datacenter.world.run(test(datacenter), 900_000);
  });
}

const rejectReasonOf = ({ agent }: Machine): string | undefined => agent.stats()["raft"]?.["vote_reject_reason"];

/** Starts the server of `before` with the disk of `host`. */
function startOn(datacenter: Datacenter, host: Machine["host"], before: Machine, settings: object = {}): Promise<Machine> {
  if (!host.up) host.restart();
  return datacenter.start(host, before.agent.config.nodeName, settings);
}

function startElsewhere(datacenter: Datacenter, before: Machine): Promise<Machine> {
  return startOn(datacenter, datacenter.host(before.host), before);
}

async function crash({ world }: Datacenter, machines: readonly Machine[], how: "process" | "power"): Promise<void> {
  for (const { host } of machines) host.crash(how);
  // The machine of a killed process refuses connections. The agent's last promises settle first.
  await sleep(world, 0);
  if (how === "process") for (const { host } of machines) host.restart();
  await sleep(world, how === "power" ? 25_000 : 5000);
}

describe("recovery without a person", () => {
  it("writes resume in time after lost machines, bad disks, slow links, and new or swapped addresses", async () => {
    assert.equal(await huntOutages(seeds), undefined);
  });

  for (const role of ["leader", "follower"]) {
    /** Returns the server of that role first. */
    const found = async (datacenter: Datacenter): Promise<[Machine, Machine, Machine]> => {
      const [leader, second, third] = await datacenter.found();
      return role === "leader" ? [leader, second, third] : [second, leader, third];
    };

    simulated(`a ${role} writes promptly when both others return from a power failure at new addresses`, async (datacenter) => {
      const [survivor, ...others] = await found(datacenter);
      await crash(datacenter, others, "power");
      await Promise.all(others.map((server) => startElsewhere(datacenter, server)));
      await writeWithin(datacenter.world, survivor, promptly);
    });

    simulated(
      `a ${role} writes promptly when one server is lost, and the other restarts at a new address`,
      async (datacenter) => {
        const [survivor, second, third] = await found(datacenter);
        third.host.crash("power");
        await crash(datacenter, [second], "process");
        await startElsewhere(datacenter, second);
        await writeWithin(datacenter.world, survivor, promptly);
      },
    );

    simulated(`a ${role} writes promptly when both others are killed, and one returns with an older log`, async (datacenter) => {
      const [survivor, second, third] = await found(datacenter);
      const image = datacenter.host(third.host);
      await put(survivor.agent, "k", "acknowledged");
      await sleep(datacenter.world, 11_000);
      await crash(datacenter, [second, third], "process");
      await startOn(datacenter, image, third);
      await writeWithin(datacenter.world, survivor, promptly);
      assert.equal(await get(survivor.agent, "k"), "acknowledged");
    });
  }

  simulated("two servers that swap addresses find each other without gossip, while the third is down", async (datacenter) => {
    const [leader, second, third] = await datacenter.found();
    await crash(datacenter, [leader, second, third], "process");
    const image = datacenter.host(second.host);
    second.host.disk.copyFrom(third.host.disk);
    third.host.disk.copyFrom(image.disk);
    await startOn(datacenter, second.host, third, { retry_join: [] });
    await writeWithin(datacenter.world, await startOn(datacenter, third.host, second, { retry_join: [] }), 12_000);
  });

  simulated("five servers that each take the address of the next all write within one election", async (datacenter) => {
    const { servers } = await startCluster(datacenter, 5);
    await crash(datacenter, servers, "process");
    const images = servers.map(({ host }) => datacenter.host(host));
    const moved = servers.map((server, at) => {
      const { host } = servers[(at + 1) % servers.length] as Machine;
      host.disk.copyFrom((images[at] as Machine["host"]).disk);
      return startOn(datacenter, host, server, { retry_join: [] });
    });
    await Promise.all(moved.map(async (server) => writeWithin(datacenter.world, await server, 12_000)));
  });

  simulated("autopilot keeps a failed voter while the disk of the other follower hangs", async (datacenter) => {
    const [leader, second, third] = await datacenter.found();
    second.host.disk.faults.stalledUntil = datacenter.world.now + 600_000;
    await crash(datacenter, [third], "power");
    await sleep(datacenter.world, 30_000);
    await startElsewhere(datacenter, third);
    await writeWithin(datacenter.world, leader, 15_000);
  });

  simulated("a voter at a new address counts at once, but is ready only when gossip has accepted it", async (datacenter) => {
    const [leader, second, third] = await datacenter.found({ autopilot: { cleanup_dead_servers: false } });
    await crash(datacenter, [third], "process");
    const moved = await startElsewhere(datacenter, third);
    await writeWithin(datacenter.world, moved, promptly);
    second.host.crash("power");
    await writeWithin(datacenter.world, leader, promptly);
    assert.equal(await moved.agent.notReadyReason(), "gossip has not accepted the server's new address yet");
    await eventually(datacenter.world, async () => assert.equal(await moved.agent.notReadyReason(), undefined));
    assert.ok(leader.agent.cluster.members("lan").some(({ address }) => address === moved.host.address));
  });
});

describe("a server that refuses to vote", () => {
  simulated(
    "a server waits 40 s when only one of two silent voters returns at a new address, and says so",
    async (datacenter) => {
      const [survivor, second, third] = await datacenter.found();
      await crash(datacenter, [second, third], "power");
      await startElsewhere(datacenter, second);
      await assert.rejects(writeWithin(datacenter.world, survivor, 39_000), /no write/);
      assert.match(rejectReasonOf(survivor) ?? "", /A majority of the voters fell silent.*10\.0\.0\.4:8300/);
      await writeWithin(datacenter.world, survivor, 12_000);
      assert.equal(rejectReasonOf(survivor), undefined);
    },
  );

  simulated("a follower whose leader fell silent refuses a voter with an older log, until it restarts", async (datacenter) => {
    const [leader, survivor, third] = await datacenter.found();
    const image = datacenter.host(third.host);
    await put(leader.agent, "k", "v");
    await sleep(datacenter.world, 11_000);
    await crash(datacenter, [leader, third], "power");
    await startOn(datacenter, image, third);
    await assert.rejects(writeWithin(datacenter.world, survivor, 90_000), /no write/);
    assert.match(rejectReasonOf(survivor) ?? "", /has lost entries of its log.*restarting this server/);
    await crash(datacenter, [survivor], "process");
    await writeWithin(datacenter.world, await startOn(datacenter, survivor.host, survivor), 15_000);
  });

  simulated("a follower that was cut off refuses its leader, which returns with an older log", async (datacenter) => {
    const { world } = datacenter;
    const [leader, behind, third] = await datacenter.found();
    const image = datacenter.host(leader.host);
    await put(leader.agent, "k", "old");
    await sleep(world, 11_000);
    world.network.faults.cut = (from, to) => [from, to].includes(behind.host.address);
    await put(leader.agent, "k", "acknowledged");
    await crash(datacenter, [leader, third], "power");
    world.network.faults.cut = () => false;
    leader.host.disk.copyFrom(image.disk);
    await startOn(datacenter, leader.host, leader);
    await assert.rejects(writeWithin(world, behind, 60_000), /no write/);
    await startOn(datacenter, third.host, third);
    assert.equal(await eventually(world, () => get(behind.agent, "k")), "acknowledged");
  });

  simulated("a leader that was cut off refuses a voter that has lost what the others wrote meanwhile", async (datacenter) => {
    const { world } = datacenter;
    const [behind, second, third] = await datacenter.found({ autopilot: { cleanup_dead_servers: false } });
    const image = datacenter.host(third.host);
    await put(behind.agent, "k", "old");
    await sleep(world, 11_000);
    world.network.faults.cut = (from, to) => [from, to].includes(behind.host.address);
    await eventually(world, () => put(second.agent, "k", "acknowledged"));
    await crash(datacenter, [second, third], "power");
    world.network.faults.cut = () => false;
    third.host.disk.copyFrom(image.disk);
    await startOn(datacenter, third.host, third);
    await assert.rejects(writeWithin(world, behind, 60_000), /no write/);
    await startOn(datacenter, second.host, second);
    assert.equal(await eventually(world, () => get(behind.agent, "k")), "acknowledged");
  });

  simulated("a server that has restarted refuses a voter with an empty log at a new address", async (datacenter) => {
    const { world } = datacenter;
    const [leader, behind, third] = await datacenter.found();
    world.network.faults.cut = (from, to) => [from, to].includes(behind.host.address);
    await put(leader.agent, "k", "acknowledged");
    await crash(datacenter, [leader, behind, third], "power");
    world.network.faults.cut = () => false;
    const restarted = await startOn(datacenter, behind.host, behind);
    await startOn(datacenter, datacenter.host(), third, { node_id: third.agent.nodeId });
    await assert.rejects(writeWithin(world, restarted, 60_000), /no write/);
    assert.match(rejectReasonOf(restarted) ?? "", /has an empty log.*peers\.json/);
    await startOn(datacenter, leader.host, leader);
    assert.equal(await eventually(world, () => get(restarted.agent, "k")), "acknowledged");
  });

  simulated("a server that is known to lack committed entries refuses a voter that has lost them", async (datacenter) => {
    const { world } = datacenter;
    const [leader, behind, third] = await datacenter.found();
    const image = datacenter.host(third.host);
    const pair = [leader.host.address, behind.host.address];
    world.network.faults.cut = (from, to) => pair.includes(from) && pair.includes(to);
    await put(leader.agent, "k", "acknowledged");
    await sleep(world, 6000);
    await crash(datacenter, [leader, third], "process");
    await startOn(datacenter, image, third);
    await assert.rejects(writeWithin(world, behind, 60_000), /no write/);
    assert.match(rejectReasonOf(behind) ?? "", /has lost entries of its log/);
  });

  simulated("a server refuses a copy that ran beside its original, until the copy restarts", async (datacenter) => {
    const [survivor, second, third] = await datacenter.found();
    const copy = await startElsewhere(datacenter, third);
    await sleep(datacenter.world, 10_000);
    await crash(datacenter, [second, third], "process");
    await assert.rejects(writeWithin(datacenter.world, survivor, 90_000), /no write/);
    assert.match(rejectReasonOf(survivor) ?? "", /ran beside its original.*restart the copy/);
    await crash(datacenter, [copy], "process");
    await startOn(datacenter, copy.host, copy);
    await writeWithin(datacenter.world, survivor, promptly);
  });
});
