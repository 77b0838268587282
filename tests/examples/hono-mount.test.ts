/** The agent's HTTP API inside your own Hono application, behind your own middleware. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { createAgent } from "proconsul";

test("a Hono app mounts the agent below a path", async () => {
  await using agent = await createAgent({ listen: "none" });
  const app = new Hono();
  app.use("/consul/*", bearerAuth({ token: "secret" }));
  app.mount("/consul", agent.fetch);

  const headers = { Authorization: "Bearer secret" };
  await app.request("/consul/v1/kv/greeting", { method: "PUT", body: "hello", headers });
  assert.equal(await (await app.request("/consul/v1/kv/greeting?raw", { headers })).text(), "hello");
  assert.equal((await app.request("/consul/v1/kv/greeting?raw")).status, 401);
});
