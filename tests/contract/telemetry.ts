import { createLogger } from "../../adapters/ports/portable/telemetry/logger.ts";
import { createMetrics } from "../../adapters/ports/portable/telemetry/metrics.ts";
import type { TimeZone } from "../../core/base/dates/time-zone.ts";
import { assert, describe, it } from "../support/harness.ts";

/** 2026-11-20T11:31:40.304Z */
const wall = 1_795_174_300_304;
/** The start of the interval that contains this time. Intervals start at full tens of seconds. */
const interval = 1_795_174_300_000;

function telemetry(options: { zone?: TimeZone; json?: boolean; gated?: boolean; level?: "trace" | "info" } = {}) {
  const lines: string[] = [];
  let now = 0;
  const clock = { wall: () => wall + now, monotonic: () => now, ...(options.zone && { zone: options.zone }) };
  const logger = createLogger({
    clock,
    level: options.level ?? "info",
    json: options.json === true,
    gated: options.gated === true,
    sink: (line) => lines.push(line),
  });
  return {
    logger,
    metrics: createMetrics(clock),
    lines,
    pass: (millis: number) => {
      now += millis;
    },
  };
}

export function telemetryContract(): void {
  describe("logger", () => {
    it("the logger writes Consul's text format: time, padded level, name, message, fields", () => {
      const { logger, lines } = telemetry({ level: "trace" });
      const raft = logger.child("agent").child("server").child("raft");
      raft.log("info", "initial configuration", { index: 1, servers: "[{Suffrage:Voter ID:a}]" });
      raft.log("warn", "leader", { leader: "" });
      logger.log("debug", "plain");
      raft.log("error", "failed to sync", { error: new Error("No cluster leader") });
      raft.log("trace", "list", { of: ["a", "b"] });
      assert.deepEqual(lines, [
        '2026-11-20T11:31:40.304Z [INFO]  agent.server.raft: initial configuration: index=1 servers="[{Suffrage:Voter ID:a}]"',
        "2026-11-20T11:31:40.304Z [WARN]  agent.server.raft: leader: leader=",
        "2026-11-20T11:31:40.304Z [DEBUG] plain",
        '2026-11-20T11:31:40.304Z [ERROR] agent.server.raft: failed to sync: error="No cluster leader"',
        "2026-11-20T11:31:40.304Z [TRACE] agent.server.raft: list: of=[a, b]",
      ]);
    });

    it("the logger writes JSON with @level, @message, @module and @timestamp first", () => {
      const { logger, lines } = telemetry({ json: true });
      logger.child("agent").log("warn", "odd", { count: 2, error: new Error("bad") });
      assert.deepEqual(lines, [
        '{"@level":"warn","@message":"odd","@module":"agent","@timestamp":"2026-11-20T11:31:40.304000Z","count":2,"error":"bad"}',
      ]);
    });

    it("the logger writes timestamps in local time with the zone offset", () => {
      const zone = { at: () => ({ seconds: 20_700, name: "+0545" }) };
      const { logger, lines } = telemetry({ zone });
      const json = telemetry({ zone, json: true });
      for (const each of [logger, json.logger]) each.log("info", "here");
      assert.deepEqual(lines, ["2026-11-20T17:16:40.304+0545 [INFO]  here"]);
      assert.deepEqual(json.lines, ['{"@level":"info","@message":"here","@timestamp":"2026-11-20T17:16:40.304000+05:45"}']);
    });

    it("the logger lets no newline or control character through from a message or field", () => {
      const { logger, lines } = telemetry();
      logger.log("info", "joined\n2026 [ERROR] forged", { name: "a\r\n2026 [ERROR] forged\x1b[31m" });
      assert.equal(lines.length, 1);
      assert.match(lines[0] ?? "", /^[\x20-\x7e]+$/);
    });

    it("logger.setLevel also changes the level of existing child loggers", () => {
      const { logger, lines } = telemetry();
      const child = logger.child("agent");
      child.log("debug", "unheard");
      assert.equal(child.enabled("debug"), false);
      logger.setLevel("debug");
      assert.equal(child.enabled("debug"), true);
      child.log("debug", "heard");
      assert.equal(lines.length, 1);
    });

    it("a gated logger buffers the newest 512 lines and writes them in order when the gate opens", () => {
      const { logger, lines } = telemetry({ gated: true });
      for (let number = 0; number < 600; number++) logger.log("info", `line ${number}`);
      assert.equal(lines.length, 0);
      logger.openGate();
      logger.log("info", "after");
      assert.equal(lines.length, 513);
      assert.match(lines[0] ?? "", /line 88$/);
      assert.match(lines[512] ?? "", /after$/);
    });

    it("logger.addSink adds an ungated sink with its own level and format", () => {
      const { logger, lines } = telemetry({ gated: true });
      const monitor: string[] = [];
      const remove = logger.addSink((line) => monitor.push(line), { level: "debug", json: true });
      logger.log("debug", "detail");
      remove();
      logger.log("debug", "unheard");
      assert.equal(monitor.length, 1);
      assert.match(monitor[0] ?? "", /^\{"@level":"debug"/);
      assert.equal(lines.length, 0);
    });
  });

  describe("metrics", () => {
    const seen = { count: 1, sum: 1, min: 1, max: 1, sumOfSquares: 1, touchedAt: 0 };

    it("metrics.snapshot aggregates counters and samples over the last complete 10 s interval", () => {
      const { metrics, pass } = telemetry();
      const requests = metrics.counter("http", { method: "GET" });
      requests.add(1);
      requests.add(2);
      metrics.gauge("runtime.heap").set(7);
      const timing = metrics.sample("raft.apply");
      for (const value of [3, 1, 2]) timing.observe(value);
      pass(9696);
      requests.add(100);
      const { counters, samples, gauges, at, intervalMillis } = metrics.snapshot();
      assert.deepEqual([at, intervalMillis], [interval, 10_000]);
      assert.deepEqual(counters, [
        { name: "consul.http", labels: { method: "GET" }, count: 2, sum: 3, min: 1, max: 2, sumOfSquares: 5, touchedAt: 0 },
      ]);
      assert.deepEqual(samples, [
        { name: "consul.raft.apply", labels: {}, count: 3, sum: 6, min: 1, max: 3, sumOfSquares: 14, touchedAt: 0 },
      ]);
      assert.deepEqual(gauges, [{ name: "consul.runtime.heap", labels: {}, value: 7 }]);
    });

    it("metrics.snapshot returns the first interval while it is still incomplete", () => {
      const { metrics, pass } = telemetry();
      metrics.counter("a").add(1);
      pass(9695);
      assert.deepEqual(metrics.snapshot().counters, [{ name: "consul.a", labels: {}, ...seen }]);
    });

    it("metrics.snapshot shows a gauge's last value, only for intervals in which it was set", () => {
      const { metrics, pass } = telemetry();
      const gauge = metrics.gauge("a");
      gauge.set(1);
      gauge.set(2);
      pass(10_000);
      gauge.set(3);
      assert.equal(metrics.snapshot().gauges[0]?.value, 2);
      pass(10_000);
      assert.equal(metrics.snapshot().gauges[0]?.value, 3);
      pass(10_000);
      assert.deepEqual(metrics.snapshot().gauges, []);
    });

    it("metrics.snapshot returns an empty interval with the right time after an idle period", () => {
      const { metrics, pass } = telemetry();
      metrics.counter("a").add(1);
      pass(35_000);
      const { counters, at } = metrics.snapshot();
      assert.deepEqual(counters, []);
      assert.equal(at, interval + 20_000);
    });

    it("metric samples are rounded to float32, as in go-metrics", () => {
      const { metrics } = telemetry();
      metrics.sample("a").observe(0.1);
      assert.equal(metrics.snapshot().samples[0]?.sum, 0.10000000149011612);
    });

    it("metric names start with the configured prefix, and gauge names add the host name", () => {
      const { metrics } = telemetry();
      metrics.counter("a").add(1);
      metrics.gauge("b").set(1);
      assert.equal(metrics.snapshot().gauges[0]?.name, "consul.b");
      metrics.configure({ ...open, prefix: "mine", hostname: "vm" });
      const { counters, gauges } = metrics.snapshot();
      assert.deepEqual([counters[0]?.name, gauges[0]?.name], ["mine.a", "mine.vm.b"]);
    });

    it("the metrics filter applies the longest matching prefix or the default, also to existing series", () => {
      const { metrics } = telemetry();
      const series = ["raft.apply", "raft.fsm.apply", "http.GET", "serf"].map((name) => metrics.counter(name));
      const shown = (): readonly string[] => {
        for (const counter of series) counter.add(1);
        return metrics.snapshot().counters.map(({ name }) => name);
      };
      metrics.configure({ ...open, blocked: ["consul.raft", "consul.http"], allowed: ["consul.raft.fsm"] });
      assert.deepEqual(shown(), ["consul.raft.fsm.apply", "consul.serf"]);
      metrics.configure({ ...open, filterDefault: false, allowed: ["consul.raft.a"] });
      assert.deepEqual(shown(), ["consul.raft.apply"]);
    });

    it("metrics.totals returns Prometheus totals and recent quantiles only within the retention time", () => {
      const { metrics, pass } = telemetry();
      metrics.counter("unseen").add(1);
      assert.equal(metrics.totals(), undefined);
      metrics.configure({ ...open, prometheusRetention: 60_000 });
      const counter = metrics.counter("a");
      const timing = metrics.sample("b");
      metrics.gauge("c").set(5);
      counter.add(1);
      for (let value = 1; value <= 100; value++) timing.observe(value);
      pass(25_000);
      counter.add(2);
      const totals = metrics.totals();
      assert.deepEqual(
        totals?.counters.map(({ name, sum }) => [name, sum]),
        [
          ["consul.a", 3],
          ["consul.unseen", 1],
        ],
      );
      assert.deepEqual([totals?.samples[0]?.count, totals?.samples[0]?.quantiles], [100, [Number.NaN, Number.NaN, Number.NaN]]);
      timing.observe(7);
      assert.deepEqual(metrics.totals()?.samples[0]?.quantiles, [7, 7, 7]);
      assert.deepEqual(totals?.gauges, [{ name: "consul.c", labels: {}, value: 5 }]);
      pass(60_001);
      assert.deepEqual(metrics.totals(), { counters: [], samples: [], gauges: [] });
    });

    it("metrics.snapshot sorts gauges by name, then by labels", () => {
      const { metrics } = telemetry();
      for (const [name, labels] of [
        ["b", {}],
        ["a", { x: "2" }],
        ["a", {}],
        ["a", { x: "1" }],
      ] as const)
        metrics.gauge(name, labels).set(1);
      const shown = metrics.snapshot().gauges.map(({ name, labels }) => `${name}${labels["x"] ?? ""}`);
      assert.deepEqual(shown, ["consul.a", "consul.a1", "consul.a2", "consul.b"]);
    });

    it("metrics keeps at most 10,000 series and counts the dropped ones", () => {
      const { metrics } = telemetry();
      for (let number = 0; number < 10_050; number++) metrics.counter("a", { client: String(number) }).add(1);
      const { counters, seriesDropped } = metrics.snapshot();
      assert.equal(counters.length, 10_000);
      assert.equal(seriesDropped, 50);
    });

    it("metrics evicts idle labelled series at the limit and restores them when they are used again", () => {
      const { metrics, pass } = telemetry();
      const early = metrics.counter("a", { client: "early" });
      const plain = metrics.counter("plain");
      for (let number = 0; number < 10_050; number++) metrics.counter("a", { client: String(number) }).add(1);
      pass(40_000);
      metrics.counter("a", { client: "late" }).add(1);
      early.add(1);
      plain.add(1);
      pass(10_000);
      const { counters, seriesDropped } = metrics.snapshot();
      assert.deepEqual(
        counters.map(({ name, labels }) => [name, labels["client"]]),
        [
          ["consul.a", "early"],
          ["consul.a", "late"],
          ["consul.plain", undefined],
        ],
      );
      assert.equal(seriesDropped, 52);
    });
  });
}

const open = { prefix: "consul", hostname: undefined, filterDefault: true, allowed: [], blocked: [], prometheusRetention: 0 };
