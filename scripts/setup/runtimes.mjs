// Finds Node, Bun and Deno. The user's own come first; a missing Bun or Deno is downloaded.
import { copyFileSync, existsSync, mkdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { withLock } from "./lock.mjs";
import { findProgram, root, run, thisRuntime } from "./process.mjs";

export const runtimeNames = ["node", "bun", "deno"];

/** Resolves with the path of a runtime. */
export async function runtimePath(name) {
  if (name === thisRuntime) return process.execPath;
  const own = findProgram(name);
  // Where Node is missing, `bun run` and `deno task` put a link named "node" to themselves in PATH.
  if (own !== undefined && realpathSync(own) !== realpathSync(process.execPath)) return own;
  if (name === "node") throw new Error("Node.js is not in PATH; install it from https://nodejs.org");
  return withLock("runtimes", () => download(name));
}

/** Installs the release that scripts/toolchain pins, from the npm package of its makers. */
function download(name) {
  const [pinned, home] = ["scripts/toolchain", ".toolchain"].map((folder) => join(root, folder, name));
  const [lock, stamp] = [join(pinned, "package-lock.json"), join(home, ".installed")];
  if (!existsSync(stamp) || !readFileSync(stamp).equals(readFileSync(lock))) {
    if (findProgram("npm") === undefined) throw new Error(`${name} is not in PATH; install it, or npm, which can download it`);
    console.error(`consul: ${name} is not in PATH; downloading it into ${home}...`);
    mkdirSync(home, { recursive: true });
    for (const file of ["package.json", "package-lock.json"]) copyFileSync(join(pinned, file), join(home, file));
    run("npm", ["ci", "--no-audit", "--no-fund", "--prefix", home], { cwd: home });
    copyFileSync(lock, stamp);
  }
  return join(home, "node_modules/.bin", name);
}

/** The command line that runs a script on this runtime. */
export function scriptCommand(script, ...args) {
  const flags = thisRuntime === "deno" ? ["run", "--allow-all"] : [];
  return [process.execPath, ...flags, script, ...args];
}
