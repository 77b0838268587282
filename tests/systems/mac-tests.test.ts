import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/system.ts";
import { assertTestsPassed, cloneBelow } from "./clone.ts";

const skip = spawnSync("unshare", ["--mount", "--net", "true"]).status !== 0 && "the imitation of a Mac needs root";

it("`npm test` passes on an imitated Mac, and skips fewer than 3 %", { skip }, async () => {
  const home = temporaryFolder();
  const cwd = cloneBelow(home);
  // The imitation has no network from which to install them.
  execFileSync("cp", ["--archive", `${root}/node_modules/.`, join(cwd, "node_modules")]);
  execFileSync("chown", ["--recursive", "nobody:", home]);
  const { code, stdout, stderr } = await run(join(root, "tests/systems/as-mac.sh"), ["CI=true", "npm", "test"], { cwd });
  assertTestsPassed("on an imitated Mac", { code, output: stdout + stderr });
});
