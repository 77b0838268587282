/**
 * A short cut through cbor.ts for small values with ASCII texts, which nearly all commands are. The
 * library spends most of its time for them on the names of fields, and its input needs a check of
 * its own. Together, that was a third of a registration.
 *
 * Both directions give exactly what cbor.ts gives, or nothing. So a server that takes the short cut
 * and one that does not read the same log.
 */
import { type Bytes, emptyBytes, fieldText } from "../types/bytes.ts";

const smallBytesMax = 8192;
const smallDepthMax = 8;
/** The head of such a map is one byte, which can be filled in after its fields. */
const fieldsMax = 23;

/** The first three bits of a head (RFC 8949, section 3.1). */
const [whole, byteString, textString, array, map] = [0x00, 0x40, 0x60, 0x80, 0xa0];
const [falseHead, trueHead, nullHead, undefinedHead, floatHead] = [0xf4, 0xf5, 0xf6, 0xf7, 0xfb];
const headBytesMax = 9;
const asciiMax = 0x7f;
const longLengthMin = 32;

const float = new DataView(new ArrayBuffer(8));

class Writer {
  /** Values share buffers of this size, no part of which is written twice. */
  static readonly #sharedBytes = 64 * 1024;
  #bytes = emptyBytes;
  #at = 0;
  #end = 0;
  /** Writes come in runs of one author, and copying its bytes is quicker than reading it again. */
  #lastLong = "";
  #lastLongAt = 0;

