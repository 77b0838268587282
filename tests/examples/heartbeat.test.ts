import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent } from "proconsul";
import { AgentError } from "proconsul/plugin";
import { heartbeat } from "../../examples/plugins/heartbeat.ts";

test("the heartbeat example plugin reads its config section, starts, serves its route and stops", async () => {
  const log: string[] = [];
  const agent = await createAgent({
    listen: "none",
    plugins: [heartbeat],
    config: { heartbeat: { key: "pulse" } } as object,
    log: (line) => log.push(line),
  });
  const pulse = async (): Promise<string> => (await agent.fetch("/v1/kv/pulse?raw")).text();
  assert.equal(await pulse(), "started");
  assert.equal((await agent.fetch("/v1/heartbeat", { method: "PUT", body: "well" })).status, 204);
  assert.equal(await pulse(), "well");
  const refused = await agent.fetch("/v1/heartbeat", { method: "PUT" });
  assert.deepEqual([refused.status, await refused.text()], [400, "Say something"]);
  await agent.stop();
  assert.ok(log.some((line) => line.includes("the last beat is written")));
});

test("an invalid setting of the heartbeat example plugin prevents the agent from starting", async () => {
  const config: object = { heartbeat: { key: 7 } };
  await assert.rejects(createAgent({ listen: "none", plugins: [heartbeat], config }), (error) => {
    return error instanceof AgentError && error.code === "config-invalid";
  });
});
