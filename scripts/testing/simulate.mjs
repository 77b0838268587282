// Bundles the simulator and runs one of its commands (see scripts/simulate and scripts/replay).
import { mkdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { installPackages } from "../setup/packages.mjs";
import { root, thisRuntime } from "../setup/process.mjs";
import { restartScript, runScript } from "../setup/runtimes.mjs";

const gossip = process.argv.includes("--gossip");
/** In a pool of 5,000 members each stores all others, which may not fit V8's default heap. */
const largeHeap = "--max-old-space-size=6000";

await runScript("simulate", async () => {
  await installPackages();
  if (!gossip || process.env.DENO_V8_FLAGS === largeHeap) return;
  Object.assign(process.env, { NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} ${largeHeap}`, DENO_V8_FLAGS: largeHeap });
  await restartScript(thisRuntime);
});
process.setSourceMapsEnabled?.(true);
const { build } = await import("esbuild");
const directory = join(root, ".build", `simulate-${process.pid}`);
mkdirSync(directory, { recursive: true });
const outfile = join(directory, "command.mjs");
try {
  await build({
    entryPoints: [join(root, gossip ? "tests/simulator/gossip/command.ts" : "tests/simulator/group/command.ts")],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    target: "es2025",
    packages: "external",
    sourcemap: "inline",
    logLevel: "warning",
  });
  const { main, gossipMain } = await import(pathToFileURL(outfile).href);
  const print = (line) => console.log(line);
  const now = () => Date.now();
  const cpu = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  process.exitCode = gossip
    ? gossipMain(process.argv.slice(2), { print, now, cpu, memory: () => process.memoryUsage().rss })
    : await main([basename(process.argv[1]), ...process.argv.slice(2)], print, now);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
