/** Where an executable of `consul build` finds the modules that are not compiled in. */
import { mkdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { createResolver } from "../../../adapters/composition/build/externals.ts";
import { assert, it } from "../../support/harness.ts";
import { temporaryFolder } from "../../support/system.ts";

const importer = "/$bunfs/root/consul";

/** `found` is the file that Bun finds for a package, relative to the executable's directory. */
async function setUp(found: string) {
  const directory = realpathSync(temporaryFolder());
  mkdirSync(join(directory, "node_modules/lib"), { recursive: true, mode: 0o755 });
  const file = join(directory, found);
  const resolver = await createResolver(directory, () => file);
  return { file, resolve: (path: string) => resolver({ path, importer }) };
}

it("an executable leaves only built-in modules and URLs of code to Bun's own lookup", async () => {
  const { file, resolve } = await setUp("node_modules/lib/main.js");
  assert.deepEqual(resolve("lib"), { path: file });
  for (const path of ["fs", "node:fs", "file:///a.js", "data:text/javascript,"]) assert.equal(resolve(path), undefined);
  for (const path of ["node:missing", "bun:missing", "a:b", "#a"])
    assert.throws(() => resolve(path), { code: "MODULE_NOT_FOUND" });
});

it("an executable refuses a file outside the external package that was asked for", async () => {
  const { resolve } = await setUp("planted.js");
  for (const path of ["lib", "lib/../../planted.js", "../../tmp/planted.js"])
    assert.throws(() => resolve(path), { code: "MODULE_NOT_FOUND" });
});
