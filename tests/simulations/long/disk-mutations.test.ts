/**
 * Errors planted in the storage of the log, in the driver and in its store. The simulator finds
 * each.
 */
import { diskMutations, driverMutations, hunt, loadMutant } from "../mutants.ts";
import { directory, found, seeds } from "../mutation-table.ts";

for (const [where, mutations] of [
  ["the WAL and snapshot files", diskMutations],
  ["the Raft driver and its store", driverMutations],
] as const)
  found(`mutation tests of ${where}`, mutations, seeds, async (mutation) =>
    hunt(await loadMutant(mutation, directory), seeds, mutation),
  );
