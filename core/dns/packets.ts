/** DNS messages (RFC 1035, section 4), as far as servers and clients both need them. */
import { type Bytes, utf8 } from "../values/bytes.ts";

export const headerBytes = 12;
export const labelBytesMax = 63;
export const nameBytesMax = 255;

/** The numbers of DNS record types, for {@link encodeDnsQuery}. */
export const dnsRecordTypes = { A: 1, PTR: 12, TXT: 16, AAAA: 28, SRV: 33, ANY: 255 } as const;

/** 16 bits in network order. Bytes beyond the end of the message count as 0. */
export function readUint16(bytes: Bytes, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

/** Always copies. A port may return a Buffer, and `slice` of a Buffer shares its memory. */
export function copyBytes(bytes: Bytes): Bytes {
  return new Uint8Array(bytes);
}

/** Outgoing messages share buffers of this size, no part of which is written twice. */
const sharedBytes = 8 * 1024;
let sendPool = new ArrayBuffer(0);
let used = 0;

/**
 * Returns room for bytes that are sent and then forgotten. Memory of their own would cost more than
 * writing an answer. Use {@link copyBytes} to keep them.
 */
export function allocateSendBuffer(length: number): Bytes {
  if (length > sharedBytes / 2) return new Uint8Array(length);
  if (used + length > sendPool.byteLength) {
    sendPool = new ArrayBuffer(sharedBytes);
    used = 0;
  }
  used += length;
  return new Uint8Array(sendPool, used - length, length);
}

/** A query that asks for recursion. Undefined if no message can hold the name. Its ID is 0. */
export function encodeDnsQuery(name: string, type: number): Bytes | undefined {
  const bytes: number[] = [0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
  for (const label of name === "" ? [] : name.split(".")) {
    const encoded = utf8(label);
    if (encoded.length === 0 || encoded.length > labelBytesMax) return undefined;
    bytes.push(encoded.length, ...encoded);
  }
  bytes.push(0);
  return bytes.length - headerBytes > nameBytesMax ? undefined : Uint8Array.from([...bytes, type >> 8, type & 255, 0, 1]);
}
