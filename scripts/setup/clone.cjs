// The facts about a clone that scripts/consul.cjs needs at every command.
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

module.exports = { chosenRuntime, invokingRuntime, root, runtimeNames, thisRuntime };
