/** Judges a run by its files. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { agentsOf, judgedMinutesMin, judgeGrowth, minutesOf, resources, type Trend } from "./growth.ts";
import { describeHeapGrowth } from "./heap-snapshots.ts";
import { plotSamples } from "./plot.ts";
import { readRecords } from "./records.ts";

/** Also writes soak.svg into the folder. `text` is Markdown. */
export function reportRun(folder: string): { readonly text: string; readonly hasPassed: boolean } {
  const samples = readRecords(folder, "samples");
  if (samples.length === 0) return { text: `FAILED: ${folder} has no samples.`, hasPassed: false };
  writeFileSync(join(folder, "soak.svg"), plotSamples(samples));
  const failures = readRecords(folder, "failures");
  const totals = Object.entries(readRecords(folder, "totals").at(-1) ?? {});
  const trends = judgeGrowth(samples);
  const growing = trends.filter(({ isFlat }) => !isFlat);
  const hasPassed = failures.length === 0 && growing.length === 0;
  const growth =
    trends.length === 0
      ? `growth is not judged in less than ${judgedMinutesMin} minutes`
      : `${growing.length} of ${trends.length} series grow`;
  const paragraphs = [
    `${Math.round(minutesOf(samples))} minutes: ${totals.map(([name, count]) => `${count} ${name}`).join(", ")}.`,
    ...(trends.length === 0 ? [] : [formatTable(agentsOf(samples), trends)]),
    ...compareHeapSnapshots(folder, agentsOf(samples)),
    `${hasPassed ? "PASSED" : "FAILED"}: ${failures.length} failures; ${growth}.`,
  ];
  return { text: paragraphs.join("\n\n"), hasPassed };
}

/** Returns a paragraph for each agent that has written at least two heap snapshots. */
function compareHeapSnapshots(folder: string, agents: readonly string[]): string[] {
  return agents.flatMap((agent) => {
    const agentFolder = join(folder, agent);
    const growth = existsSync(agentFolder) ? describeHeapGrowth(agentFolder) : undefined;
    return growth === undefined ? [] : [`The heap of ${agent}, ${growth}.`];
  });
}

function formatTable(agents: readonly string[], trends: readonly Trend[]): string {
  const format = ({ first, last, isFlat }: Trend) => `${first.toFixed(1)} → ${last.toFixed(1)}${isFlat ? "" : " **grows**"}`;
  const rows = [
    ["mean of the first → last third after the warm-up", ...resources.map(({ title }) => title)],
    ["---", ...resources.map(() => "---:")],
    ...agents.map((agent) => [agent, ...trends.filter((trend) => trend.agent === agent).map(format)]),
  ];
  return rows.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
