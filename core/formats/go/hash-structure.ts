/**
 * Hashes of Go values, as the library mitchellh/hashstructure made them in 2017. Plain values get
 * the 64-bit FNV-1 of their bytes. Lists chain the hashes of their items; maps and structs combine
 * those of their entries by XOR, so that order does not count.
 */

import { type Bytes, utf8 } from "../../base/bytes.ts";
import type { Json } from "../../base/types/json.ts";

/** Eight bytes, the lowest first. */
export type Hash = readonly number[];

const zero: Hash = [0, 0, 0, 0, 0, 0, 0, 0];
const word = 2 ** 32;

/** Works on two halves of 32 bits. The prime is 2^40 + 0x1b3. */
function fnv(bytes: Bytes | Hash): Hash {
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  for (const byte of bytes) {
    const product = low * 0x1b3;
    high = (high * 0x1b3 + Math.floor(product / word) + (low << 8)) >>> 0;
    low = (product ^ byte) >>> 0;
  }
  return bytesOf(low, high);
}

function bytesOf(low: number, high: number): Hash {
  return zero.map((_, at) => ((at < 4 ? low : high) >>> (8 * (at % 4))) & 0xff);
}

export const hashString = (value: string): Hash => fnv(utf8(value));
/** Nil has the hash of 0. */
export const hashInt = (value: number): Hash => fnv(bytesOf(value, Math.floor(value / word)));
export const hashList = (items: readonly Hash[]): Hash => items.reduce((hash, item) => fnv(hash.concat(item)), zero);

/** A struct is a map of its fields that starts with the hash of its type's name. */
export function hashMap(entries: readonly (readonly [string, Hash])[], start: Hash = zero): Hash {
  return entries.reduce(
    (hash, [key, value]) => fnv(hashString(key).concat(value)).map((byte, at) => byte ^ (hash[at] as number)),
    start,
  );
}

/** Hashes JSON that Go has decoded into an `interface{}`, where every number is a float. */
export function hashJson(value: Json): Hash {
  if (value === null) return hashInt(0);
  if (typeof value === "string") return hashString(value);
  if (typeof value === "boolean") return fnv([Number(value)]);
  if (Array.isArray(value)) return hashList(value.map(hashJson));
  if (typeof value === "object") return hashMap(Object.entries(value).map(([key, item]) => [key, hashJson(item)]));
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value, true);
  return fnv(bytes);
}

/** Go's `%x`, which has no leading zeros. */
export function formatHash(hash: Hash): string {
  return Uint8Array.from(hash)
    .reverse()
    .toHex()
    .replace(/^0+(?=.)/, "");
}
