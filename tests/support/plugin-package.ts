/** A configuration directory after `npm install --prefix plugins` of a plugin with a dependency. */
export const pluginPackageFiles: Readonly<Record<string, string>> = {
  "plugins.hcl": 'plugins { "./plugins/node_modules/join-seeds" { required = true } }',
  "plugins/package.json": '{ "dependencies": { "join-seeds": "1.0.0" } }',
  "plugins/node_modules/join-seeds/package.json": '{ "name": "join-seeds", "type": "module", "exports": "./dist/main.js" }',
  "plugins/node_modules/join-seeds/dist/main.js": 'import name from "seed-name"; export default { name, discover: () => [] };',
  "plugins/node_modules/seed-name/package.json": '{ "name": "seed-name", "type": "module", "exports": "./main.js" }',
  "plugins/node_modules/seed-name/main.js": 'export default "from-package";',
};
