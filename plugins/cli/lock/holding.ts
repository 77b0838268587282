/** Runs the child of `consul lock`, and ends its process group before another can hold the lock. */
import type { Clock } from "../../../core/ports/clock.ts";
import type { ProcessExit, ProcessGroupCommand, ProcessRunner, RunningProcessGroup } from "../../../core/ports/process-runner.ts";
import { abortWith, CancelSource } from "../../../core/time/cancel-source.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { type Lockable, monitor } from "./acquisition.ts";
import type { LockSession } from "./session.ts";

/** The time between SIGTERM and SIGKILL, unless the lock is not exclusive for that long. */
const killGrace: Millis = 5_000;
/** SIGKILL comes this long before another can hold the lock, because timers can be late. */
const killMargin: Millis = 1_000;

export interface HeldLock {
  readonly clock: Clock;
  readonly processes: ProcessRunner;
  readonly session: LockSession;
  readonly lockable: Lockable;
  readonly monitorRetries: number;
  readonly stop: Cancel;
  log(line: string): void;
}

/** Resolves when the whole group has ended. `lost` says why the lock was lost, if it was. */
export async function runWithLock(
  { clock, processes, session, lockable, monitorRetries, stop, log }: HeldLock,
  command: Omit<ProcessGroupCommand, "grace">,
): Promise<{ readonly end: ProcessExit; readonly lost: string | undefined }> {
  log("Starting handler");
  const child = startGroup(processes, { ...command, grace: killGrace });
  const timeLeft = (): Millis => session.exclusiveFor() - killMargin;
  child.allow(timeLeft());
  session.onRenewed(() => child.allow(timeLeft()));

  const lost = new CancelSource();
  const over = new CancelSource();
  const onLost = (why: unknown): void => lost.abort(why);
  abortWith(session.ended, { abort: () => onLost(session.ended.reason) });
  void monitor(lockable, { clock, retriesMax: monitorRetries, onLost, onReplaced: () => child.signal("SIGKILL") }, over);
  const hasEnded = await new Promise<boolean>((resolve) => {
    void child.ended.then(() => resolve(true));
    for (const cancel of [lost, stop]) abortWith(cancel, { abort: () => resolve(false) });
  });

  // A child that has ended may have left processes in the background.
  child.signal("SIGTERM");
  const killTimer = clock.after(Math.min(killGrace, timeLeft()), () => {
    child.signal("SIGKILL");
    log("Child did not exit after grace period, killing");
  });
  if (!hasEnded) {
    log(lost.aborted ? "Lock lost, killing child" : "Shutdown triggered, killing child");
    log(`Terminating child pid ${child.pid}`);
  }
  await child.emptied;
  killTimer.cancel();
  over.abort();
  session.verify();
  if (!lost.aborted && child.hasLostWatchdog()) onLost("its watchdog process has ended");
  log(hasEnded ? "Child terminated, releasing lock" : "Child terminated");
  return { end: await child.ended, lost: lost.aborted ? String(lost.reason) : undefined };
}

/** Without a watchdog, the child goes on while this process is suspended. */
function startGroup(processes: ProcessRunner, command: ProcessGroupCommand): RunningProcessGroup {
  if (processes.startGroup !== undefined) return processes.startGroup(command);
  const child = processes.start({ ...command, output: "inherit" });
  return { ...child, allow: () => {}, hasLostWatchdog: () => false, emptied: child.ended.then(() => {}) };
}
