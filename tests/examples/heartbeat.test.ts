import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent } from "proconsul";
import { AgentError } from "proconsul/plugin";
import { heartbeat } from "../../examples/plugins/heartbeat.ts";

test("a plugin reads its section of the configuration, starts, answers and stops", async () => {
  const log: string[] = [];
  const agent = await createAgent({
    listen: "none",
    plugins: [heartbeat],
    config: { heartbeat: { key: "pulse" } },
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

test("an agent does not start with a setting that the plugin refuses", async () => {
  const config = { heartbeat: { key: 7 } };
  await assert.rejects(createAgent({ listen: "none", plugins: [heartbeat], config }), (error) => {
    return error instanceof AgentError && error.code === "config-invalid";
  });
});
