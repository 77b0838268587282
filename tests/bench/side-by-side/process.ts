/** The memory and the CPU time of a process, as Linux reports them. */
import { readdirSync, readFileSync } from "node:fs";

/** Resident memory in KiB. */
export function memoryOf(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

/**
 * The CPU time of all threads in milliseconds. The kernel counts it here in nanoseconds, but
 * in /proc/PID/stat only in hundredths of a second.
 */
export function processorOf(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`))
    nanoseconds += Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]);
  return nanoseconds / 1e6;
}
