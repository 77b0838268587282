import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "./run.mjs";
import { ownTarget, programName } from "./targets.mjs";

/** Bun would read these files in the user's current folder, and run the code that they name. */
const autoloaded = ["dotenv", "bunfig", "tsconfig", "package-json"];

/** Compiles dist/, because Bun orders the sources so that tsyringe runs before its polyfill. */
export function buildWithBun({ target, scratch, output }) {
  const args = [
    ...["build", resolve("dist/consul-bun.mjs"), resolve("dist/replica-bun.mjs"), `--outfile=${output}`],
    ...["--compile", "--bytecode", "--format=esm", "--splitting", "--keep-names"],
    ...autoloaded.map((kind) => `--no-compile-autoload-${kind}`),
  ];
  if (target !== ownTarget) args.push(`--target=bun-${target}`, `--compile-executable-path=${fetchBun(target, scratch)}`);
  run(resolve(".toolchain/bun/node_modules/.bin/bun"), args, { cwd: scratch });
}

/** Unpacks Bun for another machine from its makers' npm package, as the lock file pins it. */
function fetchBun(target, folder) {
  const name = `@oven/bun-${target.replace("arm64", "aarch64")}`;
  const { packages } = JSON.parse(readFileSync("scripts/toolchain/bun/package-lock.json", "utf8"));
  const { version, integrity } = packages[`node_modules/${name}`];
  const archive = join(
    folder,
    run("npm", ["pack", "--silent", "--prefer-offline", `${name}@${version}`], { cwd: folder }).trim(),
  );
  const found = `sha512-${createHash("sha512").update(readFileSync(archive)).digest("base64")}`;
  if (found !== integrity) throw new Error(`${name}@${version} is not what the lock file pins; check the npm registry in use`);
  run("tar", ["-xzf", archive, "-C", folder]);
  return join(folder, "package/bin", programName("bun", target));
}
