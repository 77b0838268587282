/**
 * Writes and reads DER (X.690), as far as certificates and keys need it. Readers decode one level
 * at a time, so they never recurse. They throw if an element is missing or has another tag.
 */
import { type Bytes, concat, equalBytes, text, utf8 } from "../../../../core/base/bytes.ts";

/** The bytes of one element: its tag, its length and its content. */
export type Element = Uint8Array<ArrayBuffer>;

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectId: 0x06,
  utf8String: 0x0c,
  printableString: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

const highBit = 0x80;
/** A tag with all of these bits continues in further bytes. X.509 has no such tag. */
const longTagBits = 0x1f;
/** X.509 writes earlier years with two digits. */
const firstLongYear = 2050;
const timeFields = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/;

// Writing

/** Joins the parts of the content, and leaves out those that are undefined. */
export function element(tag: number, ...parts: (Bytes | undefined)[]): Element {
  const present = parts.filter((part) => part !== undefined);
  const length = present.reduce((sum, part) => sum + part.length, 0);
  return concat([Uint8Array.of(tag, ...encodeLength(length)), ...present]) as Element;
}

export function sequence(...parts: (Element | undefined)[]): Element {
  return element(tags.sequence, ...parts);
}

export function objectId(dotted: string): Element {
  if (!/^\d+(\.\d+)+$/.test(dotted)) throw new Error(`"${dotted}" is not an object identifier`);
  const [first, second, ...others] = dotted.split(".").map(Number) as [number, number, ...number[]];
  const bytes = [40 * first + second, ...others].flatMap((arc) =>
    digitsOf(arc, highBit).map((digit, at, all) => (at < all.length - 1 ? highBit | digit : digit)),
  );
  return element(tags.objectId, Uint8Array.from(bytes));
}

/** An integer has no leading zeros, except for one that keeps it from being negative. */
export function unsignedInteger(bigEndian: Bytes): Element {
  const digits = withoutLeadingZeros(bigEndian);
  const sign = (digits[0] as number) < highBit ? undefined : Uint8Array.of(0);
  return element(tags.integer, sign, digits);
}

export function bitString(bytes: Bytes, unusedBits = 0): Element {
  return element(tags.bitString, Uint8Array.of(unusedBits), bytes);
}

/** Drops the milliseconds. */
export function time(millis: number): Element {
  const date = new Date(millis);
  const digits = date.toISOString().replace(/[-T:]|\.\d+/g, "");
  if (!timeFields.test(digits)) throw new Error("a certificate cannot be valid after the year 9999");
  if (date.getUTCFullYear() >= firstLongYear) return element(tags.generalizedTime, utf8(digits));
  return element(tags.utcTime, utf8(digits.slice(2)));
}

function encodeLength(length: number): number[] {
  if (length < highBit) return [length];
  const digits = digitsOf(length, 256);
  return [highBit | digits.length, ...digits];
}

/** The most significant digit comes first. */
function digitsOf(number: number, base: number): number[] {
  return number < base ? [number] : [...digitsOf(Math.floor(number / base), base), number % base];
}

// Reading

/** Throws unless the bytes are exactly one element. */
export function parse(bytes: Bytes): Element {
  if (contentRange(bytes, 0).end !== bytes.length) throw new Error("more bytes follow the end of the DER data");
  return bytes as Element;
}

export function hasTag(one: Element | undefined, tag: number): boolean {
  return one?.[0] === tag;
}

export function isEqual(known: Element, other: Element | undefined): boolean {
  return other !== undefined && equalBytes(known, other);
}

export function withTag(one: Element | undefined, tag: number): Element {
  if (!hasTag(one, tag)) throw new Error(`the DER data lacks an element with the tag 0x${tag.toString(16)}`);
  return one as Element;
}

export function contentOf(one: Element | undefined, tag: number): Uint8Array<ArrayBuffer> {
  const bytes = withTag(one, tag);
  return bytes.subarray(contentRange(bytes, 0).start);
}

export function partsOf(one: Element | undefined, tag: number = tags.sequence): Element[] {
  const bytes = withTag(one, tag);
  const parts: Element[] = [];
  for (let at = contentRange(bytes, 0).start; at < bytes.length;) {
    const { end } = contentRange(bytes, at);
    parts.push(bytes.subarray(at, end));
    at = end;
  }
  return parts;
}

/** The bytes of a bit string, without the one that counts its unused bits. */
export function bitsOf(one: Element | undefined): Uint8Array<ArrayBuffer> {
  return contentOf(one, tags.bitString).subarray(1);
}

/** The big-endian bytes of an integer that is not negative. */
export function magnitudeOf(one: Element | undefined): Bytes {
  return withoutLeadingZeros(contentOf(one, tags.integer));
}

export function millisOf(one: Element | undefined): number {
  const isShort = hasTag(one, tags.utcTime);
  let digits = text(contentOf(one, isShort ? tags.utcTime : tags.generalizedTime));
  if (isShort) digits = `20${digits}` < String(firstLongYear) ? `20${digits}` : `19${digits}`;

  const millis = Date.parse(digits.replace(timeFields, "$1-$2-$3T$4:$5:$6Z"));
  if (!timeFields.test(digits) || Number.isNaN(millis)) throw new Error("the DER data has a malformed time");
  return millis;
}

/** Reads the header at `at`. A length must be definite, and in its shortest form. */
function contentRange(bytes: Bytes, at: number): { readonly start: number; readonly end: number } {
  const first = bytes[at + 1] ?? 0;
  const start = at + 2 + (first < highBit ? 0 : first - highBit);
  let length = first < highBit ? first : 0;
  for (let digitAt = at + 2; digitAt < start; digitAt++) length = 256 * length + (bytes[digitAt] ?? 0);
  if (start + length > bytes.length) throw new Error("the DER data is cut off");

  const isShortest = first < highBit || (length >= highBit && bytes[at + 2] !== 0);
  const hasLongTag = ((bytes[at] as number) & longTagBits) === longTagBits;
  if (!isShortest || hasLongTag) throw new Error("the DER data has a malformed tag or length");
  return { start, end: start + length };
}

/** Keeps one byte of the number 0. */
function withoutLeadingZeros(bytes: Bytes): Bytes {
  let start = 0;
  while (start < bytes.length - 1 && bytes[start] === 0) start++;
  return bytes.subarray(start);
}
