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
export async function schedule(jobs, run) {
  const running = new Set();
  for (const job of jobs.filter(({ runsAlone }) => !runsAlone)) {
    while (running.size >= cores) {
      const idleShare = await Promise.race([sampleIdleShare(), ...running]);
      if (idleShare >= idleShareMin && running.size < jobsMax) break;
    }
    const ended = run(job).then(() => void running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
  for (const job of jobs.filter(({ runsAlone }) => runsAlone)) await run(job);
}

async function sampleIdleShare() {
  const before = cpuTimes();
  await setTimeout(sampleMillis);
  const after = cpuTimes();
  return (after.idle - before.idle) / (after.total - before.total);
}

function cpuTimes() {
  const sum = (numbers) => numbers.reduce((left, right) => left + right, 0);
  const times = cpus().map(({ times }) => times);
  return { idle: sum(times.map(({ idle }) => idle)), total: sum(times.flatMap(Object.values)) };
}
