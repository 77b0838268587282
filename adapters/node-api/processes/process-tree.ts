/** Starts a program so that it can be ended together with all that it starts. */
import type { ChildProcess, IOType } from "node:child_process";
import type { ProcessExit, RunningCommand } from "../../../core/ports/process-runner.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { openLibrary } from "../system/c-library.ts";
import { processStartError } from "../system/go-errors.ts";
import { isGranted } from "../system/permissions.ts";
import { outputOf, windowsProgram } from "../system/system-program.ts";
import { keepInheritedOutputBlocking } from "./inherited-output.ts";
import type { Invocation } from "./invocation.ts";
import { signalGroup } from "./process-group.ts";

const childProcess = lazyBuiltin<typeof import("node:child_process")>("node:child_process");

export interface ProcessTree {
  readonly child: ChildProcess;
  /** Resolves when the child itself has ended, or could not be started. */
  readonly exited: Promise<ProcessExit>;
  readonly signal: RunningCommand["signal"];
  /** Lets the programs that the child has left behind run on. `signal` does nothing afterwards. */
  release(): void;
}

/** The ERRORLEVEL of cmd after a command that it did not find. */
const notFoundByCmd = 9009;

/**
 * On Unix, a child that inherits our output stays in our process group, because it would otherwise
 * lose the terminal. Signals then reach only the child itself. `program` is its name in errors.
 */
export function spawnTree(program: string, { argv, isMissing, ...options }: Invocation, stdio: (IOType | number)[]): ProcessTree {
  const [file, ...args] = argv;
  const isWindows = process.platform === "win32";
  const sharesTerminal = stdio[1] === "inherit";
  if (sharesTerminal) keepInheritedOutputBlocking();
  // The library is opened first, because the job misses what the child starts before it joins.
  const kernel = isWindows ? openKernel() : undefined;
  // On Windows, `detached` means no console, without which PowerShell exits with 0 at once. A
  // hidden console keeps our Ctrl-C from the child, as a process group does.
  const child = childProcess().spawn(file, args, {
    ...options,
    stdio,
    detached: !isWindows && !sharesTerminal,
    windowsHide: !stdio.includes("inherit"),
  });
  const job = kernel !== undefined && child.pid !== undefined ? assignToJob(kernel, child) : undefined;
  let isReleased = child.pid === undefined;

  const exitCode = (code: number | null): number => {
    if (isMissing && code === 1) return notFoundByCmd;
    return job?.exitCode() || (code ?? -1);
  };
  const exited = new Promise<ProcessExit>((resolve) => {
    child.on("error", (error) => resolve({ kind: "failed", error: processStartError(program, error) }));
    child.on("exit", (code, signal) =>
      resolve(signal === null ? { kind: "exited", code: exitCode(code) } : { kind: "signalled", signal }),
    );
  });

  return {
    child,
    exited,
    signal(name) {
      if (isReleased) return;
      if (job?.kill !== undefined) job.kill();
      else if (isWindows) taskkill(child);
      else if (sharesTerminal) signalChild(child, name);
      else signalGroup(child, name);
    },
    release() {
      if (!isReleased) job?.close();
      isReleased = true;
    },
  };
}

/** Avoids child.kill, after which Deno reports every end as caused by that signal. */
function signalChild(child: ChildProcess, signal: string): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(child.pid, signal);
  } catch {
    // It has just ended, or now runs as another user.
  }
}

/** Without a job object, only descendants whose parents still run can be found. */
function taskkill(child: ChildProcess): void {
  if (child.exitCode !== null || child.signalCode !== null) return;
  void outputOf(windowsProgram("taskkill"), ["/F", "/T", "/PID", String(child.pid)]).then(() => child.kill());
}

const signatures = {
  CreateJobObjectW: { parameters: ["usize", "usize"], result: "usize" },
  OpenProcess: { parameters: ["u32", "i32", "u32"], result: "usize" },
  AssignProcessToJobObject: { parameters: ["usize", "usize"], result: "i32" },
  SetInformationJobObject: { parameters: ["usize", "i32", "buffer", "u32"], result: "i32" },
  TerminateJobObject: { parameters: ["usize", "u32"], result: "i32" },
  GetExitCodeProcess: { parameters: ["usize", "buffer"], result: "i32" },
  CloseHandle: { parameters: ["usize"], result: "i32" },
} as const;
type Kernel = Record<keyof typeof signatures, (...args: unknown[]) => number | bigint>;
let opened: { readonly kernel?: Kernel } | undefined;

function openKernel(): Kernel | undefined {
  try {
    opened ??= isGranted({ name: "ffi" }) ? { kernel: openLibrary<Kernel>("kernel32.dll", signatures) } : {};
  } catch {
    opened = {}; // Node without koffi
  }
  return opened.kernel;
}

const querySetQuotaAndTerminate = 0x1101;
const killOnJobClose = 0x2000;
/** JOBOBJECT_EXTENDED_LIMIT_INFORMATION, in words of 32 bits. */
const limits = { class: 9, words: 36, flagsAt: 4 };

/** Windows kills the job if this process dies. */
function assignToJob(kernel: Kernel, child: ChildProcess) {
  const job = kernel.CreateJobObjectW(0, 0);
  const handle = kernel.OpenProcess(querySetQuotaAndTerminate, 0, child.pid);
  const isAssigned = kernel.AssignProcessToJobObject(job, handle) !== 0;
  const setFlags = (flags: number): unknown =>
    kernel.SetInformationJobObject(
      job,
      limits.class,
      new Uint32Array(limits.words).with(limits.flagsAt, flags),
      limits.words * 4,
    );
  setFlags(killOnJobClose);

  return {
    kill: isAssigned ? () => kernel.TerminateJobObject(job, 1) : undefined,
    /** Bun reports only the lowest 8 bits, so a check that exits with 256 would pass. */
    exitCode(): number | undefined {
      const code = new Uint32Array(1);
      kernel.GetExitCodeProcess(handle, code);
      return code[0];
    },
    close(): void {
      // A command that has ended by itself may leave programs running, as on Unix.
      setFlags(0);
      for (const each of [job, handle]) kernel.CloseHandle(each);
    },
  };
}
