/** Starts a program so that it can be ended together with all that it starts. */
import type { ChildProcess, IOType } from "node:child_process";
import type { RunningCommand } from "../../core/ports/process-runner.ts";
import { lazyBuiltin } from "./builtin.ts";
import { openLibrary } from "./c-library.ts";
import type { Invocation } from "./invocation.ts";
import { isGranted } from "./permissions.ts";
import { signalGroup } from "./process-group.ts";
import { outputOf, windowsProgram } from "./system-program.ts";

const childProcess = lazyBuiltin<typeof import("node:child_process")>("node:child_process");

export interface ProcessTree {
  readonly child: ChildProcess;
  /** Does nothing after the child's event "close". */
  readonly signal: RunningCommand["signal"];
  /** The exit code, once the child has ended without a signal. */
  code(): number;
}

/** The ERRORLEVEL of cmd after a command that it did not find. */
const notFoundByCmd = 9009;

export function spawnTree({ argv: [file, ...args], isMissing, ...options }: Invocation, stdio: IOType[]): ProcessTree {
  const isWindows = process.platform === "win32";
  // The library is opened first, because the job misses what the child starts before it joins.
  const kernel = isWindows ? openKernel() : undefined;
  // On Windows, `detached` means no console, without which PowerShell exits with 0 at once. A
  // hidden console keeps our Ctrl-C from the child, as a process group does.
  const child = childProcess().spawn(file, args, {
    ...options,
    stdio,
    detached: !isWindows,
    windowsHide: !stdio.includes("inherit"),
  });
  let isOver = child.pid === undefined;
  child.once("close", () => (isOver = true));
  const job = kernel && !isOver ? assignToJob(kernel, child) : undefined;
  const send: ProcessTree["signal"] = isWindows ? (job?.kill ?? (() => taskkill(child))) : (name) => signalGroup(child, name);
  const code = (): number => (isMissing && child.exitCode === 1 ? notFoundByCmd : job?.code[0] || (child.exitCode ?? -1));
  return { child, code, signal: (name) => void (isOver || send(name)) };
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
  const code = new Uint32Array(1);
  const setFlags = (flags: number): unknown =>
    kernel.SetInformationJobObject(
      job,
      limits.class,
      new Uint32Array(limits.words).with(limits.flagsAt, flags),
      limits.words * 4,
    );
  setFlags(killOnJobClose);
  child.once("close", () => {
    // A command that has ended by itself may leave programs running, as on Unix.
    setFlags(0);
    // Bun reports only the lowest 8 bits, so a check that exits with 256 would pass.
    kernel.GetExitCodeProcess(handle, code);
    for (const each of [job, handle]) kernel.CloseHandle(each);
  });
  return { code, kill: isAssigned ? () => kernel.TerminateJobObject(job, 1) : undefined };
}
