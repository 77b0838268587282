// Decides when the next job starts.
import { availableParallelism, cpus } from "node:os";
import { setTimeout } from "node:timers/promises";

const cores = availableParallelism();
/** The idle time of a machine says nothing about a container that has only some of its cores. */
const jobsMax = cpus().length === cores ? 3 * cores : cores;
const sampleMillis = 500;
/** A further job starts if the processors were idle for this share of the last sample. */
const idleShareMin = 0.2;

/**
 * Calls `run` for each job, in their order, and resolves when all have ended. One job runs for each
 * core. Many tests wait for a protocol's timers, so further jobs start while the machine is idle. A
 * job with `runsAlone` has no other beside it.
 */
export async function schedule<Job extends { readonly runsAlone?: boolean }>(
  jobs: readonly Job[],
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<undefined>>();
  for (const job of jobs.filter(({ runsAlone }) => !runsAlone)) {
    while (running.size >= cores) {
      const idleShare = await Promise.race([sampleIdleShare(), ...running]);
      if (idleShare !== undefined && idleShare >= idleShareMin && running.size < jobsMax) break;
    }
    const ended: Promise<undefined> = run(job).then(() => void running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
  for (const job of jobs.filter(({ runsAlone }) => runsAlone)) await run(job);
}

async function sampleIdleShare(): Promise<number> {
  const before = cpuTimes();
  await setTimeout(sampleMillis);
  const after = cpuTimes();
  return (after.idle - before.idle) / (after.total - before.total);
}

/** The time of programs that run with `nice` counts as idle, because they give way to a job. */
function cpuTimes(): { idle: number; total: number } {
  const sum = (numbers: number[]) => numbers.reduce((left, right) => left + right, 0);
  const times = cpus().map(({ times }) => times);
  return { idle: sum(times.map(({ idle, nice }) => idle + nice)), total: sum(times.flatMap(Object.values)) };
}
