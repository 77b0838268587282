/** Starts a command with its standard streams connected: by real pipes if possible. */
import type { IOType } from "node:child_process";
import type { Writable } from "node:stream";
import type { Clock } from "../../../core/ports/clock.ts";
import type { ProcessExit, RunningCommand, StreamingCommand } from "../../../core/ports/process-runner.ts";
import type { Bytes } from "../../../core/values/bytes.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { processStartError } from "../system/go-errors.ts";
import { type Invocation, invocationOf, programOf } from "./invocation.ts";
import { openPipe, type Pipe, stopRelay } from "./pipe.ts";
import { OutputReader, type Receiver } from "./process-output.ts";
import { type ProcessTree, spawnTree } from "./process-tree.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

interface Command extends Omit<StreamingCommand, "output"> {
  readonly output: "inherit" | Receiver;
  /** Receives standard error, which otherwise is part of `output`. */
  readonly errors?: Receiver | undefined;
}

interface SpawnedCommand extends Pick<ProcessTree, "signal" | "release"> {
  pid(): number | undefined;
  /** Resolves when the command itself has ended. Its output may go on. Never rejects. */
  readonly exited: Promise<Exit>;
}

interface Exit {
  readonly exit: ProcessExit;
  readonly readers: readonly OutputReader[];
}

/** A stream that has no pipe is inherited, empty, or one of the runtime's own sockets. */
type Pipes = Readonly<Record<"input" | "output" | "errors", Pipe | undefined>>;

/** A signal that comes while the pipes are being opened keeps the command from starting. */
export function spawnCommand(clock: Clock, command: Command): SpawnedCommand {
  let tree: ProcessTree | undefined;
  let earlySignal: Parameters<RunningCommand["signal"]>[0] | undefined;

  const spawnAndWait = async (): Promise<Exit> => {
    const pipes = await openPipes(clock, command);
    try {
      if (earlySignal !== undefined) return notStarted(pipes, { kind: "signalled", signal: earlySignal });
      tree = spawnWith(command, pipes);
    } catch (error) {
      return notStarted(pipes, { kind: "failed", error: processStartError(programOf(command.argv), error) });
    } finally {
      // The child has inherited these descriptors, or will never start.
      for (const pipe of openedPipes(pipes)) fs().closeSync(pipe.descriptor);
    }

    const readers = [...readOutputs(command, pipes, tree), ...followInput(pipes.input)];
    if (typeof command.stdin !== "string") {
      const inputReader = pipes.input?.relay ?? tree.child;
      feed(inputReader.stdin, command.stdin);
    }
    const exit = await tree.exited;
    return { exit, readers };
  };

  return {
    pid: () => tree?.child.pid,
    signal(name) {
      if (tree === undefined) earlySignal ??= name;
      else tree.signal(name);
    },
    release: () => tree?.release(),
    exited: spawnAndWait(),
  };
}

function notStarted(pipes: Pipes, exit: ProcessExit): Exit {
  for (const pipe of openedPipes(pipes)) stopRelay(pipe.relay);
  return { exit, readers: [] };
}

function openedPipes(pipes: Pipes): Pipe[] {
  return Object.values(pipes).filter((pipe) => pipe !== undefined);
}

async function openPipes(clock: Clock, command: Command): Promise<Pipes> {
  const [input, output, errors] = await Promise.all([
    typeof command.stdin === "string" ? undefined : openPipe(clock, "input"),
    command.output === "inherit" ? undefined : openPipe(clock, "output"),
    command.errors === undefined ? undefined : openPipe(clock, "output"),
  ]);
  return { input, output, errors };
}

function spawnWith(command: Command, pipes: Pipes): ProcessTree {
  const stdin = pipes.input?.descriptor ?? inputWithoutPipe(command.stdin);
  const outputWithoutPipe = command.output === "inherit" ? "inherit" : "pipe";
  const stdout = pipes.output?.descriptor ?? outputWithoutPipe;
  // One pipe for both outputs keeps their lines in order.
  const stderr = command.errors === undefined ? stdout : (pipes.errors?.descriptor ?? "pipe");

  const invocation = invocationOf(command.argv, command.env);
  const isShellWithTwoSockets = "line" in command.argv && stdout === "pipe" && command.errors === undefined;
  const mergesOutputs = isShellWithTwoSockets && process.platform !== "win32";
  const chosen = mergesOutputs ? withMergedOutputs(invocation) : invocation;
  return spawnTree(programOf(command.argv), chosen, [stdin, stdout, stderr]);
}

function inputWithoutPipe(stdin: Command["stdin"]): IOType {
  if (stdin === "none") return "ignore";
  if (stdin === "inherit") return "inherit";
  return "pipe";
}

/** Without a real pipe, each output gets its own socket, and the order of their lines is lost. */
function withMergedOutputs(invocation: Invocation): Invocation {
  return { ...invocation, argv: ["/bin/sh", "-c", 'exec "$0" "$@" 2>&1', ...invocation.argv] };
}

function readOutputs({ output, errors }: Command, pipes: Pipes, { child }: ProcessTree): OutputReader[] {
  if (output === "inherit") return [];
  const sources = [
    { pipe: pipes.output, socket: child.stdout, receive: output },
    { pipe: pipes.errors, socket: child.stderr, receive: errors ?? output },
  ];
  return sources.flatMap(({ pipe, socket, receive }) => {
    const stream = pipe?.relay.stdout ?? socket;
    return stream ? [new OutputReader(stream, pipe?.relay, receive)] : [];
  });
}

/**
 * A program that the command leaves behind may still read the input. Its relay is therefore waited
 * for, kept and closed like that of an output.
 */
function followInput(pipe: Pipe | undefined): OutputReader[] {
  if (!pipe?.relay.stdout) return [];
  return [new OutputReader(pipe.relay.stdout, pipe.relay, () => {})];
}

function feed(input: Writable | null, content: Bytes): void {
  // If this process has run out of descriptors, the command has not started and has no streams.
  if (!input) return;
  // A command may ignore its input. That breaks the pipe, and is no error.
  input.on("error", () => {});
  input.end(content);
}
