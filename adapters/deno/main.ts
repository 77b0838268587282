/** The program `consul` on Deno. */
import { runConsul } from "../compose/main.ts";
import { closeDebuggerAtSignal } from "./debugger.ts";
import { createRuntime } from "./runtime.ts";

closeDebuggerAtSignal();
await runConsul(createRuntime({ gated: true }), () => new URL("./replica-deno.mjs", import.meta.url));
