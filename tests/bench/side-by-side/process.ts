/** The memory and the CPU time of a process, as Linux reports them. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

/** The positions in /proc/PID/stat, as proc(5) numbers them. */
const statFields = { ppid: 4, utime: 14, stime: 15, cutime: 16, cstime: 17 } as const;
const millisecondsPerTick = 10;

/** Resident memory in KiB: at present, or with "VmHWM" at its peak. */
export function memoryOf(pid: number, field: "VmRSS" | "VmHWM" = "VmRSS"): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

/** In MiB, or 0 if the process has exited. */
export function peakMemoryOf(pid: number): number {
  return unlessExited(() => memoryOf(pid, "VmHWM") / 1024) || 0;
}

export function resetPeakMemory(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
}

/**
 * The CPU time of all threads in milliseconds. The kernel counts it here in nanoseconds, but
 * in /proc/PID/stat only in hundredths of a second.
 */
export function processorOf(pid: number): number {
  return [...processorByThread(pid).values()].reduce((sum, milliseconds) => sum + milliseconds, 0);
}

export function processorByThread(pid: number): ReadonlyMap<string, number> {
  return new Map([...schedulerStatistic(pid, 0)].map(([thread, nanoseconds]) => [thread, nanoseconds / 1e6]));
}

/** The returned function tells how often the remaining threads have been given a core since. */
export function countWakeUps(pid: number): () => number {
  const before = schedulerStatistic(pid, 2);
  return () => [...schedulerStatistic(pid, 2)].reduce((sum, [thread, count]) => sum + count - (before.get(thread) ?? 0), 0);
}

function schedulerStatistic(pid: number, column: number): ReadonlyMap<string, number> {
  const byThread = new Map<string, number>();
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const line = unlessExited(() => readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"));
    if (line !== undefined) byThread.set(thread, Number(line.split(" ")[column]));
  }
  return byThread;
}

/**
 * Like {@link processorOf}, but in steps of 10 ms and including threads that have ended. A long
 * measurement needs this, because a runtime may end its idle threads.
 */
export function lifetimeProcessorOf(pid: number): number {
  const { utime, stime } = statOf(pid);
  return (utime + stime) * millisecondsPerTick;
}

/** Like {@link lifetimeProcessorOf}, for the child processes that have exited. */
export function exitedChildrenProcessorOf(pid: number): number {
  const { cutime, cstime } = statOf(pid);
  return (cutime + cstime) * millisecondsPerTick;
}

/** The IDs of a process, its children, their children, and so on. */
export function withDescendants(pid: number): number[] {
  const all = readdirSync("/proc").map(Number).filter(Number.isInteger);
  const byParent = Map.groupBy(all, (one) => unlessExited(() => statOf(one).ppid));
  const subtree = (parent: number): number[] => [parent, ...(byParent.get(parent) ?? []).flatMap(subtree)];
  return subtree(pid);
}

function statOf(pid: number): Record<keyof typeof statFields, number> {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The second field is the program's name, which may contain spaces.
  const fromThird = stat.slice(stat.lastIndexOf(") ") + 2).split(" ");
  const entries = Object.entries(statFields).map(([name, position]) => [name, Number(fromThird[position - 3])]);
  return Object.fromEntries(entries);
}

/** The files of a process or a thread vanish when it exits. */
function unlessExited<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return undefined;
    throw error;
  }
}
