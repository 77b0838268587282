/** Runs scripts/soak for long enough to do everything once, but not to judge growth. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";
import { resources } from "./growth.ts";
import { readRecords } from "./records.ts";

it("scripts/soak changes leaders, certificates and the gossip key under churn without a failed request", async () => {
  const soak = join(root, "scripts/soak");
  const folder = temporaryFolder();
  const { code, stdout, stderr } = await run(soak, ["--minutes=2", `--output=${folder}`]);
  assert.equal(code, 0, stdout + stderr);
  for (const total of ["480 rounds", "9 leadership transfers", "9 certificate rotations", "6 gossip key rotations"])
    assert.ok(stdout.includes(` ${total}`), stdout);
  for (const sample of readRecords(folder, "samples"))
    for (const { key } of resources) assert.ok(sample[key] > 0, JSON.stringify(sample));
  assert.equal(readFileSync(join(folder, "soak.svg"), "utf8").match(/<polyline/g)?.length, 9 * resources.length);
  assert.match((await run(soak, ["--report", folder])).stdout, /PASSED: 0 failures/);
});
