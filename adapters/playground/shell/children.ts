/** Lets `consul lock` and `consul watch` run the shell's programs as their handlers. */
import type { ProcessRunner } from "../../../core/ports/process-runner.ts";
import { abortWith } from "../../../core/time/cancel-source.ts";
import { emptyBytes } from "../../../core/types/bytes.ts";
import { Pipe } from "./pipe.ts";
import type { Process, Program } from "./program.ts";

let lastPid = 1;

/** `execute` takes a program's name and its arguments. Started children write to the terminal. */
export function childrenOf(parent: Process, execute: Program): ProcessRunner {
  return {
    async run({ argv, env, stdin = emptyBytes, timeout, outputBytesMax }, cancel) {
      const stop = new AbortController();
      const unlink = abortWith(cancel, stop);
      const timer = parent.machine.clock.after(timeout, () => stop.abort());
      const pipe = new Pipe();
      const streams = { stdin, stdout: pipe.write, stderr: pipe.write };
      const code = await execute(argv, { ...parent, ...streams, env: { ...parent.env, ...env }, interrupt: stop.signal });
      const wasStopped = stop.signal.aborted;
      timer.cancel();
      unlink();
      const all = pipe.read();
      const written = { output: all.subarray(-outputBytesMax), outputBytesTotal: all.length };
      return wasStopped ? { kind: "timeout", ...written } : { kind: "exited", code, ...written };
    },
    start({ argv, env, stdin }) {
      const stop = new AbortController();
      const exit = execute(argv, {
        ...parent,
        env: { ...parent.env, ...env },
        stdin: stdin === "inherit" ? parent.stdin : emptyBytes,
        interrupt: stop.signal,
      });
      return { pid: ++lastPid, signal: () => stop.abort(), ended: exit.then((code) => ({ kind: "exited", code })) };
    },
  };
}
