// Takes orders, in Express. The price is live configuration, and "payments" charges it.
import express from "express";
import { createClient } from "proconsul/fetch";

const version = process.env.VERSION ?? "v1";
const consul = createClient();
const app = express();

const priceOf = (entry) => Number(entry?.text ?? 10);
let price = priceOf(await consul.kv.get("shop/price"));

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
// arrived, so nobody pays twice.
async function callPayments(id, init) {
  const response = await consul.fetch(`http://payments/charges/${encodeURIComponent(id)}`, init);
  if (!response.ok) throw new Error(`The payment failed: ${await response.text()}`);
  const charge = await response.json();
  return { id, price, versions: { orders: version, payments: charge.version } };
}

const { id } = await consul.register(app.listen(0, "127.0.0.1"), { name: "orders", meta: { version } });
console.log(JSON.stringify({ event: "registered", id }));

// The loop sees each new price, and ends with the shutdown.
for await (const entry of consul.kv.watch("shop/price")) price = priceOf(entry);
