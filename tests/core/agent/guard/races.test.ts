/** The guard checks a command before earlier ones in the log are applied. */
import { after, before } from "node:test";
import type { AgentHandle } from "../../../../adapters/compose/embed.ts";
import type { Command } from "../../../../core/catalog/commands.ts";
import { aclConfig, managementSecret, tokenWith } from "../../../support/acl.ts";
import { createAgent } from "../../../support/embedded.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { checkFields, registration } from "../../../support/registration.ts";

describe("a registration that skips its node, right behind the removal of that node,", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: aclConfig });
  });
  after(() => agent.stop());

  const write = (command: Command, token = managementSecret) => agent.api.store.write(command, { token });
  const removal = (node: string): Command => ({ kind: "deregister", node, serviceId: undefined, checkId: undefined, now: 0 });
  async function exists(node: string): Promise<boolean> {
    const { answer } = await agent.api.store.read(
      { kind: "nodeInfo", node },
      { token: managementSecret, consistency: "default" },
    );
    return answer !== undefined;
  }

  it("does not remove a foreign node by taking its ID", async () => {
    const id = "10de0000-0000-0000-0000-000000000000";
    const token = await tokenWith(agent.fetch, 'node "own" { policy = "write" }');
    await write(registration("foreign", { id }));
    await write(registration("own"), token);
    const theft = registration("own", { id, skipNodeUpdate: true, checks: [checkFields("c")] });
    await Promise.allSettled([write(removal("own"), token), write(theft, token)]);
    assert.equal(await exists("foreign"), true);
  });

  it("does not bring the node back for a caller without rights", async () => {
    await write(registration("old"));
    await Promise.allSettled([write(removal("old")), write(registration("old", { skipNodeUpdate: true }), "")]);
    assert.equal(await exists("old"), false);
  });
});
