import { assert, describe, it } from "../../support/harness.ts";
import { Figures, median } from "./figures.ts";
import { plot } from "./plot.ts";

describe("benchmark comparison figures", () => {
  it("median() returns the lower middle of unsorted values, and undefined for an empty list", () => {
    assert.equal(median([30, 4, 100]), 30);
    assert.equal(median([30, 4, 100, 5]), 5);
    assert.equal(median([]), undefined);
  });

  it("Figures.table() shows the failure count of the worst round, and no ratio against zero", () => {
    const figures = new Figures();
    for (const value of [0, 4, 0]) figures.add("node", { name: "lost", unit: "count", value });
    for (const subject of ["bun", "Consul"]) figures.add(subject, { name: "lost", unit: "count", value: 0 });
    assert.equal(figures.table(["node", "bun", "Consul"], "Consul").split("\n")[2], "| lost (count) | 4 | 0 | 0 | – | – |");
  });

  it("Figures.table() shows a ratio to each of several peers, and none between the peers", () => {
    const figures = new Figures();
    for (const [subject, value] of Object.entries({ bun: 100, Consul: 200, etcd: 400 }))
      figures.add(subject, { name: "peak", unit: "MiB", value });
    const [head, , row] = figures.table(["bun", "Consul", "etcd"], "Consul", "etcd").split("\n");
    assert.equal(head, "|  | bun | Consul | etcd | bun : Consul | bun : etcd |");
    assert.equal(row, "| peak (MiB) | 100 | 200 | 400 | 0.50 | 0.25 |");
  });

  it("Figures.table() shows medians, each runtime's ratio to Consul, and gaps for missing measurements", () => {
    const figures = new Figures();
    for (const value of [900, 1000, 5000]) figures.add("node", { name: "put", unit: "/s", value });
    for (const value of [400, 500, 600]) figures.add("Consul", { name: "put", unit: "/s", value });
    figures.add("bun", { name: "start", unit: "ms", value: 12.345 });
    figures.add("Consul", { name: "start", unit: "ms", value: 24.69 });
    assert.equal(
      figures.table(["node", "bun", "Consul"], "Consul"),
      [
        "|  | node | bun | Consul | node : Consul | bun : Consul |",
        "| --- | ---: | ---: | ---: | ---: | ---: |",
        "| put (/s) | 1,000 | – | 500 | 2.00 | – |",
        "| start (ms) | – | 12.3 | 24.7 | – | 0.50 |",
      ].join("\n"),
    );
  });
});

it("the benchmark plot() starts both axes at 0, so half the cost is drawn at half the height", () => {
  const points = [
    { instances: 25_000, cost: 25 },
    { instances: 50_000, cost: 50 },
  ];
  assert.match(plot("cost", [{ name: "node", points }]), /<polyline points="298,167 540,44"/);
});
