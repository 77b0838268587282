// Builds dist/ if it is missing or older than its sources.
import { existsSync, mkdirSync, readdirSync, realpathSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { withLock } from "./lock.mjs";
import { installPackages } from "./packages.mjs";
import { root, run } from "./process.mjs";
import { runtimePath, scriptCommand } from "./runtimes.mjs";

/** Makes scripts/consul ready to run on a runtime. */
export async function prepareProgram(runtime) {
  const program = await runtimePath(runtime);
  await installPackages({ dev: false });
  await withLock("build", () => {
    if (isStale()) {
      console.error("consul: building...");
      const [command, ...args] = scriptCommand("scripts/build.mjs");
      run(command, args, { cwd: root });
    }
    if (runtime === "bun") linkBun(realpathSync(program));
    writeFileSync(join(root, `dist/.built-${runtime}`), "");
  });
}

/** scripts/consul looks at the same files. */
function isStale() {
  const modified = (path) => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs;
  const built = modified("dist/.built");
  if (built === undefined) return true;
  const below = (folder) => readdirSync(join(root, folder), { recursive: true }).map((name) => join(folder, name));
  const sources = ["core", "adapters", "plugins"].flatMap((folder) => [folder, ...below(folder)]);
  const scripts = below("scripts").filter((path) => /^scripts.build[^/]*\.mjs$/.test(path));
  // A file that is dated in the future would cause a build at every command.
  const isNewer = (time) => time > built && time <= Date.now() + 1;
  return [...sources, ...scripts, "package.json", "package-lock.json"].map(modified).some(isNewer);
}

/**
 * Bun shows its processes under the name by which it was started, so it is started through a link
 * named "consul".
 */
function linkBun(bun) {
  const link = join(root, ".toolchain/bun/consul");
  if (existsSync(link) && realpathSync(link) === bun) return;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(bun, `${link}.${process.pid}`);
  renameSync(`${link}.${process.pid}`, link);
}
