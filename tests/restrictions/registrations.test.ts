/** The fields of services, checks and user events, on their way from one agent to another. */
import { after, before } from "node:test";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createToken, type Json, MemoryCluster, manage, statusOf } from "./memory-cluster.ts";

describe("services, checks and user events of a client agent", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server");
    client = await cluster.startClient("client", server, { acl: { token_ttl: "0s" } });
  });
  after(() => cluster.stop());

  async function register(service: object): Promise<void> {
    await manage(client, "PUT agent/service/register", service);
    await cluster.pass(1000);
  }
  const instancesOf = (service: string): Promise<Json[]> => manage(server, `GET health/service/${service}`);

  it("tags that are written to the catalog stay only while the service has EnableTagOverride", async () => {
    const settings = { on: [true], off: [false], unset: [undefined], "turned-off": [true, false] };
    for (const [Name, values] of Object.entries(settings)) {
      for (const EnableTagOverride of values) await register({ Name, Tags: ["own"], EnableTagOverride });
      // The flag in the catalog must not count, because the writer of the tags could set it.
      const Service = { Service: Name, Tags: ["foreign"], EnableTagOverride: true };
      await manage(server, "PUT catalog/register", { Node: "client", Address: "10.0.0.2", SkipNodeUpdate: true, Service });
    }

    // A full sync happens every one to two minutes.
    await cluster.pass(121_000);
    const tags: string[] = [];
    for (const name of Object.keys(settings)) tags.push(...(await instancesOf(name))[0].Service.Tags);
    assert.deepEqual(tags, ["foreign", "own", "own", "own"]);
  });

  it("a check cannot recover in the catalog after the token that registered it has expired, whatever the agent token", async () => {
    const { SecretID } = await createToken(server, "service:web:write", { ExpirationTTL: "1m" });
    const service = { Name: "web", Check: { CheckID: "alive", TTL: "1h", Status: "critical" } };
    assert.equal(await statusOf(client, SecretID, "PUT agent/service/register", service), 200);
    await cluster.pass(1000);

    cluster.stepWallClock(60_001);
    await client.local.updateTtl("alive", "passing");
    await cluster.pass(1000);
    assert.equal((await instancesOf("web")).length, 1);
    assert.deepEqual(await manage(server, "GET health/service/web?passing"), []);
  });

  it("a TTL check turns critical after its TTL, and DeregisterCriticalServiceAfter removes its service unless it is 0", async () => {
    for (const [Name, DeregisterCriticalServiceAfter] of [
      ["removed", "1m"],
      ["kept", "0s"],
    ])
      await manage(client, "PUT agent/service/register", {
        Name,
        Check: { TTL: "5s", Status: "passing", DeregisterCriticalServiceAfter },
      });
    await cluster.pass(4000);
    assert.equal((await manage(server, "GET health/service/kept?passing")).length, 1);
    await cluster.pass(2000);
    assert.equal((await manage(server, "GET health/service/kept?passing")).length, 0);

    await cluster.pass(90_000);
    assert.deepEqual([(await instancesOf("removed")).length, (await instancesOf("kept")).length], [0, 1]);
  });

  it("a user event reaches only the agents that its node, service and tag filters match, and all without filters", async () => {
    await register({ Name: "api", Tags: ["v2"] });
    const receivers = {
      "node=&service=": ["server", "client"],
      "node=serv": ["server"],
      "service=api": ["client"],
      "service=api&tag=v2": ["client"],
      "service=api&tag=v1": [],
      "service=api&node=serv": [],
    };
    for (const [filter, expected] of Object.entries(receivers)) {
      const { ID } = await manage(client, `PUT event/fire/deploy?${filter}`);
      await cluster.pass(4000);

      const names: string[] = [];
      for (const agent of [server, client])
        if ((await manage(agent, "GET event/list")).some((event: Json) => event.ID === ID)) names.push(agent.config.nodeName);
      assert.deepEqual(names, expected, filter);
    }
  });
});
