/**
 * Answers each connection with the size of the agent's heap, because the three runtimes have no
 * inspector in common.
 */
import { createServer, type ListenOptions } from "node:net";
import { v8Memory } from "../../adapters/node-api/system/memory.ts";

declare const Bun: { gc(isSynchronous: true): number } | undefined;

/** In bytes, including buffers. */
function heapAfterCollection(): number {
  if (typeof Bun !== "undefined") {
    Bun.gc(true);
    return process.memoryUsage().heapUsed;
  }
  v8Memory.collect();
  return v8Memory.used().total;
}

export const name = "heap";

export function setup(context: { readonly config: ListenOptions }): void {
  createServer((socket) => socket.end(String(heapAfterCollection()))).listen({ ...context.config });
}
