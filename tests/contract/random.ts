import type { Random } from "../../core/ports/random.ts";
import { assert, describe } from "../support/harness.ts";
import { claim, type Subject } from "./subject.ts";

const draw = (random: Random, count: number): number[] => Array.from({ length: count }, () => random.uint32());

export function randomContract(subject: Subject): void {
  const { random } = subject.runtime;
  describe(`random of ${subject.name}`, () => {
    claim(subject, "Random.uint32 returns evenly distributed integers in [0, 2^32)", async () => {
      const draws = draw(random, 4096);
      for (const number of draws) assert.ok(Number.isInteger(number) && number >= 0 && number < 2 ** 32);
      const eighths = new Array<number>(8).fill(0);
      for (const number of draws) eighths[number >>> 29]!++;
      // Each eighth should have 512 of the numbers. A difference of 200 would be nine standard
      // deviations.
      for (const count of eighths) assert.ok(Math.abs(count - 512) < 200, eighths.join(" "));
      assert.ok(new Set(draws).size > 4000);
    });

    claim(subject, "Random.fork gives a sequence that depends on its name but not on earlier draws", async () => {
      const early = draw(random.fork("gossip"), 8);
      draw(random, 100);
      assert.deepEqual(draw(random.fork("gossip"), 8), early);
      assert.notDeepEqual(draw(random.fork("raft"), 8), early);
      assert.notDeepEqual(draw(random.fork("gossip").fork("gossip"), 8), early);
    });
  });
}
