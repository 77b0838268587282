/**
 * Errors planted one at a time (gossip-mutants.ts). The simulator finds each. The test prints the
 * rule and the seed.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { gossipMutations, loadGossipMutant } from "../gossip-mutants.ts";

/** The number of seeds for each error. The rarest errors need about half of them. */
const seeds = Number(process.env["MUTATION_SEEDS"] ?? 40);

const directory = join(root, ".build", `gossip-mutants-${process.pid}`);

describe("mutation tests of the gossip protocol", () => {
  const found: string[] = [];
  for (const mutation of gossipMutations) {
    it(`the simulator detects the mutation: ${mutation.name}`, async () => {
      mkdirSync(directory, { recursive: true });
      try {
        const run = await loadGossipMutant(mutation, directory);
        let seed = 1;
        let failure = run({ seed }).failure;
        while (!mutation.foundBy.includes(failure?.checker ?? "") && seed < seeds) failure = run({ seed: ++seed }).failure;
        const end = failure === undefined ? "NOT FOUND" : `${failure.checker.padEnd(38)} seed ${seed} of ${seeds}`;
        found.push(`${mutation.name.padEnd(66)} ${end}`);
        assert.ok(failure !== undefined, `${mutation.name} was not found in ${seeds} seeds`);
        assert.ok(mutation.foundBy.includes(failure.checker), `${failure.checker}: ${failure.message}`);
      } finally {
        rmSync(directory, { recursive: true, force: true });
        if (mutation === gossipMutations.at(-1)) console.log(found.join("\n"));
      }
    });
  }
});
