/**
 * Measures how long large requests and floods block an agent's event loop: the longest turn, in CPU
 * time of the main thread. It needs Node and Linux, and prints a Markdown table.
 *
 * usage: node tests/bench/event-loop/main.ts [--rounds N]
 */

import { parseArgs } from "node:util";
import { pipelines, sendOnManyConnections, startAgentForPipelines } from "../../support/pipelines.ts";
import { temporaryFolder } from "../../support/system.ts";
import { median } from "../side-by-side/figures.ts";
import { measureLargePool } from "./large-pool.ts";
import { measureLargeRequests } from "./large-requests.ts";
import { type Measurement, TurnMeter } from "./meter.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "3" } } });
const rounds = Number(values.rounds);
if (!Number.isInteger(rounds) || rounds < 1) {
  console.error(`--rounds must be a positive integer, not "${values.rounds}"`);
  process.exit(1);
}

async function* measurePipelines(): AsyncGenerator<Measurement> {
  const meter = await TurnMeter.create();
  const agent = await startAgentForPipelines(meter.env);
  for (const pipeline of pipelines) {
    const turns: number[] = [];
    for (let round = 0; round < rounds; round++) turns.push(await meter.longest(() => sendOnManyConnections(agent, pipeline)));
    yield [`pipelined ${pipeline.name} on the ${pipeline.port} port`, turns];
  }
  await agent.stop();
}

async function printRows(agent: string, measurements: AsyncIterable<Measurement>): Promise<void> {
  for await (const [name, turns] of measurements) {
    console.log(`| ${agent} | ${name} | ${median(turns)} | ${Math.max(...turns)} |`);
  }
}

console.log("| agent | workload | longest turn, median (ms) | worst round (ms) |");
console.log("| --- | --- | ---: | ---: |");
const serverArguments = ["-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`];
await printRows("server", measureLargeRequests(serverArguments, rounds));
// A dev agent has no disk to wait for, so it encodes and applies a write in the same turn.
await printRows("dev agent", measureLargeRequests(["-dev"], rounds));
await printRows("dev agent", measurePipelines());
await printRows("dev agent", measureLargePool(rounds));
