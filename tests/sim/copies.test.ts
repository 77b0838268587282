/** A cluster has one leader when servers are copied, and recovers when they only move. */
import { assert, describe, it } from "../support/harness.ts";
import { eventually, get, put, sleep } from "./agent-swarm.ts";
import { huntCopies, splitHistory } from "./copy-swarm.ts";
import { Datacenter, groupOf, type Machine } from "./identity-swarm.ts";

const seeds = Number(process.env["COPY_SEEDS"] ?? 5);
const settings = { autopilot: { cleanup_dead_servers: false } };

function simulated(name: string, test: (datacenter: Datacenter) => Promise<void>): void {
  it(name, () => {
    const datacenter = new Datacenter(1);
    return datacenter.world.run(test(datacenter), 900_000);
  });
}

function move(datacenter: Datacenter, machines: readonly Machine[], how: "process" | "power"): Promise<Machine[]> {
  for (const { host } of machines) host.crash(how);
  const hosts = machines.map(({ host }) => datacenter.host(host));
  return Promise.all(hosts.map((host, at) => datacenter.start(host, (machines[at] as Machine).agent.config.nodeName, settings)));
}

function restart(datacenter: Datacenter, { host, agent }: Machine): Promise<Machine> {
  if (host.up) host.crash("process");
  host.restart();
  return datacenter.start(host, agent.config.nodeName, settings);
}

function hasLogged({ logs }: Datacenter, { host }: Machine, words: string): boolean {
  return logs.get(host.address)?.some((line) => line.includes(words)) === true;
}

/** Resolves when the configuration has these machines as voters. */
async function recovered({ world }: Datacenter, machines: readonly Machine[]): Promise<void> {
  const addresses = machines.map(({ host }) => host.address).sort();
  for (const machine of machines) await eventually(world, async () => assert.deepEqual(await groupOf(machine), addresses));
  for (const { agent } of machines) assert.equal(await eventually(world, () => get(agent, "founded")), "yes");
}

describe("copied servers", () => {
  it("copies of servers behind a partition lose no acknowledged write", async () => {
    assert.equal(await huntCopies(seeds), undefined);
  });

  for (const cutOff of ["leader", "follower"] as const)
    simulated(
      `a server whose committed entry is contradicted stops for good, after the ${cutOff} was cut off`,
      async (datacenter) => {
        const { majority, alone } = await splitHistory(datacenter, cutOff);
        const stopped = [...majority, alone].filter(({ host }) => !host.up);
        assert.notDeepEqual(stopped, []);
        for (const machine of stopped) {
          assert.ok(hasLogged(datacenter, machine, "contradicts this server's entry"));
          await assert.rejects(restart(datacenter, machine), /contradicts this server's entry.*remove the file raft\/conflict/);
        }
      },
    );

  simulated("an operator keeps the majority's history after a conflict by removing raft/conflict", async (datacenter) => {
    const { majority, alone } = await splitHistory(datacenter, "follower");
    for (const { host } of [...majority, alone]) if (host.up) host.crash("process");
    for (const { host } of majority) {
      const storage = await host.restart().openStorage("/data");
      await storage.files.delete("raft/conflict");
    }
    const [kept] = await Promise.all(majority.map((machine) => restart(datacenter, machine)));
    const read = () => Promise.all(["first", "second", "third"].map((key) => get((kept as Machine).agent, key)));
    assert.deepEqual(await eventually(datacenter.world, read), ["acknowledged", undefined, "acknowledged"]);
  });
});

describe("servers that move", () => {
  simulated("after all servers have moved, the cluster survives the loss of any one", async (datacenter) => {
    const moved = await move(datacenter, await datacenter.found(settings), "power");
    await recovered(datacenter, moved);
    for (const [at, lost] of moved.entries()) {
      lost.host.crash("power");
      await eventually(datacenter.world, () => put((moved[(at + 1) % 3] as Machine).agent, "k", "v"));
      moved[at] = await restart(datacenter, lost);
      await recovered(datacenter, moved);
    }
  });

  simulated("two of three servers move at once if the third saw their processes end", async (datacenter) => {
    const [leader, second, third] = await datacenter.found(settings);
    await recovered(datacenter, [third, ...(await move(datacenter, [leader, second], "process"))]);
  });

  simulated("two of three servers that fell silent move only when the third is restarted", async (datacenter) => {
    const [leader, second, third] = await datacenter.found(settings);
    const moved = await move(datacenter, [leader, second], "power");
    await sleep(datacenter.world, 90_000);
    await assert.rejects(put(third.agent, "k", "v"), /No cluster leader/);
    assert.ok(hasLogged(datacenter, third, "Make sure that they are stopped, then restart this server"));
    await recovered(datacenter, [await restart(datacenter, third), ...moved]);
  });

  simulated("a moved server and one other wait for the third, and say why", async (datacenter) => {
    const [leader, second, third] = await datacenter.found(settings);
    leader.host.crash("process");
    const moved = await move(datacenter, [second], "process");
    await sleep(datacenter.world, 90_000);
    await assert.rejects(put(third.agent, "k", "v"), /No cluster leader/);
    assert.ok(hasLogged(datacenter, third, "a voter has a new address and may be a copy"));
    await recovered(datacenter, [await restart(datacenter, leader), third, ...moved]);
  });
});
