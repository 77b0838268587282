// The scripts "prepare" and "build" of package.json. Package managers run "prepare" before they
// pack a clone, and when they install one.
//
// npm also runs it in an unpacked tarball that is installed by its path. So the package contains
// this one script, which has nothing to build there.
import { existsSync } from "node:fs";

const hasSources = existsSync(new URL("./package.mjs", import.meta.url));

if (hasSources) {
  const { runScript } = await import("../setup/runtimes.mjs");
  const { preparePackage } = await import("./package.mjs");
  await runScript("consul", preparePackage);
}
