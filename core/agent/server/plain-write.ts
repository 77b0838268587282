/**
 * A short cut for the most frequent command: setting a key without flags. The general codec spends
 * a tenth of such a write on the names of its fields. Here they are a template, and the result is
 * the same CBOR, which the general codec and earlier versions can read.
 *
 *   {kind:"kv", op:{op:"set", key: │ KEY │ value: │ VALUE │ flags:0}, now: │ 8 bytes }
 */
import type { Command } from "../../catalog/commands.ts";
import { type Bytes, text } from "../../types/bytes.ts";

const template = (characters: string): Bytes => Uint8Array.from(characters, (character) => character.charCodeAt(0));
/** Each part ends with the head of what follows: text, bytes, a float. Lengths have fixed widths. */
const beforeKey = template("\xa3\x64kind\x62kv\x62op\xa4\x62op\x63set\x63key\x78");
const beforeValue = template("\x65value\x59");
const beforeNow = template("\x65flags\x00\x63now\xfb");
const fixedBytes = beforeKey.length + 1 + beforeValue.length + 2 + beforeNow.length + 8;

const plainKey = /^[ -~]{0,255}$/;
const valueBytesMax = 4096;
/** Commands share buffers of this size, no part of which is written twice. */
const sharedBytes = 64 * 1024;
let shared = new Uint8Array(0);
let used = 0;
const float = new DataView(new ArrayBuffer(8));
const floatBytes = new Uint8Array(float.buffer);

/** Undefined for every other command. */
export function encodePlainWrite(command: Command): Bytes | undefined {
  if (command.kind !== "kv" || command.op.op !== "set") return undefined;
  const { key, value, flags } = command.op;
  if (typeof key !== "string" || !(value instanceof Uint8Array) || typeof command.now !== "number") return undefined;
  if (flags !== 0 || value.length > valueBytesMax || !plainKey.test(key)) return undefined;
  if (used + fixedBytes + key.length + value.length > shared.length) [shared, used] = [new Uint8Array(sharedBytes), 0];
  const start = used;
  append(beforeKey);
  shared[used++] = key.length;
  for (let at = 0; at < key.length; at++) shared[used++] = key.charCodeAt(at);
  append(beforeValue);
  shared[used++] = value.length >> 8;
  shared[used++] = value.length & 255;
  append(value);
  append(beforeNow);
  float.setFloat64(0, command.now);
  append(floatBytes);
  return shared.subarray(start, used);
}

function append(bytes: Bytes): void {
  shared.set(bytes, used);
  used += bytes.length;
}

/** Undefined unless the bytes fit the template. The value is a view of them. */
export function decodePlainWrite(bytes: Bytes): Command | undefined {
  if (!hasAt(bytes, 0, beforeKey)) return undefined;
  const keyEnd = beforeKey.length + 1 + (bytes[beforeKey.length] ?? 0);
  const valueStart = keyEnd + beforeValue.length + 2;
  const valueEnd = valueStart + 256 * (bytes[valueStart - 2] ?? 0) + (bytes[valueStart - 1] ?? 0);
  const nowStart = valueEnd + beforeNow.length;
  if (nowStart + 8 !== bytes.length || !hasAt(bytes, keyEnd, beforeValue) || !hasAt(bytes, valueEnd, beforeNow)) return undefined;
  const keyBytes = bytes.subarray(beforeKey.length + 1, keyEnd);
  const key = text(keyBytes);
  if (key.length !== keyBytes.length || !plainKey.test(key)) return undefined;
  for (let at = 0; at < 8; at++) floatBytes[at] = bytes[nowStart + at] as number;
  return { kind: "kv", op: { op: "set", key, value: bytes.subarray(valueStart, valueEnd), flags: 0 }, now: float.getFloat64(0) };
}

function hasAt(bytes: Bytes, start: number, part: Bytes): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[start + at] !== part[at]) return false;
  return true;
}
