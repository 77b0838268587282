/** Bytes, and the operations on them that are needed everywhere. */
import { AgentError } from "./errors/errors.ts";

/** Binary data. It may be a view of a larger buffer, so do not change bytes that you were given. */
export type Bytes = Uint8Array;

/** Content that is in memory, or that comes in pieces and can be read once. */
export type ByteContent = Bytes | AsyncIterable<Bytes>;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const fileDecoder = new TextDecoder("utf-8", { fatal: true });
const fieldDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** A shared array of length 0. */
export const emptyBytes: Bytes = new Uint8Array(0);

/** Encodes text as UTF-8. Half a surrogate pair becomes U+FFFD. */
export function utf8(text: string): Bytes {
  return encoder.encode(text);
}

/** True if the UTF-8 encoding of a text has more than `bytesMax` bytes. */
export function exceedsUtf8Length(text: string, bytesMax: number): boolean {
  // Encoding is slow, and a UTF-16 code unit takes at most three bytes.
  return text.length * 3 > bytesMax && utf8(text).length > bytesMax;
}

/** Decodes UTF-8. Invalid sequences become U+FFFD, and a leading byte order mark is dropped. */
export function text(bytes: Bytes): string {
  return decoder.decode(bytes);
}

/**
 * Decodes a file that a user has given us, and drops a leading byte order mark. Replacing invalid
 * bytes would change a name silently, such as the prefix of a `deny` rule.
 *
 * @param name What the error calls the file, usually its path.
 * @throws {AgentError} With the code `"config-invalid"` if the file is not UTF-8, or has a NUL
 * character.
 */
export function fileText(bytes: Bytes, name: string): string {
  const remedy = "Save it as UTF-8 (in PowerShell, with Set-Content -Encoding utf8)";
  let content: string;
  try {
    content = fileDecoder.decode(bytes);
  } catch (cause) {
    throw new AgentError("config-invalid", { message: `${name} is not encoded as UTF-8. ${remedy}`, cause });
  }

  // ASCII text in UTF-16 without a byte order mark is valid UTF-8.
  const nulAt = content.indexOf("\0");
  if (nulAt < 0) return content;

  const line = content.slice(0, nulAt).split("\n").length;
  const message = `${name} has a NUL character in line ${line}, so it is encoded as UTF-16, or damaged. ${remedy}`;
  throw new AgentError("config-invalid", { message });
}

/** Like {@link text}, for a field of a message: a name with a byte order mark is another name. */
export function textKeepingBom(bytes: Bytes): string {
  return fieldDecoder.decode(bytes);
}

/** Undefined when `bytes` is not valid UTF-8. Keeps a byte order mark. */
export function strictText(bytes: Bytes): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Copies the parts, in order, into one new array. */
export function concat(parts: readonly Bytes[]): Bytes {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Reads a big-endian number. Creating a `DataView` would cost many times as much. */
export function readUint32(bytes: Bytes, at: number): number {
  let value = 0;
  for (let byte = 0; byte < 4; byte++) value = value * 256 + (bytes[at + byte] as number);
  return value;
}

/** The reverse of {@link readUint32}. */
export function writeUint32(bytes: Bytes, at: number, value: number): void {
  for (let byte = 0; byte < 4; byte++) bytes[at + byte] = value >>> (24 - 8 * byte);
}

export function equalBytes(left: Bytes, right: Bytes): boolean {
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false;
  return true;
}

/** Negative, zero or positive, like `memcmp` followed by a comparison of the lengths. */
export function compareBytes(left: Bytes, right: Bytes): number {
  const shorter = Math.min(left.length, right.length);
  for (let at = 0; at < shorter; at++) {
    const difference = (left[at] as number) - (right[at] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** Undefined for an odd length, or for a character that is not a hex digit. */
export function fromHex(hex: string): Bytes | undefined {
  try {
    return Uint8Array.fromHex(hex);
  } catch {
    return undefined;
  }
}

/**
 * Decodes standard base64 with padding. Line breaks are skipped, as in Go. For bad input, returns
 * the offset that Go's error text names: that of the first bad byte, or of an incomplete group.
 */
export function fromBase64(encoded: string): { readonly bytes: Bytes } | { readonly badAt: number } {
  // The runtime names no offset, and also accepts spaces and missing padding.
  const badAt = badBase64Offset(encoded);
  return badAt === undefined ? { bytes: Uint8Array.fromBase64(encoded) } : { badAt };
}

const afterBase64Digits = /[^A-Za-z0-9+/\r\n]/;
const lineBreaks = /[\r\n]/g;

function badBase64Offset(encoded: string): number | undefined {
  const found = encoded.search(afterBase64Digits);
  if (found >= 0 && encoded[found] !== "=") return found;

  const end = found < 0 ? encoded.length : found;
  const digits = encoded.slice(0, end).replace(lineBreaks, "");
  return badPaddingOffset(encoded, end, digits.length % 4);
}

/**
 * The offset of what is wrong after the digits, which end at `at`; undefined when nothing is.
 * `digits` of the last group were read.
 */
function badPaddingOffset(encoded: string, at: number, digits: number): number | undefined {
  if (at === encoded.length) return digits === 0 ? undefined : at - digits;
  if (digits < 2) return at;
  let next = afterLineBreaks(encoded, at + 1);
  if (digits === 2) {
    if (next === encoded.length) return next;
    if (encoded[next] !== "=") return next - 1;
    next = afterLineBreaks(encoded, next + 1);
  }
  return next === encoded.length ? undefined : next;
}

function afterLineBreaks(text: string, from: number): number {
  let at = from;
  while (text[at] === "\n" || text[at] === "\r") at++;
  return at;
}

/**
 * Compares strings in the order of their UTF-8 encodings. Unpaired surrogates sort among the
 * characters beyond U+FFFF.
 */
export function compareAsUtf8(left: string, right: string): number {
  if (left === right) return 0;
  const shorter = Math.min(left.length, right.length);
  for (let at = 0; at < shorter; at++) {
    const leftUnit = left.charCodeAt(at);
    const rightUnit = right.charCodeAt(at);
    if (leftUnit !== rightUnit) return rank(leftUnit) - rank(rightUnit);
  }
  return left.length - right.length;
}

/** Moves the surrogates behind all other units. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

const beyondAscii = /[\u0080-\uffff]/;

/** Returns the UTF-8 bytes of a text as a string with one character for each byte. */
export function utf8BinaryString(value: string): string {
  return beyondAscii.test(value) ? Array.from(utf8(value), (byte) => String.fromCharCode(byte)).join("") : value;
}

/** For text that is kept: a slice of a request would keep all of that request in memory. */
export function copyOfText(slice: string): string {
  return JSON.parse(JSON.stringify(slice));
}

export async function* piecesOf(content: ByteContent): AsyncGenerator<Bytes> {
  if (Symbol.asyncIterator in content) yield* content;
  else yield content;
}

/** Holds all of `content` in memory. */
export async function readWhole(content: ByteContent): Promise<Bytes> {
  const pieces: Bytes[] = [];
  for await (const piece of piecesOf(content)) pieces.push(piece);
  return concat(pieces);
}
