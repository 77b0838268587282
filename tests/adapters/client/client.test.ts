/** `proconsul/client` before our own agent, on the runtime of the test. */
import { after, before } from "node:test";
import { createClient } from "../../../adapters/client/client.ts";
import type { AgentHandle } from "../../../adapters/compose/embed.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { waitLimit } from "../../support/wait-limit.ts";
import { caseNames, runCase, suiteConfig } from "./suite.ts";

describe("proconsul/client", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: suiteConfig });
  });
  after(() => agent.stop());

  for (const name of caseNames) it(name, () => runCase(name, agent.url!));

  it("proconsul/client moves a watch and a registration to another agent when the first one stops", async () => {
    const first = await createAgent({ config: { node_name: "first", server: false, retry_join: [agent.joinAddress] } });
    const consul = createClient({ address: [first.url!, agent.url!], timeout: waitLimit, onError() {} });
    await using _registration = await consul.register({ name: "moving", address: "10.0.0.1", ttl: 300 });
    let stopped: Promise<void> | undefined;
    for await (const instances of consul.service("moving").watch()) {
      if (instances.some(({ node }) => node !== "first")) break;
      if (instances.length > 0) stopped ??= first.stop();
    }
    assert.ok(stopped);
    await stopped;
  });
});
