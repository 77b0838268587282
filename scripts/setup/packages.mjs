// @ts-check
// Calls the package manager if node_modules differs from package-lock.json.
//
// This folder is JavaScript, because Node strips no types below node_modules, where Bun builds a
// Git dependency.
import { existsSync, lstatSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withLock } from "./lock.mjs";
import { findProgram, root, run, thisRuntime } from "./process.mjs";
import { restartScript } from "./runtimes.mjs";

/** Exists while a package manager works, and after it was interrupted. */
const unfinishedMark = join(root, ".toolchain/installing");

/** These override the user's settings, and the flags of `npm publish --dry-run` or `npm i -g`. */
const npmDefaults = [
  "--dry-run=false",
  "--global=false",
  "--location=project",
  "--package-lock=true",
  "--include=dev",
  "--include=optional",
  "--include=peer",
  "--legacy-peer-deps=false",
  "--install-strategy=hoisted",
];

/**
 * None runs install scripts: every native program that we use comes as a package of its own.
 * @type {Record<string, string[]>}
 */
const installArguments = {
  npm: ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix=.", ...npmDefaults],
  bun: ["install", "--ignore-scripts", "--no-save", "--linker=hoisted"],
  deno: ["install", "--lock=deno.lock", "--node-modules-linker=hoisted"],
};

/**
 * On Bun and Deno, an installation restarts the calling script, because they find no package that
 * came after their start. So call this before anything that must happen only once.
 */
export async function installPackages() {
  if (isInstalled()) return;
  await withLock("packages", () => isInstalled() || install());
  if (thisRuntime !== "node") await restartScript(thisRuntime);
}

function install() {
  const manager = findProgram("npm") === undefined ? thisRuntime : "npm";
  if (manager === "node") throw new Error("npm is needed to install the packages; it comes with Node.js");
  console.error(`consul: installing the packages with ${manager}...`);

  writeFileSync(unfinishedMark, "");
  // Bun and Deno read npm's lock file only if they have none of their own.
  rmSync(join(root, `${manager}.lock`), { force: true });
  // npm rejects this flag of `npm install -g` in a project.
  const { npm_config_allow_scripts, ...env } = process.env;
  run(manager === "npm" ? manager : process.execPath, installArguments[manager], { cwd: root, env, stdio: ["ignore", 2, 2] });
  rmSync(unfinishedMark);

  if (!isInstalled()) throw new Error(`${manager} has not installed the versions of package-lock.json; run \`npm ci\``);
}

/** Compares versions, and keeps no stamp, so that the user's own installation counts, too. */
function isInstalled() {
  if (existsSync(unfinishedMark)) return false;
  /** @type {Record<string, { version: string, optional?: boolean, devDependencies?: object }>} */
  const locked = readJson("package-lock.json").packages;
  const direct = Object.keys(locked[""]?.devDependencies ?? {}).map((name) => `node_modules/${name}`);
  if (direct.some((path) => versionAt(path) !== locked[path]?.version)) return false;

  // pnpm, and Bun's isolated linker, put only links to the direct dependencies into node_modules.
  if (lstatSync(join(root, "node_modules/esbuild")).isSymbolicLink()) return true;

  // The optional package of esbuild is missing if node_modules came from another kind of machine.
  const esbuildProgram = `node_modules/@esbuild/${process.platform}-${process.arch}`;
  const required = Object.entries(locked).filter(([path, { optional }]) => path === esbuildProgram || (path && !optional));
  // If a package has several versions, each manager decides which of them it nests.
  const releases = new Set(Object.entries(locked).map(([path, { version }]) => releaseOf(path, version)));
  return required.every(([path]) => {
    const version = versionAt(path);
    return version === undefined ? path.includes("/node_modules/") : releases.has(releaseOf(path, version));
  });
}

/** @type {(path: string, version: string) => string} */
const releaseOf = (path, version) => `${path.split("node_modules/").at(-1)}@${version}`;

/** @type {(folder: string) => string | undefined} */
const versionAt = (folder) =>
  existsSync(join(root, folder, "package.json")) ? readJson(`${folder}/package.json`).version : undefined;

/** @param {string} file */
const readJson = (file) => JSON.parse(readFileSync(join(root, file), "utf8"));
