/** The log alone survives many crashes, and the simulator finds each error planted in it. */
import { assert, describe, it } from "../../support/harness.ts";
import { huntLog, runLog } from "../log-swarm.ts";
import { loadLogMutant, logMutations } from "../mutants.ts";
import { directory, found } from "../mutation-table.ts";

const seeds = Number(process.env["MUTATION_SEEDS"] ?? 4000);

describe("the WAL under simulated crashes", () => {
  it("the WAL keeps acknowledged entries through random crashes and fails to open only if corrupted", () => {
    assert.equal(huntLog(runLog, seeds)?.failure.message, undefined);
  });
});

found("mutation tests of the WAL alone", logMutations, seeds, async (mutation) =>
  huntLog(await loadLogMutant(mutation, directory), seeds),
);
