/** The licence notices of scripts/packaging, and the cases in which they stop a build. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { builtExecutable } from "../support/executable.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Finished, root, run, temporaryFolder } from "../support/program.ts";

const scriptUrl = (path: string) => JSON.stringify(pathToFileURL(join(root, "scripts", path)).href);

/** Prints the value of an expression that uses the packaging scripts. They are not TypeScript. */
function evaluate(expression: string): Promise<Finished> {
  const program = `import { readFileSync } from "node:fs";
    import { execFileSync } from "node:child_process";
    import { describeBun, librariesIn } from ${scriptUrl("packaging/inventory.mjs")};
    import { executableCopyright, formatNotices } from ${scriptUrl("packaging/licences.mjs")};
    import { runtimePath } from ${scriptUrl("setup/runtimes.mjs")};
    console.log(${expression});`;
  return run(process.execPath, ["--input-type=module", "--eval", program], { cwd: root });
}

/** The notices for a bundle that has the file index.js of one package. */
function noticesOfPackage(manifest: { name: string; version: string }, files: Record<string, string>): Promise<Finished> {
  const folder = join(temporaryFolder(), "node_modules", manifest.name);
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries({ "package.json": JSON.stringify(manifest), "index.js": "", ...files }))
    writeFileSync(join(folder, name), text);
  return evaluate(`formatNotices(librariesIn([${JSON.stringify(join(folder, "index.js"))}]))`);
}

describe("licence notices", () => {
  const library = { name: "library", version: "1.0.0" };

  it("the notice of a bundled package has its licence and its NOTICE file", async () => {
    const { stdout } = await noticesOfPackage(library, { LICENSE: "The terms.", NOTICE: "The authors." });
    assert.match(stdout, /^# library 1\.0\.0\n\nThe terms\.\n\nThe authors\.$/m);
  });

  it("the build fails for a bundled package without a licence text", async () => {
    assert.match((await noticesOfPackage(library, {})).stderr, /library 1\.0\.0 has no licence notice.*library-1\.0\.0\.yaml/);
  });

  it("the build fails for a package that embeds an unrecorded package", async () => {
    const files = { LICENSE: "The terms.", "index.js": "// node_modules/@scope/inner/lib/index.js" };
    assert.match((await noticesOfPackage(library, files)).stderr, /@scope\/inner, which library embeds, has no licence notice/);
  });

  it("the build fails for an embedded package in another version than the recorded one", async () => {
    const embedding = (version: string) =>
      noticesOfPackage(
        { name: "jiti", version: "2.7.0" },
        { LICENSE: "The terms.", "index.js": `"./node_modules/.pnpm/json5@${version}/node_modules/json5/dist/index.mjs"` },
      );
    assert.match((await embedding("2.2.3")).stdout, /^# json5 2\.2\.3, in jiti$/m);
    assert.match((await embedding("2.2.4")).stderr, /json5, which jiti embeds, has no licence notice/);
  });

  it("the build fails for an executable with an unrecorded runtime", async () => {
    const copyrightOf = async (content: string) => (await evaluate(`executableCopyright(Buffer.from("${content}"))`)).stderr;
    assert.match(await copyrightOf("Bun v1.0.0"), /Bun 1\.0\.0.* has no licence notice/);
    assert.match(await copyrightOf("nodejs.org/download/release/v1.0.0"), /LICENSE of Node\.js 1\.0\.0 is missing/);
    assert.match(await copyrightOf("Deno/2.0.0 nodejs.org/download/release/v1.0.0"), /runtime has no licence notices/);
  });

  it("the recorded revisions of Bun's parts under the LGPL are those that Bun reports", async () => {
    const reported = await evaluate(`execFileSync(await runtimePath("bun"), ["-p", "JSON.stringify(process.versions)"]) + ""`);
    const { bun, webkit, tinycc } = JSON.parse(reported.stdout);
    const { stdout } = await evaluate(`formatNotices([describeBun("${bun}")])`);
    assert.ok(stdout.includes(`/WebKit, revision ${webkit}.`) && stdout.includes(`/tinycc, revision ${tinycc}.`));
  });

  it("the notices of Node's executable have Node's LICENSE and koffi's", async () => {
    const { stdout, stderr } = await evaluate(
      `executableCopyright(readFileSync(${JSON.stringify(await builtExecutable("node"))}))`,
    );
    assert.match(
      stdout,
      /^# Node\.js [\d.]+\n\nNode\.js is licensed for use.*V8, located at.*^# koffi .*^# node-addon-api, in koffi/ms,
      stderr,
    );
  });
});
