import type { Channel } from "../../core/ports/threads.ts";

/** Sends a message back. Throws at "throw", and counts in the first cell of shared memory. */
export function echo(channel: Channel, message: unknown): void {
  if (message === "throw") throw new Error("failed as ordered");
  if (message instanceof SharedArrayBuffer) Atomics.add(new Int32Array(message), 0, 1);
  channel.send(message);
}
