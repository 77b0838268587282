/** Errors planted in materialized views. A wrong or an old answer at the client shows each. */
import { load, viewMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";
import type { huntViews } from "../view-swarm.ts";

const seeds = 40;

found("mutation tests of a client agent's materialized views", viewMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/view-swarm.ts", directory)) as { readonly huntViews: typeof huntViews };
  return module.huntViews(seeds);
});
