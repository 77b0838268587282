/**
 * Measures the time to start a server, its memory and CPU time while it is idle, and the time
 * that a command takes.
 */
import { setTimeout as pause } from "node:timers/promises";
import { findPeer } from "../../support/peer.ts";
import { run } from "../../support/program.ts";
import { hasRuntime, startBare } from "./bare.ts";
import { type Figure, median } from "./figures.ts";
import { type BenchOptions, startServer } from "./options.ts";
import { memoryOf, processorOf } from "./process.ts";

/** Milliseconds to wait until the work that follows a start is done. */
const settled = 2000;
const idle = 5000;
const commands = 61;

export async function* startup(options: BenchOptions): AsyncGenerator<Figure> {
  const started = performance.now();
  const agent = await startServer(options);
  yield { name: "start to first write", unit: "ms", value: performance.now() - started };

  await pause(settled);
  yield { name: "memory, idle", unit: "MiB", value: memoryOf(agent.pid) / 1024 };
  if (hasRuntime) {
    const bare = await startBare(agent, "const onData = () => {};");
    yield { name: "bare socket: memory, idle", unit: "MiB", value: memoryOf(bare.pid) / 1024 };
  }
  const used = processorOf(agent.pid);
  const since = performance.now();
  await pause(idle);
  const share = (processorOf(agent.pid) - used) / (performance.now() - since);
  yield { name: "CPU, idle", unit: "% of a core", value: 100 * share };

  // The machine drifts by more than the commands differ, so Consul's runs after each of ours.
  const peer = findPeer("consul");
  if ("missing" in peer) throw new Error(peer.missing);
  const [own, original]: [number[], number[]] = [[], []];
  for (let at = 0; at < commands; at++) {
    own.push(await timeOfMembers(options.command, agent.ports.http));
    original.push(await timeOfMembers(peer.path, agent.ports.http));
  }
  const took = median(own) as number;
  yield { name: "`consul members`", unit: "ms", value: took };
  if (options.command === peer.path) return;
  yield {
    name: "`consul members`, in turns: our time of Consul's",
    unit: "%",
    value: (100 * took) / (median(original) as number),
  };
}

async function timeOfMembers(command: string, port: number): Promise<number> {
  const typed = performance.now();
  const { code, stderr } = await run(command, ["members", `-http-addr=127.0.0.1:${port}`]);
  if (code !== 0) throw new Error(`consul members: ${stderr}`);
  return performance.now() - typed;
}
