/** A plugin that brings a Hono app of its own, and puts Hono middleware around the agent's API. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Hono } from "hono";
import { cors } from "hono/cors";
import { createAgent } from "proconsul";
import { honoRoute, httpMiddleware, httpRoutes } from "proconsul/http";
import type { Plugin } from "proconsul/plugin";

const greeter: Plugin = {
  name: "greeter",
  setup({ agent, extend }) {
    const app = new Hono()
      .get("/:name", (c) => c.text(`${agent.config.datacenter} greets ${c.req.param("name")}`))
      .post("/", async (c) => c.json({ heard: await c.req.json() }));
    extend(httpRoutes, honoRoute("/v1/greet/", app));
    extend(httpMiddleware, { path: "/v1/kv/*", handler: cors({ origin: "https://example.com" }) });
  },
};

test("a plugin serves a Hono app", async () => {
  await using agent = await createAgent({ plugins: [greeter] });
  assert.equal(await (await fetch(`${agent.url}/v1/greet/Ada`)).text(), "dc1 greets Ada");
  const posted = await fetch(`${agent.url}/v1/greet/`, { method: "POST", body: '"hello"' });
  assert.deepEqual(await posted.json(), { heard: "hello" });
});

test("its middleware runs around the agent's own routes", async () => {
  await using agent = await createAgent({ listen: "none", plugins: [greeter] });
  await agent.fetch("/v1/kv/a", { method: "PUT", body: "1" });
  const reply = await agent.fetch("/v1/kv/a?raw", { headers: { Origin: "https://example.com" } });
  assert.equal(await reply.text(), "1");
  assert.equal(reply.headers.get("Access-Control-Allow-Origin"), "https://example.com");
});
