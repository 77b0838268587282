/**
 * Measures a server with 0, 1, 2 … replicas, up to one less than the cores. Two are measured on any
 * machine: without a core for each, they show the cost of threads instead of their gain. Consul
 * always uses all cores, so its one measurement stands in every row.
 */
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { Group } from "../../support/group.ts";
import { consulPath, type RunningAgent } from "../../support/program.ts";
import { checkReplicasRead, servingReplicas } from "../../support/replicas.ts";
import { environmentWithThreads } from "../../support/threads.ts";
import { costlyFilter, registerChecks } from "./fairness.ts";
import type { Figure } from "./figures.ts";
import { answers, load, warmUp } from "./load.ts";
import { memoryOf, processorOf } from "./process.ts";
import { registerServices } from "./services.ts";
import { put, settings, startServer, type Terms } from "./terms.ts";

const cores = availableParallelism();
const counts = [0, 1, 2, ...[4, 8, 16, 32].filter((count) => count < cores - 1), ...(cores > 3 ? [Math.min(cores - 1, 64)] : [])];
/** One thread of a load generator keeps only about two replicas busy. */
const loadThreads = Math.min(Math.ceil(cores / 3), 32);
const busyClients = 16;
/** Milliseconds between two probes. */
const breath = 5;

export async function* threads(terms: Terms): AsyncGenerator<Figure> {
  // The row without replicas must run on the same Node as the others.
  Object.assign(process.env, environmentWithThreads());
  const isOurs = terms.command === consulPath;
  for (const readThreads of isOurs ? counts : [0])
    for (const part of [rates, waits])
      for await (const figure of part({ ...terms, readThreads }))
        for (const count of isOurs ? [readThreads] : counts) yield { ...figure, name: `read_threads ${count}: ${figure.name}` };
}

async function* rates(terms: Terms): AsyncGenerator<Figure> {
  const agent = await startServer(terms);
  const { ports, pid, readThreads } = agent;
  if (readThreads > 0) await servingReplicas(agent);
  await registerServices(agent);
  await put(agent, "/v1/kv/bench", "hello");
  yield { name: "memory before the load", unit: "MiB", value: memoryOf(pid) / 1024 };
  async function* measured(name: string, run: () => Promise<{ readonly perSecond: number }>): AsyncGenerator<Figure> {
    const before = processorOf(pid);
    const { perSecond } = await run();
    const each = (processorOf(pid) - before) / (perSecond * terms.seconds);
    yield { name, unit: "/s", value: perSecond };
    yield { name: `${name}, processor time for one`, unit: "µs", value: each * 1000 };
  }
  for (const [name, send] of [
    ["KV get", "/v1/kv/bench"],
    ["KV put", "put"],
  ] as const) {
    const requests = { port: ports.http, send, threads: loadThreads };
    await warmUp(requests);
    yield* measured(name, () => load({ ...requests, seconds: terms.seconds }));
  }
  const ask = (seconds: number) => answers(ports.dns, "few.service.consul A", seconds, { threads: loadThreads });
  await ask(1);
  yield* measured("DNS", () => ask(terms.seconds));
  if (readThreads > 0) await checkReplicasRead(agent);
  await agent.stop();
}

/** The leader of three servers gets costly reads, each with a filter of its own. */
async function* waits({ command, seconds, readThreads = 0 }: Terms): AsyncGenerator<Figure> {
  const group = await Group.start({ commands: [command, command, command], hcl: settings, readThreads });
  const [leader, follower] = [(await group.leader()).agent, (await group.follower()).agent];
  await registerChecks(leader);
  const write = await largestWhileBusy(leader, seconds, async () => {
    const asked = performance.now();
    await put(leader, "/v1/kv/probe", "x");
    return performance.now() - asked;
  });
  yield { name: "busy readers, longest write", unit: "ms", value: write };
  const silence = await largestWhileBusy(leader, seconds, async () =>
    Number((await follower.request("GET", "/v1/kv/probe?stale")).headers["x-consul-lastcontact"]),
  );
  yield { name: "busy readers, longest time between heartbeats", unit: "ms", value: silence };
  await group.stop();
}

async function largestWhileBusy(agent: RunningAgent, seconds: number, probe: () => Promise<number>): Promise<number> {
  const end = performance.now() + 1000 * seconds;
  const repeat = async (act: () => Promise<void>): Promise<void> => {
    while (performance.now() < end) await act();
  };
  const read = async (): Promise<void> => {
    const filter = encodeURIComponent(`${costlyFilter} or Name == "${performance.now()}"`);
    const { status, body } = await agent.request("GET", `/v1/health/state/any?filter=${filter}`);
    if (status !== 200) throw new Error(`a filtered read failed: ${status} ${body}`);
  };
  let largest = 0;
  const watch = async (): Promise<void> => {
    largest = Math.max(largest, await probe());
    await sleep(breath);
  };
  await Promise.all([repeat(watch), ...Array.from({ length: busyClients }, () => repeat(read))]);
  return largest;
}
