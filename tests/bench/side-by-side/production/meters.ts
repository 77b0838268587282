/** Measures what a phase of the workload costs. */
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure, Unit } from "../figures.ts";
import { lifetimeProcessorOf, memoryOf } from "../process.ts";
import { call } from "./http.ts";

export interface Running {
  readonly pid: number;
}

export function figure(name: string, unit: Unit, value: number): Figure {
  return { name, unit, value };
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** In MiB. */
export function peakOf({ pid }: Running): number {
  return memoryOf(pid, "VmHWM") / 1024;
}

/** The median, the 99th percentile and the maximum of times in milliseconds, if there are any. */
export function* percentiles(name: string, times: readonly number[]): Generator<Figure> {
  const sorted = [...times].sort((left, right) => left - right);
  for (const [label, share] of Object.entries({ p50: 0.5, p99: 0.99, max: 1 })) {
    const time = sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))];
    if (time !== undefined) yield figure(`${name}, ${label}`, "ms", time);
  }
}

/** Tells the milliseconds of wall time and of CPU time between its creation and `stop`. */
export class Meter {
  readonly #began = performance.now();
  readonly #before: ReadonlyMap<Running, number>;

  constructor(processes: readonly Running[]) {
    this.#before = new Map(processes.map((one) => [one, lifetimeProcessorOf(one.pid)]));
  }

  stop(): { readonly wall: number; readonly cpu: (...some: readonly Running[]) => number } {
    const used = new Map([...this.#before].map(([one, before]) => [one, lifetimeProcessorOf(one.pid) - before]));
    return { wall: performance.now() - this.#began, cpu: (...some) => sum(some.map((one) => used.get(one) as number)) };
  }
}

/**
 * Sends the agent a request that costs nothing, five times a second. The returned function ends
 * this, and tells the longest wait in milliseconds. That includes stalls of the machine.
 */
export function probeStalls(agent: RunningAgent): () => Promise<number> {
  let isProbing = true;
  const probe = async (): Promise<number> => {
    let longest = 0;
    while (isProbing) {
      const began = performance.now();
      await call(agent, "GET", "/v1/agent/nothing-here");
      longest = Math.max(longest, performance.now() - began);
      await pause(200);
    }
    return longest;
  };
  const longest = probe();
  return () => {
    isProbing = false;
    return longest;
  };
}
