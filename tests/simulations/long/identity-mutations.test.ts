/** Errors planted in who holds an identity. Forged gossip or a clone shows each of them. */
import type { huntCopies } from "../copy-swarm.ts";
import type { huntIdentities } from "../identity-swarm.ts";
import { copyMutations, identityMutations, load, recoveryMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";
import type { huntOutages } from "../recovery-swarm.ts";

const seeds = 40;

found("mutation tests of node identity", identityMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/identity-swarm.ts", directory)) as {
    readonly huntIdentities: typeof huntIdentities;
  };
  return module.huntIdentities(seeds);
});

found("mutation tests of the handling of copied servers", copyMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/copy-swarm.ts", directory)) as {
    readonly huntCopies: typeof huntCopies;
  };
  return module.huntCopies(seeds);
});

found("mutation tests of recovery", recoveryMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/recovery-swarm.ts", directory)) as {
    readonly huntOutages: typeof huntOutages;
  };
  return module.huntOutages(seeds);
});
