/**
 * A short cut for the most frequent command: setting a key without flags. The general codec spends
 * a tenth of such a write on the names of its fields. Here they are a template, and the result is
 * the same CBOR, which the general codec and earlier versions can read.
 *
 *   {kind:"kv", op:{op:"set", key: │ KEY │ value: │ VALUE │ flags:0}, now: │ 8 bytes }
 *
 * With ACLs, a fourth field follows: the author.
 */
import type { Command } from "../../catalog/commands.ts";
import { type Bytes, text } from "../../types/bytes.ts";

const template = (characters: string): Bytes => Uint8Array.from(characters, (character) => character.charCodeAt(0));
/** Each part ends with the head of what follows: text, bytes, a float. Lengths have fixed widths. */
const beforeKey = template("\x64kind\x62kv\x62op\xa4\x62op\x63set\x63key\x78");
const beforeValue = template("\x65value\x59");
const beforeNow = template("\x65flags\x00\x63now\xfb");
const beforeAuthor = template("\x66author\x78");
/** The first byte: a map of three fields, or of four. */
const [withoutAuthor, withAuthor] = [0xa3, 0xa4];
const fixedBytes = 1 + beforeKey.length + 1 + beforeValue.length + 2 + beforeNow.length + 8 + beforeAuthor.length + 1;

const plainText = /^[ -~]{0,255}$/;
const valueBytesMax = 4096;
/** Commands share buffers of this size, no part of which is written twice. */
const sharedBytes = 64 * 1024;
let shared = new Uint8Array(0);
let used = 0;
const float = new DataView(new ArrayBuffer(8));
const floatBytes = new Uint8Array(float.buffer);
/** Writes come in runs of one author, whose field is then encoded and decoded once. */
let lastAuthor = "";
let lastField: Bytes = Uint8Array.of(...beforeAuthor, 0);

/** Undefined for every other command. */
export function encodePlainWrite(command: Command): Bytes | undefined {
  if (command.kind !== "kv" || command.op.op !== "set") return undefined;
  const { key, value, flags } = command.op;
  if (typeof key !== "string" || !(value instanceof Uint8Array) || typeof command.now !== "number") return undefined;
  if (flags !== 0 || value.length > valueBytesMax || !plainText.test(key)) return undefined;
  const { author } = command;
  if (author !== undefined && author !== lastAuthor && (typeof author !== "string" || !plainText.test(author))) return undefined;
  if (used + fixedBytes + key.length + value.length + (author?.length ?? 0) > shared.length)
    [shared, used] = [new Uint8Array(sharedBytes), 0];
  const start = used;
  shared[used++] = author === undefined ? withoutAuthor : withAuthor;
  appendText(beforeKey, key);
  append(beforeValue);
  shared[used++] = value.length >> 8;
  shared[used++] = value.length & 255;
  append(value);
  append(beforeNow);
  float.setFloat64(0, command.now);
  append(floatBytes);
  if (author !== undefined) appendAuthor(author);
  return shared.subarray(start, used);
}

function appendAuthor(author: string): void {
  if (author === lastAuthor) append(lastField);
  else {
    const start = used;
    appendText(beforeAuthor, author);
    lastAuthor = author;
    lastField = shared.subarray(start, used);
  }
}

function appendText(before: Bytes, characters: string): void {
  append(before);
  shared[used++] = characters.length;
  for (let at = 0; at < characters.length; at++) shared[used++] = characters.charCodeAt(at);
}

function append(bytes: Bytes): void {
  shared.set(bytes, used);
  used += bytes.length;
}

/** Undefined unless the bytes fit the template. The value is a view of them. */
export function decodePlainWrite(bytes: Bytes): Command | undefined {
  const key = textAt(bytes, 1, beforeKey);
  if (key === undefined) return undefined;
  const keyEnd = 1 + beforeKey.length + 1 + key.length;
  const valueStart = keyEnd + beforeValue.length + 2;
  const valueEnd = valueStart + 256 * (bytes[valueStart - 2] ?? 0) + (bytes[valueStart - 1] ?? 0);
  const nowEnd = valueEnd + beforeNow.length + 8;
  if (!hasAt(bytes, keyEnd, beforeValue) || !hasAt(bytes, valueEnd, beforeNow)) return undefined;
  for (let at = 0; at < 8; at++) floatBytes[at] = bytes[nowEnd - 8 + at] as number;
  const op = { op: "set", key, value: bytes.subarray(valueStart, valueEnd), flags: 0 } as const;
  const now = float.getFloat64(0);
  if (bytes[0] === withoutAuthor) return nowEnd === bytes.length ? { kind: "kv", op, now } : undefined;
  const author = bytes[0] === withAuthor ? authorAt(bytes, nowEnd) : undefined;
  if (author === undefined || nowEnd + beforeAuthor.length + 1 + author.length !== bytes.length) return undefined;
  return { kind: "kv", op, now, author };
}

function authorAt(bytes: Bytes, start: number): string | undefined {
  return hasAt(bytes, start, lastField) ? lastAuthor : textAt(bytes, start, beforeAuthor);
}

/** Reads what {@link appendText} wrote. */
function textAt(bytes: Bytes, start: number, before: Bytes): string | undefined {
  if (!hasAt(bytes, start, before)) return undefined;
  const first = start + before.length + 1;
  const length = bytes[first - 1] ?? 0;
  const characters = text(bytes.subarray(first, first + length));
  return characters.length === length && plainText.test(characters) ? characters : undefined;
}

function hasAt(bytes: Bytes, start: number, part: Bytes): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[start + at] !== part[at]) return false;
  return true;
}
