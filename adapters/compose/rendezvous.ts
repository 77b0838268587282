/** `proconsul/rendezvous` on Node, Bun and Deno, where it also has a storage on disk. */
import { fileStorage, type RendezvousStorage } from "../../plugins/auto-join/rendezvous/extension.ts";
import { createNodeApiRuntime } from "../node-api/runtime.ts";

export * from "../../plugins/auto-join/rendezvous/extension.ts";

/**
 * Keeps the data in a directory, which it holds until `close`. Rejects with `storage-failed` if
 * another process has it. Only Node, Bun and Deno have this function.
 */
export async function openDiskStorage(directory: string): Promise<RendezvousStorage & { close(): Promise<void> }> {
  const runtime = createNodeApiRuntime({ name: "rendezvous" }, { logSink: (line) => console.warn(line) });
  const storage = await runtime.openStorage(directory);
  return { ...fileStorage(storage.files, directory), close: () => storage.close() };
}
