/** The power-cut test fails if a sync is removed from the program. */
import { assert, describe, it } from "../support/harness.ts";
import { seededRandom } from "../support/load.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { ext4Writeback, missingForDisks } from "./disk.ts";
import { buildMutant, missingSyncs } from "./mutants.ts";
import { runPowerCuts } from "./scenario.ts";

enterOwnNetwork({ withOwnMounts: true });

/** A failure for another reason, such as a broken build, proves nothing. */
const lossOrCorruption =
  /After a power cut .*(?:is lost|has lost its node ID|Error starting agent[^\n]*(?:corrupt|Cannot resume))/s;

describe("power cuts of a program with a missing sync", { skip: missingForDisks() }, () => {
  const random = seededRandom("missing syncs");

  for (const mutation of missingSyncs) {
    it(`the power-cut test fails without ${mutation.name}`, async () => {
      const layout = { program: buildMutant(mutation), servers: [ext4Writeback], clients: [] };
      await assert.rejects(runPowerCuts(layout, random.fork(mutation.name)), lossOrCorruption);
    });
  }
});
