// Installs the tools that few people need, each on its first use and apart from node_modules.
import { copyFileSync, existsSync, mkdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { withLock } from "./lock.mjs";
import { findProgram, root, run } from "./process.mjs";

/** Installs the packages that scripts/toolchain/NAME pins. Resolves with their project's folder. */
export async function installTool(name) {
  const [pinned, home] = ["scripts/toolchain", ".toolchain"].map((folder) => join(root, folder, name));
  const lock = join(pinned, "package-lock.json");
  const stamp = join(home, ".installed");
  const isInstalled = () => existsSync(stamp) && readFileSync(stamp).equals(readFileSync(lock));
  if (isInstalled()) return home;
  return withLock(`tool-${name}`, () => {
    if (isInstalled()) return home;
    if (findProgram("npm") === undefined) throw new Error(`${name} is missing; install npm, which can download it`);
    console.error(`consul: downloading ${name} into ${home}...`);
    mkdirSync(home, { recursive: true });
    for (const file of ["package.json", "package-lock.json"]) copyFileSync(join(pinned, file), join(home, file));
    // Older releases of npm do not read `allowScripts`.
    const { allowScripts = {} } = JSON.parse(readFileSync(join(pinned, "package.json"), "utf8"));
    const scripts = Object.values(allowScripts).includes(true) ? [] : ["--ignore-scripts"];
    // npm takes a prefix behind a symbolic link for a linked package, and rejects the lock file.
    run("npm", ["ci", ...scripts, "--no-audit", "--no-fund", "--prefix", realpathSync(home)], { cwd: home });
    copyFileSync(lock, stamp);
    return home;
  });
}
