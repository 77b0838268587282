/**
 * Helpers for commands that run other programs: the command line, and the text for how a program
 * ended.
 */
import type { ProcessExit } from "../../core/ports/process-runner.ts";
import { unreachable } from "../../core/types/errors.ts";
import type { CliContext } from "./context.ts";

/**
 * Returns the words as a command line of their own, or as one line for a shell ($SHELL, or
 * /bin/sh).
 */
export function childArgv(
  { host }: CliContext,
  shell: boolean,
  words: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  return shell ? [host.env["SHELL"] || "/bin/sh", "-c", words.join(" ")] : words;
}

/** Describes a failure in the words of Go's os/exec. Returns undefined if the program succeeded. */
export function exitErrorOf(end: ProcessExit): string | undefined {
  switch (end.kind) {
    case "exited":
      return end.code === 0 ? undefined : `exit status ${end.code}`;
    case "signalled":
      return `signal: ${signalWords[end.signal] ?? end.signal}`;
    case "failed":
      return end.error.message;
    default:
      return unreachable(end);
  }
}

const signalWords: Readonly<Record<string, string>> = {
  SIGHUP: "hangup",
  SIGINT: "interrupt",
  SIGQUIT: "quit",
  SIGABRT: "aborted",
  SIGKILL: "killed",
  SIGSEGV: "segmentation fault",
  SIGPIPE: "broken pipe",
  SIGALRM: "alarm clock",
  SIGTERM: "terminated",
};
