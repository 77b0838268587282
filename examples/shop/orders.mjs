// Takes orders, in Express. The price is live configuration, and "payments" charges it.
import express from "express";
import { createClient } from "proconsul/client";

const version = process.env.VERSION ?? "v1";
const host = process.env.BIND_ADDRESS ?? "127.0.0.1"; // An address that the callers can reach.
const consul = createClient();
const app = express();

let price = 10;
function updatePrice(entry) {
  // A typing mistake in the configuration leaves the last good price in place.
  if (Number(entry?.text) > 0) price = Number(entry.text);
}
updatePrice(await consul.kv.get("shop/price"));

app.get("/orders/:id", async (request, response) => {
  response.json(await callPayments(request.params.id));
});
app.post("/orders/:id", async (request, response) => {
  const { id } = request.params;
  console.log(JSON.stringify({ event: "ordered", id }));
  const headers = { "content-type": "application/json" };
  response.json(await callPayments(id, { method: "POST", headers, body: JSON.stringify({ amount: price }) }));
});
app.use((error, _request, response, _next) => response.status(502).json({ error: error.message }));

// A GET that fails is retried at another instance. A POST is retried only if it cannot have
// arrived, so no call is delivered twice.
async function callPayments(id, init) {
  const response = await consul.fetch(`http://payments/charges/${encodeURIComponent(id)}`, init);
  if (!response.ok) throw new Error(`The payment failed: ${await response.text()}`);
  const charge = await response.json();
  return { id, price, versions: { orders: version, payments: charge.version } };
}

// This also starts the app, on a free port.
const { id } = await consul.register(app, { name: "orders", address: host, port: 0, meta: { version } });
console.log(JSON.stringify({ event: "registered", id }));
process.send?.("ready"); // PM2 stops the old process only after this.

// The loop sees each new price, and ends with the shutdown.
for await (const entry of consul.kv.watch("shop/price")) updatePrice(entry);
