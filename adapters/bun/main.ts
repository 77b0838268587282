/** The program `consul` on Bun. */
import { runConsul } from "../compose/main.ts";
import { createRuntime } from "./runtime.ts";

// This file is also built as a script, which cannot `await`.
void runConsul(createRuntime({ gated: true }));
