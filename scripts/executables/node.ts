import { realpathSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { run } from "../setup/process.mjs";

/**
 * Such a program cannot import files, so plugins go through the compiler after a failed attempt.
 * Node's own refusal would print a warning.
 */
const quietRequire = `"use strict";
require = ((builtIn) => (name) => {
  if (builtIn("node:module").isBuiltin(name)) return builtIn(name);
  throw new Error("a single executable of Node cannot import " + name);
})(require);`;

/** Puts the program into a copy of the Node that runs this script. */
export async function buildWithNode({ target, scratch, output }: Record<"target" | "scratch" | "output", string>): Promise<void> {
  // A new clone has esbuild only after its packages have been installed.
  const { build } = await import("esbuild");

  const outfile = join(scratch, "consul.cjs");
  await build({
    bundle: true,
    format: "cjs",
    platform: "node",
    target: "es2025",
    supported: { "dynamic-import": false },
    define: { "import.meta.url": "__filename" },
    entryPoints: ["dist/consul-node.mjs"],
    outfile,
    minifyWhitespace: true,
    banner: { js: quietRequire },
    logLevel: "error",
  });
  // V8 accepts a code cache only with the flags that it was made with.
  const { memoryFlags: execArgv } = await import(pathToFileURL(resolve("dist/node-flags.mjs")).href);
  const settings = {
    execArgv,
    main: "consul.cjs",
    output,
    useCodeCache: true,
    disableExperimentalSEAWarning: true,
    assets: target.startsWith("linux") ? { "koffi.node": koffiFor(target) } : {},
  };
  writeFileSync(join(scratch, "settings.json"), JSON.stringify(settings));
  run(process.execPath, [...execArgv, "--build-sea", "settings.json"], { cwd: scratch });
  if (target.startsWith("darwin")) run("codesign", ["--sign", "-", output]);
}

function koffiFor(target: string): string {
  const [, processor, system = "linux"] = target.split("-");
  // Every package manager puts the dependencies of a package beside its real directory.
  return resolve(realpathSync("node_modules/koffi"), `../@koromix/koffi-linux-${processor}/${system}_${processor}/koffi.node`);
}
