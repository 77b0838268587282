/**
 * Unix sockets for datagrams, which no runtime has: systemd and the log daemon listen at such
 * sockets.
 */

import { AgentError } from "../../../core/errors/errors.ts";
import { concat, utf8 } from "../../../core/values/bytes.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { cLibrary } from "../system/c-library.ts";

const util = lazyBuiltin<typeof import("node:util")>("node:util");

/** The values of these names on Linux. */
const unixFamily = 1;
const datagramSocket = 2;
const closeOnExec = 0o2000000;
const dontWait = 0x40;
const noSignal = 0x4000;
const monotonicClock = 1;
const wrongSocketType = 91;
const connectionRefused = 111;

/**
 * Never blocks. Throws `not-supported` if nothing listens at the path, or the listener cannot
 * accept data now.
 */
export function sendToSocket(path: string, text: string): void {
  const { socket, sendto, close, errno } = cLibrary();
  const message = utf8(text);
  const address = socketAddress(path);
  const descriptor = socket(unixFamily, datagramSocket | closeOnExec, 0);
  const sent = sendto(descriptor, message, message.length, dontWait | noSignal, address, address.length);
  const errorCode = Number(sent) === message.length ? undefined : errno();
  close(descriptor);
  if (errorCode !== undefined)
    throw new AgentError("not-supported", { message: `cannot write to ${path}: ${util().getSystemErrorName(-errorCode)}` });
}

/** Probes with a datagram socket, which the kernel rejects for its type without using the queue. */
export function isStreamSocketBound(path: string): boolean {
  const { socket, connect, close, errno } = cLibrary();
  const address = socketAddress(path);
  const descriptor = socket(unixFamily, datagramSocket | closeOnExec, 0);
  const errorCode = descriptor >= 0 && connect(descriptor, address, address.length) === 0 ? wrongSocketType : errno();
  close(descriptor);
  if (errorCode === wrongSocketType || errorCode === connectionRefused) return errorCode === wrongSocketType;
  throw new AgentError("not-supported", { message: `cannot connect to ${path}: ${util().getSystemErrorName(-errorCode)}` });
}

/** The system's monotonic clock, which is shared with other programs. */
export function monotonicMicros(): bigint {
  const time = new BigInt64Array(2);
  cLibrary().clock_gettime(monotonicClock, time);
  return (time[0] as bigint) * 1_000_000n + (time[1] as bigint) / 1000n;
}

/**
 * A name that begins with "@" is abstract and has no file. Its first byte is then 0, and it is not
 * NUL-terminated.
 */
function socketAddress(path: string): Uint8Array {
  const family = new Uint8Array(new Uint16Array([unixFamily]).buffer);
  const name = utf8(path);
  return path.startsWith("@") ? concat([family, new Uint8Array(1), name.subarray(1)]) : concat([family, name, new Uint8Array(1)]);
}
