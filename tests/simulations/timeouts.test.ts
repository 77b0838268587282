/** The bounds of docs/reference/limits.md, with whole agents in virtual time. */
import { describe, it } from "../support/harness.ts";
import { runTimeoutSwarm } from "./timeout-swarm.ts";

const seeds = Number(process.env["TIMEOUT_SEEDS"] ?? 4);

describe("timeouts under process pauses and wall clock jumps", () => {
  for (let seed = 1; seed <= seeds; seed++)
    it(`agent timeouts keep their documented bounds under pauses and wall clock jumps: seed ${seed}`, () =>
      runTimeoutSwarm(seed));
});
