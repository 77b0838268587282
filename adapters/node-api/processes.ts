import type { ChildProcess } from "node:child_process";
import type { Readable } from "node:stream";
import type { Clock } from "../../core/ports/clock.ts";
import type {
  ProcessCommand,
  ProcessExit,
  ProcessResult,
  ProcessRunner,
  RunningCommand,
  StreamingCommand,
} from "../../core/ports/process-runner.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import type { Cancel } from "../../core/types/cancel.ts";
import { AgentError } from "../../core/types/errors.ts";
import { isResourceExhaustion, processStartError } from "./go-errors.ts";
import { invocationOf, programOf } from "./invocation.ts";
import { startGroup } from "./process-group.ts";
import { type ProcessTree, spawnTree } from "./process-tree.ts";
import type { ExhaustionRetrier } from "./resource-exhaustion.ts";

/**
 * After a command has ended, its output is looked at in this interval. If nothing has come between
 * two polls, only children that the command left behind can still write, and the output is cut off.
 */
const strayQuietMillis = 1_000;

/** `ProcessRunner` over node:child_process. */
export function createProcesses(clock: Clock, resourceExhaustion: ExhaustionRetrier): ProcessRunner {
  return {
    run: (command, cancel) => runWithRetries(clock, resourceExhaustion, command, cancel),
    start: (command) => start(clock, command),
    ...(process.platform !== "win32" && { startGroup: (command) => startGroup(clock, command) }),
  };
}

/** If the system cannot start another process at the moment, tries again until the timeout. */
async function runWithRetries(
  clock: Clock,
  resourceExhaustion: ExhaustionRetrier,
  command: ProcessCommand,
  cancel: Cancel | undefined,
): Promise<ProcessResult> {
  const attempt = async (): Promise<ProcessResult> => {
    const result = await run(clock, command, cancel);
    if (result.kind === "failed" && isResourceExhaustion(result.error.cause)) throw result.error.cause;
    return result;
  };
  try {
    return await resourceExhaustion.outlast(attempt, command.timeout);
  } catch (error) {
    return { kind: "failed", error: processStartError(programOf(command.argv), error) };
  }
}

function run(clock: Clock, command: ProcessCommand, cancel: Cancel | undefined): Promise<ProcessResult> {
  if (cancel?.aborted === true) return Promise.resolve(cancelled(cancel));
  const file = programOf(command.argv);
  let tree: ProcessTree;
  try {
    tree = spawnTree(invocationOf(command.argv, command.env), [command.stdin === undefined ? "ignore" : "pipe", "pipe", "pipe"]);
  } catch (error) {
    return Promise.resolve({ kind: "failed", error: processStartError(file, error) });
  }
  const { child, signal } = tree;
  return new Promise((resolve) => {
    const output = new OutputTail(command.outputBytesMax);
    const errors = command.errorBytesMax === undefined ? undefined : new OutputTail(command.errorBytesMax);
    let killedFor: "timeout" | "cancel" | undefined;
    const kill = (why: "timeout" | "cancel"): void => {
      killedFor ??= why;
      signal("SIGKILL");
    };
    const timer = clock.after(command.timeout, () => kill("timeout"));
    const onCancel = (): void => kill("cancel");
    cancel?.addEventListener("abort", onCancel);
    const finish = (result: ProcessResult): void => {
      timer.cancel();
      cancel?.removeEventListener("abort", onCancel);
      resolve(result);
    };
    child.stdout?.on("data", (chunk: Bytes) => output.add(chunk));
    child.stderr?.on("data", (chunk: Bytes) => (errors ?? output).add(chunk));
    child.on("error", (error) => finish({ kind: "failed", error: processStartError(file, error) }));
    feed(child, command.stdin);
    cutStrayOutput(
      clock,
      child,
      () => output.bytesTotal,
      () => killedFor !== undefined,
    );
    child.on("close", (_, signal) => {
      const said = { output: output.bytes(), outputBytesTotal: output.bytesTotal };
      if (killedFor === "timeout") finish({ kind: "timeout", ...said });
      else if (killedFor === "cancel") finish(cancelled(cancel));
      else if (signal !== null) finish({ kind: "signalled", signal, ...said });
      else finish({ kind: "exited", code: tree.code(), ...said, ...(errors && { errors: errors.bytes() }) });
    });
  });
}

