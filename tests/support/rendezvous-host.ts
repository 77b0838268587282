/** A running `consul rendezvous`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { assert } from "./harness.ts";
import { consulCommand } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

export interface RendezvousHost {
  readonly url: string;
  /** All that it has printed so far. */
  output(): string;
  /** Resolves with the exit code. */
  stop(signal: NodeJS.Signals): Promise<number | null>;
}

export async function startRendezvous(directory: string, flags: readonly string[] = []): Promise<RendezvousHost> {
  const bind = '-bind={{ GetAllInterfaces | include "network" "127.0.0.1/8" | attr "address" }}';
  const child = spawn(...consulCommand(["rendezvous", `-data-dir=${directory}`, bind, "-port=0", ...flags]));
  process.once("exit", () => child.kill("SIGKILL"));
  const ended = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const url = await waitFor(
    async () => / is at (\S+) /.exec(output)?.[1],
    (found) => found !== undefined || child.exitCode !== null,
  );
  if (url === undefined) await ended;
  return {
    url: url ?? assert.fail(output),
    output: () => output,
    async stop(signal) {
      child.kill(signal);
      return (await ended)[0];
    },
  };
}
