/** The rules by which the web UI reads an agent's metrics. */
import {
  certificateExpiries,
  commitTime,
  intervalStartTime,
  type Metrics,
  memoryUse,
  requestRates,
} from "../../../plugins/ui/rules/metrics.ts";
import { assert, describe, it } from "../../support/harness.ts";

const empty: Metrics = { Timestamp: "2026-12-27 04:50:10 +0000 UTC", Gauges: [], Counters: [], Samples: [] };
const gauges = (values: Record<string, number>): Metrics => ({
  ...empty,
  Gauges: Object.entries(values).map(([Name, Value]) => ({ Name, Value })),
});
const samples = (counts: Record<string, number>): Metrics => ({
  ...empty,
  Samples: Object.entries(counts).map(([Name, Count]) => ({ Name, Count, Sum: 3 * Count, Max: 7 })),
});

describe("metrics", () => {
  it("the web UI parses the Timestamp of a metrics interval", () =>
    assert.equal(intervalStartTime(empty), Date.UTC(2026, 11, 27, 4, 50, 10)));

  for (const [what, counts, http] of [
    ["Consul 1.8", { "consul.http.GET.v1.kv._": 20, "consul.http.PUT.v1.kv._": 10 }, 3],
    ["Consul 1.9 (two metric names)", { "consul.http.GET.v1.kv._": 20, "consul.api.http": 20 }, 2],
    ["Consul 1.21", { "consul.api.http": 20 }, 2],
    ["an agent with another prefix", { "prod.http.GET.v1.kv._": 20, "prod.kvs.apply": 5 }, 2],
  ] as const)
    it(`the web UI's request rate counts each HTTP request of ${what} once`, () =>
      assert.equal(requestRates(samples(counts)).http, http));

  it("the web UI computes the mean and maximum Raft commit time only if there was a commit", () => {
    assert.equal(commitTime(empty), undefined);
    assert.deepEqual(commitTime(samples({ "consul.raft.commitTime": 4 })), { mean: 3, max: 7 });
  });
});

describe("memory", () => {
  for (const [used, state] of [
    [69, "ok"],
    [70, "near-limit"],
    [85, "full"],
  ] as const)
    it(`the web UI rates memory use as ${state} at ${used}% of the limit`, () =>
      assert.equal(
        memoryUse(gauges({ "consul.host.memory.used_bytes": used, "consul.host.memory.limit_bytes": 100 }))?.state,
        state,
      ));

  it("the web UI does not rate memory use without a limit", () =>
    assert.equal(memoryUse(gauges({ "consul.runtime.alloc_bytes": 1 })), undefined));
});

describe("a certificate", () => {
  for (const [name, hours, usesAutoEncrypt, state] of [
    ["cert", 31 * 24, false, "valid"],
    ["cert", 29 * 24, false, "expiring"],
    ["cert", -1, false, "expired"],
    ["cert", 24, true, "valid"],
    ["cert", 5, true, "expiring"],
    ["ca", 24, true, "expiring"],
  ] as const)
    it(`the web UI rates a TLS ${name} with ${hours}h left as ${state}${usesAutoEncrypt ? " under auto_encrypt" : ""}`, () =>
      assert.deepEqual(certificateExpiries(gauges({ [`consul.agent.tls.${name}.expiry`]: hours * 3600 }), usesAutoEncrypt), [
        { name, left: hours * 3_600_000, state },
      ]));
});
