// Installs the packages of package-lock.json with the package manager of this runtime.
//
// A package manager removes from node_modules whatever it was not asked for. So it works in an
// empty folder, and only packages that are missing or have another version are moved from there.
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, posix } from "node:path";
import { directDependencies, lockFileFor } from "./dependencies.mjs";
import { withLock } from "./lock.mjs";
import { findProgram, root, run, runAsync, thisRuntime } from "./process.mjs";
import { restartScript } from "./runtimes.mjs";

const modules = join(root, "node_modules");
const esbuildProgram = `@esbuild/${process.platform}-${process.arch}`;
const progressMillis = 3000;
const readJson = (file) => JSON.parse(readFileSync(file, "utf8"));

/** npm passes its own flags on to scripts, as in `npm publish --dry-run` and `npm install -g`. */
const npmDefaults = [
  "--dry-run=false",
  "--global=false",
  "--location=project",
  "--package-lock=true",
  "--include=optional",
  "--include=peer",
  "--legacy-peer-deps=false",
];

/** None runs install scripts: every native program that we use comes as a package of its own. */
const installers = {
  node: ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix=.", "--install-strategy=hoisted", ...npmDefaults],
  bun: [process.execPath, "install", "--ignore-scripts", "--linker=hoisted"],
  deno: [process.execPath, "install", "--node-modules-dir=manual", "--node-modules-linker=hoisted"],
};

/**
 * Installs what the program's build needs. `packaging` adds what the npm package's build needs, and
 * `dev` adds all other packages. On Bun and Deno, an installation restarts the calling script,
 * because they find no package that came after their start. So call this before anything that must
 * happen only once.
 */
export async function installPackages({ dev = false, packaging = false }) {
  const dependencies = directDependencies(readJson(join(root, "package.json")), { dev, packaging });
  const lock = lockFileFor(dependencies, readJson(join(root, "package-lock.json")));
  if (isInstalled(lock)) return;
  await withLock("packages", async () => {
    if (isInstalled(lock)) return;
    if (thisRuntime === "node" && findProgram("npm") === undefined)
      throw new Error("npm is needed to install the packages; it comes with Node.js");
    const staging = join(root, ".toolchain/install");
    rmSync(staging, { recursive: true, force: true });
    mkdirSync(staging);
    writeProject(staging, lock);
    // The cache is in the same folder, so that nothing is written outside of the clone.
    const cache = join(staging, "cache");
    const env = { ...process.env, npm_config_cache: cache, BUN_INSTALL_CACHE_DIR: cache, DENO_DIR: cache };
    // npm rejects this flag of `npm install -g` in a project.
    delete env.npm_config_allow_scripts;
    const [command, ...args] = installers[thisRuntime];
    await withProgress(staging, requiredPaths(lock), () => runAsync(command, args, { cwd: staging, env }));
    moveMissing(join(staging, "node_modules"), dependencies);
    rmSync(staging, { recursive: true, force: true });
    if (!isInstalled(lock)) throw new Error(`${thisRuntime} has not installed every package; try again with another runtime`);
  });
  if (thisRuntime !== "node") await restartScript(thisRuntime);
}

/** Counts the packages by itself, because package managers show progress only on a terminal. */
async function withProgress(staging, paths, install) {
  const started = Date.now();
  const report = () => {
    const count = paths.filter((path) => existsSync(join(staging, path, "package.json"))).length;
    console.error(`consul: unpacked ${count} of ${paths.length} packages in ${Math.round((Date.now() - started) / 1000)} s`);
  };

  console.error(`consul: installing ${paths.length} npm packages into node_modules...`);
  const timer = setInterval(report, progressMillis);
  await install().finally(() => clearInterval(timer));
  report();
}

/** The directories at the top of node_modules that an installation will have. */
function requiredPaths(lock) {
  const isRequired = (path) => path.lastIndexOf("node_modules/") === 0 && !lock.packages[path].optional;
  return [...Object.keys(lock.packages).filter(isRequired), `node_modules/${esbuildProgram}`];
}

/**
 * True if no package is missing, and each direct dependency has its pinned version. pnpm, and Bun's
 * isolated linker, put only links to the direct dependencies at the top of node_modules.
 */
function isInstalled(lock) {
  const { dependencies } = lock.packages[""];
  const hasVersion = ([name, pinned]) => {
    const version = versionOf(join(modules, name));
    // `npm install NAME` writes a range, which only a package manager can judge.
    return version !== undefined && (version === pinned || !/^\d/.test(pinned));
  };
  if (!Object.entries(dependencies).every(hasVersion)) return false;

  const isHoisted = !lstatSync(join(modules, "esbuild")).isSymbolicLink();
  if (isHoisted) return requiredPaths(lock).every((path) => existsSync(join(root, path)));

  // This package is missing in a node_modules that was copied from another kind of machine.
  const besideEsbuild = dirname(realpathSync(join(modules, "esbuild")));
  return [besideEsbuild, modules].some((folder) => existsSync(join(folder, esbuildProgram)));
}

function versionOf(folder) {
  const manifest = join(folder, "package.json");
  return existsSync(manifest) ? readJson(manifest).version : undefined;
}

/** Bun and Deno take their versions and checksums from npm's lock file, too. */
function writeProject(staging, lock) {
  writeFileSync(join(staging, "package.json"), JSON.stringify(lock.packages[""]));
  if (thisRuntime === "node") addTarballUrls(lock, staging);
  writeFileSync(join(staging, "package-lock.json"), JSON.stringify(lock));
}

/**
 * The committed lock file names no registry. To find a tarball, npm would download the list of all
 * releases of its package, which doubles the number of requests.
 */
function addTarballUrls(lock, cwd) {
  let registry;
  try {
    // A wrapper of npm may print lines of its own first.
    registry = run("npm", ["config", "get", "registry"], { cwd }).trim().split("\n").at(-1).replace(/\/$/, "");
  } catch {
    return; // npm refuses to print an address that contains a password.
  }
  for (const [path, entry] of Object.entries(lock.packages)) {
    const name = entry.name ?? path.split("node_modules/").at(-1);
    if (path !== "") entry.resolved ??= `${registry}/${name}/-/${basename(name)}-${entry.version}.tgz`;
  }
}

function moveMissing(staged, dependencies) {
  const inside = (folder) => readdirSync(join(staged, folder)).map((name) => posix.join(folder, name));
  const packages = inside(".").flatMap((name) => (name.startsWith("@") ? inside(name) : name.startsWith(".") ? [] : name));
  // Direct dependencies go last, so that an interrupted installation is not taken for a whole one.
  const isDirect = (name) => name in dependencies;
  const missing = packages
    .filter((name) => versionOf(join(modules, name)) !== versionOf(join(staged, name)))
    .sort((left, right) => isDirect(left) - isDirect(right));
  for (const name of [...inside(".bin"), ...missing]) {
    rmSync(join(modules, name), { recursive: true, force: true });
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    renameSync(join(staged, name), join(modules, name));
  }
}
