/** Errors planted that let a watcher wait at a server that is not current. */
import { load, watchMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";
import type { huntWatchers } from "../watch-swarm.ts";

const seeds = 40;

found("mutation tests of watchers", watchMutations, seeds, async (mutation) => {
  const module = (await load(mutation, "tests/simulations/watch-swarm.ts", directory)) as {
    readonly huntWatchers: typeof huntWatchers;
  };
  return module.huntWatchers(seeds);
});
