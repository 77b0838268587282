/** Tests of scripts/simulate, of scripts/replay, and of the reduction of failing seeds. */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { main } from "../../simulator/group/command.ts";
import { asArguments, reduce } from "../../simulator/group/reduce.ts";
import { faultFamilies } from "../../simulator/group/simulate.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { hunt, loadMutant, mutations } from "../mutants.ts";

async function run(...words: string[]): Promise<{ code: number; lines: string[] }> {
  const lines: string[] = [];
  return {
    code: await main(
      words,
      (line) => lines.push(line),
      () => 0,
    ),
    lines,
  };
}

describe("the simulate command", () => {
  it("`simulate --seeds --from` runs the given seeds and prints a summary", async () => {
    const { code, lines } = await run("simulate", "--seeds", "3", "--from", "7");
    assert.equal(code, 0);
    assert.match(lines.at(-1) ?? "", /^ok: 3 seeds, .* from 7$/);
  });

  it("`replay` prints a seed's summary, and its events with --trace", async () => {
    const short = await run("replay", "4");
    const long = await run("replay", "4", "--trace");
    assert.match(short.lines[0] ?? "", /^ok: \d+ events, \d+ entries, .* hash [0-9a-f]{16}$/);
    assert.equal(long.lines.at(-1), short.lines[0]);
    assert.ok(long.lines.length > 100);
  });

  it("`simulate --recovery slow` passes with permanently slow disks and networks", async () => {
    assert.equal((await run("simulate", "--seeds", "2", "--recovery", "slow")).code, 0);
  });

  it("`simulate` and `replay` print the usage and exit with 64 for invalid arguments", async () => {
    for (const words of [
      [],
      ["replay"],
      ["replay", "1", "2"],
      ["simulate", "--seeds"],
      ["simulate", "--seeds", "x"],
      ["simulate", "--what"],
      ["simulate", "--recovery", "never"],
    ]) {
      const { code, lines } = await run(...words);
      assert.equal(code, 64, words.join(" "));
      assert.match(lines.join("\n"), /usage: simulate/);
    }
    assert.equal((await run("replay", "1", "--without", "gravity")).code, 64);
  });
});

describe("a failing seed", () => {
  it("the simulator reduces a failing seed to fewer fault kinds that violate the same invariant", async () => {
    const mutation = mutations.find(({ name }) => name === "vote for a shorter log");
    assert.ok(mutation !== undefined);
    const directory = join(root, ".build", `reduced-${process.pid}`);
    mkdirSync(directory, { recursive: true });
    try {
      const mutant = await loadMutant(mutation, directory);
      const caught = await hunt(mutant, 100);
      assert.ok(caught !== undefined);
      const before = await mutant({ seed: caught.seed });
      const { options, simulation } = await reduce({ seed: caught.seed }, mutant);
      assert.equal(simulation.failure?.checker, caught.failure.checker);
      assert.ok((options.without?.length ?? 0) >= faultFamilies.length / 3, `without ${options.without}`);
      assert.ok(simulation.trace.length > 0 && simulation.events <= before.events * 2);
      assert.match(asArguments(options), /--without .*/);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
