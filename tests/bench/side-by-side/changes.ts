/**
 * Measures the cost of remembering changes and versions: a server with the defaults against one
 * that keeps nothing. Consul has no such memory, and so no figures.
 *
 * BENCH_BASELINE=path/to/scripts/consul takes the second server from another checkout instead.
 */
import { consulPath, type RunningAgent, temporaryFolder } from "../../support/program.ts";
import { alternating } from "./alternating.ts";
import { type Figure, meanOf } from "./figures.ts";
import { load } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";
import { memoryOf } from "./process.ts";

const keepsNothing = "changes { max_count = 0 } kv_history { max_versions = 0 }";
/** Long enough to fill both memories, so that each write also forgets something. */
const fillSeconds = 12;
const pairs = 12;

export async function* changes(options: BenchOptions): AsyncGenerator<Figure> {
  if (options.command !== consulPath) return;
  const command = process.env["BENCH_BASELINE"];
  const ours = await startServer(options);
  const baseline = await (command ? startServer({ ...options, command }) : startServer(options, temporaryFolder(), keepsNothing));
  await inTurns(ours, baseline, 64, fillSeconds);
  for (const clients of [1, 64]) {
    const rates: Pair[] = [];
    const times: Pair[] = [];
    for (let pair = 0; pair < pairs; pair++) {
      // The longer load includes several snapshots.
      const [own, other] = await inTurns(ours, baseline, clients, clients === 1 ? 1 : options.seconds);
      rates.push({ cost: other.rate - own.rate, base: other.rate });
      times.push({ cost: own.processor - other.processor, base: other.processor });
    }
    const name = `changes and history, ${clients === 1 ? "1 client" : `${clients} clients`}`;
    yield* withError(`${name}, fewer KV puts`, rates);
    yield* withError(`${name}, more CPU time for one`, times);
  }
  const value = (memoryOf(ours.pid) - memoryOf(baseline.pid)) / 1024;
  yield { name: "changes and history, more memory when full of small values", unit: "MiB", value };
}

interface Pair {
  readonly cost: number;
  readonly base: number;
}

function* withError(name: string, measured: readonly Pair[]): Generator<Figure> {
  // A mean of ratios would count a snapshot of one server more than a snapshot of the other.
  const base = meanOf(measured.map((pair) => pair.base)).mean;
  const { mean, standardError } = meanOf(measured.map(({ cost }) => (100 * cost) / base));
  yield { name, unit: "%", value: mean };
  yield { name: `${name}, standard error`, unit: "%", value: standardError };
}

function inTurns(ours: RunningAgent, baseline: RunningAgent, connections: number, seconds: number) {
  const puts = async ({ ports }: RunningAgent) => (await load({ port: ports.http, send: "put", connections, seconds })).requests;
  return alternating([ours, baseline], seconds, puts);
}
