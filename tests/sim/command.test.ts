/** Tests of scripts/simulate, of scripts/replay, and of the reduction of failing seeds. */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { main } from "../simulator/group/command.ts";
import { asArguments, reduce } from "../simulator/group/reduce.ts";
import { faultFamilies } from "../simulator/group/simulate.ts";
import { assert, describe, it } from "../support/harness.ts";
import { hunt, loadMutant, mutations } from "./mutants.ts";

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
  it("runs as many seeds as it is told and says how fast", async () => {
    const { code, lines } = await run("simulate", "--seeds", "3", "--from", "7");
    assert.equal(code, 0);
    assert.match(lines.at(-1) ?? "", /^ok: 3 seeds, .* from 7$/);
  });

  it("replays a seed, line by line when asked", async () => {
    const [short, long] = [await run("replay", "4"), await run("replay", "4", "--trace")];
    assert.match(short.lines[0] ?? "", /^ok: \d+ events, \d+ entries, .* hash [0-9a-f]{16}$/);
    assert.equal(long.lines.at(-1), short.lines[0]);
    assert.ok(long.lines.length > 100);
  });

  it("runs seeds whose disks and networks stay slow", async () => {
    assert.equal((await run("simulate", "--seeds", "2", "--recovery", "slow")).code, 0);
  });

  it("explains itself to who uses it wrongly", async () => {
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
  it("is reduced: fewer kinds of trouble, the same broken rule", async () => {
    const mutation = mutations.find(({ name }) => name === "vote for a shorter log");
    assert.ok(mutation !== undefined);
    const directory = join(process.env["TEST_ROOT"] as string, ".build", `reduced-${process.pid}`);
    mkdirSync(directory, { recursive: true });
    try {
      const mutant = await loadMutant(mutation, directory);
      const caught = await hunt(mutant, 100);
      assert.ok(caught !== undefined);
      const before = await mutant({ seed: caught.seed });
      const { options, simulation } = await reduce({ seed: caught.seed }, mutant);
      assert.equal(simulation.failure?.checker, caught.failure.checker);
      assert.ok((options.without?.length ?? 0) >= faultFamilies.length / 3, `without ${options.without}`);
      assert.ok(simulation.story.length > 0 && simulation.events <= before.events * 2);
      assert.match(asArguments(options), /--without .*/);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
