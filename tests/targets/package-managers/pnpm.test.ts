/** pnpm's own commands create and install the package that we release. */
import { join } from "node:path";
import { freshClone } from "../../support/fresh-clone.ts";
import { assert, it } from "../../support/harness.ts";
import { temporaryFolder, toolModules } from "../../support/system.ts";
import {
  assertReleasedContent,
  documented,
  filesOf,
  Machine,
  releasedPackage,
  repositoryUrl,
  unpack,
  usedClone,
} from "./machine.ts";

const pnpm = join(toolModules("pnpm"), ".bin/pnpm");
// pnpm builds a Git dependency with npm, and would download that if npm or npx were missing.
const machine = new Machine("node", "npm", "npx", pnpm);

it("`pnpm pack` in a fresh clone creates the package, which pnpm installs without a setting", async () => {
  const tarball = join(temporaryFolder(), "proconsul.tgz");
  await machine.type(`pnpm pack --out ${tarball}`, usedClone());
  assert.deepEqual(filesOf(unpack(tarball)), filesOf(releasedPackage()));
  await machine.assertUsable(await machine.newProject(`pnpm add ${tarball}`));
});

it("pnpm installs the package from a Git URL with the documented setting", async () => {
  const project = await machine.newProject(documented("pnpm add --allow-build=proconsul@git+URL git+URL", repositoryUrl()));
  await machine.assertUsable(project);
  assertReleasedContent(join(project, "node_modules/proconsul"), ["types"]);
});

it("`pnpm install` builds a clone without npm, the launcher accepts its packages, and pnpm links it", async () => {
  const withoutNpm = new Machine("node", pnpm);
  const clone = freshClone();
  await withoutNpm.type("pnpm install", clone);
  assertReleasedContent(clone, ["types"]);

  const { stderr } = await withoutNpm.type("node scripts/prepare && node scripts/consul.cjs version", clone);
  assert.equal(stderr, "");
  await withoutNpm.assertUsable(await withoutNpm.newProject(documented("pnpm add PATH", clone)));
});
