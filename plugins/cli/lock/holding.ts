/**
 * Runs the child of `consul lock`. Unless the child exits by itself, its process group is stopped
 * before another can hold the lock.
 */

import { messageOf } from "../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { HeldLock } from "../../../core/client/lock/lock.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { ProcessExit, ProcessGroupCommand, ProcessRunner, RunningProcessGroup } from "../../../core/ports/process-runner.ts";
import { abortWith, CancelSource } from "../../../core/scheduling/time/cancel-source.ts";

/** The time between SIGTERM and SIGKILL, unless the lock is not exclusive for that long. */
const killGrace: Millis = 5_000;
/** SIGKILL comes this long before another can hold the lock, because timers can be late. */
const killMargin: Millis = 1_000;

export interface Holding {
  readonly clock: Clock;
  readonly processes: ProcessRunner;
  readonly held: HeldLock;
  readonly monitorRetries: number;
  readonly stop: Cancel;
  log(line: string): void;
}

export interface Outcome {
  readonly end: ProcessExit;
  /** Why the lock was lost, if it was. */
  readonly lost: string | undefined;
  /** Whether a request to stop has cut the child short. */
  readonly isInterrupted: boolean;
}

/** Resolves when the child has exited by itself, or else when its whole group has ended. */
export async function runWithLock(
  { clock, processes, held, monitorRetries, stop, log }: Holding,
  command: Omit<ProcessGroupCommand, "grace">,
): Promise<Outcome> {
  const { lease } = held;
  log("Starting handler");
  const child = startGroup(processes, { ...command, grace: killGrace });
  const timeLeft = (): Millis => lease.exclusiveFor() - killMargin;
  child.allow(timeLeft());
  lease.onRenewed(() => child.allow(timeLeft()));

  const lost = new CancelSource();
  const monitoring = new CancelSource();
  const onLost = (why: unknown): void => lost.abort(why);
  abortWith(lease.ended, { abort: () => onLost(lease.ended.reason) });
  // Another process holds the lock already, so the child gets no grace period.
  const onReplaced = (): void => child.signal("SIGKILL");
  void held.monitor({ retriesMax: monitorRetries, onLost, onReplaced }, monitoring);

  const ownEnd = await waitForOwnEnd(child, [lost, stop]);
  const isInterrupted = ownEnd === undefined && !lost.aborted;
  if (ownEnd === undefined) {
    log(isInterrupted ? "Shutdown triggered, killing child" : "Lock lost, killing child");
    log(`Terminating child pid ${child.pid}`);
  }

  // The lease may have run out while this process was suspended.
  lease.verify();
  // A shell that a signal has ended leaves its current step running, which still needs the lock.
  const hasExitedWithLock = ownEnd?.kind === "exited" && !lost.aborted;
  if (hasExitedWithLock) {
    child.release();
  } else {
    const grace = Math.min(killGrace, timeLeft());
    await stopGroup(child, { clock, log }, grace);
  }

  monitoring.abort();
  lease.verify();
  if (!lost.aborted && child.hasLostWatchdog()) onLost("its watchdog process has ended");
  log(ownEnd === undefined ? "Child terminated" : "Child terminated, releasing lock");
  const end = await child.ended;
  return { end, lost: lost.aborted ? messageOf(lost.reason) : undefined, isInterrupted };
}

/** Resolves when the child ends by itself, or with undefined if one of `cancels` aborts first. */
function waitForOwnEnd(child: RunningProcessGroup, cancels: readonly Cancel[]): Promise<ProcessExit | undefined> {
  return new Promise((resolve) => {
    void child.ended.then(resolve);
    for (const cancel of cancels) abortWith(cancel, { abort: () => resolve(undefined) });
  });
}

async function stopGroup(
  child: RunningProcessGroup,
  { clock, log }: Pick<Holding, "clock" | "log">,
  grace: Millis,
): Promise<void> {
  child.signal("SIGTERM");
  const killTimer = clock.after(grace, () => {
    child.signal("SIGKILL");
    log("Child did not exit after grace period, killing");
  });
  await child.emptied;
  killTimer.cancel();
}

/**
 * On a system without process groups, starts an ordinary child. That child has no watchdog, so it
 * keeps running while this process is suspended.
 */
function startGroup(processes: ProcessRunner, command: ProcessGroupCommand): RunningProcessGroup {
  if (processes.startGroup !== undefined) return processes.startGroup(command);
  const child = processes.start({ ...command, output: "inherit" });
  return {
    get pid() {
      return child.pid;
    },
    signal: (name) => child.signal(name),
    ended: child.ended,
    emptied: child.ended.then(() => {}),
    allow: () => {},
    release: () => {},
    hasLostWatchdog: () => false,
  };
}
