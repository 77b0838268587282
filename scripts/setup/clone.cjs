// The facts about a clone that scripts/consul.cjs needs at every command.
const fs = require("node:fs");
const { resolve } = require("node:path");

const root = resolve(__dirname, "../..");
const runtimeNames = ["node", "bun", "deno"];

/** The runtime that runs this script. */
const thisRuntime = "Bun" in globalThis ? "bun" : "Deno" in globalThis ? "deno" : "node";

/** The runtime of the command that the user typed: Bun for `bun start`, even if it started Node. */
const invokingRuntime = /^(bun|deno)\//.exec(process.env.npm_config_user_agent ?? "")?.[1] ?? thisRuntime;

/** The runtime that the user wants. */
function chosenRuntime() {
  const named = process.env.CONSUL_RUNTIME;
  if (named && !runtimeNames.includes(named)) throw new Error(`CONSUL_RUNTIME is '${named}'; it can be node, bun or deno`);
  return named || invokingRuntime;
}

/** True if a build's stamp file is missing, or older than one of the paths that it lists. */
function isStale(stamp) {
  // Deno's imitation of node:fs takes three times as long.
  const modified = (path) => (globalThis.Deno ?? fs).statSync(`${root}/${path}`).mtime.getTime();
  try {
    const built = modified(stamp);
    const now = Date.now();
    // A file that is dated in the future would cause a build at every command.
    const isNewer = (time) => time > built && time <= now + 1;
    return fs.readFileSync(`${root}/${stamp}`, "utf8").split("\n").map(modified).some(isNewer);
  } catch (error) {
    if (error.code === "ENOENT") return true;
    throw error;
  }
}

module.exports = { chosenRuntime, invokingRuntime, isStale, root, runtimeNames, thisRuntime };
