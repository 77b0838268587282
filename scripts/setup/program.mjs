// Builds dist/ if it is missing or older than its sources.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { withLock } from "./lock.mjs";
import { installPackages } from "./packages.mjs";
import { root, run } from "./process.mjs";
import { runtimePath, scriptCommand } from "./runtimes.mjs";

/** Bun would read these files in the user's current folder, and run the code that they name. */
export const noAutoload = ["dotenv", "bunfig", "tsconfig", "package-json"].map((kind) => `--no-compile-autoload-${kind}`);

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
    const stamp = join(root, `dist/.built-${runtime}`);
    const version = run(program, ["--version"]);
    if (runtime === "bun") linkBun(realpathSync(program));
    if (runtime === "bun" && !(existsSync(stamp) && readFileSync(stamp, "utf8") === version)) {
      // Bun's own modules load twice as quickly in an executable.
      const flags = ["--compile", "--bytecode", "--external=*", "--outfile=consul", ...noAutoload];
      run(program, ["build", "commands.cjs", ...flags], { cwd: join(root, "dist/.bun") });
    }
    writeFileSync(stamp, version);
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
