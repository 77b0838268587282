import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, runtimeProgram } from "../support/program.ts";

const args = ["publish", "--dry-run", "--allow-dirty", "--allow-slow-types", "--no-check"];
const { code, stderr } = await run(runtimeProgram("deno"), args, { cwd: root, env: { NO_COLOR: "1" } });
const skip = stderr.includes("No jsr CLI version matches") && "the npm registry lacks the release of `jsr` that Deno needs";
if (skip) console.log(`SKIPPED: ${skip}`);

describe("deno publish", () => {
  // Deno itself fails if an export reaches a file that is left out.
  it("`deno publish` includes only the library's sources, the README, the license and deno.json", { skip }, () => {
    assert.equal(code, 0, stderr);
    const prefix = pathToFileURL(join(root, "/")).href;
    const files = [...stderr.matchAll(/^ +(file:\S+) \(/gm)].map(([, url = ""]) => url.slice(prefix.length));
    const others = files.filter((file) => !/^(core|adapters|plugins)\/.*\.(ts|mts|mjs)$/.test(file));
    assert.deepEqual(others.sort(), ["LICENSE", "README.md", "deno.json"]);
    assert.ok(files.includes("adapters/runtimes/deno/embed.ts"));
    const unreachable = /^(adapters\/runtimes\/(bun|node\/launcher)|plugins\/ui\/page)\//;
    assert.deepEqual(
      files.filter((file) => unreachable.test(file)),
      [],
    );
  });
});
