/** Errors planted in how time is measured. Pauses or steps of the wall clock show each of them. */
import { load, timeoutMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";
import type { huntTimeouts } from "../timeout-swarm.ts";

const seeds = 20;

found("mutation tests of timeouts", timeoutMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/timeout-swarm.ts", directory)) as {
    readonly huntTimeouts: typeof huntTimeouts;
  };
  return module.huntTimeouts(seeds);
});
