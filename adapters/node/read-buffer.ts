/**
 * Lets accepted sockets read into one buffer. Otherwise Node allocates 64 KiB for each read,
 * shrinks that, and passes it through a stream, which takes a tenth of the time of a short request.
 *
 * Node offers this as the option `onread`, but only for sockets that connect. So the three fields
 * behind that option are set here. A version of Node that lacks one of them reads as usual.
 */
import type { Socket } from "node:net";

const readBytesMax = 65_536;
/**
 * Short chunks are cut from slabs of this size. A chunk that is kept keeps its slab, and the slabs
 * of Node's own pool have 64 KiB in later versions.
 */
const slabBytes = 8192;
let slab = Buffer.alloc(0);
let slabUsed = 0;

interface Internals {
  readonly _handle?: { useUserBuffer?(buffer: Buffer): void } | null;
  [field: symbol]: unknown;
}

/** The same for all sockets of this thread. Null if this Node has other fields. */
let shared: { readonly buffer: Buffer; readonly bufferField: symbol; readonly callbackField: symbol } | null | undefined;

/**
 * The socket still emits "data", with a copy, but keeps nothing for later: `read`, `unshift` and
 * layers such as TLS do not work afterwards, and a paused socket does not notice its end. Returns
 * false if the socket stays as it was.
 */
export function useReadBuffer(socket: Socket): boolean {
  if (shared === undefined) shared = sharedFor(socket);
  const internals = socket as unknown as Internals;
  if (shared === null || internals._handle?.useUserBuffer === undefined) return false;
  const { buffer, bufferField, callbackField } = shared;
  internals[bufferField] = buffer;
  internals[callbackField] = (length: number): boolean => {
    const chunk = roomFor(length);
    buffer.copy(chunk, 0, 0, length);
    socket.emit("data", chunk);
    return !socket.isPaused(); // false stops the reading
  };
  internals._handle.useUserBuffer(buffer);
  return true;
}

function roomFor(length: number): Buffer {
  if (length > slabBytes / 2) return Buffer.allocUnsafeSlow(length);
  if (slabUsed + length > slab.length) {
    slab = Buffer.allocUnsafeSlow(slabBytes);
    slabUsed = 0;
  }
  slabUsed += length;
  return slab.subarray(slabUsed - length, slabUsed);
}

function sharedFor(socket: Socket): NonNullable<typeof shared> | null {
  const fields = Object.getOwnPropertySymbols(socket);
  const [bufferField, callbackField] = ["kBuffer", "kBufferCb"].map((name) => fields.find((field) => field.description === name));
  return bufferField && callbackField ? { buffer: Buffer.allocUnsafeSlow(readBytesMax), bufferField, callbackField } : null;
}
