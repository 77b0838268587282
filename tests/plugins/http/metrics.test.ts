import type { ProcessUsage } from "../../../core/ports/own-process.ts";
import { noMetrics, type ReadableMetrics } from "../../../core/ports/telemetry.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import type { ApiContext } from "../../../plugins/http/context.ts";
import { RouteMetrics } from "../../../plugins/http/request-metrics.ts";
import { metricsJson, streamMetrics } from "../../../plugins/http/routes/metrics.ts";
import { processMetricsText, prometheusText } from "../../../plugins/http/routes/prometheus.ts";
import { CountedMetrics } from "../../support/counted.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

const nothing = { gauges: [], counters: [], samples: [] };
const aggregate = { name: "a", labels: {}, count: 2, sum: 3, min: 1, max: 2, sumOfSquares: 5, touchedAt: 0 };

function readable(snapshot: Partial<ReturnType<ReadableMetrics["snapshot"]>>): ReadableMetrics {
  const at = Date.UTC(2026, 10, 20, 17, 37, 50);
  return { ...noMetrics, snapshot: () => ({ ...nothing, at, intervalMillis: 10_000, ...snapshot }), totals: () => undefined };
}

describe("metricsJson", () => {
  it("metricsJson writes the fields of go-metrics in order, with a UTC timestamp", () => {
    assert.equal(
      finish(metricsJson(readable({ counters: [aggregate] }))),
      '{"Timestamp":"2026-11-20 17:37:50 +0000 UTC","Gauges":[],"Points":[],"Counters":[{"Name":"a","Count":2,"Rate":0.3,"Sum":3,' +
        '"Min":1,"Max":2,"Mean":1.5,"Stddev":0.7071067811865476,"Labels":{}}],"Samples":[]}',
    );
  });

  it("metricsJson pauses within a long list of gauges", () => {
    const gauges = Array.from({ length: 1024 }, (_, at) => ({ name: "a", labels: { at: String(at) }, value: 1 }));
    assert.equal([...metricsJson(readable({ gauges }))].length, 4);
  });

  const values: readonly (readonly [number, string])[] = [
    [14_465_824, "14465824"],
    [0.1, "0.1"],
    [1 / 3, "0.33333334"],
    [1e-7, "1e-7"],
    [0, "0"],
    [Number.NaN, "0"],
    [Number.POSITIVE_INFINITY, "0"],
  ];
  for (const [value, text] of values) {
    it(`metricsJson writes the 32-bit gauge ${value} as ${text}`, () => {
      const json = finish(metricsJson(readable({ gauges: [{ name: "a", labels: {}, value: Math.fround(value) }] })));
      assert.equal(/"Value":([^,]*)/.exec(json)?.[1], text);
    });
  }
});

describe("prometheusText", () => {
  it("prometheusText writes metric families sorted by name, with HELP and TYPE lines", () => {
    const text = finish(
      prometheusText({
        counters: [
          { ...aggregate, name: "consul.b", labels: { service: "db" }, sum: 1 },
          { ...aggregate, name: "consul.b", labels: { service: "web" }, sum: 2 },
        ],
        gauges: [{ name: "consul.vm.raft.last-index", labels: {}, value: 20_248_304 }],
        samples: [{ ...aggregate, name: "consul.a", labels: { op: "set" }, sum: 0.25, quantiles: [1.5, Number.NaN, 1e-5] }],
      }),
    );
    assert.equal(
      text,
      `# HELP consul_a consul_a
# TYPE consul_a summary
consul_a{op="set",quantile="0.5"} 1.5
consul_a{op="set",quantile="0.9"} NaN
consul_a{op="set",quantile="0.99"} 1e-05
consul_a_sum{op="set"} 0.25
consul_a_count{op="set"} 2
# HELP consul_b consul_b
# TYPE consul_b counter
consul_b{service="db"} 1
consul_b{service="web"} 2
# HELP consul_vm_raft_last_index consul_vm_raft_last_index
# TYPE consul_vm_raft_last_index gauge
consul_vm_raft_last_index 2.0248304e+07
`,
    );
  });

  it("prometheusText escapes label values and sanitizes metric names", () => {
    const counters = [{ ...aggregate, name: 'serf.events.a"\n{}é', labels: { service: 'x"y\\z\nforged 1' } }];
    assert.equal(
      finish(prometheusText({ ...nothing, counters })).split("\n")[2],
      'serf_events_a_____{service="x\\"y\\\\z\\nforged 1"} 3',
    );
  });

  it("prometheusText keeps only the first of two metrics of different types with the same sanitized name", () => {
    const text = finish(
      prometheusText({
        ...nothing,
        gauges: [{ name: "a.b", labels: {}, value: 1 }],
        counters: [{ ...aggregate, name: "a-b" }],
      }),
    );
    assert.equal(text, "# HELP a_b a_b\n# TYPE a_b gauge\na_b 1\n");
  });
});

