/**
 * Measures the price of a short heartbeat timeout: counts elections, failed requests and lost locks
 * of a cluster whose servers are all alive, but under stress. Two programs run in turn, with
 * default settings. It needs Linux and root.
 *
 * usage: node tests/bench/elections/main.ts --program PATH --baseline PATH [--only SCENARIO,…] [--seconds S]
 *
 * Both paths are executables. The baseline is also the release from which `upgrade` begins.
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Counts, runScenario, scenarioNames } from "./scenarios.ts";

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { program: text, baseline: text, only: text, seconds: text, child: text } });
const { program, baseline, seconds = "60" } = values;
const names = values.only?.split(",") ?? scenarioNames;
if (program === undefined || baseline === undefined || names.some((name) => !scenarioNames.includes(name))) {
  console.error(`Give --program and --baseline. The scenarios are ${scenarioNames.join(", ")}`);
  process.exit(1);
}

if (values.child !== undefined) {
  console.log(JSON.stringify(await runScenario(values.child, { program, baseline, seconds: Number(seconds) })));
  process.exit(0);
}

/** Each run has a process of its own, whose exit stops the agents and removes their disks. */
function measure(name: string, path: string): Counts {
  const args = [`--program=${path}`, `--baseline=${baseline}`, `--seconds=${seconds}`, `--child=${name}`];
  const output = execFileSync(process.execPath, [fileURLToPath(import.meta.url), ...args], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  return JSON.parse(output.toString()) as Counts;
}

console.log("| baseline · program | elections | failed requests | lost locks |\n| --- | ---: | ---: | ---: |");
for (const name of names) {
  const before = measure(name, baseline);
  const after = measure(name, program);
  const cells = (["elections", "failedRequests", "lostLocks"] as const).map((count) => `${before[count]} · ${after[count]}`);
  console.log(`| ${name} | ${cells.join(" | ")} |`);
}
