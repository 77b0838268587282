import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent } from "proconsul";
import { counting } from "../../examples/plugins/counting.ts";

test("a plugin answers under a path of its own", async () => {
  await using agent = await createAgent({ listen: "none", plugins: [counting] });
  const count = async (service: string) => (await agent.fetch(`/v1/count/${service}`)).json();
  assert.deepEqual(await count("consul"), { service: "consul", healthy: 1 });
  assert.deepEqual(await count("nothing"), { service: "nothing", healthy: 0 });
  assert.equal((await agent.fetch("/v1/count/consul", { method: "POST" })).status, 405);
});
