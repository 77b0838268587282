import { type Bytes, concat, text, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { OwnProcess } from "../../../../core/ports/own-process.ts";
import type { Stdio } from "../../../../core/ports/stdio.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { errnoOf, goErrorText } from "../system/go-errors.ts";
import { BackgroundOutput } from "./background-output.ts";
import { type OutputDescriptor, type OutputSinkOptions, openOutputSink } from "./output-sink.ts";
import { closeTerminalsAtExit } from "./terminal.mjs";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");
const tty = lazyBuiltin<typeof import("node:tty")>("node:tty");

/** `exit` is here because it depends on what became of the output. */
export function createStdio(clock: Clock, options: OutputSinkOptions): Stdio & Pick<OwnProcess, "exit"> {
  let background: Record<OutputDescriptor, BackgroundOutput> | undefined;
  let outputError: Error | undefined; // why output of this process was lost
  const write = (descriptor: OutputDescriptor, written: string | Bytes): void => {
    if (background === undefined)
      outputError ??= writeAll(clock, descriptor, typeof written === "string" ? utf8(written) : written);
    else background[descriptor].write(typeof written === "string" ? written : text(written));
  };
  return {
    stdout: (written) => write(1, written),
    stderr: (written) => write(2, written),
    isStderrTerminal: () => process.env["TERM"] !== "dumb" && tty().isatty(2),
    outputInBackground(missing) {
      if (background !== undefined) return;
      const open = (descriptor: OutputDescriptor): BackgroundOutput =>
        new BackgroundOutput(clock, openOutputSink(descriptor, options), missing);
      const outputs = { 1: open(1), 2: open(2) };
      background = outputs;
      process.once("exit", () => {
        for (const output of Object.values(outputs)) output.flushNow();
      });
    },
    async outputWritten() {
      await Promise.all(Object.values(background ?? {}).map((output) => output.written()));
    },
    stdin,
    exit(code) {
      const stuck = background !== undefined && (background[1].isStuck || background[2].isStuck);
      if (stuck && options.exitWaitsForThreads === true) process.kill(process.pid, "SIGKILL");
      closeTerminalsAtExit();
      return process.exit(code === 0 && outputError !== undefined ? codeOfLostOutput(clock, outputError) : code);
    },
  };
}

/**
 * Writes synchronously. So on every runtime, and for every kind of output, nothing is lost at
 * `exit` and the lines of a process stay in order. Returns why the rest could not be written.
 */
function writeAll(clock: Clock, descriptor: 1 | 2, content: Bytes): Error | undefined {
  let at = 0;
  while (at < content.length) {
    try {
      at += fs().writeSync(descriptor, content, at);
    } catch (error) {
      // EAGAIN: the output is a full pipe in non-blocking mode, so wait for its reader.
      if (errnoOf(error) !== "EAGAIN") return error as Error;
      pause(clock);
    }
  }
  return undefined;
}

/** The exit code that shells report for a program killed by SIGPIPE. */
const brokenPipeCode = 141;

/**
 * A closed pipe needs no message, because its reader knows what it has read. A full disk must be
 * reported.
 */
function codeOfLostOutput(clock: Clock, outputError: Error): number {
  if (errnoOf(outputError) === "EPIPE") return brokenPipeCode;
  writeAll(clock, 2, utf8(`consul: the output is incomplete: ${goErrorText(outputError)}\n`));
  return 1;
}

function stdin(bytesMax: number): Promise<Bytes> {
  return new Promise((resolve, reject) => {
    const parts: Bytes[] = [];
    let length = 0;
    const input = process.stdin;
    input.on("data", (chunk: Bytes) => {
      length += chunk.length;
      parts.push(chunk);
      if (length <= bytesMax) return;
      input.destroy();
      reject(new AgentError("too-large", { message: `Cannot read standard input: more than ${bytesMax} bytes` }));
    });
    input.on("end", () => resolve(concat(parts)));
    input.on("error", (error) =>
      reject(new AgentError("storage-failed", { message: `read /dev/stdin: ${goErrorText(error)}`, cause: error })),
    );
  });
}

function pause(clock: Clock): void {
  const until = clock.monotonic() + outputRetryMillis;
  if (typeof Atomics.wait === "function") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, outputRetryMillis);
  while (clock.monotonic() < until);
}

/** How long to wait before the next attempt to write to a full pipe. */
const outputRetryMillis = 1;