describe("processMetricsText", () => {
  it("processMetricsText leaves out what the system does not tell, and writes a missing limit as 2^64", () => {
    const usage = { cpuSeconds: 1.5, startedAt: 1_800_000_000_250, virtualBytesMax: Number.POSITIVE_INFINITY };
    assert.deepEqual(processMetricsText(usage as ProcessUsage).match(/^process_.*/gm), [
      "process_cpu_seconds_total 1.5",
      "process_start_time_seconds 1.80000000025e+09",
      "process_virtual_memory_max_bytes 1.8446744073709552e+19",
    ]);
  });
});

describe("HTTP request metrics", () => {
  it("RouteMetrics counts catalog requests, successes and errors under the names of Consul 1.8.7", () => {
    const metrics = new CountedMetrics();
    for (const path of ["/v1/catalog/connect/", "/v1/catalog/service/", "/v1/catalog/nodes"]) {
      const route = new RouteMetrics(metrics, path, "n1");
      for (const status of [200, 400, 500]) route.onResponse("GET", status, 0, 1);
    }
    const counted = [...metrics.told].filter(([shown]) => shown.startsWith("Counters"));
    assert.deepEqual(Object.fromEntries(counted), {
      "Counters client.api.catalog_connect_service_nodes node": 3,
      "Counters client.api.catalog_nodes node": 3,
      "Counters client.api.catalog_service_nodes node": 3,
      "Counters client.api.success.catalog_nodes node": 1,
      "Counters client.api.success.catalog_service_nodes node": 2,
      "Counters client.rpc.error.catalog_service_nodes node": 2,
    });
  });

  it("RouteMetrics labels api.http with the method and the route, and ignores unknown methods", () => {
    const requests: unknown[] = [];
    const sample: typeof noMetrics.sample = (name, labels) => {
      requests.push([name, labels]);
      return noMetrics.sample(name);
    };
    const metrics = { ...noMetrics, sample };
    const route = new RouteMetrics(metrics, "/v1/kv/", "n1");
    for (const method of ["GET", "BREW", "GET", "x".repeat(100)]) route.onResponse(method, 200, 0, 1);
    assert.deepEqual(requests, [["api.http", { method: "GET", path: "v1_kv_" }]]);
  });
});

describe("/v1/agent/metrics/stream", () => {
  const begin = () => {
    const clock = new VirtualClock();
    const client = new AbortController();
    const metrics = readable({ at: clock.wall() - 10_000 });
    const request = { path: "/v1/agent/metrics/stream", cancel: client.signal };
    const { stream } = streamMetrics({ clock, metrics } as unknown as ApiContext, request as never);
    return { clock, client, reader: (stream as ReadableStream<Uint8Array>).getReader() };
  };

  it("GET /v1/agent/metrics/stream writes a JSON line when an interval ends", async () => {
    const { clock, reader } = begin();
    const line = reader.read();
    await clock.advance(9_999);
    assert.equal(clock.pending, 1);
    await clock.advance(1);
    assert.match(new TextDecoder().decode((await line).value), /^\{"Timestamp":.*\}\n$/);
  });

  it("GET /v1/agent/metrics/stream ends when the client disconnects and leaves no timer", async () => {
    const { clock, client, reader } = begin();
    const line = reader.read();
    await settle();
    client.abort();
    assert.equal((await line).done, true);
    assert.equal(clock.pending, 0);
  });
});
