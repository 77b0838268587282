/** The program `consul` on Bun. */
import { runConsul } from "../compose/main.ts";
import { createRuntime } from "./runtime.ts";

if (process.platform === "win32" && process.argv[2] === "agent")
  (await import("./windows-service.ts")).connectToServiceControlManager();
await runConsul(createRuntime({ gated: true }));
