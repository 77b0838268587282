import { AgentStore } from "../../../core/agent/store.ts";
import type { StoreApi } from "../../../core/api/store.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { noMetrics } from "../../../core/ports/telemetry.ts";

const refusal = { code: "rate-limited", message: "RPC rate limit exceeded" };

function setUp(rpcRate: number, rpcMaxBurst: number) {
  const asked: string[] = [];
  const answer = { meta: { index: 1, knownLeader: true, lastContact: 0 }, answer: [], rendered: {} };
  const store = {
    read: () => Promise.resolve(asked.push("read") && answer),
    readShared: () => Promise.resolve(asked.push("readShared") && answer),
    sharedNow: () => asked.push("sharedNow") && answer,
    write: () => Promise.resolve(asked.push("write") && { kind: "done" }),
    renewSession: () => Promise.resolve(asked.push("renewSession") > 0),
    now: () => 7,
  } as unknown as StoreApi;
  const clock = new VirtualClock();
  const limits = { rpcRate, rpcMaxBurst } as never;
  return { asked, clock, limited: new AgentStore({ metrics: noMetrics, store, clock, limits: () => limits }) };
}

describe("AgentStore rate limiting", () => {
  const query = { kind: "nodes" } as const;

  it("AgentStore passes all requests through without rpc_rate, including synchronous reads", async () => {
    const { asked, limited } = setUp(Number.POSITIVE_INFINITY, 0);
    limited.sharedNow("key", "default");
    await limited.read(query, { consistency: "default" });
    await limited.readShared({ key: "k", query, options: { consistency: "default" }, render: () => ({}) });
    await limited.write({ kind: "barrier" });
    await limited.renewSession("id");
    assert.deepEqual(asked, ["sharedNow", "read", "readShared", "write", "renewSession"]);
  });

  it("AgentStore counts each request once against rpc_rate and rejects those beyond rpc_max_burst", async () => {
    const { asked, clock, limited } = setUp(1, 2);
    assert.equal(limited.sharedNow("key", "default"), undefined);
    await limited.read(query, { consistency: "default" });
    await limited.write({ kind: "barrier" });
    await assert.rejects(limited.write({ kind: "barrier" }), refusal);
    await assert.rejects(limited.renewSession("id"), refusal);
    await assert.rejects(limited.read(query, { consistency: "stale" }), refusal);
    await clock.advance(1000);
    await limited.readShared({ key: "k", query, options: { consistency: "default" }, render: () => ({}) });
    assert.deepEqual(asked, ["read", "write", "readShared"]);
  });
});