  encode(value: unknown): Bytes | undefined {
    if (this.#at + smallBytesMax + headBytesMax > this.#bytes.length) {
      this.#bytes = new Uint8Array(Writer.#sharedBytes);
      this.#at = 0;
      this.#lastLong = "";
    }
    const start = this.#at;
    this.#end = start + smallBytesMax;
    if (this.#value(value, 0) && this.#at <= this.#end) return this.#bytes.subarray(start, this.#at);
    this.#at = start;
    this.#lastLong = "";
    return undefined;
  }

  #value(value: unknown, depth: number): boolean {
    if (this.#at >= this.#end) return false;
    if (typeof value === "string") return this.#text(value);
    if (typeof value === "number") return this.#number(value);
    if (typeof value === "object" && value !== null) return depth < smallDepthMax && this.#object(value, depth + 1);
    if (typeof value === "boolean") this.#bytes[this.#at++] = value ? trueHead : falseHead;
    else if (value === undefined) this.#bytes[this.#at++] = undefinedHead;
    else if (value === null) this.#bytes[this.#at++] = nullHead;
    else return false;
    return true;
  }

  #object(value: object, depth: number): boolean {
    if (Array.isArray(value) && value.constructor === Array) {
      this.#head(array, value.length);
      for (const item of value) if (!this.#value(item, depth)) return false;
      return true;
    }
    if (value.constructor === Object) return this.#fields(value as Record<string, unknown>, depth);
    if (!(value instanceof Uint8Array) || this.#at + value.length > this.#end) return false;
    this.#head(byteString, value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
    return true;
  }

  #fields(value: Record<string, unknown>, depth: number): boolean {
    const headAt = this.#at++;
    let count = 0;
    for (const name in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: in this loop, engines remove only this form
      if (!Object.prototype.hasOwnProperty.call(value, name)) continue;
      if (++count > fieldsMax || !this.#text(name) || !this.#value(value[name], depth)) return false;
    }
    this.#bytes[headAt] = map | count;
    return true;
  }

  #text(text: string): boolean {
    const { length } = text;
    if (this.#at + length > this.#end) return false;
    this.#head(textString, length);
    const bytes = this.#bytes;
    const start = this.#at;
    this.#at = start + length;
    if (length >= longLengthMin && text === this.#lastLong) {
      bytes.copyWithin(start, this.#lastLongAt, this.#lastLongAt + length);
      return true;
    }
    let bits = 0;
    for (let at = 0; at < length; at++) {
      const code = text.charCodeAt(at);
      bits |= code;
      bytes[start + at] = code;
    }
    if (length >= longLengthMin) {
      this.#lastLong = text;
      this.#lastLongAt = start;
    }
    return bits <= asciiMax;
  }

  #number(value: number): boolean {
    if (value >>> 0 === value) this.#head(whole, value);
    else if (value < 0) return false;
    else {
      float.setFloat64(0, value);
      this.#bytes[this.#at++] = floatHead;
      for (let at = 0; at < 8; at++) this.#bytes[this.#at++] = float.getUint8(at);
    }
    return true;
  }

  #head(major: number, argument: number): void {
    const bytes = this.#bytes;
    if (argument < 24) bytes[this.#at++] = major | argument;
    else {
      const widthLog = argument < 0x100 ? 0 : argument < 0x10000 ? 1 : 2;
      bytes[this.#at++] = major | (24 + widthLog);
      for (let shift = (8 << widthLog) - 8; shift >= 0; shift -= 8) bytes[this.#at++] = argument >>> shift;
    }
  }
}

/**
 * The short texts that were read lately. Finding one again makes no string, and the engine need not
 * look a name up before it can be that of a property.
 */
class RecentTexts {
  static readonly #lengthMax = 64;
  static readonly #placeBits = 9;
  readonly #texts = new Array<string>(1 << RecentTexts.#placeBits).fill("");
  /** The same texts as bytes, which are compared several times as quickly as characters. */
  readonly #codes = new Uint8Array(RecentTexts.#lengthMax << RecentTexts.#placeBits);

  /** Undefined unless the bytes are ASCII. */
  read(bytes: Bytes, start: number, length: number): string | undefined {
    if (length > RecentTexts.#lengthMax) return asciiAt(bytes, start, length);
    if (length === 0) return "";
    const ends = ((bytes[start] as number) << 24) | ((bytes[start + length - 1] as number) << 16);
    const sample = ends | ((bytes[start + (length >> 1)] as number) << 8) | length;
    const place = Math.imul(sample, 0x9e3779b1) >>> (32 - RecentTexts.#placeBits);
    const known = this.#texts[place] as string;
    const codes = this.#codes;
    const first = place * RecentTexts.#lengthMax;
    let same = 0;
    if (known.length === length) while (same < length && codes[first + same] === bytes[start + same]) same++;
    if (same === length) return known;
    const text = asciiAt(bytes, start, length);
    if (text === undefined) return undefined;
    this.#texts[place] = text;
    for (let at = same; at < length; at++) codes[first + at] = bytes[start + at] as number;
    return text;
  }
}

/** Up to this length, joining characters is quicker than a call of the platform's decoder. */
const joinedLengthMax = 12;

function asciiAt(bytes: Bytes, start: number, length: number): string | undefined {
  let joined = "";
  for (let at = start; at < start + length; at++) {
    const code = bytes[at] as number;
    if (code > asciiMax) return undefined;
    if (length <= joinedLengthMax) joined += String.fromCharCode(code);
  }
  return length <= joinedLengthMax ? joined : fieldText(bytes.subarray(start, start + length));
}

class Reader {
  /** Apart, so that the many values do not push the few names out. */
  readonly #names = new RecentTexts();
  readonly #texts = new RecentTexts();
  #bytes = emptyBytes;
  #at = 0;
  #isDeclined = false;

  decode(bytes: Bytes): unknown {
    // The views of Node's Buffer would be Buffers, too, and their `slice` makes no copy.
    if (bytes.length > smallBytesMax || bytes.constructor !== Uint8Array) return undefined;
    this.#bytes = bytes;
    this.#at = 0;
    this.#isDeclined = false;
    const value = this.#value(0);
    this.#bytes = emptyBytes;
    return this.#isDeclined || this.#at !== bytes.length ? undefined : value;
  }

  #decline(): undefined {
    this.#isDeclined = true;
    return undefined;
  }

  #value(depth: number): unknown {
    const head = this.#bytes[this.#at++];
    if (head === undefined) return this.#decline();
    if (head >= falseHead) return this.#simple(head);
    const major = head & 0xe0;
    const argument = this.#argument(head);
    if (major === whole) return argument;
    // Each item takes a byte at least, so no count can make a loop longer than the input.
    if (argument > this.#bytes.length - this.#at) return this.#decline();
    if (major === textString) return this.#text(argument, this.#texts);
    if (major === byteString) {
      this.#at += argument;
      return this.#bytes.subarray(this.#at - argument, this.#at);
    }
    if (depth === smallDepthMax) return this.#decline();
    if (major === map) return this.#fields(argument, depth + 1);
    if (major !== array) return this.#decline();
    const items = new Array<unknown>(argument);
    for (let at = 0; at < argument && !this.#isDeclined; at++) items[at] = this.#value(depth + 1);
    return items;
  }

  #fields(count: number, depth: number): unknown {
    const fields: Record<string, unknown> = {};
    for (let left = count; left > 0 && !this.#isDeclined; left--) {
      const head = this.#bytes[this.#at++] ?? 0;
      const length = this.#argument(head);
      if ((head & 0xe0) !== textString || length > this.#bytes.length - this.#at) return this.#decline();
      const name = this.#text(length, this.#names);
      if (name === undefined || name === "__proto__") return this.#decline();
      fields[name] = this.#value(depth);
    }
    return fields;
  }

  #text(length: number, recent: RecentTexts): string | undefined {
    this.#at += length;
    return recent.read(this.#bytes, this.#at - length, length) ?? this.#decline();
  }

  /** Input that ends too early leaves `#at` beyond its end, which `decode` notices. */
  #argument(head: number): number {
    const minor = head & 31;
    if (minor < 24) return minor;
    if (minor > 26) return this.#decline() ?? 0;
    let argument = 0;
    for (let left = 1 << (minor - 24); left > 0; left--) argument = argument * 256 + (this.#bytes[this.#at++] ?? 0);
    return argument;
  }

  #simple(head: number): unknown {
    if (head === undefinedHead) return undefined;
    if (head === falseHead || head === trueHead) return head === trueHead;
    if (head === nullHead) return null;
    if (head !== floatHead) return this.#decline();
    for (let at = 0; at < 8; at++) float.setUint8(at, this.#bytes[this.#at++] ?? 0);
    return float.getFloat64(0);
  }
}

const writer = new Writer();
const reader = new Reader();

/** The bytes that `encode` of cbor.ts makes of the value, or undefined if it is not a small one. */
export function encodeSmall(value: unknown): Bytes | undefined {
  return writer.encode(value);
}

/**
 * The value that `decodeInPlace` of cbor.ts makes of the bytes, or undefined if they are not a
 * small value. Never throws. Byte strings are views of `bytes`.
 */
export function decodeSmall(bytes: Bytes): unknown {
  return reader.decode(bytes);
}
