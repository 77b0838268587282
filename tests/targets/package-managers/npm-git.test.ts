/** npm installs the package from Git. It first installs all development packages, which is slow. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { assert, it } from "../../support/harness.ts";
import { toolModules } from "../../support/system.ts";
import { documented, filesOf, Machine, releasedPackage, repositoryUrl } from "./machine.ts";

const pinned = (name: string): string => join(toolModules(name), ".bin", name);

const machines = {
  "the machine's npm": new Machine("node", "npm"),
  "npm 12": new Machine(pinned("node"), pinned("npm")),
};

for (const [name, machine] of Object.entries(machines))
  it(`${name} installs the package from a Git URL with the documented setting, without its libraries`, async () => {
    const project = await machine.newProject(documented("npm install --allow-git=root git+URL", repositoryUrl()));
    await machine.assertUsable(project);
    assert.deepEqual(filesOf(join(project, "node_modules/proconsul")), filesOf(releasedPackage()));
    const packages = readdirSync(join(project, "node_modules")).filter((entry) => !/^[.@]/.test(entry));
    assert.deepEqual(packages, ["proconsul"]);
  });
