// Finds Node, Bun and Deno. The user's own come first; a missing Bun or Deno is downloaded.
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { findProgram, thisRuntime } from "./process.mjs";
import { installTool } from "./tools.mjs";

export const runtimeNames = ["node", "bun", "deno"];

/** Resolves with the path of a runtime. */
export async function runtimePath(name) {
  if (name === thisRuntime) return process.execPath;
  const own = findProgram(name);
  // Where Node is missing, `bun run` and `deno task` put a link named "node" to themselves in PATH.
  if (own !== undefined && realpathSync(own) !== realpathSync(process.execPath)) return own;
  if (name === "node") throw new Error("Node.js is not in PATH; install it from https://nodejs.org");
  // The npm packages of Bun and Deno come from their makers.
  return join(await installTool(name), "node_modules/.bin", name);
}

/** The command line that runs a script on this runtime. */
export function scriptCommand(script, ...args) {
  const flags = thisRuntime === "deno" ? ["run", "--allow-all"] : [];
  return [process.execPath, ...flags, script, ...args];
}
