// Runs a command of the simulator (see scripts/simulate and scripts/replay).
import { basename } from "node:path";
import { installPackages } from "../setup/packages.mjs";
import { thisRuntime } from "../setup/process.mjs";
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

const print = (line) => console.log(line);
const now = () => Date.now();
// A new clone can import the simulator only now that its packages are installed.
if (gossip) {
  const { gossipMain } = await import("../../tests/simulator/gossip/command.ts");
  const cpu = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  process.exitCode = gossipMain(process.argv.slice(2), { print, now, cpu, memory: () => process.memoryUsage().rss });
} else {
  const { main } = await import("../../tests/simulator/group/command.ts");
  process.exitCode = await main([basename(process.argv[1]), ...process.argv.slice(2)], print, now);
}
