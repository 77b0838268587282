/** Adds up the CPU time and the wall time of short actions. */
import { setTimeout as pause } from "node:timers/promises";
import { exitedChildrenProcessorOf, lifetimeProcessorOf, processorByThread } from "./process.ts";
import { sum } from "./production/meters.ts";

/** Milliseconds for the work that follows the last response. */
const trailingWork = 5;
/** The most by which a difference of two coarse samples can be wrong, in milliseconds. */
const coarseError = 20;

interface Sample {
  /** Exact, but without the threads that have exited. */
  readonly byThread: ReadonlyMap<string, number>;
  /** In steps of 10 ms, but with exited threads and child processes. */
  readonly coarse: number;
}

export class Stopwatch {
  /** In milliseconds. It includes the commands that this process runs during an action. */
  cpu = 0;
  wall = 0;

  readonly #pids: () => readonly number[];

  /** A process that `pids` first returns after an action is counted from its start. */
  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
  }

  static letWorkFinish(): Promise<void> {
    return pause(trailingWork);
  }

  async time<Result>(action: () => Promise<Result>): Promise<Result> {
    const before = new Map(this.#pids().map((pid) => [pid, sample(pid)]));
    const commandsBefore = exitedChildrenProcessorOf(process.pid);
    const began = performance.now();
    const result = await action();
    this.wall += performance.now() - began;

    await Stopwatch.letWorkFinish();
    this.cpu += exitedChildrenProcessorOf(process.pid) - commandsBefore;
    for (const pid of this.#pids()) this.cpu += usedBetween(before.get(pid), sample(pid));
    return result;
  }
}

function sample(pid: number): Sample {
  return { byThread: processorByThread(pid), coarse: lifetimeProcessorOf(pid) + exitedChildrenProcessorOf(pid) };
}

function usedBetween(before: Sample | undefined, after: Sample): number {
  const exact = sum([...after.byThread].map(([thread, used]) => used - (before?.byThread.get(thread) ?? 0)));
  const coarse = after.coarse - (before?.coarse ?? 0);
  const hasMissedThreads = coarse > exact + coarseError;
  return hasMissedThreads ? coarse : exact;
}
