/**
 * The gossip protocol keeps its invariants under all faults, and a seed has the same history on
 * every engine.
 *
 * A change of core/protocols/swim, core/protocols/serf or tests/simulator/gossip may change the
 * histories and their hashes. `REWRITE=1 scripts/test simulations/quick/gossip-determinism` then
 * writes new hashes on one engine, and the others must agree.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runGossipSeed } from "../../simulator/gossip/swarm.ts";
import { assert, describe, it, trapAmbient } from "../../support/harness.ts";
import { repetitions } from "../../support/repetitions.ts";
import { root } from "../../support/system.ts";

const hashes = join(root, "tests/simulations/gossip-hashes.txt");
const isRewriting = process.env["REWRITE"] !== undefined;
const pinnedSeeds = 12;
const seeds = isRewriting ? pinnedSeeds : repetitions(pinnedSeeds);

describe("small pools under all faults", () => {
  it("simulated gossip keeps its invariants under faults and reproduces the pinned history hashes", () => {
    const lines: string[] = [];
    for (let seed = 1; seed <= seeds; seed++) {
      const run = trapAmbient(() => runGossipSeed({ seed }));
      assert.equal(
        run.failure,
        undefined,
        `seed ${seed}: ${run.failure?.message}; scripts/simulate --gossip --seeds 1 --from ${seed}`,
      );
      lines.push(`${seed} ${run.hash} ${run.members} members ${run.steps} steps ${run.packets} packets`);
    }
    if (isRewriting) writeFileSync(hashes, `${lines.join("\n")}\n`);
    assert.deepEqual(
      lines,
      readFileSync(hashes, "utf8").split("\n", seeds),
      "another history: on purpose? then REWRITE=1 scripts/test simulations/quick/gossip-determinism",
    );
  });
});
