/**
 * Bootstrapping a cluster under all kinds of faults. bootstrap-swarm.ts lists them, and the rules.
 */
import { assert, describe, it } from "../support/harness.ts";
import { runBootstrap } from "./bootstrap-swarm.ts";

/** The number of seeds. Each takes about 20 ms. */
const seeds = Number(process.env["BOOTSTRAP_SEEDS"] ?? 200);

describe("cluster bootstrap under faults", () => {
  it("bootstrap puts every server into exactly one cluster despite partitions, crashes and pauses", async () => {
    let several = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const trace: string[] = [];
      try {
        const { groups } = await runBootstrap(seed, trace);
        if (groups > 1) several++;
      } catch (error) {
        throw new Error(`seed ${seed}: ${String(error)}\n${trace.join("\n")}`, { cause: error });
      }
    }
    // If each half has as many servers as expected, there may be two groups. A simulation that
    // never bootstraps two would prove little.
    assert.ok(several < seeds / 2, `${several} of ${seeds} seeds end with several groups`);
  });
});
