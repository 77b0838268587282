// Runs one job with a temporary folder of its own and, on Unix, in a process group of its own.
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isWindows } from "../setup/process.mjs";
import { watchProgress } from "./timeout.ts";

/** A job gets this long to clean up after SIGTERM. */
const graceMillis = 5000;

export interface Command {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The job is killed if one of its tests takes longer. */
  readonly timeoutSeconds: number;
}

export interface Ended {
  /** Null if the job could not start, or was killed. */
  readonly status: number | null;
  readonly output: string;
  readonly seconds: number;
  /** A message that names the test which took too long. */
  readonly timeout: string | undefined;
}

/** The functions that stop the running jobs. */
const running = new Set<() => void>();

/** Returns the number of jobs that were running. */
export function stopAllJobs(): number {
  for (const stop of running) stop();
  return running.size;
}

/** Kills the processes that the job leaves. `onOutput` gets each piece of stdout and stderr. */
export function runJob(
  { command, env, timeoutSeconds }: Command,
  onOutput?: (piece: Uint8Array | string) => void,
): Promise<Ended> {
  // The name is short, because the path of a Unix socket has at most 104 bytes on macOS.
  const folder = mkdtempSync(join(tmpdir(), "pc-"));
  // Some tests act as other users.
  chmodSync(folder, 0o755);
  // The log is outside the job's temporary folder, because a test may empty that folder.
  const progressLog = `${folder}.log`;
  const started = performance.now();
  const child = spawn(command[0] as string, command.slice(1), {
    env: { ...env, TEST_PROGRESS_LOG: progressLog, ...(isWindows ? { TEMP: folder, TMP: folder } : { TMPDIR: folder }) },
    stdio: ["ignore", "pipe", "pipe"],
    // On Windows, this would take the console away.
    detached: !isWindows,
  });
  const pieces: Buffer[] = [];
  const take = (piece: Uint8Array | string) => {
    pieces.push(Buffer.from(piece));
    onOutput?.(piece);
  };
  let grace: NodeJS.Timeout | undefined;
  const stop = () => {
    signalTree(child, "SIGTERM");
    grace ??= setTimeout(() => signalTree(child, "SIGKILL"), graceMillis);
  };
  let timeout: string | undefined;
  const stopWatching = watchProgress(progressLog, timeoutSeconds, (message) => {
    timeout = message;
    take(`\nThe job was stopped, because ${message}.\n`);
    stop();
  });
  running.add(stop);

  return new Promise((resolve) => {
    const finish = (status: number | null) => {
      running.delete(stop);
      stopWatching();
      clearTimeout(grace);
      for (const stream of [child.stdout, child.stderr]) stream?.destroy();
      try {
        rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
      } catch (error) {
        // Windows removes no folder that a process still uses.
        take(`${folder} is left behind: ${error}\n`);
      }
      const seconds = (performance.now() - started) / 1000;
      resolve({ status: timeout === undefined ? status : null, output: Buffer.concat(pieces).toString(), seconds, timeout });
    };
    for (const stream of [child.stdout, child.stderr]) stream?.on("data", take);
    child.once("error", (error) => {
      take(error.message);
      finish(null);
    });
    child.once("exit", (status) => {
      signalTree(child, "SIGKILL");
      // A process that has left the group may hold the output open forever.
      clearTimeout(grace);
      grace = setTimeout(() => finish(status), graceMillis);
    });
    child.once("close", finish);
  });
}

/** Signals a job and all that it has started. On Windows, each signal kills. */
function signalTree({ pid, exitCode, signalCode }: ChildProcess, signal: NodeJS.Signals): void {
  if (pid === undefined) return;
  if (isWindows) {
    // The ID of an ended process may be another's by now. Its children have ended with it.
    if (exitCode === null && signalCode === null) spawnSync("taskkill", ["/pid", String(pid), "/t", "/f"], { stdio: "ignore" });
    return;
  }
  try {
    process.kill(-pid, signal);
  } catch {
    // The whole group has ended.
  }
}
