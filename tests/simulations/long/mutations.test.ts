/** Errors planted in Raft and the catalog. The simulator finds each. */
import { hunt, loadMutant, mutations } from "../mutants.ts";
import { directory, found, seeds } from "../mutation-table.ts";

found("mutation tests of Raft and the catalog", mutations, seeds, async (mutation) =>
  hunt(await loadMutant(mutation, directory), seeds, mutation),
);
