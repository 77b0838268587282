/**
 * Measures the cost of remembering changes and versions: a server with the defaults against one
 * that keeps nothing. Consul has no such memory, and so no figures.
 */
import { consulPath, type RunningAgent, temporaryFolder } from "../../support/program.ts";
import { type Figure, median } from "./figures.ts";
import { load } from "./load.ts";
import { memoryOf } from "./process.ts";
import { startServer, type Terms } from "./terms.ts";

const keepsNothing = "changes { max_count = 0 } kv_history { max_versions = 0 }";
/** Long enough to fill both memories, so that each write also forgets something. */
const fillSeconds = 10;

export async function* changes(terms: Terms): AsyncGenerator<Figure> {
  if (terms.command !== consulPath) return;
  const remembering = await startServer(terms);
  const forgetting = await startServer(terms, temporaryFolder(), keepsNothing);
  for (const { ports } of [remembering, forgetting]) await load({ port: ports.http, send: "put", seconds: fillSeconds });
  for (const [clients, connections] of [
    ["1 client", 1],
    ["64 clients", 64],
  ] as const) {
    const rate = async ({ ports }: RunningAgent) =>
      (await load({ port: ports.http, send: "put", connections, seconds: 1 })).perSecond;
    // The difference is smaller than the machine's drift, so the two take many short turns.
    const shares: number[] = [];
    while (shares.length <= 2 * terms.seconds) shares.push((await rate(remembering)) / (await rate(forgetting)));
    yield { name: `changes and history, loss of KV puts, ${clients}`, unit: "%", value: 100 * (1 - (median(shares) as number)) };
  }
  const value = (memoryOf(remembering.pid) - memoryOf(forgetting.pid)) / 1024;
  yield { name: "changes and history, memory when full of small values", unit: "MiB", value };
}
