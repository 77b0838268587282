/** A client agent's materialized views, with whole agents in virtual time. */
import { assert, describe, it } from "../support/harness.ts";
import { runViewSwarm } from "./view-swarm.ts";

const seeds = Number(process.env["VIEW_SEEDS"] ?? 3);

describe("across lost streams, failovers, restores and changes of ACLs", () => {
  for (let seed = 1; seed <= seeds; seed++)
    it(`a client agent's view equals the catalog: seed ${seed}`, async () => {
      assert.ok((await runViewSwarm(seed)) > 20, "answers come from the view");
    });
});
