/** A caller without the permission must not make an agent compile a regular expression. */
import { aclConfig, managementSecret } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";

describe("a request with an invalid regular expression", () => {
  const template = { Name: "a", Template: { Type: "name_prefix_match", Regexp: "(" }, Service: { Service: "a" } };
  const requests: Readonly<Record<string, readonly [string, RequestInit]>> = {
    "a user event": ["/v1/event/fire/a?node=(", { method: "PUT" }],
    "a prepared query": ["/v1/query", { method: "POST", body: JSON.stringify(template) }],
  };
  for (const [name, [path, init]] of Object.entries(requests))
    it(`${name} is denied before its regular expression is compiled`, async () => {
      await using agent = await createAgent({ listen: "none", config: aclConfig });
      assert.equal((await agent.fetch(path, init)).status, 403);
      const permitted = await agent.fetch(path, { ...init, headers: { "X-Consul-Token": managementSecret } });
      assert.match(await permitted.text(), /missing closing \)/);
    });
});
