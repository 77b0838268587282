/** Runs examples/shop under traffic through orderly restarts, and then through crashes. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { assert } from "./harness.ts";
import { root, runtimeCommand } from "./system.ts";
import { waitFor } from "./wait-limit.ts";

export const shopSize =
  process.env["TEST_TIER"] === "long" ? { restarts: 50, requests: 100_000 } : { restarts: 4, requests: 1000 };
/** In milliseconds. A longer pause means that the job's lock was not released, but has expired. */
const pauseMax = 10_000;
const customers = 16;
/** The first four restarts replace both first instances of payments, and so the leader. */
const restartOrder = ["payments", "orders", "storefront"];

interface Result {
  readonly method: string;
  readonly error?: string;
  readonly price?: number;
}

interface LogEntry {
  readonly event: string;
  readonly id: string;
  readonly fence: number;
  readonly time: number;
}

export async function assertShopLosesNothing(address: string): Promise<void> {
  const { createShop, sendTraffic } = await import(pathToFileURL(join(root, "examples/shop/operations.mjs")).href);
  const log: LogEntry[] = [];
  const results: Result[] = [];
  const shop = createShop({ address, runtime: runtimeCommand(), onEvent: (entry: LogEntry) => log.push(entry) });
  const until = (holds: () => boolean) => waitFor(async () => holds(), Boolean);
  const failures = () => results.filter(({ error }) => error !== undefined);
  let stopTraffic = async () => {};
  try {
    await Promise.all([...restartOrder, ...restartOrder].map((name) => shop.start(name, "v1")));
    await until(() => log.some(({ event }) => event === "settled"));
    stopTraffic = sendTraffic(shop.consul, { customers, onResult: (result: Result) => results.push(result) });
    for (let done = 0; done < shopSize.restarts; done++) {
      assert.deepEqual(await shop.replaceOldest(restartOrder[done % restartOrder.length], "v2"), [143, null]);
      await until(() => results.length >= (shopSize.requests * (done + 1)) / shopSize.restarts);
      assert.deepEqual(failures(), []);
    }
    const restartedAt = Date.now();
    await shop.consul.kv.put("shop/price", 12);
    await until(() => results.at(-1)?.price === 12 && log.some(({ time }) => time > restartedAt));
    assert.deepEqual(failures(), []);
    const pause = longestPauseOfOneLeader(log);
    console.log(`MEASURED: ${shopSize.restarts} restarts, ${results.length} requests, longest pause of the job ${pause} ms`);
    assert.ok(pause <= pauseMax, `the job paused for ${pause} ms`);

    for (const name of restartOrder) {
      const failedBefore = failures().length;
      await shop.stopOldest(name, "SIGKILL");
      const enough = results.length + 10 * customers;
      await until(() => results.length >= enough);
      // Each customer has one request in flight.
      const failed = failures().slice(failedBefore);
      assert.ok(failed.length <= customers && failed.every(({ method }) => method === "POST"), JSON.stringify(failed));
    }
  } finally {
    await stopTraffic();
    await shop.close();
  }
  for (const step of ["received", "ordered", "charged"]) {
    const ids = log.filter(({ event }) => event === step).map(({ id }) => id);
    assert.equal(new Set(ids).size, ids.length, `an order was ${step} twice`);
    assert.ok(ids.length >= shopSize.requests / 2, `only ${ids.length} orders were ${step}`);
  }
}

/** Fails if a leader ran the job after its successor had begun. */
function longestPauseOfOneLeader(log: readonly LogEntry[]): number {
  const runs = log.filter(({ event }) => event === "settled").toSorted((a, b) => a.time - b.time);
  assert.ok(runs.at(-1)!.fence > runs[0]!.fence, "the leader never changed");
  return runs.slice(1).reduce((longest, run, at) => {
    assert.ok(run.fence >= runs[at]!.fence, `two leaders at ${run.time}`);
    return Math.max(longest, run.time - runs[at]!.time);
  }, 0);
}
