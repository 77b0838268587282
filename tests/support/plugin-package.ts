import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, temporaryFolder } from "./system.ts";

/** A configuration directory after `npm install --prefix plugins` of a plugin with a dependency. */
export const pluginPackageFiles: Readonly<Record<string, string>> = {
  "plugins.hcl": 'plugins { "./plugins/node_modules/join-seeds" { required = true } }',
  "plugins/package.json": '{ "dependencies": { "join-seeds": "1.0.0" } }',
  "plugins/node_modules/join-seeds/package.json": '{ "name": "join-seeds", "type": "module", "exports": "./dist/main.js" }',
  "plugins/node_modules/join-seeds/dist/main.js": 'import name from "seed-name"; export default { name, discover: () => [] };',
  "plugins/node_modules/seed-name/package.json": '{ "name": "seed-name", "type": "module", "exports": "./main.js" }',
  "plugins/node_modules/seed-name/main.js": 'export default "from-package";',
};

/**
 * Returns the file of a provider "a", which finds 10.0.0.1 with real packages. As knex does with
 * its driver, a library requires them only when it is called, so the runtime must read their
 * manifests itself.
 */
export function pluginWithDependencies(): string {
  const folder = temporaryFolder();
  for (const name of ["dns-packet", "@leichtgewicht/ip-codec"])
    cpSync(join(root, "node_modules", name), join(folder, "node_modules", name), { recursive: true });
  mkdirSync(join(folder, "node_modules/lazy"));
  writeFileSync(join(folder, "node_modules/lazy/index.js"), "exports.load = (name) => require(name);");

  const source = `import { load } from "lazy";
export default {
  name: "a",
  discover() {
    const { encode, decode } = load("dns-packet");
    return [decode(encode({ answers: [{ type: "A", name: "a", data: "10.0.0.1" }] })).answers[0].data];
  },
};`;
  const plugin = join(folder, "a.mjs");
  writeFileSync(plugin, source, { mode: 0o644 });
  return plugin;
}
