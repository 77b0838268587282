/**
 * The entry of dist/commands.cjs: the short commands on Node, as one script. Also that of
 * dist/frequent-commands.cjs, from which the build leaves out most of them.
 */
import { runCommand, runConsul } from "../compose/main.ts";
import { createRuntime } from "./runtime.ts";

/** Runs the command of this process, then exits. */
export function run(): void {
  void runConsul(createRuntime({ gated: true }));
}

/** All other commands share most of their code with these. */
const rehearsals = ["members", "kv get a", "kv put a a", "catalog services"];

/**
 * Runs commands against launcher/stand-in.ts, so that V8 compiles their code and Node's. Rejects if
 * one fails.
 */
export async function rehearse(): Promise<void> {
  for (const words of rehearsals) {
    const runtime = createRuntime({ gated: true });
    const code = await runCommand({ ...runtime, host: { ...runtime.host, argv: words.split(" ") } });
    if (code !== 0) throw new Error(`the rehearsal of "consul ${words}" ended with code ${code}`);
  }
}