function start(clock: Clock, { argv, env, stdin, output }: StreamingCommand): RunningCommand {
  const file = programOf(argv);
  const out = output === "inherit" ? "inherit" : "pipe";
  let tree: ProcessTree;
  try {
    let invocation = invocationOf(argv, env);
    // Both outputs of a shell go into one pipe, so that their lines stay in order.
    if ("line" in argv && out === "pipe" && process.platform !== "win32")
      invocation = { ...invocation, argv: ["/bin/sh", "-c", 'exec "$0" "$@" 2>&1', ...invocation.argv] };
    tree = spawnTree(invocation, [stdin === "inherit" ? "inherit" : "ignore", out, out]);
  } catch (error) {
    return {
      pid: undefined,
      signal: () => {},
      ended: Promise.resolve({ kind: "failed", error: processStartError(file, error) }),
    };
  }
  const { child, signal } = tree;
  if (out === "inherit" && process.platform === "win32") child.once("exit", () => signal("SIGKILL"));
  let progress = 0;
  let piecesPending = 0;
  const passing = async (piece: Bytes): Promise<void> => {
    piecesPending++;
    if (output !== "inherit") await output(piece).finally(() => piecesPending--);
    progress++;
  };
  const closed = new Promise<ProcessExit>((resolve) => {
    child.on("error", (error) => resolve({ kind: "failed", error: processStartError(file, error) }));
    // A busy receiver counts as progress, because a runtime need not read ahead meanwhile.
    cutStrayOutput(clock, child, () => (progress += piecesPending));
    child.on("close", (_, signal) =>
      resolve(signal === null ? { kind: "exited", code: tree.code() } : { kind: "signalled", signal }),
    );
  });
  const passed = output === "inherit" ? [] : [child.stdout, child.stderr].map((stream) => passOn(stream, passing));
  const ended = Promise.all([closed, ...passed]).then(([end]) => end);
  return { pid: child.pid, signal, ended };
}

/** Passes the pieces on one after the other. Never rejects. */
async function passOn(stream: Readable | null, output: (piece: Bytes) => Promise<void>): Promise<void> {
  try {
    for await (const chunk of stream ?? []) await output(new Uint8Array(chunk as Uint8Array));
  } catch {
    // The output was cut off. All that was printed before has been passed on, and the exit is
    // reported separately.
  }
}

/**
 * Stops reading after an ended command when only its leftover children could still write. The
 * command's own output is read completely, even if this process was paused or the receiver is
 * slow, because the system is asked for more between two polls. `moved` returns a number that grows
 * with the output. When `isOver` is true, nothing more is waited for, because a child that has left
 * the process group is not killed with it.
 */
function cutStrayOutput(clock: Clock, child: ChildProcess, moved: () => number, isOver = (): boolean => false): void {
  child.on("exit", () => {
    let seen = -1;
    const look = (): void => {
      const now = moved();
      const waiting = [child.stdout, child.stderr].some((stream) => (stream?.readableLength ?? 0) > 0);
      if ((now === seen && !waiting) || isOver()) {
        child.stdout?.destroy();
        child.stderr?.destroy();
        return;
      }
      seen = now;
      stray = clock.after(strayQuietMillis, look);
    };
    let stray = clock.after(strayQuietMillis, look);
    child.once("close", () => stray.cancel());
  });
}

function cancelled(cancel: Cancel | undefined): ProcessResult {
  return { kind: "failed", error: new AgentError("cancelled", { message: "context canceled", cause: cancel?.reason }) };
}

function feed(child: ChildProcess, stdin: Bytes | undefined): void {
  // Without a descriptor to spare, Node gives a command that it could not start no streams at all.
  if (stdin === undefined || !child.stdin) return;
  // A command may ignore its input. That breaks the pipe, and is no error.
  child.stdin.on("error", () => {});
  child.stdin.end(stdin);
}

/** Keeps the last `bytesMax` bytes of a stream, in a ring buffer of fixed size. */
export class OutputTail {
  readonly #ring: Uint8Array;
  /** Position of the next byte. */
  #end = 0;
  /** Number of all bytes that were ever added. */
  bytesTotal = 0;

  constructor(bytesMax: number) {
    this.#ring = new Uint8Array(bytesMax);
  }

  add(chunk: Bytes): void {
    this.bytesTotal += chunk.length;
    const size = this.#ring.length;
    if (size === 0) return;
    const kept = chunk.length > size ? chunk.subarray(chunk.length - size) : chunk;
    const beforeWrap = Math.min(kept.length, size - this.#end);
    this.#ring.set(kept.subarray(0, beforeWrap), this.#end);
    this.#ring.set(kept.subarray(beforeWrap), 0);
    this.#end = (this.#end + kept.length) % size;
  }

  /** The kept bytes, the oldest first. */
  bytes(): Bytes {
    if (this.bytesTotal <= this.#ring.length) return this.#ring.slice(0, this.bytesTotal);
    const tail = new Uint8Array(this.#ring.length);
    tail.set(this.#ring.subarray(this.#end));
    tail.set(this.#ring.subarray(0, this.#end), this.#ring.length - this.#end);
    return tail;
  }
}
