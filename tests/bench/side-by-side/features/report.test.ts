import { assert, describe, it } from "../../../support/harness.ts";
import type { Category, Phase } from "./harness.ts";
import { FeatureReport } from "./report.ts";

interface Measured {
  readonly name: string;
  readonly category?: Category;
  readonly phase?: Phase;
  /** The CPU time in each round, or undefined for a failure. */
  readonly ours: readonly (number | undefined)[];
  readonly control: readonly number[];
}

function reportOf(...rows: readonly Measured[]): FeatureReport {
  const report = new FeatureReport(["ours", "control"], "control");
  for (const { name, category = "other", phase = "cold", ...bySubject } of rows) {
    for (const [subject, times] of Object.entries(bySubject)) {
      for (const [round, cpu] of times.entries()) {
        const outcome = cpu === undefined ? { error: "wrong response" } : { cpu, wall: 1, memory: 1 };
        report.add({ subject, size: "small", round }, { name, category, phase, outcome });
      }
    }
  }
  return report;
}

function cellOf(table: string, title: string): string | undefined {
  const lines = table.split("\n").map((line) => line.split("|").map((cell) => cell.trim()));
  return lines.find((cells) => cells[1] === title)?.[2];
}

describe("the report of the feature benchmark", () => {
  it("a row's ratio is the median of the ratios within each round", () => {
    const summary = reportOf({ name: "put", ours: [1, 4, 30], control: [2, 1, 10] }).summary("cold");
    assert.equal(cellOf(summary, "CPU time of all rows"), "3.00");
    assert.equal(cellOf(summary, "… in each round"), "0.50, 4.00, 3.00");
  });

  it("the main figure of the summary is a geometric mean that leaves out repeated reads", () => {
    const summary = reportOf(
      { name: "get", category: "repeated read", ours: [1], control: [16] },
      { name: "get, after a write", category: "after a write", ours: [8], control: [1] },
      { name: "put", ours: [2], control: [1] },
    ).summary("cold");
    assert.equal(cellOf(summary, "CPU time without repeated reads"), "4.00");
    assert.equal(cellOf(summary, "CPU time of all rows"), "1.00");
    assert.equal(cellOf(summary, "rows lost"), "2 of 3");
  });

  it("the summaries keep cold and warm rows apart, and both include the commands", () => {
    const report = reportOf(
      { name: "put", phase: "cold", ours: [9], control: [1] },
      { name: "put", phase: "warm", ours: [1], control: [1] },
      { name: "version", phase: "once", category: "short command", ours: [4], control: [1] },
    );
    assert.equal(cellOf(report.summary("cold"), "CPU time of all rows"), "6.00");
    assert.equal(cellOf(report.summary("warm"), "CPU time of all rows"), "2.00");
  });

  it("a row that failed has no figures, and is not counted as won", () => {
    const report = reportOf({ name: "put", ours: [undefined], control: [1] });
    assert.equal(cellOf(report.summary("cold"), "rows lost"), "0 of 0");
    assert.match(report.format(), /\| put \(small, cold\) \| 1 \/ 1 \/ 1 \| – \|/);
  });
});
