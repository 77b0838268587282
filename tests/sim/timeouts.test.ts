/** The bounds of docs/reference/timeouts.md, with whole agents in virtual time. */
import { describe, it } from "../support/harness.ts";
import { runTimeoutSwarm } from "./timeout-swarm.ts";

const seeds = Number(process.env["TIMEOUT_SEEDS"] ?? 4);

describe("under repeated pauses and steps of the wall clock", () => {
  for (let seed = 1; seed <= seeds; seed++) it(`each timeout ends within its bounds: seed ${seed}`, () => runTimeoutSwarm(seed));
});
