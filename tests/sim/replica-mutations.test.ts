/** The simulator finds each error that is planted in replicas. */
import { load } from "./mutants.ts";
import { directory, found } from "./mutation-table.ts";
import type { huntReplicas } from "./replica-faults.ts";
import { replicaMutations } from "./replica-mutants.ts";

const seeds = 5;

found("an error planted in replicas is found", replicaMutations, seeds, async (mutation) => {
  const mutant = (await load(mutation, "tests/sim/replica-faults.ts", directory)) as {
    readonly huntReplicas: typeof huntReplicas;
  };
  return mutant.huntReplicas(mutation.fault, seeds);
});
