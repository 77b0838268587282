import { lazyBuiltin } from "../system/builtin.ts";
import { isGranted } from "../system/permissions.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

/**
 * Go programs ignore these signals. The JavaScript runtimes exit on most of them, and Node opens a
 * debugger on SIGUSR1.
 */
const ignoredSignals = ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGPROF", "SIGIO"] as const;
const shortName = "/proc/self/comm";

/**
 * Makes this process look like a Go program from outside: in process lists, where `pgrep` and
 * `killall` find it by name, and in how it reacts to signals.
 */
export function setProcessIdentity(name: string, args: readonly string[]): void {
  if (process.platform !== "win32") for (const signal of ignoredSignals) process.on(signal, () => {});
  if (process.platform === "linux") process.on("SIGPWR", () => {});
  process.title = [name, ...args].join(" ");
  try {
    // The title has also become the short name, cut off after 15 characters.
    if (isGranted({ name: "write", path: shortName })) fs().writeFileSync(shortName, name);
  } catch {
    // Only Linux has this file.
  }
}
