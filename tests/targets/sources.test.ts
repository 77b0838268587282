/** The sources run without the bundler, as a debugger and an editor start them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder, toolModules } from "../support/program.ts";

const node = join(toolModules("node"), ".bin/node");

describe("the sources", () => {
  it("the agent's launch configuration names a program that runs without a build", async () => {
    const [{ program }] = JSON.parse(readFileSync(join(root, ".vscode/launch.json"), "utf8")).configurations;
    const { stdout, stderr } = await run(node, [program.replace(/\$\{workspaceFolder}/, root), "agent", "-help"]);
    assert.match(stdout + stderr, /Usage: consul agent/);
  });

  it("Node runs a single test file that reads its cases, from any folder", async () => {
    const file = join(root, "tests/plugins/dns/cases.test.ts");
    const { code, stdout } = await run(node, [file], { cwd: temporaryFolder() });
    assert.equal(code, 0, stdout);
    assert.match(stdout, new RegExp(`pass ${readdirSync(join(root, "tests/cases/dns")).length}\n`));
  });
});
