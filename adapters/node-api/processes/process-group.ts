/**
 * A process group that ends in time even if this process is killed or stopped. A watchdog in a
 * session of its own sees to that. It is a shell script, which needs no second copy of the runtime
 * and works the same from a single executable.
 */
import type { ChildProcess } from "node:child_process";
import type { Duplex } from "node:stream";
import { type Clock, pause } from "../../../core/ports/clock.ts";
import type { ProcessExit, ProcessGroupCommand, RunningProcessGroup } from "../../../core/ports/process-runner.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { errnoOf, processStartError } from "../system/go-errors.ts";
import { ifReadable } from "../system/permissions.ts";
import { keepInheritedOutputBlocking } from "./inherited-output.ts";
import { type Invocation, invocationOf } from "./invocation.ts";

const childProcess = lazyBuiltin<typeof import("node:child_process")>("node:child_process");
const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

const shell = "/bin/sh";
/** No event reports the end of a process that is not our child. */
const pollInterval: Millis = 20;
/** A killed process runs no more code, but stays in its group for ever if nobody reaps it. */
const reapingMax: Millis = 1_000;

/**
 * Becomes the command when descriptor 3 says that the watchdog runs, so that the command is never
 * unwatched. Reports there if the command cannot be started. Deno announces that descriptor in a
 * variable, which the command must not get.
 */
const starterScript = `
(read -r go) <&3 || exit 1
refuse() { echo "$1" >&3; exit 1; }
case $1 in
  */*) [ -e "$1" ] || refuse ENOENT; [ -f "$1" ] && [ -x "$1" ] || refuse EACCES ;;
  *) command -v -- "$1" >/dev/null || refuse ENOENT ;;
esac
unset DENO_EXTRA_STDIO_FDS
exec "$@" 3>&-`;

/**
 * Each line of input allows the group $1 some seconds. It is killed when all of them have run out,
 * or $2 seconds after the input has ended. POSIX has no `read` with a time limit, so each line
 * starts a `sleep`, and the second half counts them. `jobs` makes the shell forget finished ones.
 * It is ready only after the first line, which a stopped parent might otherwise never deliver.
 */
const watchdogScript = `
trap '' HUP INT QUIT TERM
read -r seconds || exit
echo ready
{
  while :; do echo 1; { sleep "$seconds"; echo -1; } & jobs >/dev/null; read -r seconds || break; done
  kill -TERM "-$1" && sleep "$2"
  echo end
} | {
  open=0
  while read -r change && [ "$change" != end ] && [ $((open += change)) -gt 0 ]; do :; done
  kill -KILL "-$1"
  kill -KILL 0
}`;

export function startGroup(clock: Clock, { stdin, grace, ...command }: ProcessGroupCommand): RunningProcessGroup {
  let child: ChildProcess | undefined;
  let watchdog: ChildProcess | undefined;
  let killedAt = Infinity;
  /** Whether the group is empty or released. */
  let isOver = false;
  let hasLostWatchdog = false;
  const signal: RunningProcessGroup["signal"] = (name) => {
    if (name === "SIGKILL") killedAt = Math.min(killedAt, clock.monotonic());
    if (!isOver) signalGroup(child, name);
  };
  const onWatchdogLost = (): void => {
    hasLostWatchdog ||= !isOver;
    signal("SIGKILL");
  };
  const ended = new Promise<ProcessExit>((resolve, reject) => {
    const { argv, env } = invocationOf(command.argv, command.env);
    const { spawn } = childProcess();
    const [starterShell, ...starterFlags] = starterShellFor(env);
    keepInheritedOutputBlocking();
    child = spawn(starterShell, [...starterFlags, "-c", starterScript, "sh", ...argv], {
      env,
      detached: true,
      stdio: [stdin === "inherit" ? "inherit" : "ignore", "inherit", "inherit", "pipe"],
    }).on("error", reject);
    if (child.pid === undefined) return;
    const starter = child.stdio[3] as Duplex;
    void endOf(child, starter, argv[0]).then(resolve);
    watchdog = spawn(shell, ["-c", watchdogScript, "watchdog", String(child.pid), seconds(grace)], {
      env: { PATH: `/usr/bin:/bin:${process.env["PATH"] ?? "/sbin"}` },
      detached: true,
      stdio: ["pipe", "pipe", "ignore"],
    }).on("error", reject);
    watchdog.on("exit", onWatchdogLost);
    watchdog.stdin?.on("error", onWatchdogLost);
    watchdog.stdout?.once("data", () => starter.write("\n"));
  }).catch((error: unknown): ProcessExit => {
    signal("SIGKILL");
    return { kind: "failed", error: processStartError(shell, error) };
  });
  const release = (): void => {
    if (!isOver) signalGroup(watchdog, "SIGKILL");
    isOver = true;
  };
  const emptied = ended.then(async () => {
    while (!isOver) {
      const found = signalGroup(child, 0);
      // Processes of another user cannot be killed, so they are waited for like the command itself.
      const isUnreaped = found === "sent" && clock.monotonic() - killedAt > reapingMax;
      if (found === "empty" || isUnreaped) release();
      else await pause(clock, pollInterval);
    }
  });
  const allow = (time: Millis): void => {
    if (time <= 0) signal("SIGKILL");
    else if (!isOver) watchdog?.stdin?.write(`${seconds(time)}\n`);
  };
  return { pid: child?.pid, signal, allow, release, ended, emptied, hasLostWatchdog: () => hasLostWatchdog };
}

/**
 * Debian's sh drops variables with names such as `a.b`, and bash's exported functions. bash passes
 * them on, and with -p it runs no code that the environment names.
 */
function starterShellFor(env: Invocation["env"]): readonly [string, ...string[]] {
  const hasUnusualName = Object.keys(env).some((name) => !/^[a-z_]\w*$/i.test(name));
  return hasUnusualName && ifReadable("/bin/bash", fs().existsSync) ? ["/bin/bash", "-p"] : [shell];
}

async function endOf(child: ChildProcess, starter: Duplex, file: string): Promise<ProcessExit> {
  const startFailure = new Promise<string>((resolve) => {
    starter.on("data", (line) => resolve(String(line).trim()));
    for (const event of ["end", "close", "error"]) starter.on(event, () => resolve(""));
  });
  const end = await new Promise<ProcessExit>((resolve) =>
    child.on("exit", (code, signal) =>
      resolve(signal === null ? { kind: "exited", code: code ?? -1 } : { kind: "signalled", signal }),
    ),
  );
  const code = end.kind === "exited" ? await startFailure : "";
  starter.destroy();
  return code === "" ? end : { kind: "failed", error: processStartError(file, Object.assign(new Error(code), { code })) };
}

/** Avoids child.kill, after which Deno reports every end as caused by that signal. */
export function signalGroup(leader: ChildProcess | undefined, signal: string | 0): "sent" | "denied" | "empty" {
  if (leader?.pid === undefined) return "empty";
  try {
    process.kill(-leader.pid, signal);
    return "sent";
  } catch (error) {
    return errnoOf(error) === "EPERM" ? "denied" : "empty";
  }
}

function seconds(time: Millis): string {
  return String(Math.floor(time) / 1000);
}
