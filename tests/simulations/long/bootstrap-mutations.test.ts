/**
 * Errors planted in the bootstrap of a cluster. Each leads to a forbidden state, or keeps the group
 * from being bootstrapped.
 */
import { bootstrapMutations, loadBootstrapMutant } from "../bootstrap-mutants.ts";
import { directory, found, seeds } from "../mutation-table.ts";

/** A seed takes less time than one of a whole group, and the errors show more rarely. */
const bootstrapSeeds = seeds * 3;

found("mutation tests of cluster bootstrap", bootstrapMutations, bootstrapSeeds, async (mutation) =>
  (await loadBootstrapMutant(mutation, directory))(bootstrapSeeds),
);
