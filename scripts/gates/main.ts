// The program behind `npm run check` and scripts/check. Installs the packages, and runs the named
// scripts `check:NAME` of package.json, or all of them. It goes on after a failure.
import { spawnSync } from "node:child_process";
import { delimiter, dirname } from "node:path";
import { installPackages } from "../setup/packages.mjs";
import { root, thisRuntime } from "../setup/process.mjs";
import { runScript, runtimePath } from "../setup/runtimes.mjs";
import { gates } from "./gates.ts";

const usage = `usage: scripts/check [NAME...], with names from: ${Object.keys(gates).join(", ")}`;

/** How each runtime runs a script of package.json. */
const runArguments = { node: ["--run"], bun: ["run", "--silent", "--bun"], deno: ["task", "--quiet"] };

async function passes(name: string): Promise<boolean> {
  // Deno is no dependency of the project, so it may have to be downloaded.
  if (name === "deno") process.env.PATH += delimiter + dirname(await runtimePath("deno"));

  const args = [...runArguments[thisRuntime as keyof typeof runArguments], `check:${name}`];
  return spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" }).status === 0;
}

await runScript("check", async () => {
  const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(gates);
  if (names.includes("--help") || names.includes("-h")) return console.log(usage);
  if (!names.every((name) => Object.hasOwn(gates, name))) throw new Error(usage);
  await installPackages();

  const failed = [];
  for (const name of names) {
    console.log(`check:${name} $ ${gates[name]}`);
    if (!(await passes(name))) failed.push(name);
  }
  if (failed.length > 0) throw new Error(`these checks failed: ${failed.join(", ")}`);
});
