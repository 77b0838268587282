import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent } from "proconsul";
import { counting } from "../../examples/plugins/counting.ts";

test("the counting example plugin returns the number of healthy instances at GET /v1/count/:service", async () => {
  await using agent = await createAgent({ listen: "none", plugins: [counting] });
  const count = async (service: string) => (await agent.fetch(`/v1/count/${service}`)).json();
  assert.deepEqual(await count("consul"), { service: "consul", healthy: 1 });
  assert.deepEqual(await count("nothing"), { service: "nothing", healthy: 0 });
  assert.equal((await agent.fetch("/v1/count/consul", { method: "POST" })).status, 405);
});
