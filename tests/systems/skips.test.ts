/** The skips that the test runner allows with CI=true. */
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/system.ts";
import { cloneBelow } from "./clone.ts";

const failsOnLinux = 'itExceptOn({ darwin: "no reason" }, "a", () => assert.fail());';
const onMac = `Object.defineProperty(process, "platform", { value: "darwin" }); ${failsOnLinux}`;
const files = {
  linux: failsOnLinux,
  mac: `${onMac} it("b", () => {});`,
  test: `${onMac} it("b", { skip: true }, () => {});`,
  suite: `${onMac} describe("b", { skip: true }, () => it("c", () => {}));`,
};

it("CI=true allows and counts the skips of itExceptOn, and allows no other beside them", async () => {
  const cwd = cloneBelow(temporaryFolder());
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"));
  const imports = 'import { assert, describe, it, itExceptOn } from "../support/harness.ts";';
  for (const [name, code] of Object.entries(files))
    writeFileSync(join(cwd, `tests/simulations/planted-${name}.test.ts`), imports + code);
  const { stdout } = await run("npm", ["test", "--", "simulations/planted-"], { cwd, env: { CI: "true" } });
  const verdicts = [...stdout.matchAll(/ s {2}(\w+) +simulations\/planted-(\w+)/g)].map(([, verdict, name]) => [name, verdict]);
  assert.deepEqual(Object.fromEntries(verdicts), { linux: "failed", mac: "passed", test: "failed", suite: "failed" });
  assert.match(stdout, /NOT APPLICABLE: a: no reason/);
  assert.match(stdout, /\n1 passed, 3 failed, 5 skipped\n$/);
});
