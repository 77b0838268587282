import { createMetrics } from "../../../../adapters/ports/portable/telemetry/metrics.ts";
import { ServerCallMetrics } from "../../../../core/agent/server/call-metrics.ts";
import type { TelemetryConfig } from "../../../../core/config/config.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, type Encodable, encode } from "../../../../core/formats/codec/msgpack.ts";
import type { StoreApi } from "../../../../core/interfaces/api/store.ts";
import type { RpcCall, RpcHandler } from "../../../../core/protocols/rpc/server.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const enabling = ["+consul.rpc.server.call"];

function measuring(prefixFilter: readonly string[]) {
  const clock = { now: 0, wall: () => 0, monotonic: () => clock.now };
  const metrics = createMetrics(clock);
  const config = { datacenter: "dc1", telemetry: { metricsPrefix: "consul", prefixFilter } as TelemetryConfig };
  const calls = new ServerCallMetrics({
    clock,
    metrics,
    currentConfig: () => config,
    isLeader: () => true,
    datacenters: () => ["dc1", "dc2"],
  });
  const call = (method: string, args: Encodable, handler: RpcHandler = async () => ({})) =>
    calls.measuredHandler(handler)(new Fields(decode(encode(args))), { method } as RpcCall);
  const samples = () => metrics.snapshot().samples;
  const labels = (...names: string[]) => samples().map((sample) => names.map((name) => sample.labels[name]).join(" "));
  return { clock, config, calls, call, samples, labels };
}

describe("ServerCallMetrics", () => {
  it("rpc.server.call times a read with the labels of Consul 1.21", async () => {
    const { clock, call, samples } = measuring(enabling);
    await call("KVS.Get", { Datacenter: "dc1", AllowStale: true, MinQueryIndex: 7 }, async () => {
      clock.now += 5;
      return {};
    });
    const [sample] = samples();
    assert.deepEqual([sample?.name, sample?.sum], ["consul.rpc.server.call", 5]);
    assert.deepEqual(sample?.labels, {
      method: "KVS.Get",
      errored: "false",
      request_type: "read",
      rpc_type: "net/rpc",
      leader: "true",
      allow_stale: "true",
      blocking: "true",
      target_datacenter: "dc1",
      locality: "local",
    });
  });

  it("rpc.server.call labels a failed write as errored, and passes the error on", async () => {
    const { call, labels } = measuring(enabling);
    await assert.rejects(
      call("KVS.Apply", { Token: "" }, () => Promise.reject(new Error("no"))),
      /no/,
    );
    assert.deepEqual(labels("request_type", "errored", "blocking"), ["write true "]);
  });

  it("rpc.server.call has one series for all datacenters that the server does not know", async () => {
    const { call, labels } = measuring(enabling);
    for (const Datacenter of ["dc2", "x", "y"]) await call("KVS.Apply", { Datacenter, Token: "" });
    assert.deepEqual(labels("target_datacenter", "locality"), ["dc2 forwarded", "unknown forwarded"]);
  });

  it("rpc.server.call leaves malformed arguments to the handler", async () => {
    const { call, labels } = measuring(enabling);
    await call("KVS.Get", { Datacenter: 1 });
    assert.deepEqual(labels("request_type"), ["unreported"]);
  });

  it("rpc.server.call is off until prefix_filter names it exactly, also by a reload", async () => {
    const { config, call, labels } = measuring(["+consul.rpc"]);
    await call("KVS.Get", {});
    config.telemetry = { ...config.telemetry, prefixFilter: enabling };
    await call("KVS.List", {});
    assert.deepEqual(labels("method"), ["KVS.List"]);
  });

  it("rpc.server.call counts the server's own requests under the RPC method of each", async () => {
    const { calls, labels } = measuring(enabling);
    const succeed = async () => ({ kind: "done" });
    const store = calls.measuredStore({ read: succeed, readShared: succeed, write: succeed, renewSession: succeed } as never);
    await store.read({ kind: "nodes" } as never, { consistency: "stale" });
    await store.readShared({ query: { kind: "nodes" }, options: {} } as never, { minIndex: 2, wait: 0 });
    await store.write({ kind: "kv" } as never);
    await store.write({ kind: "aclDelete", table: "policies", id: "" });
    await store.renewSession("");
    assert.deepEqual(labels("method", "allow_stale", "blocking").sort(), [
      "ACL.PolicyDelete  ",
      "Catalog.ListNodes false true",
      "Catalog.ListNodes true false",
      "KVS.Apply  ",
      "Session.Renew  ",
    ]);
  });

  it("a server skips its synchronous reads only while rpc.server.call is on", () => {
    const store = { sharedNow: () => "cached" } as unknown as StoreApi;
    const read = (filter: readonly string[]) => measuring(filter).calls.measuredStore(store).sharedNow("key", "stale");
    assert.deepEqual([read([]), read(enabling)], ["cached", undefined]);
  });
});
