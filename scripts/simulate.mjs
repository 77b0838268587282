// Bundles the simulator and runs one of its commands (see scripts/simulate and scripts/replay).
// usage: simulate.mjs simulate|replay …
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { installPackages } from "./setup/packages.mjs";
import { root, runScript } from "./setup/process.mjs";

await runScript("simulate", () => installPackages({ dev: false }));
const { build } = await import("esbuild");
const directory = join(root, ".build", `simulate-${process.pid}`);
mkdirSync(directory, { recursive: true });
const outfile = join(directory, "command.mjs");
const gossip = process.argv.includes("--gossip");
try {
  await build({
    entryPoints: [join(root, gossip ? "tests/simulator/gossip/command.ts" : "tests/simulator/group/command.ts")],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    target: "es2023",
    packages: "external",
    sourcemap: "inline",
    logLevel: "warning",
  });
  const { main, gossipMain } = await import(pathToFileURL(outfile).href);
  const print = (line) => console.log(line);
  const now = () => Date.now();
  const cpu = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  process.exitCode = gossip
    ? gossipMain(process.argv.slice(3), { print, now, cpu, memory: () => process.memoryUsage().rss })
    : await main(process.argv.slice(2), print, now);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
