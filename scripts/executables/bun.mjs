import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "../setup/process.mjs";
import { signAdHoc } from "./code-signature.mjs";
import { ownTarget, programName } from "./targets.mjs";

/** Bun would read these files in the user's current folder, and run the code that they name. */
const noAutoload = ["dotenv", "bunfig", "tsconfig", "package-json"].map((kind) => `--no-compile-autoload-${kind}`);

/**
 * Machine code needs no warm-up, and much less memory than bytecode with a JIT compiler
 * (docs/internals/measured.md). Bun compiles it only for the machine that builds, and calls that
 * experimental, so it is used only for the target and the release of Bun that the tests cover.
 */
function codeFlags(target) {
  const isTested = target === "linux-x64" && pinnedPackage("bun").version === process.versions.bun;
  if (!isTested || target !== ownTarget) return ["--bytecode"];
  // Plugins are code from the disk. In spite of `noAutoload`, Bun would resolve them by the
  // tsconfig.json of the current folder or one above it, which can name any other file.
  return ["--aot", "--aot-allow-code-from-disk", "--compile-exec-argv=--tsconfig-override=/dev/null"];
}

function pinnedPackage(name) {
  return JSON.parse(readFileSync("scripts/toolchain/bun/package-lock.json", "utf8")).packages[`node_modules/${name}`];
}

/** Compiles dist/, because Bun orders the sources so that tsyringe runs before its polyfill. */
export function buildWithBun({ target, scratch, output }) {
  const args = [
    ...["build", resolve("dist/consul-bun.mjs"), `--outfile=${output}`],
    ...["--compile", ...codeFlags(target), "--format=esm", "--splitting", "--keep-names", ...noAutoload],
    // Stack traces then name the places in dist/, which scripts/stack-trace can translate.
    "--sourcemap",
  ];
  if (target !== ownTarget) args.push(`--target=bun-${target}`, `--compile-executable-path=${fetchBun(target, scratch)}`);
  run(process.execPath, args, { cwd: scratch });
  // Bun signs only for Apple silicon. For Intel it leaves the signature of its own program.
  if (target === "darwin-x64") writeFileSync(output, signAdHoc(readFileSync(output)));
}

/**
 * Installs this release of Bun for another machine, from its makers' npm package. Bytecode fits
 * only the release that made it. The release that scripts/toolchain pins must match its checksum.
 */
function fetchBun(target, folder) {
  const name = `@oven/bun-${target.replace("arm64", "aarch64")}`;
  const version = process.versions.bun;
  writeFileSync(join(folder, "package.json"), JSON.stringify({ dependencies: { [name]: version } }));
  run(process.execPath, ["install", "--ignore-scripts", "--os=*", "--cpu=*"], { cwd: folder });
  const pinned = pinnedPackage(name);
  if (pinned.version === version && !readFileSync(join(folder, "bun.lock"), "utf8").includes(pinned.integrity))
    throw new Error(`${name}@${version} is not what the lock file pins; check the npm registry in use`);
  return join(folder, "node_modules", name, "bin", programName("bun", target));
}
