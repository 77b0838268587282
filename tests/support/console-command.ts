/** A running `consul console`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { assert } from "./harness.ts";
import { consulPath } from "./program.ts";

export interface ConsoleCommand {
  /** The address that it has printed. */
  readonly url: URL;
  /** Interrupts it, and fails unless it ends well. */
  stop(): Promise<void>;
}

export async function startConsole(agentPort: number, ...flags: readonly string[]): Promise<ConsoleCommand> {
  const child = spawn(consulPath, ["console", "-port=0", `-http-addr=127.0.0.1:${agentPort}`, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  process.once("exit", () => child.kill("SIGKILL"));
  const ended = once(child, "close");
  const [line] = await Promise.race([once(child.stdout, "data"), ended]);
  return {
    url: new URL(/http:\S+/.exec(String(line))?.[0] ?? assert.fail(`no address: ${line}`)),
    async stop() {
      child.kill("SIGINT");
      assert.deepEqual(await ended, [0, null]);
    },
  };
}
