// The front of the shop, in Hono. It passes each request on to the service "orders".
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { createClient } from "proconsul/fetch";

const version = process.env.VERSION ?? "v1";
const consul = createClient(); // CONSUL_HTTP_ADDR names the agent.
const app = new Hono();

app.on(["GET", "POST"], "/orders/:id{[0-9]+}", async (c) => {
  const { method, path } = c.req;
  if (method === "POST") console.log(JSON.stringify({ event: "received", id: c.req.param("id") }));

  // The host is the name of a service. Each call goes to one of its healthy instances.
  const response = await consul.fetch(`http://orders${path}`, { method });
  const order = await response.json();
  return c.json({ ...order, versions: { storefront: version, ...order.versions } }, response.status);
});
app.onError((error, c) => c.json({ error: error.message }, 502));

// Any free port will do, because callers look it up. From here on, SIGTERM and Ctrl-C start a
// graceful shutdown, which loses no request.
const server = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 });
const { id } = await consul.register(server, { name: "storefront", meta: { version } });
console.log(JSON.stringify({ event: "registered", id }));
