/** The DNS steps of the getting-started tutorial, typed with `dig`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";

describe("consul agent -dev", needsDig, () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ args: ["-dev", "-node=armon"] });
  });
  after(() => agent?.stop());

  it("dig resolves a dev agent's node with and without the datacenter label", async () => {
    assert.equal(await agent.dig("armon.node.consul", "+short"), "127.0.0.1\n");
    assert.equal(await agent.dig("armon.node.dc1.consul", "+short", "+tcp"), "127.0.0.1\n");
    assert.match(
      await agent.dig("nobody.node.consul"),
      /status: NXDOMAIN[\s\S]*consul\.\s+0\s+IN\s+SOA\s+ns\.consul\. hostmaster\.consul\./,
    );
  });

  it("`consul services register` makes a service discoverable by HTTP and DNS until it is deregistered", async () => {
    const file = join(temporaryFolder(), "web.json");
    writeFileSync(file, JSON.stringify({ service: { name: "web", tags: ["rails"], port: 80 } }));
    assert.equal((await agent.consul(["services", "register", file])).stdout, "Registered service: web\n");
    const [instance] = (await agent.json("/v1/health/service/web?passing")) as { Service: Record<string, unknown> }[];
    assert.equal(instance?.Service["Port"], 80);
    assert.equal(await agent.dig("web.service.consul", "+short"), "127.0.0.1\n");
    assert.equal(await agent.dig("rails.web.service.consul", "SRV", "+short"), "1 1 80 armon.node.dc1.consul.\n");
    assert.equal(await agent.dig("_web._rails.service.consul", "SRV", "+short"), "1 1 80 armon.node.dc1.consul.\n");
    assert.equal((await agent.consul(["services", "deregister", file])).stdout, "Deregistered service: web\n");
    assert.match(await agent.dig("web.service.consul"), /status: NXDOMAIN/);
  });
});
