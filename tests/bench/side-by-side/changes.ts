/**
 * Measures the cost of remembering changes and versions: a server with the defaults against one
 * that keeps nothing. Consul has no such memory, and so no figures.
 *
 * BENCH_BASELINE=path/to/scripts/consul takes the second server from another checkout instead.
 */
import { consulPath, type RunningAgent, temporaryFolder } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import { load } from "./load.ts";
import { memoryOf, processorOf } from "./process.ts";
import { startServer, type Terms } from "./terms.ts";

const keepsNothing = "changes { max_count = 0 } kv_history { max_versions = 0 }";
/** Long enough to fill both memories, so that each write also forgets something. */
const fillSeconds = 8;

export async function* changes(terms: Terms): AsyncGenerator<Figure> {
  if (terms.command !== consulPath) return;
  const command = process.env["BENCH_BASELINE"];
  const ours = await startServer(terms);
  const baseline = await (command ? startServer({ ...terms, command }) : startServer(terms, temporaryFolder(), keepsNothing));
  // The difference is smaller than the machine's drift, so both work at the same time.
  const both = (clients: number, seconds: number) =>
    Promise.all([puts(ours, clients, seconds), puts(baseline, clients, seconds)]);
  await both(64, fillSeconds);
  for (const clients of [1, 64]) {
    // The longer load includes several snapshots.
    const [own, other] = await both(clients, (clients === 1 ? 1 : 5) * terms.seconds);
    const name = `changes and history, ${clients === 1 ? "1 client" : `${clients} clients`}`;
    yield { name: `${name}, fewer KV puts`, unit: "%", value: 100 * (1 - own.perSecond / other.perSecond) };
    yield { name: `${name}, more processor time for one`, unit: "%", value: 100 * (own.processor / other.processor - 1) };
  }
  const value = (memoryOf(ours.pid) - memoryOf(baseline.pid)) / 1024;
  yield { name: "changes and history, more memory when full of small values", unit: "MiB", value };
}

async function puts({ pid, ports }: RunningAgent, connections: number, seconds: number) {
  const before = processorOf(pid);
  const { perSecond, requests } = await load({ port: ports.http, send: "put", connections, seconds });
  return { perSecond, processor: (processorOf(pid) - before) / requests };
}
