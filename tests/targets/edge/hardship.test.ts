/** The object's storage fails, its clients give up, and its state is large. */
import { assert, describe, it } from "../../support/harness.ts";
import { waitFor } from "../../support/wait-limit.ts";
import { bundleWorker, deploy } from "./deployment.ts";

/** After `/full/TABLE`, that table takes no rows. `/aborting/PATH` gives its request up. */
const worker = await bundleWorker(`import { Consul as Original } from "proconsul/edge";
  export { default } from "./worker.js";
  let full;
  export class Consul extends Original {
    constructor(state, env) {
      const { sql } = state.storage;
      const exec = sql.exec.bind(sql);
      sql.exec = (query, ...values) => {
        if (query.startsWith("INSERT INTO " + full)) throw new Error("SQLITE_FULL");
        return exec(query, ...values);
      };
      super(state, env);
    }
    fetch(request) {
      const [, verb, table] = new URL(request.url).pathname.split("/");
      if (verb === "aborting") {
        const init = { headers: request.headers, signal: AbortSignal.timeout(10) };
        return super.fetch(new Request(request.url.replace("/aborting", ""), init));
      }
      if (verb !== "full") return super.fetch(request);
      full = table;
      return new Response();
    }
  }`);

describe("a Durable Object with full storage, aborted requests or a large state", () => {
  it("a Durable Object agent rejects writes while its storage is full and recovers afterwards", async (test) => {
    const { put, get, send } = await deploy(test, worker);
    const write = async () => (await send("/v1/kv/b", { method: "PUT" })).status;
    await put("/v1/kv/a", 1);
    await get("/full/cells");
    for (let attempt = 0; attempt < 3; attempt++) assert.notEqual(await write(), 200);
    await get("/full/none");
    await waitFor(write, (status) => status === 200);
    assert.equal(await get("/v1/kv/a?raw"), 1);
  });

  it("a Durable Object agent leaves no session behind if it could not store the session's deadline", async (test) => {
    const { get, send } = await deploy(test, worker, { CONSUL_LOCAL_CONFIG: { session_ttl_min: "1ms" } });
    await get("/v1/session/list");
    await get("/full/alarms");
    await send("/v1/session/create", { method: "PUT", body: '{"TTL": "50ms"}' });
    await get("/full/none");
    await waitFor(
      async () => (await send("/v1/session/list")).text(),
      (sessions) => sessions === "[]",
    );
  });

  it("a Durable Object agent does not restart when a client aborts a request", async (test) => {
    const { put, get, send } = await deploy(test, worker);
    await put("/v1/event/fire/only-in-memory");
    await send("/aborting/v1/kv/a?index=1000&wait=1s");
    assert.equal((await get("/v1/event/list")).length, 1);
  });

  it("a Durable Object agent restarts with 20 MB of KV data intact", async (test) => {
    const { put, get, killAndRestart } = await deploy(test, worker);
    const value = "v".repeat(500_000);
    const timed = async (times: number, act: (at: number) => Promise<unknown>): Promise<string> => {
      const begun = performance.now();
      for (let at = 0; at < times; at++) await act(at);
      return `${Math.round((performance.now() - begun) / times)} ms`;
    };
    const large = await timed(40, (at) => put(`/v1/kv/${at}`, value));
    const small = await timed(20, () => put("/v1/kv/small"));
    await killAndRestart();
    const waking = await timed(1, async () => assert.equal(await get("/v1/kv/39?raw"), value));
    console.log(`MEASURED: with 20 MB of keys, a write of 500 KB takes ${large}, a small one ${small}, waking ${waking}`);
    assert.equal((await get("/v1/kv/?keys")).length, 41);
  });
});
