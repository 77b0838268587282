/** The ways in which the workload spreads its jobs over time. */
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";

type Job = (at: number) => Promise<unknown>;

/** Milliseconds between two looks at a condition. */
const breath = 200;

/** A closed loop: runs `count` jobs, `width` at a time. */
export async function inParallel({ width, count }: { readonly width: number; readonly count: number }, job: Job): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await job(next++);
  };
  await Promise.all(Array.from({ length: width }, work));
}

/** An open loop: starts `count` jobs at even intervals, so a slow one does not delay the next. */
export async function evenly({ count, seconds }: { readonly count: number; readonly seconds: number }, job: Job): Promise<void> {
  const began = performance.now();
  const jobs: Promise<unknown>[] = [];
  for (let at = 0; at < count; at++) {
    const wait = began + (at * seconds * 1000) / count - performance.now();
    if (wait > 1) await pause(wait);
    jobs.push(job(at));
  }
  await Promise.all(jobs);
}

/** Resolves with whether the condition became true in time. */
export async function becomes(holds: () => boolean | Promise<boolean>, secondsMax: number): Promise<boolean> {
  for (const end = performance.now() + secondsMax * 1000; performance.now() < end; await pause(breath))
    if (await holds()) return true;
  return false;
}

export async function waitFor(what: string, holds: () => Promise<boolean>, secondsMax = 180): Promise<void> {
  if (!(await becomes(holds, secondsMax))) throw new Error(`waited ${secondsMax} s for ${what}`);
}

/** Resolves when side-by-side.ts lets this measurement continue. Others may run until then. */
export async function waitForTurn(): Promise<void> {
  process.send?.("waiting");
  await once(process, "message");
}
