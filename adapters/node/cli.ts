/** `proconsul/cli` on Node. */
import { runProgram } from "../compose/main.ts";
import type { RunConsulOptions } from "../compose/program.ts";
import { createRuntime } from "./runtime.ts";

export type { Feature } from "../compose/left-out.ts";
export type { RunConsulOptions };

/**
 * Runs the command `consul` with the arguments of this process, and then exits the process. Compile
 * a file that calls it to get an executable with your own plugins.
 *
 * @example
 * await runConsul({ plugins: [inventory], without: ["ui"] });
 */
export async function runConsul(options?: RunConsulOptions): Promise<void> {
  await runProgram(createRuntime({ gated: true }), options);
}
