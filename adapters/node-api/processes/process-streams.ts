/** Starts a command with its standard streams connected: by real pipes if possible. */
import type { IOType } from "node:child_process";
import type { Writable } from "node:stream";
import type { Clock } from "../../../core/ports/clock.ts";
import type { ProcessExit, RunningCommand, StreamingCommand } from "../../../core/ports/process-runner.ts";
import type { Bytes } from "../../../core/types/bytes.ts";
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
      for (const pipe of Object.values(pipes)) if (pipe !== undefined) fs().closeSync(pipe.descriptor);
    }

    const readers = [...readOutputs(command, pipes, tree), ...followInput(pipes.input)];
    if (typeof command.stdin !== "string") feed((pipes.input?.relay ?? tree.child).stdin, command.stdin);
    return { exit: await tree.exited, readers };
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
  for (const pipe of Object.values(pipes)) if (pipe !== undefined) stopRelay(pipe.relay);
  return { exit, readers: [] };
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
  const inputWithoutPipe: IOType = command.stdin === "none" ? "ignore" : command.stdin === "inherit" ? "inherit" : "pipe";
  const stdin = pipes.input?.descriptor ?? inputWithoutPipe;
  const stdout = pipes.output?.descriptor ?? (command.output === "inherit" ? "inherit" : "pipe");
  // One pipe for both outputs keeps their lines in order.
  const stderr = command.errors === undefined ? stdout : (pipes.errors?.descriptor ?? "pipe");

  const invocation = invocationOf(command.argv, command.env);
  const isShellWithTwoSockets = "line" in command.argv && stdout === "pipe" && command.errors === undefined;
  const chosen = isShellWithTwoSockets && process.platform !== "win32" ? withMergedOutputs(invocation) : invocation;
  return spawnTree(programOf(command.argv), chosen, [stdin, stdout, stderr]);
}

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
  return pipe?.relay.stdout ? [new OutputReader(pipe.relay.stdout, pipe.relay, () => {})] : [];
}

function feed(input: Writable | null, content: Bytes): void {
  // Without a descriptor to spare, Node gives a command that it could not start no streams at all.
  if (!input) return;
  // A command may ignore its input. That breaks the pipe, and is no error.
  input.on("error", () => {});
  input.end(content);
}
