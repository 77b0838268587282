// Builds dist/ if it is missing or older than its sources.

import { withLock } from "./lock.mjs";
import { installPackages } from "./packages.mjs";
import { root, run } from "./process.mjs";
import { runtimePath, scriptCommand } from "./runtimes.mjs";
import { isStale } from "./stamp.cjs";

/** Makes scripts/consul ready to run on a runtime. */
export async function prepareProgram(runtime) {
  await runtimePath(runtime);
  await installPackages();
  await withLock("build", () => {
    if (!isStale("dist/.built")) return;
    console.error("consul: building...");
    const [command, ...args] = scriptCommand("scripts/build/build.mjs");
    run(command, args, { cwd: root });
  });
}
