// The front of the shop, in Hono. It places and looks up orders at the service "orders".
import { createAdaptorServer } from "@hono/node-server";
import { Hono } from "hono";
import { createClient } from "proconsul/client";

const version = process.env.VERSION ?? "v1";
const host = process.env.BIND_ADDRESS ?? "127.0.0.1"; // An address that the callers can reach.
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
// The demo prints these messages. They name internal addresses, so a real shop only logs them.
app.onError((error, c) => c.json({ error: error.message }, 502));

// Any free port will do, because callers look it up. Without `exclusive`, the cluster mode of PM2
// would give all services the same one.
const server = createAdaptorServer(app).listen({ host, port: 0, exclusive: true });
// From here on, SIGTERM and Ctrl-C start a graceful shutdown, which loses no request.
const { id } = await consul.register(server, { name: "storefront", meta: { version } });
console.log(JSON.stringify({ event: "registered", id }));
process.send?.("ready"); // PM2 stops the old process only after this.
