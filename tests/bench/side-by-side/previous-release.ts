/**
 * Compares the CPU time of this clone with that of the last release, and fails if it has grown.
 * Both clusters keep running and take short turns, so a drift in the machine's speed affects them
 * alike. Run by `scripts/bench --previous`.
 */
import { buildOldRelease, missingOldRelease } from "../../support/old-release.ts";
import { consulPath } from "../../support/program.ts";
import { type Cluster, startConsul } from "./etcd/clusters.ts";
import { type Load, loads, runLoad } from "./etcd/workload.ts";
import { markdownTable, median, readable } from "./figures.ts";

/** Each load is split into this many turns. The first one only warms the servers up. */
const turns = 10;
/** Leaves room for the noise of a shared machine. */
const ratioMax = 1.15;

interface Comparison {
  readonly current: number;
  readonly previous: number;
  readonly ratio: number;
}

/** Returns the medians of the turns, in microseconds for one operation. */
async function compare(current: Cluster, previous: Cluster, load: Load): Promise<Comparison> {
  const count = load.count / turns;
  const measured: Comparison[] = [];
  for (let turn = 0; turn < turns; turn++) {
    const micros = new Map<Cluster, number>();
    for (const cluster of turn % 2 === 0 ? [current, previous] : [previous, current]) {
      const { cpuMicros } = await runLoad(cluster, { ...load, count }, turn * count);
      micros.set(cluster, cpuMicros);
    }

    const costs = { current: micros.get(current)!, previous: micros.get(previous)! };
    if (turn > 0) measured.push({ ...costs, ratio: costs.current / costs.previous });
  }

  const medianOf = (field: keyof Comparison): number => median(measured.map((each) => each[field]))!;
  return { current: medianOf("current"), previous: medianOf("previous"), ratio: medianOf("ratio") };
}

if (missingOldRelease()) process.exit(1);

console.error("building the last release");
const previous = await startConsul(buildOldRelease());
const current = await startConsul(consulPath);

const rows: string[][] = [];
const slower: string[] = [];
for (const load of [...loads.writes, ...loads.reads]) {
  console.error(load.name);
  const result = await compare(current, previous, load);
  rows.push([load.name, readable(result.current), readable(result.previous), result.ratio.toFixed(2)]);
  if (result.ratio > ratioMax) slower.push(load.name);
}

console.log(markdownTable(["CPU of three servers for one (µs)", "this clone", "last release", "ratio"], rows));
if (slower.length > 0) console.error(`bench: slower than the last release: ${slower.join("; ")}`);
process.exit(slower.length > 0 ? 1 : 0);
