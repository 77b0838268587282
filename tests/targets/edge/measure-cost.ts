/**
 * Measures the table of costs in docs/guides/edge.md, in workerd and in real time. After
 * `npm run build`, run `node tests/targets/edge/measure-cost.ts`. It takes five minutes.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createBasicClient } from "../../../adapters/client/basic.ts";
import { assert } from "../../support/harness.ts";
import { deploy, token } from "./deployment.ts";
import { meteredWorker, type Usage } from "./metered.ts";

/** Every check has had its first result by then. */
const warmUpTime = 65_000;
const measuredTime = 180_000;
const hour = 3_600_000;
const rowsPerDayMax = 30_000;

type Edge = Awaited<ReturnType<typeof deploy>>;
/** Starts the load, and resolves with a function that stops it. */
type Workload = (edge: Edge) => Promise<() => unknown>;

function instances(count: number): Workload {
  const heartbeatInterval = 5000;
  return async (edge) => {
    const consul = createBasicClient({ address: edge.workerd.url, token });
    const starting = Array.from({ length: count }, async (_, at) => {
      await sleep((at * heartbeatInterval) / count);
      return consul.register({ name: `web-${at}`, address: "192.0.2.1", port: 8000 + at });
    });
    const registrations = await Promise.all(starting);
    return () => Promise.all(registrations.map((each) => each.deregister()));
  };
}

function httpChecks(count: number, interval: string): Workload {
  return async ({ put }) => {
    const server = createServer((_, response) => response.end("ok")).listen(0, "127.0.0.1");
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    for (let at = 0; at < count; at++)
      await put("/v1/agent/check/register", { Name: `web-${at}`, HTTP: url, Interval: interval });
    return () => server.close();
  };
}

const workloads: Record<string, Workload> = {
  "keys, no requests": async () => () => {},
  "1 instance": instances(1),
  "5 instances": instances(5),
  "20 instances": instances(20),
  "1 HTTP check, every 60 s": httpChecks(1, "60s"),
  "1 HTTP check, every 10 s": httpChecks(1, "10s"),
  "20 HTTP checks, every 10 s": httpChecks(20, "10s"),
};

async function measure(test: TestContext, workload: Workload): Promise<Usage> {
  const edge = await deploy(test, meteredWorker);
  await edge.put("/v1/kv/greeting", "hello");
  const stop = await workload(edge);
  try {
    await sleep(warmUpTime);
    await edge.get("/usage");
    await sleep(measuredTime);
    const usage = await edge.get("/usage");
    assert.deepEqual(await edge.get("/v1/health/state/critical"), []);
    return usage;
  } finally {
    await stop();
  }
}

const perDay = (amount: number): number => Math.round((amount * 24 * hour) / measuredTime);

describe("the daily cost of a Durable Object", { concurrency: true }, () => {
  for (const [name, workload] of Object.entries(workloads))
    it(name, async (test) => {
      const usage = await measure(test, workload);
      const rows = perDay(Object.values(usage.rows).reduce((sum, count) => sum + count));
      console.log(`| ${name} | ${rows} | ${perDay(usage.requests)} | ${perDay(usage.awake / hour)} h |`);
      test.diagnostic(JSON.stringify(usage));
      assert.ok(rows < rowsPerDayMax);
    });
});
