// Finds Node, Bun and Deno, and runs scripts on them. The user's own come first; a missing Bun or
// Deno is downloaded.
import { statSync } from "node:fs";
import { basename, join } from "node:path";
import { exitWithParent, replaceProcess } from "../../adapters/runtimes/node/launcher/replace-process.mjs";
import { chosenRuntime, findProgram, isWindows, root, thisRuntime } from "./process.mjs";
import { installTool } from "./tools.mjs";

export { runtimeNames } from "./clone.cjs";

/** The oldest supported releases. docs/reference/compatibility.md names them, too. */
const oldest = { node: "26.0.0", bun: "1.5.0", deno: "2.9.11" };

/** The npm packages of Bun and Deno come from their makers, and have their programs here. */
const packagedPrograms = { bun: "bun/bin/bun.exe", deno: isWindows ? "deno/deno.exe" : "deno/deno" };

// Where Node is missing, `bun run` and `deno task` put a link named "node" to themselves in PATH.
// On Windows it is a hard link, and Bun has none of its own commands under that name.
if (thisRuntime === "bun" && basename(process.execPath) === "node.exe")
  process.execPath = process.env.npm_execpath || findProgram("bun", [".exe"]);
const fileId = (path) => statSync(path, { bigint: true }).ino;

/** Resolves with the path of a runtime. */
export async function runtimePath(name) {
  if (name === thisRuntime) return process.execPath;
  const own = findProgram(name, [".exe"]);
  if (own !== undefined && fileId(own) !== fileId(process.execPath)) return own;
  if (name === "node") throw new Error("Node.js is not in PATH; install it from https://nodejs.org");
  return join(await installTool(name), "node_modules", packagedPrograms[name]);
}

const scriptFlags = { node: [], bun: ["--no-env-file", "--no-install"], deno: ["run", "--allow-all"] };

/** The command line that runs a script on this runtime. */
export function scriptCommand(script, ...args) {
  return [process.execPath, ...scriptFlags[thisRuntime], script, ...args];
}

/** Runs the calling script again from its start, on a runtime. Never resolves. */
export async function restartScript(runtime) {
  // Bun and Deno would run code that files in the caller's folder name.
  if (runtime !== "node") process.chdir(root);
  await replaceProcess([await runtimePath(runtime), ...scriptFlags[runtime], ...process.argv.slice(1)]);
}

/**
 * Runs a script's main function on the runtime that it needs, or else on the one that the user has
 * chosen. An error ends the script with its message and exit code 1.
 */
export async function runScript(name, main, neededRuntime) {
  try {
    exitWithParent();
    // Bun and Deno must write no cache outside the clone, and need not look for their updates.
    Object.assign(process.env, { BUN_RUNTIME_TRANSPILER_CACHE_PATH: "0", DENO_NO_UPDATE_CHECK: "1" });
    process.env.DENO_DIR ??= join(root, ".toolchain/deno-cache");
    const runtime = neededRuntime ?? chosenRuntime();
    if (runtime !== thisRuntime) await restartScript(runtime);
    const version = process.versions[thisRuntime];
    if (version.localeCompare(oldest[thisRuntime], "en", { numeric: true }) < 0)
      throw new Error(`${thisRuntime} ${version} is too old; upgrade it to ${oldest[thisRuntime]} or newer`);
    await main();
  } catch (error) {
    console.error(`${name}: ${error.message}`);
    process.exit(1);
  }
}
