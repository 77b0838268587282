/** Time passes while the object does not exist. */
import type { TestContext } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { bundleWorker, deploy } from "./deployment.ts";

/** Its agent sleeps at once. `/hours/N` sets the wall clock ahead, and `/evict` ends the object. */
const worker = await bundleWorker(`import { Consul as Original } from "proconsul/edge";
  export { default } from "./worker.js";
  const now = Date.now;
  export class Consul extends Original {
    constructor(state, env) {
      super(state, env, { idleTimeout: 1 });
      this.state = state;
    }
    fetch(request) {
      const [, verb, hours] = new URL(request.url).pathname.split("/");
      if (verb === "evict") this.state.abort();
      if (verb !== "hours") return super.fetch(request);
      Date.now = () => now() + hours * 3600000;
      return new Response();
    }
  }`);

async function start(test: TestContext, config: object = {}) {
  const edge = await deploy(test, worker, { CONSUL_LOCAL_CONFIG: { log_level: "debug", session_ttl_min: "1ms", ...config } });
  const killUntil = async (hour: number): Promise<void> => {
    await edge.killAndRestart();
    await edge.get(`/hours/${hour}`);
  };
  return Object.assign(edge, { killUntil });
}

describe("a Durable Object that is killed, evicted or asleep", () => {
  it("a Durable Object agent holds a lock for twice the session TTL after a renewal, across restarts", async (test) => {
    const { put, get, send, killUntil } = await start(test);
    const { ID } = await put("/v1/session/create", { TTL: "5h" });
    await put(`/v1/kv/lock?acquire=${ID}`);
    await killUntil(9);
    await put(`/v1/session/renew/${ID}`);
    await killUntil(18);
    assert.equal((await get("/v1/kv/lock"))[0].Session, ID);
    await killUntil(20);
    assert.equal((await get("/v1/kv/lock"))[0].Session, undefined);
    assert.equal((await send(`/v1/session/renew/${ID}`, { method: "PUT" })).status, 404);
  });

  it("a Durable Object agent keeps a lock-delay across a restart and lets it expire while stopped", async (test) => {
    const { put, killUntil } = await start(test);
    const old = await put("/v1/session/create", { LockDelay: "60s" });
    const next = await put("/v1/session/create", {});
    await put(`/v1/kv/lock?acquire=${old.ID}`);
    await put(`/v1/session/destroy/${old.ID}`);
    await killUntil(0);
    assert.equal(await put(`/v1/kv/lock?acquire=${next.ID}`), false);
    await killUntil(1);
    assert.equal(await put(`/v1/kv/lock?acquire=${next.ID}`), true);
  });

  it("a Durable Object agent applies a check's TTL and DeregisterCriticalServiceAfter across restarts", async (test) => {
    const { put, get, killUntil } = await start(test);
    const checksAt = async (hour: number): Promise<string[]> => {
      await killUntil(hour);
      return (await get("/v1/health/checks/web")).map(({ Status, Output }: Record<string, string>) => `${Status} ${Output}`);
    };
    await put("/v1/agent/service/register", {
      Name: "web",
      Check: { TTL: "10h", Status: "passing", DeregisterCriticalServiceAfter: "10h" },
    });
    assert.deepEqual(await checksAt(9), ["passing "]);
    await put("/v1/agent/check/warn/service:web?note=slow");
    assert.deepEqual(await checksAt(18), ["warning slow"]);
    for (const hour of [25, 28])
      assert.deepEqual(await checksAt(hour), ["critical TTL expired (last output before timeout follows): slow"]);
    assert.deepEqual(await checksAt(30), []);
  });

  it("a Durable Object agent keeps node and service maintenance mode across restarts", async (test) => {
    const { put, get, killUntil } = await start(test);
    await put("/v1/agent/service/register", { Name: "web" });
    for (const enable of [true, false]) {
      for (const path of ["maintenance", "service/maintenance/web"]) await put(`/v1/agent/${path}?enable=${enable}&reason=why`);
      const checks = await get("/v1/agent/checks");
      assert.equal(Object.keys(checks).length, enable ? 2 : 0);
      await killUntil(0);
      assert.deepEqual(await get("/v1/agent/checks"), checks);
    }
  });

  it("a Durable Object agent garbage-collects KV tombstones across short runs", async (test) => {
    const { put, send, killUntil } = await start(test);
    const index = async () => (await send("/v1/kv/a/?recurse")).headers.get("X-Consul-Index");
    await put("/v1/kv/a/stays");
    const before = await index();
    await put("/v1/kv/a/goes");
    await send("/v1/kv/a/goes", { method: "DELETE" });
    await killUntil(1);
    assert.notEqual(await index(), before);
    await killUntil(2);
    assert.equal(await index(), before);
  });

  it("an evicted Durable Object agent expires a check and a session by alarms, without a request", async (test) => {
    const { put, send, said } = await start(test);
    await put("/v1/session/create", { TTL: "500ms" });
    await put("/v1/agent/check/register", { Name: "beat", TTL: "500ms", Status: "passing" });
    await send("/evict");
    await said(/Check missed TTL/);
    await said(/Session TTL expired.*shutdown complete/s);
  });

  it("a Durable Object agent stays awake during a blocking query", async (test) => {
    const { put, get } = await start(test);
    await put("/v1/kv/a", 1);
    const [{ ModifyIndex }] = await get("/v1/kv/a");
    assert.equal(await get(`/v1/kv/a?raw&index=${ModifyIndex}&wait=100ms`), 1);
    const waiting = get(`/v1/kv/a?raw&index=${ModifyIndex}`);
    await put("/v1/kv/a", 2);
    assert.equal(await waiting, 2);
  });

  it("a Durable Object agent ends an idle log stream after max_query_time and shuts down", async (test) => {
    const { send, said } = await start(test, { max_query_time: "100ms" });
    await (await send("/v1/agent/monitor")).text();
    await said(/shutdown complete/);
  });

  it("a Durable Object agent stays awake while it streams its log", async (test) => {
    const { put, send } = await start(test);
    // Node's `fetch` cancels an unread body when its response is garbage-collected.
    const response = await send("/v1/agent/monitor");
    await put("/v1/agent/check/register", { Name: "beat", TTL: "100ms" });
    let received = "";
    for await (const piece of response.body!) {
      received += Buffer.from(piece);
      if (received.includes("Check missed TTL")) return;
    }
    assert.fail(`the stream ended after: ${received}`);
  });
});
