/**
 * A seed has the same history on every engine. The hashes over all events of twenty seeds are
 * pinned in hashes.txt, and this file runs on Node, Bun and Deno. A change of core/protocols/raft,
 * core/state/catalog or tests/simulator may change the histories.
 * `REWRITE=1 scripts/test simulations/quick/determinism` then writes new hashes on one engine, and
 * the others must agree.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { simulate } from "../../simulator/group/simulate.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { repetitions } from "../../support/repetitions.ts";
import { root } from "../../support/system.ts";

const file = join(root, "tests/simulations/hashes.txt");
const isRewriting = process.env["REWRITE"] !== undefined;
const pinnedSeeds = 20;
const seeds = isRewriting ? pinnedSeeds : repetitions(pinnedSeeds);

describe("the history of a seed", () => {
  it("the Raft simulator reproduces the pinned history hashes", async () => {
    const lines: string[] = [];
    for (let seed = 1; seed <= seeds; seed++) {
      const { hash, events, committed } = await simulate({ seed });
      lines.push(`${seed} ${hash} ${events} events ${committed} entries`);
    }
    if (isRewriting) writeFileSync(file, `${lines.join("\n")}\n`);
    assert.deepEqual(
      lines,
      readFileSync(file, "utf8").split("\n", seeds),
      "another history: on purpose? then REWRITE=1 scripts/test simulations/quick/determinism",
    );
  });
});
