/**
 * Tests an application's own code against a cluster that fails: a counter, written once with care
 * and once without.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate, type SimulatedClient } from "proconsul/sim";

/** Adds one to the counter. True when the write is confirmed. */
async function increment(client: SimulatedClient): Promise<boolean> {
  const entry = await client.get("counter");
  return client.cas("counter", String(Number(entry?.value ?? 0) + 1), entry);
}

/** The same without check-and-set: two clients may overwrite one another. */
async function incrementCarelessly(client: SimulatedClient): Promise<boolean> {
  const entry = await client.get("counter");
  await client.put("counter", String(Number(entry?.value ?? 0) + 1));
  return true;
}

/** Counts the confirmed increments that are missing at the end, over ten seeds. */
async function lost(act: (client: SimulatedClient) => Promise<boolean>): Promise<number> {
  let missing = 0;
  for (let seed = 1; seed <= 10; seed++) {
    let certain = 0;
    const run = await simulate({
      seed,
      workload: async (client) => {
        for (let attempt = 0; attempt < 10; attempt++) {
          // Without an answer in time nobody knows whether the write happened: it is not counted.
          if (await act(client).catch(() => false)) certain++;
          await client.sleep(10);
        }
      },
    });
    assert.equal(run.failure, undefined);
    missing += Math.max(0, certain - Number(run.state.get("counter") ?? 0));
  }
  return missing;
}

test("no increment that was confirmed is lost, whatever fails", async () => {
  assert.equal(await lost(increment), 0);
});

test("the simulator finds the increments that careless code loses", async () => {
  assert.ok((await lost(incrementCarelessly)) > 0);
});
