// The facts about a clone that scripts/consul.cjs needs at every command.
const { readFileSync, statSync } = require("node:fs");
const { resolve } = require("node:path");

const root = resolve(__dirname, "../..");
const runtimeNames = ["node", "bun", "deno"];

/** The runtime that runs this script. */
const thisRuntime = "Bun" in globalThis ? "bun" : "Deno" in globalThis ? "deno" : "node";

/** The runtime that the user wants. `bun start` means Bun, even where it has started Node. */
function chosenRuntime() {
  const { CONSUL_RUNTIME: named, npm_config_user_agent: packageManager = "" } = process.env;
  if (named && !runtimeNames.includes(named)) throw new Error(`CONSUL_RUNTIME is '${named}'; it can be node, bun or deno`);
  return named || (/^(bun|deno)\//.exec(packageManager)?.[1] ?? thisRuntime);
}

/** True if dist/ is missing, or older than one of the files and folders that dist/.built lists. */
function isBuildStale() {
  const modified = (path) => statSync(`${root}/${path}`, { throwIfNoEntry: false })?.mtimeMs;
  const built = modified("dist/.built");
  if (built === undefined) return true;
  // A file that is dated in the future would cause a build at every command.
  const isNewer = (time) => time > built && time <= Date.now() + 1;
  return readFileSync(`${root}/dist/.built`, "utf8").split("\n").map(modified).some(isNewer);
}

module.exports = { chosenRuntime, isBuildStale, root, runtimeNames, thisRuntime };
