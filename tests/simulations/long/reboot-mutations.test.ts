/** Errors planted in the end of a machine's sessions. A lock that stays held shows each. */
import { load, rebootMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";
import type { huntReboots } from "../reboot-swarm.ts";

const seeds = 100;

found("mutation tests of the sessions of machines that die or reboot", rebootMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/reboot-swarm.ts", directory)) as {
    readonly huntReboots: typeof huntReboots;
  };
  return module.huntReboots(seeds);
});
