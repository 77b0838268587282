// Runs esbuild, and records what went into its outputs, for the licence notices and the SBOM.
import { join } from "node:path";
import { build as runEsbuild } from "esbuild";
import { root } from "../setup/process.mjs";

/** The paths of the files that have code in any bundle of this process. */
export const bundledFiles = new Set();

// esbuild searches for no tsconfig.json inside node_modules, where Bun builds a Git dependency.
const always = { tsconfig: join(root, "tsconfig.json"), metafile: true };

/** Returns the `metafile` that a build would have. Writes and records nothing. */
export async function analyze(options) {
  const { metafile } = await runEsbuild({ ...options, ...always, write: false, sourcemap: false, logLevel: "error" });
  return metafile;
}

/** Like esbuild's `build`. The result always has a `metafile`. */
export async function build(options) {
  const result = await runEsbuild({ ...options, ...always });
  for (const { inputs } of Object.values(result.metafile.outputs)) {
    for (const [file, { bytesInOutput }] of Object.entries(inputs)) if (bytesInOutput > 0) bundledFiles.add(file);
  }
  return result;
}
