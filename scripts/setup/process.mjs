// The root of the clone, and the ways in which all scripts run programs and fail.
import { spawnSync } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const root = resolve(fileURLToPath(import.meta.url), "../../..");

/** The runtime that runs this script. */
export const thisRuntime = "Bun" in globalThis ? "bun" : "Deno" in globalThis ? "deno" : "node";

/** The oldest releases that have the flags which the scripts use. */
const oldest = { node: "20.12.0", bun: "1.3.4", deno: "2.8.0" };

/** Runs a program and returns its standard output. Throws with all its output if it fails. */
export function run(command, args, options = {}) {
  const { status, error, stdout, stderr } = spawnSync(command, args, { encoding: "utf8", maxBuffer: 1 << 26, ...options });
  if (status === 0) return stdout;
  throw new Error(`${command} ${args.join(" ")} failed:\n${error?.message ?? stdout + stderr}`);
}

/** The path of a program, as a shell finds it, or undefined. */
export function findProgram(name) {
  const paths = (process.env.PATH ?? "").split(delimiter).map((folder) => resolve(join(folder, name)));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return statSync(path).isFile();
    } catch {
      return false;
    }
  });
}

/** Runs a script's main function. An error ends the script with its message and exit code 1. */
export async function runScript(name, main) {
  try {
    const version = process.versions[thisRuntime];
    if (version.localeCompare(oldest[thisRuntime], "en", { numeric: true }) < 0)
      throw new Error(`${thisRuntime} ${version} is too old; upgrade it to ${oldest[thisRuntime]} or newer`);
    await main();
  } catch (error) {
    console.error(`${name}: ${error.message}`);
    process.exit(1);
  }
}
