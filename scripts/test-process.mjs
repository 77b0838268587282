// Runs a test runner as a process that cannot hang. Deno's runner has no time limit, and no runner
// can end a test that blocks its thread.
import { spawn } from "node:child_process";

/** How many of the last characters the report of a hang repeats. */
const tailLength = 1500;

/**
 * Runs a command, and resolves with its exit status and its whole output. A command that prints
 * nothing for `silenceMax` milliseconds is killed, and gets the status null. That includes one that
 * has ended, but has left behind a process that holds its output open. The output then ends with a
 * failure in TAP, which repeats the last lines: the test that hangs is the one after them.
 */
export function finished([command, ...args], env, silenceMax) {
  return new Promise((resolve) => {
    const child = spawn(command, args, { env: { ...process.env, NO_COLOR: "1", ...env }, stdio: ["ignore", "pipe", "pipe"] });
    const printed = { stdout: [], stderr: [] };
    let tail = "";
    const all = () => ["stdout", "stderr"].map((name) => Buffer.concat(printed[name]).toString()).join("\n");
    const end = (status, ...notes) => {
      clearTimeout(silence);
      resolve({ status, output: [all(), ...notes].join("\n") });
    };
    const silence = setTimeout(() => {
      const state = child.exitCode === null ? "hangs" : "has ended, but a process of its tests lives on";
      const last = tail.trimEnd().split("\n");
      end(
        null,
        `not ok 0 - the runner ${state}: no output for ${silenceMax / 1000} s after`,
        ...last.map((line) => `  | ${line}`),
      );
      child.kill("SIGKILL");
      for (const name of ["stdout", "stderr"]) child[name].destroy();
    }, silenceMax);
    for (const name of ["stdout", "stderr"])
      child[name].on("data", (chunk) => {
        printed[name].push(chunk);
        tail = `${tail}${chunk}`.slice(-tailLength);
        silence.refresh();
      });
    child.once("error", (error) => end(null, error.message));
    child.once("close", (status) => end(status));
  });
}
