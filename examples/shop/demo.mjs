// Runs the shop under traffic through a rolling deploy, a canary and a crash.
import { setTimeout as sleep } from "node:timers/promises";
import { createAgent } from "proconsul";
import { createShop, sendTraffic, services } from "./operations.mjs";

// The services end when this process exits.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit());

const config = { node_name: "shop", ui_config: { enabled: true } };
// Without `ports`, the agent takes a free one.
const agent = await createAgent({ config: { ...config, ports: { http: 8500 } } }).catch(() => createAgent({ config }));
console.log(`The web UI is at ${agent.url}/ui/`);

let lastFence = 0;
const shop = createShop({
  address: agent.url,
  onEvent({ event, fence }) {
    if (event !== "settled" || fence <= lastFence) return;
    lastFence = fence;
    console.log(`  the settlement job has a new leader (fence ${fence})`);
  },
});
const { consul } = shop;
const configure = (Kind, fields) => consul.request("/v1/config", { method: "PUT", body: { Kind, Name: "payments", ...fields } });

console.log("\nStarting two instances each of storefront (Hono), orders (Express) and payments (Fastify)");
await Promise.all([...services, ...services].map((name) => shop.start(name, "v1")));

const results = [];
const stopTraffic = sendTraffic(consul, {
  customers: 8,
  async onResult(result) {
    results.push(result);
    await sleep(20);
  },
});

/** Makes a change, and prints which versions served the requests during and after it. */
async function step(title, change) {
  console.log(`\n${title}`);
  await change();
  // In a terminal, a step lasts long enough to be read.
  const enough = results.length + (process.stdout.isTTY ? 600 : 100);
  while (results.length < enough) await sleep(50);
  const all = results.splice(0);
  const served = all.filter(({ error }) => !error);
  for (const name of services) {
    const counts = new Map();
    for (const version of served.map(({ versions }) => versions[name]).sort())
      counts.set(version, (counts.get(version) ?? 0) + 1);
    console.log(`  ${name.padEnd(12)}${[...counts].map((count) => count.join(": ")).join("   ")}`);
  }
  console.log(`  ${all.length} requests, ${all.length - served.length} failed, last price ${served.at(-1)?.price}`);
  for (const { method, error } of all) if (error) console.log(`  ${method}: ${error}`);
}

await step("Live configuration: the price rises from 10 to 12", () => consul.kv.put("shop/price", 12));

await step("Rolling deploy: v2 replaces all six instances", async () => {
  for (let round = 0; round < 2; round++) await Promise.all(services.map((name) => shop.replaceOldest(name, "v2")));
});

// A canary takes three config entries. The default subset keeps calls from v3 until the split.
await step("Canary: payments v3 starts, and gets no calls yet", async () => {
  const Subsets = { v2: { Filter: "Service.Meta.version == v2" }, v3: { Filter: "Service.Meta.version == v3" } };
  await configure("service-defaults", { Protocol: "http" });
  await configure("service-resolver", { DefaultSubset: "v2", Subsets });
  await shop.start("payments", "v3");
});
for (const share of [10, 50, 100]) {
  const Splits = [
    { ServiceSubset: "v2", Weight: 100 - share },
    { ServiceSubset: "v3", Weight: share },
  ];
  await step(`Canary: ${share} % to payments v3`, () => configure("service-splitter", { Splits }));
}

await step("Crash: kill -9 of an instance of orders. Only POSTs in flight can fail", () => shop.stopOldest("orders", "SIGKILL"));
await stopTraffic();

if (!process.stdout.isTTY) process.exit();
console.log(`\nThe shop runs until you press Ctrl-C. The web UI is at ${agent.url}/ui/`);
