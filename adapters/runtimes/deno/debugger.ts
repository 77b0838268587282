import { lazyBuiltin } from "../../ports/node-api/system/builtin.ts";
import { isGranted } from "../../ports/node-api/system/permissions.ts";

const inspector = lazyBuiltin<typeof import("node:inspector")>("node:inspector");

/** Deno opens its debugger some milliseconds after the signal, whatever else listens to it. */
const openingMax = 2_000;

/**
 * Closes the debugger that Deno opens at SIGUSR1. Nothing keeps Deno from opening it. Operators
 * send the signal to see the metrics, and expect no further port.
 */
export function closeDebuggerAtSignal(): void {
  process.on("SIGUSR1", () => {
    if (!isGranted({ name: "sys", kind: "inspector" }))
      return console.error("consul: cannot close the debugger that Deno opens at SIGUSR1. Restart with --allow-sys");
    const until = performance.now() + openingMax;
    const timer = setInterval(() => {
      const isOpen = inspector().url() !== undefined;
      if (isOpen) inspector().close();
      if (isOpen || performance.now() > until) clearInterval(timer);
    }, 1);
  });
}
