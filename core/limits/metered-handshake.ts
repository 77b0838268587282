/**
 * Charges an unauthenticated caller's TLS handshake by the bytes that it sends. Node and Bun check
 * every signature in a chain of certificates, even in one that leads to no CA, so the sender
 * chooses the cost. They do it while they read, so the bytes have to wait for the budget before TLS
 * gets them.
 */
import type { ByteStream } from "../ports/streams.ts";
import type { Millis } from "../types/ids.ts";
import type { Bytes } from "../values/bytes.ts";
import type { TimeBudgetCharge } from "./unauthenticated.ts";

/** This holds a ClientHello and eight certificates with RSA keys of 4,096 bits. */
const handshakeBytesMax = 16 * 1024;
/** The highest measured cost: a chain of RSA keys with huge exponents, on Node. */
const costPerByte: Millis = 0.006;

/**
 * Runs `handshake` on a stream that reads within the budget until the handshake is complete. Bytes
 * beyond `handshakeBytesMax` are held back until then, so a longer handshake times out.
 */
export async function meteredHandshake<Result>(
  stream: ByteStream,
  charge: Pick<TimeBudgetCharge, "add" | "isWaived">,
  handshake: (stream: ByteStream) => Promise<Result>,
): Promise<Result> {
  if (charge.isWaived) return handshake(stream);
  let isOver = false;
  let bytesLeft = handshakeBytesMax;
  let held: Bytes | undefined;
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => (end = resolve));

  async function read(): Promise<Bytes | undefined> {
    const chunk = held ?? (await stream.read());
    held = undefined;
    if (chunk === undefined || isOver) return chunk;
    const length = Math.min(chunk.length, bytesLeft);
    bytesLeft -= length;
    await (length === 0 ? ended : Promise.race([ended, charge.add(length * costPerByte)]));
    if (isOver || length === chunk.length) return chunk;
    held = chunk.subarray(length);
    return chunk.subarray(0, length);
  }

  try {
    return await handshake({
      local: stream.local,
      remote: stream.remote,
      account: stream.account,
      read,
      write: (chunk) => stream.write(chunk),
      drained: () => stream.drained(),
      closeWrite: () => stream.closeWrite(),
      abort: (reason) => stream.abort(reason),
    });
  } finally {
    isOver = true;
    end();
  }
}
