/**
 * The rendezvous server as a fetch handler, which needs only web APIs. On Node, Bun and Deno it can
 * also store its data in a directory.
 *
 * @module proconsul/rendezvous
 */
import { fileStorage } from "../../plugins/auto-join/rendezvous/file-storage.ts";
import type { RendezvousStorage } from "../../plugins/auto-join/rendezvous/mod.ts";
import { nodeApiFactories } from "../ports/node-api/runtime.ts";
import { buildRuntime } from "../ports/portable/factories.ts";

export * from "../../plugins/auto-join/rendezvous/mod.ts";

/**
 * Opens a rendezvous storage in a directory, which stays locked until `close`. Available only on
 * Node, Bun and Deno.
 *
 * @throws {AgentError} With the code `"storage-failed"` if another process is using the directory.
 * @example
 * import { createRendezvous, openDiskStorage } from "proconsul/rendezvous";
 *
 * const storage = await openDiskStorage("rendezvous-data");
 * const rendezvous = await createRendezvous({ storage });
 */
export async function openDiskStorage(directory: string): Promise<RendezvousStorage & { close(): Promise<void> }> {
  const runtime = buildRuntime(nodeApiFactories({ logSink: (line) => console.warn(line) }));
  const storage = await runtime.openStorage(directory);
  return { ...fileStorage(storage.files, directory), close: () => storage.close() };
}
