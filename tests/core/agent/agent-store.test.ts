import { AgentStore } from "../../../core/agent/agent-store.ts";
import type { RequestAdmission } from "../../../core/agent/role.ts";
import type { StoreApi } from "../../../core/interfaces/api/store.ts";
import { noMetrics } from "../../../core/ports/telemetry.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const rejection = { code: "rate-limited", message: "RPC rate limit exceeded" };

function setUp(rpcRate: number, rpcMaxBurst: number, requestLimiter?: RequestAdmission) {
  const requests: string[] = [];
  const response = { meta: { index: 1, knownLeader: true, lastContact: 0 }, result: [], rendered: {} };
  const store = {
    read: () => Promise.resolve(requests.push("read") && response),
    readShared: () => Promise.resolve(requests.push("readShared") && response),
    sharedNow: () => requests.push("sharedNow") && response,
    write: () => Promise.resolve(requests.push("write") && { kind: "done" }),
    renewSession: async () => void requests.push("renewSession"),
    now: () => 7,
  } as unknown as StoreApi;
  const clock = new VirtualClock();
  const limits = { rpcRate, rpcMaxBurst } as never;
  const logged: string[] = [];
  const logger = { log: (_level: string, message: string) => void logged.push(message) };
  return {
    requests,
    logged,
    clock,
    limited: new AgentStore({
      auditContext: { config: () => assert.fail("nothing is audited") },
      logger,
      metrics: noMetrics,
      store,
      clock,
      limits: () => limits,
      requestLimiter,
    }),
  };
}

describe("AgentStore rate limiting", () => {
  const query = { kind: "nodes" } as const;

  it("AgentStore passes all requests through without rpc_rate, including synchronous reads", async () => {
    const { requests, limited } = setUp(Number.POSITIVE_INFINITY, 0);
    limited.sharedNow("key", "default");
    await limited.read(query, { consistency: "default" });
    await limited.readShared({ key: "k", query, options: { consistency: "default" }, render: () => ({}) });
    await limited.write({ kind: "barrier" });
    await limited.renewSession("id");
    assert.deepEqual(requests, ["sharedNow", "read", "readShared", "write", "renewSession"]);
  });

  it("AgentStore counts each request against a server's request limits, and lets no synchronous read evade them", async () => {
    const admitted: string[] = [];
    const admit = (name: string): void => void admitted.push(name);
    const requestLimiter = { limitsReads: true, admitMethod: admit, admitQuery: admit, admitCommand: admit };
    const { limited } = setUp(Number.POSITIVE_INFINITY, 0, requestLimiter);
    assert.equal(limited.sharedNow("key", "default"), undefined);
    await limited.read(query, { consistency: "default" });
    await limited.readShared({ key: "k", query, options: { consistency: "default" }, render: () => ({}) });
    await limited.write({ kind: "barrier" });
    await limited.renewSession("id");
    assert.deepEqual(admitted, ["nodes", "nodes", "barrier", "Session.Renew"]);
  });

  it("AgentStore logs once that rpc_rate refuses requests, and names the setting", async () => {
    const { logged, limited } = setUp(0, 0);
    for (const id of ["a", "b"]) await assert.rejects(limited.renewSession(id), rejection);
    assert.equal(logged.length, 1);
    assert.match(logged.join(), /Raise limits\.rpc_rate/);
  });

  it("AgentStore counts session renewals against rpc_rate separately, so a surge cannot end sessions", async () => {
    const { limited } = setUp(1, 2);
    for (let count = 0; count < 2; count++) await limited.write({ kind: "barrier" });
    await assert.rejects(limited.write({ kind: "barrier" }), rejection);
    for (let count = 0; count < 2; count++) await limited.renewSession("id");
    await assert.rejects(limited.renewSession("id"), rejection);
  });

  it("AgentStore counts each request once against rpc_rate and rejects those beyond rpc_max_burst", async () => {
    const { requests, clock, limited } = setUp(1, 2);
    assert.equal(limited.sharedNow("key", "default"), undefined);
    await limited.read(query, { consistency: "default" });
    await limited.write({ kind: "barrier" });
    await assert.rejects(limited.write({ kind: "barrier" }), rejection);
    await assert.rejects(limited.read(query, { consistency: "stale" }), rejection);
    await clock.advance(1000);
    await limited.readShared({ key: "k", query, options: { consistency: "default" }, render: () => ({}) });
    assert.deepEqual(requests, ["read", "write", "readShared"]);
  });
});
