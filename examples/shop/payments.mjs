// Charges customers, in Fastify. One of its instances, the leader, also runs the settlement job.
import { setTimeout as sleep } from "node:timers/promises";
import Fastify from "fastify";
import { createClient } from "proconsul/client";

const version = process.env.VERSION ?? "v1";
const host = process.env.BIND_ADDRESS ?? "127.0.0.1"; // An address that the callers can reach.
const consul = createClient();
const app = Fastify();

app.get("/charges/:id", async () => ({ version }));
app.post("/charges/:id", async ({ params, body }) => {
  console.log(JSON.stringify({ event: "charged", id: params.id, amount: body.amount }));
  return { version };
});

await app.listen({ host, port: 0, exclusive: true });
const { id } = await consul.register(app, { name: "payments", meta: { version } });
console.log(JSON.stringify({ event: "registered", id }));
process.send?.("ready"); // PM2 stops the old process only after this.

// The signal aborts in a shutdown, or when the lock is lost. The fence is greater for each new
// leader, so a database can refuse the writes of an old one.
async function settle({ signal, fence }) {
  while (!signal.aborted) {
    console.log(JSON.stringify({ event: "settled", fence, time: Date.now() }));
    await sleep(100);
  }
}

// Each instance waits for the lock, and waits again if it loses it.
while (true) {
  try {
    await consul.lock("shop/settlement/.lock", settle, { value: id });
  } catch (error) {
    if (error.code === "closed") break;
    if (error.code === "permission-denied" || error.code === "bad-request") throw error;
    console.error(error.message);
    await sleep(1000);
  }
}
