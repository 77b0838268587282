/** The program `consul` on Deno. */
import { runConsul } from "../compose/main.ts";
import { requestPermission } from "../node-api/permissions.ts";
import { closeDebuggerAtSignal } from "./debugger.ts";
import { createRuntime } from "./runtime.ts";

// A command that missed CONSUL_HTTP_ADDR would act on another cluster than its user means.
if (!requestPermission({ name: "env" })) {
  console.error("consul: Requires env access to read CONSUL_HTTP_ADDR and other settings, run again with the --allow-env flag");
  process.exit(1);
}
if (process.platform !== "win32") closeDebuggerAtSignal();
await runConsul(createRuntime({ gated: true }));
