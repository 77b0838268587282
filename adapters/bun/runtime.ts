import { createDatagrams } from "./datagrams.ts";
import { createNodeApiRuntime, type FullRuntime, type RuntimeOptions } from "../node-api/runtime.ts";

/** No installed package declares it. `shrink` is deprecated, but `Bun.gc` keeps the freed pages. */
declare const Bun: { shrink?(): void };

/**
 * The runtime on Bun. Only the datagrams are its own; all other ports are those of node-api, which
 * pass their contracts here. `Bun.serve` is not used. It answers `direct` routes more slowly than
 * node-api's server (12.1 instead of 10.2 µs of processor time for a KV read), and has no limits
 * for headers or connections.
 */
export function createRuntime(options: RuntimeOptions = {}): FullRuntime {
  return { ...createNodeApiRuntime({ name: "bun", createDatagrams }, options), releaseMemory: () => Bun.shrink?.() };
}
