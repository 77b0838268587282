/** Gossip in large pools gives the results that docs/internals/testing.md lists. */
import { gossipMain } from "../simulator/gossip/command.ts";
import {
  broadcasting,
  failing,
  forming,
  joining,
  lifeguard,
  parting,
  placing,
  plainSwim,
  poolOf,
  variants,
  withStallSensor,
  wronging,
} from "../simulator/gossip/experiments.ts";
import { render, tables } from "../simulator/gossip/tables.ts";
import { assert, describe, it } from "../support/harness.ts";

describe("large simulated gossip pools", () => {
  it("gossip spreads a join to all of 200 members within 1.5 s", () => {
    const { half, all, itself } = joining({ seed: 1, members: 200 });
    assert.ok((half ?? Infinity) < 700 && (all ?? Infinity) < 1500 && (itself ?? Infinity) < 100, `${half} ${all} ${itself}`);
  });

  it("a gossip pool of 60 members forms within 10 s", () => {
    const { all } = forming({ seed: 1, members: 60 });
    assert.ok((all ?? Infinity) < 10_000, `${all}`);
  });

  it("gossip delivers a user event to 120 members within 1.5 s, even with 25% packet loss", () => {
    for (const lossPerMille of [0, 250]) {
      const { all, missed } = broadcasting({ seed: 1, members: 120, lossPerMille });
      assert.ok(missed === 0 && (all ?? Infinity) < 1500, `${lossPerMille}: ${all}, ${missed} missed`);
    }
  });

  it("gossip spreads a detected crash to 100 members within 2 s, with or without Lifeguard", () => {
    const [plain, guarded] = [plainSwim, lifeguard].map((variant) => failing({ seed: 1, variant, members: 100, crashes: 4 }));
    assert.ok(plain !== undefined && guarded !== undefined);
    for (const { declared, known } of [plain, guarded])
      assert.ok(declared < 13_000 && known - declared < 2000, `${declared} ${known}`);
    assert.ok(guarded.known < plain.known * 1.3, `${guarded.known} ${plain.known}`);
  });

  it("network coordinates of 40 members reach a median error below 10% within three minutes", () => {
    const [start, end] = placing({ seed: 1, members: 40, moments: [0, 180] });
    assert.ok(
      start !== undefined && end !== undefined && start.median > 0.5 && end.median < 0.1,
      `${start?.median} ${end?.median}`,
    );
  });

  it("a gossip pool loses no member and converges after a two-way or one-way partition", () => {
    for (const kind of ["halves", "one way"] as const) {
      const { reports, healed, lost } = parting({ seed: 1, members: 40, kind, seconds: 45 });
      assert.ok(reports > 0 && lost === 0, `${kind}: ${reports} reports, ${lost} lost`);
      assert.ok((healed ?? Infinity) < 180_000, `${kind}: ${healed}`);
    }
  });
});

describe("gossip with repeatedly stalling members", () => {
  const stalls = { seed: 1, members: 60, stalled: 6, lossPerMille: 0, seconds: 60 };

  it("Lifeguard reports at least 20 times fewer false failures than plain SWIM when messages stall", () => {
    const [plain, guarded] = [plainSwim, lifeguard].map((variant) =>
      wronging({ ...stalls, variant, kind: "messages", stall: 16_000, run: 50 }),
    );
    assert.ok(plain !== undefined && guarded !== undefined);
    assert.ok(plain.reports >= 100, `${plain.reports}`);
    assert.ok(guarded.reports * 20 <= plain.reports, `${guarded.reports} of ${plain.reports}`);
    assert.ok(guarded.known !== undefined, "the real crash is found nevertheless");
  });

  it("the SWIM stall detector keeps paused members from suspecting healthy ones", () => {
    const found = variants.map((variant) => wronging({ ...stalls, variant, kind: "process", stall: 8000, run: 2 }));
    const [plain, guarded, sensing] = found;
    assert.ok(plain !== undefined && guarded !== undefined && sensing !== undefined);
    assert.ok(plain.suspicions > 0 && guarded.suspicions > 0, `${plain.suspicions} ${guarded.suspicions}`);
    assert.equal(sensing.suspicions, 0);
    assert.ok(sensing.reportsOfStalled < guarded.reportsOfStalled, `${sensing.reportsOfStalled} ${guarded.reportsOfStalled}`);
    assert.ok(sensing.known !== undefined, "the real crash is found nevertheless");
  });
});

describe("the gossip simulator's tables and command line", () => {
  it("the gossip simulator renders a result table as Markdown", () => {
    const lines = render({ title: "T", head: ["a", "long"], rows: [["1", "2"]] });
    assert.deepEqual(lines, ["### T", "", "| a | long |", "|---|------|", "| 1 | 2    |", ""]);
    assert.equal(tables.length, 6);
  });

  it("`simulate --gossip` runs with --members or --seeds, and exits with 64 for invalid arguments", () => {
    const run = (...words: string[]) => {
      const lines: string[] = [];
      const code = gossipMain(words, { print: (line) => lines.push(line), now: () => 0, cpu: () => 0, memory: () => 0 });
      return { code, text: lines.join("\n") };
    };
    for (const layer of ["swim", "serf"]) {
      const { code, text } = run("--gossip", "--members", "40", "--layer", layer);
      assert.equal(code, 0, text);
      assert.match(text, /a new member is known to 40 of 40/);
      assert.match(text, /all 40 agree about all 41/);
    }
    assert.equal(run("--gossip", "--seeds", "1", "--from", "5").code, 0);
    for (const words of [["--what"], ["--members"], ["--members", "0"], ["--members", "5", "--layer", "raft"]])
      assert.equal(run(...words).code, 64, words.join(" "));
  });

  it("the gossip simulator's stall detector variant overrides no production setting", () => {
    assert.deepEqual(withStallSensor.swim, {});
    assert.equal(poolOf({ seed: 1, members: 2 }).world.hosts.length, 2);
  });
});
