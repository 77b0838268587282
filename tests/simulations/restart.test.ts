/** All servers restart together, after their client agent has given up on them. */
import { assert, it } from "../support/harness.ts";
import { createSession, eventually, get, sleep } from "./agent-swarm.ts";
import { Datacenter, instancesOf, type Machine } from "./identity-swarm.ts";

/** The servers find only each other for 25 s. Resolves with one of them after 90 s. */
async function restartServers(datacenter: Datacenter): Promise<Machine> {
  const { world, servers } = datacenter;
  for (const { host } of servers) host.crash("process");
  await sleep(world, 100_000);
  const settings = { retry_join: servers.map(({ host }) => host.address) };
  world.network.faults.cut = (...ends) => ends.some((address) => !settings.retry_join.includes(address));
  for (const { host } of servers) host.restart();
  const [server] = await Promise.all(servers.map(({ host, agent }) => datacenter.start(host, agent.config.nodeName, settings)));
  await sleep(world, 25_000);
  world.network.faults.cut = () => false;
  await sleep(world, 65_000);
  return server as Machine;
}

async function startWithClient(datacenter: Datacenter): Promise<Machine> {
  await datacenter.found();
  const settings = { server: false, retry_interval: "30s", services: [{ name: "web" }] };
  const client = await datacenter.start(datacenter.host(), "c1", settings);
  await eventually(datacenter.world, () => get(client.agent, "founded"));
  await sleep(datacenter.world, 10_000);
  return client;
}

it("a client agent's session survives a restart of all servers", async () => {
  const datacenter = new Datacenter(1);
  const run = async (): Promise<void> => {
    const { agent } = await startWithClient(datacenter);
    const session = await createSession(agent, "c1", "1h");
    await restartServers(datacenter);
    assert.equal((await agent.store.renewSession(session))?.id, session);
  };
  await datacenter.world.run(run(), 600_000);
});

it("a client agent that failed together with all servers is removed from the catalog after their restart", async () => {
  const datacenter = new Datacenter(1);
  const run = async (): Promise<void> => {
    const client = await startWithClient(datacenter);
    assert.equal((await instancesOf(client, "web")).length, 1);
    client.host.crash("process");
    assert.deepEqual(await instancesOf(await restartServers(datacenter), "web"), []);
  };
  await datacenter.world.run(run(), 600_000);
});
