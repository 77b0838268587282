/** `proconsul/rendezvous/disk`: the storage of `consul rendezvous`, for Node, Bun and Deno. */
import { fileStorage, type RendezvousStorage } from "../../plugins/auto-join/rendezvous/extension.ts";
import { createNodeApiRuntime } from "../node-api/runtime.ts";

/** Holds the directory until `close`. Rejects with `storage-failed` if another process has it. */
export async function openDiskStorage(directory: string): Promise<RendezvousStorage & { close(): Promise<void> }> {
  const runtime = createNodeApiRuntime({ name: "rendezvous" }, { logSink: (line) => console.warn(line) });
  const storage = await runtime.openStorage(directory);
  return { ...fileStorage(storage.files, directory), close: () => storage.close() };
}
