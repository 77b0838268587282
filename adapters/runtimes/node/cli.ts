/**
 * Runs the command `consul` with your own plugins, for a custom executable.
 *
 * @module proconsul/cli
 */
import { runProgram } from "../../composition/main.ts";
import type { RunConsulOptions } from "../../composition/program.ts";
import { createRuntime } from "./runtime.ts";

export type { Feature } from "../../composition/left-out.ts";
export type { Plugin } from "../../plugin-host/plugin.ts";
export type { RunConsulOptions };

/**
 * Runs the `consul` command with this process's arguments, and then exits the process. Compile a
 * file that calls it to get an executable with your own plugins.
 *
 * @example
 * import { runConsul } from "proconsul/cli";
 *
 * await runConsul({ plugins: [{ name: "hello", required: true, setup() {} }], without: ["ui"] });
 */
export async function runConsul(options?: RunConsulOptions): Promise<void> {
  await runProgram(createRuntime({ gated: true }), options);
}
