/**
 * A real pipe to or from a child process.
 *
 * For the option "pipe", the runtimes create a pair of sockets. Linux cannot open a socket by name,
 * so a script would fail at `cat /dev/stdin` or `echo >/dev/stderr`. No runtime offers pipe(2), but
 * a shell does: it starts a pipeline with `cat` on one side, and this process opens the other side
 * through /proc. `cat` then relays between the pipe and an ordinary socket.
 *
 * The command itself does not pass through that shell, which would change its environment and its
 * exit status. A named pipe would need a writable folder, and blocks `cat /dev/stdin` once its
 * writer has closed it.
 */
import type { ChildProcess } from "node:child_process";
import type { Duplex } from "node:stream";
import type { Clock } from "../../../core/ports/clock.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { isGranted, readOptionalText } from "../system/permissions.ts";
import { hasExited, signalGroup } from "./child.ts";

const childProcess = lazyBuiltin<typeof import("node:child_process")>("node:child_process");
const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

export interface Pipe {
  /** The child's end. The caller closes it when the child has inherited it. */
  readonly descriptor: number;
  /**
   * The shell. Its `stdout` yields an output pipe. Its `stdin` feeds an input pipe; `stdout` is
   * then empty, and ends when all input is in the pipe or the last reader has closed it.
   */
  readonly relay: ChildProcess;
}

/** Whether the child reads the pipe ("input") or writes to it ("output"). */
type Direction = "input" | "output";

const relayStartMax: Millis = 5_000;

/**
 * The trap lets the shell survive the signal of `stopRelay` and reap `cat`. The first process of a
 * container may never reap an orphan.
 */
const prelude = "command -v cat >/dev/null || exit; trap : TERM";
/** Prints its process ID, and keeps its descriptors open until a line comes on descriptor 3. */
const holder = 'read -r pid rest </proc/self/stat; echo "$pid"; read -r opened <&3';
/**
 * The holder has the child's end as descriptor 4. The second half of the pipeline reports the
 * holder's ID on descriptor 3, which proves that the shell could start both halves.
 */
const relayScripts: Readonly<Record<Direction, string>> = {
  input: `${prelude}; cat | { exec 4<&0 >&3; ${holder}; }`,
  output: `${prelude}; { exec 4>&1; ${holder}; } | { read -r pid; echo "$pid" >&3; exec cat; }`,
};

/** Resolves with undefined if the system cannot provide a pipe, for any reason. Never rejects. */
export async function openPipe(clock: Clock, direction: Direction): Promise<Pipe | undefined> {
  // Other systems can open /dev/stdin although it is a socket.
  if (process.platform !== "linux") return undefined;
  if (!isGranted({ name: "run" })) return undefined;
  const canReadProc = readOptionalText("/proc/self/stat") !== undefined;
  if (!canReadProc) return undefined;

  let relay: ChildProcess | undefined;
  try {
    relay = spawnRelay(direction);
    const control = relay.stdio[3] as Duplex;
    const holderId = await readProcessId(clock, relay, control);
    const { O_RDONLY, O_WRONLY } = fs().constants;
    const mode = direction === "input" ? O_RDONLY : O_WRONLY;
    const descriptor = fs().openSync(`/proc/${holderId}/fd/4`, mode);
    // This line lets the holder exit.
    control.write("\n", () => control.destroy());
    return { descriptor, relay };
  } catch {
    if (relay !== undefined) stopRelay(relay);
    return undefined;
  }
}

/** Ends a relay even if a program still holds the pipe. Otherwise it ends when the pipe closes. */
export function stopRelay(relay: ChildProcess): void {
  if (!hasExited(relay)) signalGroup(relay, "SIGTERM");
  // If this process has run out of descriptors, Node creates no streams at all.
  for (const stream of relay.stdio ?? []) stream?.destroy();
}

function spawnRelay(direction: Direction): ChildProcess {
  const relay = childProcess().spawn("/bin/sh", ["-c", relayScripts[direction], "consul-pipe"], {
    env: { PATH: `/usr/bin:/bin:${process.env["PATH"] ?? "/sbin"}` },
    // Ctrl-C at this process's terminal must not break the pipe.
    detached: true,
    stdio: [direction === "input" ? "pipe" : "ignore", "pipe", "ignore", "pipe"],
  });
  relay.on("error", () => {});
  if (relay.pid === undefined) {
    stopRelay(relay);
    throw new Error("the shell did not start");
  }
  return relay;
}

function readProcessId(clock: Clock, relay: ChildProcess, control: Duplex): Promise<number> {
  return new Promise((resolve, reject) => {
    const fail = (): void => {
      timer.cancel();
      reject(new Error("the shell reported no process ID"));
    };
    const timer = clock.after(relayStartMax, fail);
    relay.once("exit", fail);
    control.on("error", fail);
    control.once("data", (line) => {
      timer.cancel();
      resolve(Number(String(line)));
    });
  });
}
