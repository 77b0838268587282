// The ways in which all scripts name files and run programs.
import { spawnSync } from "node:child_process";
import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { delimiter, resolve, sep } from "node:path";

export { chosenRuntime, root, thisRuntime } from "./clone.cjs";

export const isWindows = process.platform === "win32";

/** A path with forward slashes, as patterns, links and esbuild have them on every system. */
export const portablePath = (path) => path.replaceAll(sep, "/");

/** The portable paths of all files and folders below a folder, relative to it. */
export const filesBelow = (folder) => readdirSync(resolve(folder), { recursive: true }).map(portablePath);

/** The path of a folder, and those of all files and folders below it. */
export const treeOf = (folder) => [folder, ...filesBelow(folder).map((name) => `${folder}/${name}`)];

/** Runs a program and returns its standard output. Throws with all its output if it fails. */
export function run(command, args, options = {}) {
  const settings = { encoding: "utf8", maxBuffer: 1 << 26, ...options };
  const { status, error, stdout, stderr } = spawnSync(...spawnArguments(command, args, settings));
  if (status === 0) return stdout;
  const output = error?.message ?? [stdout, stderr].join("");
  throw new Error(`${command} ${args.join(" ")} failed:\n${output}`);
}

function spawnArguments(command, args, options) {
  const path = findProgram(command) ?? command;
  if (!path.endsWith(".cmd")) return [command, args, options];
  // Windows runs a batch file, such as npm.cmd, only through its shell.
  return [[path, ...args].map((word) => `"${word}"`).join(" "), [], { ...options, shell: true }];
}

/** The path of a program, as a shell finds it, or undefined. `extensions` are those of Windows. */
export function findProgram(name, extensions = [".exe", ".cmd"]) {
  const names = isWindows ? extensions.map((extension) => name + extension) : [name];
  const paths = (process.env.PATH ?? "").split(delimiter).flatMap((folder) => names.map((name) => resolve(folder, name)));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return statSync(path).isFile();
    } catch {
      return false;
    }
  });
}
