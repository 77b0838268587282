// This file is JavaScript, because the scripts of a clone use it before anything is built.
import { keepTerminalMode } from "../../node-api/host/terminal.mjs";

const isWindows = process.platform === "win32";
const signals = ["SIGINT", "SIGHUP", ...(isWindows ? ["SIGBREAK"] : ["SIGTERM", "SIGQUIT", "SIGUSR1", "SIGUSR2", "SIGWINCH"])];
// An agent ignores these, so they must not end its parent either.
if (!isWindows) signals.push("SIGALRM", "SIGVTALRM", "SIGPROF", "SIGIO", ...(process.platform === "linux" ? ["SIGPWR"] : []));

export async function replaceProcess([program, ...args]) {
  const hasManager = process.send !== undefined;
  // The call would close the IPC channel to a process manager.
  if (!isWindows && !hasManager) process.execve?.(program, [program, ...args], process.env);

  const { spawn } = await import("node:child_process");
  // Windows sends Ctrl-C to every process of the console, and ends a child with its parent. On Unix
  // the child leaves the process group, or it would get the terminal's signals twice.
  for (const signal of signals) process.on(signal, () => isWindows || child.kill(signal));
  const child = spawn(program, args, {
    stdio: ["inherit", "inherit", "inherit", ...(hasManager || !isWindows ? ["ipc"] : [])],
    detached: !isWindows,
    env: isWindows ? process.env : { ...process.env, CONSUL_EXIT_WITH_PARENT: "1" },
  });
  if (hasManager) process.on("message", (message) => child.send(message, () => {}));
  child.on("exit", (code, signal) => {
    if (signal !== null) process.removeAllListeners(signal).kill(process.pid, signal);
    keepTerminalMode();
    process.exit(code ?? 1);
  });
  return new Promise((_, reject) => child.on("error", reject));
}

export function exitWithParent() {
  if (process.env.CONSUL_EXIT_WITH_PARENT === undefined) return;
  delete process.env.CONSUL_EXIT_WITH_PARENT;
  const kill = () => process.kill(process.pid, "SIGKILL");
  if (process.connected === false) kill();
  process.on("disconnect", kill);
  process.channel?.unref();
}
