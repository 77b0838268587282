/** Bun's own commands create and install the package that we release, without Node or npm. */
import { join, posix } from "node:path";
import { pathToFileURL } from "node:url";
import { freshClone } from "../../support/fresh-clone.ts";
import { assert, it } from "../../support/harness.ts";
import { temporaryFolder } from "../../support/system.ts";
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

const machine = new Machine("bun");

/** The bundles themselves differ, because Bun's gzip compresses the web UI to other bytes. */
async function scriptOfWebUi(folder: string): Promise<string> {
  const { createAgent } = await import(pathToFileURL(join(folder, "dist/embed-node.mjs")).href);
  await using agent = await createAgent({ listen: "none", config: { ui_config: { enabled: true } } });
  const page = await (await agent.fetch("/ui/")).text();
  const script = /src="([^"]*main\.js)"/.exec(page)?.[1] ?? assert.fail(page);
  const response = await agent.fetch(posix.resolve("/ui", script));
  assert.equal(response.status, 200);
  return await response.text();
}

it("`bun pm pack` in a fresh clone creates the package, which Bun installs without a setting", async () => {
  const tarball = join(temporaryFolder(), "proconsul.tgz");
  await machine.type(`bun pm pack --filename ${tarball}`, usedClone());
  assert.deepEqual(filesOf(unpack(tarball)), filesOf(releasedPackage()));
  await machine.assertUsable(await machine.newProject(`bun add ${tarball}`));
});

it("Bun installs the package from a Git URL with the documented setting", async () => {
  const project = await machine.newProject(documented("bun add --trust git+URL", repositoryUrl()));
  await machine.assertUsable(project);

  // Bun builds inside node_modules, where compilers treat sources as those of a library.
  const installed = join(project, "node_modules/proconsul");
  assertReleasedContent(installed, ["types"]);
  assert.equal(await scriptOfWebUi(installed), await scriptOfWebUi(releasedPackage()));
});

it("`bun install` builds a clone, the launcher accepts its isolated packages, and Bun installs it by path", async () => {
  const clone = freshClone();
  const installation = await machine.type("bun install --linker=isolated", clone);
  assert.doesNotMatch(installation.stderr, /consul: installing/);
  assertReleasedContent(clone, ["types"]);

  const { stderr } = await machine.type("bun scripts/prepare && bun scripts/consul.cjs version", clone);
  assert.equal(stderr, "");
  await machine.assertUsable(await machine.newProject(documented("bun add PATH", clone)));
});
