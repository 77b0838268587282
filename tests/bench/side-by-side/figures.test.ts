import { assert, describe, it } from "../../support/harness.ts";
import { Figures, median, ratio } from "./figures.ts";

describe("a comparison's figures", () => {
  it("the median is one of the values, whatever their order", () => {
    assert.equal(median([30, 4, 100]), 30);
    assert.equal(median([30, 4, 100, 5]), 5);
    assert.equal(median([]), undefined);
  });

  it("a ratio above 1 says that ours is better: more per second, less of anything else", () => {
    assert.equal(ratio("/s", 300, 100), 3);
    assert.equal(ratio("ms", 300, 100), 1 / 3);
    assert.equal(ratio("MiB", 50, 100), 2);
  });

  it("failures are those of the worst round, and none have no ratio", () => {
    const figures = new Figures();
    for (const value of [0, 4, 0]) figures.add("node", { name: "lost", unit: "count", value });
    for (const subject of ["bun", "Consul"]) figures.add(subject, { name: "lost", unit: "count", value: 0 });
    assert.equal(figures.table(["node", "bun", "Consul"], "Consul").split("\n")[2], "| lost (count) | 4 | 0 | 0 | 0.00 | – |");
  });

  it("the table has the medians of all rounds, the ratios of each runtime, and gaps where a measurement failed", () => {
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
        "| start (ms) | – | 12.3 | 24.7 | – | 2.00 |",
      ].join("\n"),
    );
  });
});
