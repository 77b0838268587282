/** Each seed of seeds.txt once showed an error, and must not show it again. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { run } from "../run.ts";

describe("simulator regression seeds", () => {
  const pinned = readFileSync(join(root, "tests/simulations/seeds.txt"), "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
  for (const line of pinned) {
    const [seed = "", ...description] = line.split(" ");
    const isSlow = description[0] === "slow:";
    it(`simulator regression seed ${seed}: ${description.join(" ")}`, async () => {
      await run({ seed: Number(seed), recovery: isSlow ? "slow" : "quick" });
    });
  }
});
