// Installs the packages of package-lock.json with the package manager of this runtime.
//
// A package manager removes from node_modules whatever it was not asked for. So it works in an
// empty folder, and only packages that are missing or have another version are moved from there.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix } from "node:path";
import { withLock } from "./lock.mjs";
import { findProgram, root, run, runAsync, thisRuntime } from "./process.mjs";
import { restartScript } from "./runtimes.mjs";

const modules = join(root, "node_modules");
const progressMillis = 3000;
const readJson = (file) => JSON.parse(readFileSync(file, "utf8"));

/** None runs install scripts: every native program that we use comes as a package of its own. */
const installers = {
  node: (dev) => ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", dev ? "--include=dev" : "--omit=dev"],
  bun: (dev) => [process.execPath, "install", "--ignore-scripts", "--linker=hoisted", ...(dev ? [] : ["--production"])],
  deno: () => [process.execPath, "install", "--node-modules-dir=manual", "--node-modules-linker=hoisted"],
};

/**
 * Installs what the build needs and, with `dev`, what checks and tests need. On Bun and Deno, an
 * installation restarts the calling script, because they find no package that came after their
 * start. So call this before anything that must happen only once.
 */
export async function installPackages({ dev }) {
  if (isInstalled(dev)) return;
  await withLock("packages", async () => {
    if (isInstalled(dev)) return;
    if (thisRuntime === "node" && findProgram("npm") === undefined)
      throw new Error("npm is needed to install the packages; it comes with Node.js");
    const staging = join(root, ".toolchain/install");
    rmSync(staging, { recursive: true, force: true });
    mkdirSync(staging);
    writeManifests(staging, dev);
    // The cache is in the same folder, so that nothing is written outside of the clone.
    const cache = join(staging, "cache");
    const env = { ...process.env, npm_config_cache: cache, BUN_INSTALL_CACHE_DIR: cache, DENO_DIR: cache };
    const [command, ...args] = installers[thisRuntime](dev);
    await withProgress(staging, requiredPaths(dev), () => runAsync(command, args, { cwd: staging, env }));
    moveMissing(join(staging, "node_modules"));
    rmSync(staging, { recursive: true, force: true });
    if (!isInstalled(dev)) throw new Error(`${thisRuntime} has not installed every package; try again with another runtime`);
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

  console.error(`consul: installing ${paths.length} npm packages, which is needed only once...`);
  const timer = setInterval(report, progressMillis);
  await install().finally(() => clearInterval(timer));
  report();
}

/** The directories that an installation must have, relative to the clone. */
function requiredPaths(dev) {
  const needed = Object.entries(readJson(join(root, "package-lock.json")).packages).filter(
    ([path, entry]) =>
      path.lastIndexOf("node_modules/") === 0 && !(entry.optional || entry.devOptional || entry.peer) && (dev || !entry.dev),
  );
  // The last one is missing in a node_modules that was copied from another kind of machine.
  return [...needed.map(([path]) => path), `node_modules/@esbuild/${process.platform}-${process.arch}`];
}

/** True if no package is missing, and each direct dependency has its pinned version. */
function isInstalled(dev) {
  if (!requiredPaths(dev).every((path) => existsSync(join(root, path)))) return false;
  const { dependencies, devDependencies } = readJson(join(root, "package.json"));
  return Object.entries({ ...dependencies, ...(dev ? devDependencies : {}) }).every(([name, pinned]) => {
    const version = versionOf(join(modules, name));
    // `npm install NAME` writes a range, which only a package manager can judge.
    return version !== undefined && (version === pinned || !/^\d/.test(pinned));
  });
}

function versionOf(folder) {
  const manifest = join(folder, "package.json");
  return existsSync(manifest) ? readJson(manifest).version : undefined;
}

/** Bun and Deno take their versions and checksums from npm's lock file, too. */
function writeManifests(staging, dev) {
  const [manifest, lock] = ["package.json", "package-lock.json"].map((file) => readJson(join(root, file)));
  if (thisRuntime === "deno" && !dev) {
    // Deno 2.9 installs all of a lock file despite --prod.
    for (const [path, entry] of Object.entries(lock.packages)) if (entry.dev) delete lock.packages[path];
    manifest.devDependencies = lock.packages[""].devDependencies = {};
  }
  // The rest of the manifest makes Deno look for files that are not in this folder.
  const { name, version, dependencies, devDependencies, optionalDependencies } = manifest;
  const needs = { name, version, dependencies, devDependencies, optionalDependencies };
  writeFileSync(join(staging, "package.json"), JSON.stringify(needs));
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

function moveMissing(staged) {
  const inside = (folder) => readdirSync(join(staged, folder)).map((name) => posix.join(folder, name));
  const packages = inside(".").flatMap((name) => (name.startsWith("@") ? inside(name) : name.startsWith(".") ? [] : name));
  const { dependencies, devDependencies } = readJson(join(root, "package.json"));
  // Direct dependencies go last, so that an interrupted installation is not taken for a whole one.
  const isDirect = (name) => name in dependencies || name in devDependencies;
  const missing = packages
    .filter((name) => versionOf(join(modules, name)) !== versionOf(join(staged, name)))
    .sort((left, right) => isDirect(left) - isDirect(right));
  for (const name of [...inside(".bin"), ...missing]) {
    rmSync(join(modules, name), { recursive: true, force: true });
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    renameSync(join(staged, name), join(modules, name));
  }
}
