/** What DNS reveals, and how old its responses may be. */
import { managementSecret } from "../support/acl.ts";
import { assert, describe } from "../support/harness.ts";
import { denyByDefault, itForEach, itInSimulation, type SimulatedAgent } from "./simulated-agents.ts";

function register(server: SimulatedAgent, address: string, Status: string): Promise<unknown> {
  const Check = { CheckID: "alive", Name: "alive", ServiceID: "web", Status };
  return server.call("/v1/catalog/register", {
    body: { Node: `node-${address.at(-1)}`, Address: address, Service: { Service: "web" }, Check },
  });
}

describe("the settings of DNS", () => {
  itInSimulation("DNS stops serving what the old token could read as soon as a reload replaces it", async (simulation) => {
    const server = await simulation.startServer(denyByDefault);
    await register(server, "192.0.2.1", "passing");
    await server.call("/v1/query", { method: "POST", body: { Name: "web", Service: { Service: "web" } } });
    const { secret: weak } = await server.createToken("service:db:read node:other:read");
    const client = await simulation.startClient(denyByDefault);

    const strongDns = `acl { tokens { dns = "${managementSecret}" } }`;
    const weakDns = `acl { tokens { dns = "${weak}" default = "${managementSecret}" } }`;
    const names = ["web.service.consul", "node-1.node.consul", "web.query.consul"];
    for (const agent of [server, client])
      for (const cache of ["", "dns_config { use_cache = true }"])
        await agent.assertAfterReloads(
          [
            [[denyByDefault, cache, strongDns], names.map(() => ["192.0.2.1"])],
            [[denyByDefault, cache, weakDns], names.map(() => "NXDOMAIN")],
          ],
          () => Promise.all(names.map((name) => agent.lookUp(name))),
        );
  });

  itInSimulation("DNS stops serving a cached prepared query as soon as its token loses its policy", async (simulation) => {
    const server = await simulation.startServer(denyByDefault);
    await register(server, "192.0.2.1", "passing");
    await server.call("/v1/query", { method: "POST", body: { Name: "web", Service: { Service: "web" } } });
    const { secret, policy } = await server.createToken("service:web:read node_prefix::read");
    await server.reload([
      denyByDefault,
      `acl { tokens { dns = "${secret}" } } dns_config { use_cache = true cache_max_age = "1h" }`,
    ]);
    assert.deepEqual(await server.lookUp("web.query.consul"), ["192.0.2.1"]);

    await server.call(`/v1/acl/policy/${policy}`, { method: "DELETE" });
    assert.equal(await server.lookUp("web.query.consul"), "NXDOMAIN");
  });

  itInSimulation("only_passing and a_record_limit apply to cached DNS responses after a reload", async (simulation) => {
    const server = await simulation.startServer();
    await register(server, "192.0.2.1", "passing");
    await register(server, "192.0.2.2", "warning");
    await register(server, "192.0.2.3", "critical");
    const client = await simulation.startClient();

    for (const agent of [server, client]) {
      const lookUp = () => agent.lookUp("web.service.consul");
      await agent.assertAfterReloads(
        [
          ["", ["192.0.2.1", "192.0.2.2"]],
          ["dns_config { only_passing = true }", ["192.0.2.1"]],
          ["dns_config { use_cache = true }", ["192.0.2.1", "192.0.2.2"]],
          ["dns_config { use_cache = true only_passing = true }", ["192.0.2.1"]],
        ],
        lookUp,
      );
      await agent.reload("dns_config { a_record_limit = 1 }");
      assert.equal((await lookUp()).length, 1);
    }
  });

  itForEach<readonly string[] | string>(
    (response) => `a client agent that has lost its servers 3 s ago responds to a known DNS query with ${response}`,
    [
      ["", ["10.0.0.1"]],
      ["dns_config { allow_stale = false }", "SERVFAIL"],
      ['dns_config { max_stale = "1s" }', "SERVFAIL"],
      ['dns_config { serve_stale_max_age = "1s" }', "SERVFAIL"],
      ['dns_config { serve_stale_max_age = "0s" }', "SERVFAIL"],
    ],
    async (simulation, settings) => {
      const server = await simulation.startServer("", []);
      const client = await simulation.startClient(['performance { rpc_hold_timeout = "100ms" }', settings].flat());
      assert.deepEqual(await client.lookUp("consul.service.consul"), ["10.0.0.1"]);

      await server.stop();
      await simulation.pass(3000);
      return client.lookUp("consul.service.consul");
    },
  );

  itInSimulation(
    "DNS forwards foreign names only while `recursors` is set, and never names of its own domain",
    async (simulation) => {
      const server = await simulation.startServer();
      const recursor = await simulation.startServer('domain = "example"');
      const foreignName = `${recursor.host.name}.node.example`;
      await server.assertAfterReloads(
        [
          ["", ["REFUSED", "NXDOMAIN"]],
          [`recursors = ["${recursor.host.address}:8600"]`, [[recursor.host.address], "NXDOMAIN"]],
          ["recursors = []", ["REFUSED", "NXDOMAIN"]],
        ],
        async () => [await server.lookUp(foreignName), await server.lookUp("missing.service.consul")],
      );
    },
  );
});
