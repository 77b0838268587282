/**
 * Measures the time to start a server, its memory and processor time while it is idle, and the time
 * that a command takes.
 */
import { setTimeout as pause } from "node:timers/promises";
import { run } from "../../support/program.ts";
import { type Figure, median } from "./figures.ts";
import { memoryOf, processorOf } from "./process.ts";
import { startServer, type Terms } from "./terms.ts";

/** Milliseconds to wait until the work that follows a start is done. */
const settled = 2000;
const idle = 5000;
const commands = 31;

export async function* startup(terms: Terms): AsyncGenerator<Figure> {
  const started = performance.now();
  const agent = await startServer(terms);
  yield { name: "start to first write", unit: "ms", value: performance.now() - started };

  await pause(settled);
  yield { name: "memory, idle", unit: "MiB", value: memoryOf(agent.pid) / 1024 };
  const [used, since] = [processorOf(agent.pid), performance.now()];
  await pause(idle);
  const share = (processorOf(agent.pid) - used) / (performance.now() - since);
  yield { name: "processor, idle", unit: "% of a core", value: 100 * share };

  const took: number[] = [];
  for (let at = 0; at < commands; at++) {
    const typed = performance.now();
    const { code, stderr } = await run(terms.command, ["members", `-http-addr=127.0.0.1:${agent.ports.http}`]);
    if (code !== 0) throw new Error(`consul members: ${stderr}`);
    took.push(performance.now() - typed);
  }
  yield { name: "`consul members`", unit: "ms", value: median(took) as number };
}
