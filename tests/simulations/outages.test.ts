/** The removal of an instance by its agent, with whole agents in virtual time. */
import { World } from "../simulator/world.ts";
import { assert, it } from "../support/harness.ts";
import { sleep, startAgent } from "./agent-swarm.ts";

const minute = 60_000;

/** The check of "payments" gets no updates. */
async function setUp(world: World, ttl: string) {
  const serverHost = world.host("server");
  const host = world.host("client");
  const server = await startAgent(serverHost, { bootstrap: true });
  const settings = { server: false, retry_join: [serverHost.address] };
  const service = { name: "payments", check: { ttl, status: "passing", deregister_critical_service_after: "1m" } };
  await startAgent(host, { ...settings, service });
  await sleep(world, minute / 2);
  async function restartWithoutService(downtime: number, more: object = {}): Promise<void> {
    host.crash("process");
    await sleep(world, downtime);
    host.restart();
    await startAgent(host, { ...settings, ...more });
  }
  return { world, server, restartWithoutService };
}

function leaves(
  expected: string[],
  name: string,
  ttl: string,
  act?: (parts: Awaited<ReturnType<typeof setUp>>) => Promise<void>,
) {
  it(`${name} leaves ${expected.length > 0 ? "an" : "no"} outage`, async () => {
    const world = new World(1);
    async function run(): Promise<void> {
      const parts = await setUp(world, ttl);
      await act?.(parts);
      await sleep(world, 3 * minute);
      const { store } = parts.server;
      const options = { consistency: "default" } as const;
      const node = await store.read<"nodeServices">({ kind: "nodeServices", node: "client" }, options);
      const { result } = await store.read<"outages">({ kind: "outages" }, options);
      assert.deepEqual([node.result?.services, result.map(({ service }) => service)], [[], expected]);
    }
    await world.run(run(), 20 * minute);
  });
}

leaves(["payments"], "deregister_critical_service_after at a client agent", "1m");

leaves(["payments"], "an instance that fails and is reaped while its agent is cut off", "1m", async ({ world }) => {
  world.network.faults.cut = () => true;
  await sleep(world, 4 * minute);
  world.network.faults.cut = () => false;
});

leaves(["payments"], "a critical instance that its agent has forgotten in a restart", "20s", ({ restartWithoutService }) =>
  restartWithoutService(0),
);

leaves(["payments"], "a failed node that returns with an empty data directory", "1h", ({ restartWithoutService }) =>
  restartWithoutService(minute, { data_dir: "/empty" }),
);

leaves([], "a healthy service that is left out of the configuration at a restart", "1h", ({ restartWithoutService }) =>
  restartWithoutService(0),
);
