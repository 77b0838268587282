/** The memory and the CPU time of a process, as Linux reports them. */
import { readdirSync, readFileSync } from "node:fs";

/** Resident memory in KiB: at present, or with "VmHWM" at its peak. */
export function memoryOf(pid: number, field: "VmRSS" | "VmHWM" = "VmRSS"): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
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

/**
 * Like {@link processorOf}, but in steps of 10 ms and including threads that have ended. A long
 * measurement needs this, because a runtime may end its idle threads.
 */
export function lifetimeProcessorOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const [user, system] = stat
    .slice(stat.lastIndexOf(") ") + 2)
    .split(" ")
    .slice(11);
  return (Number(user) + Number(system)) * 10;
}
