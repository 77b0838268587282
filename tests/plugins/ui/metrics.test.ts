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

describe("memory and certificates", () => {
  it("the web UI reads the memory use only of an agent that has a limit", () => {
    const limited = gauges({ "consul.host.memory.used_bytes": 70, "consul.host.memory.limit_bytes": 100 });
    assert.deepEqual(memoryUse(limited), { usedBytes: 70, limitBytes: 100 });
    assert.equal(memoryUse(gauges({ "consul.runtime.alloc_bytes": 1 })), undefined);
  });

  it("the web UI reads the time that each TLS certificate has left", () =>
    assert.deepEqual(certificateExpiries(gauges({ "consul.agent.tls.cert.expiry": -1, "consul.agent.tls.ca.expiry": 60 })), [
      { name: "cert", left: -1000 },
      { name: "ca", left: 60_000 },
    ]));
});
