/** The rows that an object writes, and what an eviction does to the unwritten heartbeats. */
import type { TestContext } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { deploy } from "./deployment.ts";
import { meteredWorker } from "./metered.ts";

/** An hour stands for a second of `consul.register`, so the machine's speed does not matter. */
async function startWithTtlChecks(test: TestContext, count: number, variables: object = {}) {
  const edge = await deploy(test, meteredWorker, variables);
  for (let at = 0; at < count; at++)
    await edge.put("/v1/agent/check/register", { Name: `c${at}`, TTL: "15h", Status: "passing" });

  async function heartbeatAt(hour: number, check = 0): Promise<void> {
    await edge.get(`/hours/${hour}`);
    await edge.put(`/v1/agent/check/pass/c${check}`);
  }
  async function statusAfterEviction(hour: number): Promise<string> {
    await edge.killAndRestart();
    await edge.get(`/hours/${hour}`);
    const checks: Record<string, string>[] = await edge.get("/v1/health/state/any");
    return checks.find(({ CheckID }) => CheckID === "c0")!.Status!;
  }
  return Object.assign(edge, { heartbeatAt, statusAfterEviction });
}

const slowCheck = { Name: "slow", Type: "slow", Interval: "1s" };

describe("the cost of a Durable Object", () => {
  it("20 TTL checks with staggered heartbeats write one shared row for each round", async (test) => {
    const { get, heartbeatAt } = await startWithTtlChecks(test, 20);
    await get("/usage");
    for (let beat = 0; beat < 80; beat++) await heartbeatAt((beat + 0.5) / 4, beat % 20);
    assert.deepEqual((await get("/usage")).rows, { cells: 0, deadlines: 0, checkpoint: 3, setAlarm: 0 });
  });

  for (const heartbeats of [[5], [5, 10], [5, 10, 15], [7.5]])
    it(`a check with heartbeats at ${heartbeats} keeps 60 to 100 % of its TTL in an eviction`, async (test) => {
      const { heartbeatAt, statusAfterEviction } = await startWithTtlChecks(test, 1);
      for (const hour of heartbeats) await heartbeatAt(hour);
      assert.equal(await statusAfterEviction(heartbeats.at(-1)! + 9), "passing");
      assert.equal(await statusAfterEviction(heartbeats.at(-1)! + 15), "critical");
    });

  it("a check keeps its whole TTL when the agent sleeps", async (test) => {
    const { heartbeatAt, statusAfterEviction, said, get } = await startWithTtlChecks(test, 1, {
      IDLE_TIME: 1,
      CONSUL_LOCAL_CONFIG: { log_level: "debug" },
    });
    await heartbeatAt(5);
    await said(/check\/pass.*asleep/s);
    // The platform holds this response back until the earlier writes are durable.
    await get("/v1/agent/checks");
    assert.equal(await statusAfterEviction(19.9), "passing");
  });

  for (const order of ["before", "after"])
    it(`a check keeps its whole TTL in an eviction if a session was tied to it ${order} its last heartbeat`, async (test) => {
      const { put, get, heartbeatAt, statusAfterEviction } = await startWithTtlChecks(test, 1);
      if (order === "after") await heartbeatAt(5);
      await put("/v1/session/create", { Checks: ["c0"] });
      if (order === "before") await heartbeatAt(5);
      assert.equal(await statusAfterEviction(19.9), "passing");
      assert.equal((await get("/v1/session/list")).length, 1);
    });

  it("a check keeps its whole TTL in an eviction if a session depends on it through an alias", async (test) => {
    const { put, get, heartbeatAt, statusAfterEviction } = await startWithTtlChecks(test, 0);
    await put("/v1/agent/service/register", { Name: "web", Check: { CheckID: "c0", TTL: "15h", Status: "passing" } });
    await put("/v1/agent/check/register", { Name: "alias", AliasService: "web", Status: "passing" });
    await put("/v1/session/create", { Checks: ["alias"] });
    await heartbeatAt(5);
    assert.equal(await statusAfterEviction(19.9), "passing");
    assert.equal((await get("/v1/session/list")).length, 1);
  });

  it("a check keeps its whole TTL in an eviction if a restore has brought its session back", async (test) => {
    const { put, get, send, heartbeatAt, statusAfterEviction } = await startWithTtlChecks(test, 1);
    await put("/v1/session/create", { Checks: ["c0"] });
    const snapshot = await (await send("/v1/snapshot")).arrayBuffer();
    await put(`/v1/session/destroy/${(await get("/v1/session/list"))[0].ID}`);
    await heartbeatAt(5);
    assert.equal((await send("/v1/snapshot", { method: "PUT", body: snapshot })).status, 200);
    assert.equal(await statusAfterEviction(19.9), "passing");
  });

  it("unchanged results of checks write no row, and share the platform's alarm", async (test) => {
    const { put, get, said } = await deploy(test, meteredWorker);
    for (let at = 0; at < 10; at++) await put("/v1/agent/check/register", { ...slowCheck, ID: `c${at}` });
    await said(/(?:run ends(?:(?!run ends).)*){20}/s);
    await get("/usage");
    await said(/(?:run ends(?:(?!run ends).)*){40}/s);

    const { rows, awake } = await get("/usage");
    assert.deepEqual([rows.cells, rows.deadlines, rows.checkpoint], [0, 0, 0]);
    assert.ok(rows.setAlarm <= Math.ceil(awake / 10_000));
  });

  it("a Durable Object agent sleeps only after a plugin's check has ended", async (test) => {
    const { put, get, said } = await deploy(test, meteredWorker, { IDLE_TIME: 1 });
    await put("/v1/agent/check/register", slowCheck);
    await said(/run begins\s+run ends\s+asleep/);
    assert.equal((await get("/v1/agent/checks")).slow.Status, "passing");
  });
});
