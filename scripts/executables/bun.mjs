// Runs the code of `consul build`, with the choices that our releases make.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { ownTarget } from "../../adapters/composition/build/targets.mjs";

export async function buildWithBun({ target, scratch, output }) {
  const { buildExecutable, bunPackageFor } = await import(pathToFileURL(resolve("dist/build.mjs")).href);
  const { packages } = JSON.parse(readFileSync("scripts/toolchain/bun/package-lock.json", "utf8"));
  const isPinned = packages["node_modules/bun"].version === process.versions.bun;

  await buildExecutable({
    plugins: [],
    without: [],
    externals: [],
    target,
    output,
    workDirectory: scratch,
    // Machine code needs no warm-up, and much less memory. Bun calls
    // it experimental, so it is used only for the target and the release that the tests cover.
    aot: isPinned && target === "linux-x64" && target === ownTarget(),
    bunIntegrity: isPinned ? packages[`node_modules/${bunPackageFor(target)}`].integrity : undefined,
    onProgress() {},
  });
}
