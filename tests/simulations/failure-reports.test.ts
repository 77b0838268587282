/** A failure reaches the catalog while its agent can only gossip. */
import { checkDefinition, serviceDefinition } from "../../core/config/definitions/defaults.ts";
import { assert, describe, it } from "../support/harness.ts";
import { eventually, sleep } from "./agent-swarm.ts";
import { Datacenter, type Machine } from "./identity-swarm.ts";

interface Cluster {
  readonly datacenter: Datacenter;
  readonly leader: Machine;
  readonly client: Machine;
  /** Leaves the client agent only the gossip that another client agent relays. */
  cutOff(): void;
  reconnect(): void;
  /** Waits until these are the client's checks that are not passing in the catalog. */
  expectFailing(...checks: string[]): Promise<void>;
}

const ttl = 86_400_000;

/** The client agent has a service of each name, with a passing check of the same name. */
function simulated(title: string, names: readonly string[], test: (cluster: Cluster) => Promise<void>): void {
  it(title, async () => {
    const datacenter = new Datacenter(1);
    const { world } = datacenter;
    const run = async (): Promise<void> => {
      const servers = await datacenter.found();
      const client = await datacenter.start(datacenter.host(), "c1", { server: false });
      await datacenter.start(datacenter.host(), "c2", { server: false });
      await sleep(world, 10_000);
      for (const name of names) {
        const checks = [checkDefinition({ id: name, ttl, status: "passing" })];
        await client.agent.local.registerService(serviceDefinition({ name, checks }));
      }

      const [leader] = servers;
      const isServer = (address: string) => servers.some(({ host }) => host.address === address);
      const failing = async (): Promise<string[]> => {
        const { result } = await leader.agent.store.read<"nodeChecks">(
          { kind: "nodeChecks", node: "c1" },
          { consistency: "stale" },
        );
        return result.filter(({ status }) => status !== "passing").map(({ checkId, status }) => `${checkId}=${status}`);
      };
      await test({
        datacenter,
        leader,
        client,
        cutOff() {
          world.network.faults.cut = (from, to) => [from, to].includes(client.host.address) && [from, to].some(isServer);
        },
        reconnect() {
          world.network.faults.cut = () => false;
        },
        expectFailing: (...checks) => eventually(world, async () => assert.deepEqual(await failing(), checks)),
      });
    };
    await world.run(run(), 1_800_000);
  });
}

describe("an agent that can only gossip", () => {
  simulated(
    "a cut-off agent's failures reach the catalog, and a recovery only after it has reconnected",
    ["api", "db", "web"],
    async (cluster) => {
      const { local } = cluster.client.agent;
      cluster.cutOff();
      await local.updateTtl("web", "critical", "");
      await local.updateTtl("db", "warning", "");
      await cluster.expectFailing("db=warning", "web=critical");

      await local.updateTtl("web", "warning", "");
      await local.updateTtl("db", "passing", "");
      await sleep(cluster.datacenter.world, 30_000);
      await cluster.expectFailing("db=warning", "web=critical");

      cluster.reconnect();
      await cluster.expectFailing("web=warning");
    },
  );

  simulated(
    "a cut-off agent's maintenance mode and deregistrations make services critical",
    ["api", "db", "web"],
    async (cluster) => {
      const { local } = cluster.client.agent;
      cluster.cutOff();
      await local.setServiceMaintenance("web", true, "");
      await local.deregisterService("db");
      await cluster.expectFailing("_service_maintenance:web=critical", "db=critical");

      await local.setServiceMaintenance("web", false, "");
      cluster.reconnect();
      await cluster.expectFailing();
    },
  );

  simulated("a cut-off agent does not report the checks that have had no result", ["api", "web"], async (cluster) => {
    const { local } = cluster.client.agent;
    cluster.cutOff();
    await local.registerCheck(checkDefinition({ id: "api", name: "api", serviceId: "api", ttl }));
    await local.updateTtl("web", "critical", "");
    await sleep(cluster.datacenter.world, 30_000);
    await cluster.expectFailing("web=critical");
  });

  const many = Array.from({ length: 100 }, (_, at) => `${"long-".repeat(10)}${100 + at}`);
  simulated("a cut-off agent reports more failures than fit into one round", many, async (cluster) => {
    cluster.cutOff();
    await Promise.all(many.map((id) => cluster.client.agent.local.updateTtl(id, "critical", "")));
    await cluster.expectFailing(...many.map((id) => `${id}=critical`));
  });
});
