/**
 * No command has an effect out of proportion to its size. The test also finds a planted error.
 */
import { mkdirSync, rmSync } from "node:fs";
import { assert, describe, it } from "../../support/harness.ts";
import { excessOf, kinds } from "../effects.ts";
import { load, type Mutation } from "../mutants.ts";
import { directory } from "../mutation-table.ts";

const unlimitedTrees: Mutation = {
  name: "a transaction reads trees without a limit",
  file: "core/state/catalog/apply/txn.ts",
  edits: [["return this.#rows < 0 || this.#bytes < 0;", "return false;"]],
};

describe("bounds on the effect of an FSM command", () => {
  for (const kind of kinds) it(`an FSM command has a bounded effect: ${kind}`, () => assert.equal(excessOf(kind), undefined));

  it(`the check of FSM command effects detects the mutation: ${unlimitedTrees.name}`, async () => {
    mkdirSync(directory, { recursive: true });
    try {
      const mutant = (await load(unlimitedTrees, "tests/simulations/effects.ts", directory)) as {
        readonly excessOf: typeof excessOf;
      };
      assert.match(mutant.excessOf("txn") ?? "", /^txn 0: /);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
