/** Several servers that leave at the same moment, as whole agents in the simulator. */
import { assert, it } from "../support/harness.ts";
import { eventually, put, sleep } from "./agent-swarm.ts";
import { Datacenter, groupOf, type Machine } from "./identity-swarm.ts";

const seeds = 3;

async function leave({ agent, host }: Machine): Promise<void> {
  await agent.leave();
  host.crash("process");
}

function scenario(name: string, run: (datacenter: Datacenter, servers: [Machine, Machine, Machine]) => Promise<void>): void {
  it(name, async () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const datacenter = new Datacenter(seed);
      await datacenter.world.run(datacenter.found().then((servers) => run(datacenter, servers)));
    }
  });
}

for (const stays of [0, 1, 2])
  scenario(
    `server ${stays + 1} of three keeps accepting writes when the other two leave together`,
    async ({ world }, servers) => {
      const last = servers[stays] as Machine;
      await Promise.all(servers.filter((server) => server !== last).map(leave));
      await sleep(world, 1000);
      assert.deepEqual(await groupOf(last), [last.host.address]);
      await put(last.agent, "alone", "yes");
    },
  );

scenario("a cluster whose three servers left together can restart without its last leader", async (datacenter, servers) => {
  const left = Promise.all(servers.map(leave));
  await sleep(datacenter.world, 2000);
  const lastLeader = servers.find(({ agent }) => agent.cluster.isLeader());
  await left;
  const others = servers.filter((server) => server !== lastLeader).slice(0, 2);
  for (const { host } of others) host.restart();
  const [first] = await Promise.all(others.map(({ host, agent }) => datacenter.start(host, agent.config.nodeName)));
  await eventually(datacenter.world, () => put((first as Machine).agent, "back", "yes"));
});
