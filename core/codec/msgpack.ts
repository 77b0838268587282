/**
 * MessagePack as in Consul's gossip and RPC: the old specification, which does not distinguish
 * strings from bytes.
 *
 *   written    strings and bytes alike as "raw" (a0, da, db); the smallest integer form; float64 always as cb;
 *              maps of a struct with their keys in ascending byte order
 *   accepted   every MessagePack type; raw, str and bin are the same thing and come back as bytes
 *
 * One payload, that of Consul's user events, is written in the new form (str8, bin8): `dialect:
 * "new"`. A length in the input is not trusted before that many bytes are there, so the size of the
 * input limits the cost of decoding.
 */
import { type Bytes, concat, fieldText, utf8 } from "../types/bytes.ts";
import type { Steps } from "../types/steps.ts";

/**
 * The result of `decode`. Strings are returned as bytes, because only the reader of a field knows
 * whether it is text.
 */
export type Value = null | boolean | number | bigint | Bytes | readonly Value[] | ValueMap;
export type ValueMap = ReadonlyMap<string, Value>;

/**
 * The input of `encode`. Undefined fields are left out, and the keys of a plain object are sorted.
 */
export type Encodable =
  | null
  | boolean
  | number
  | bigint
  | string
  | Bytes
  | Float
  | Encoded
  | readonly Encodable[]
  | ReadonlyMap<string, Encodable>
  | { readonly [field: string]: Encodable | undefined };

/** A number that is always encoded as float64, even when it is whole. */
export class Float {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/**
 * A value that is already encoded, in one or more pieces, and is written as it is. So a value that
 * many messages share is encoded only once.
 */
export class Encoded {
  readonly pieces: readonly Bytes[];
  constructor(pieces: readonly Bytes[]) {
    this.pieces = pieces;
  }
}

/**
 * Thrown for input that cannot be decoded: it ends early, nests too deeply, has an unknown type, or
 * exceeds a limit.
 */
export class Malformed extends Error {
  constructor(message: string) {
    super(message);
    this.name = "Malformed";
  }
}

export interface EncodeOptions {
  /** Default "old". */
  readonly dialect?: "old" | "new";
}

/** Deeper nesting is refused in both directions. Consul's deepest message has 8 levels. */
export const depthMax = 32;
/**
 * The maximum number of values within one value, unless the reader sets its own limit: this many,
 * and one more for every few bytes of input. An empty map takes one byte on the wire, but two
 * hundred in memory and microseconds to create. Twenty million of them would use up all memory.
 */
const valuesMin = 262_144;
const bytesPerValue = 4;
/**
 * Smaller pieces that are already encoded are copied. The items of a long list are collected into
 * pieces of about this size.
 */
const pieceBytesMin = 32 * 1024;
/** Up to this length, a loop over ASCII is faster than a call of the text encoder or decoder. */
const shortMax = 128;

/**
 * Throws `Malformed` only for nesting beyond `depthMax`. Everything else that the type allows can
 * be encoded.
 */
export function encode(value: Encodable, options?: EncodeOptions): Bytes {
  const writer = new Writer(options?.dialect === "new");
  writer.value(value, 0);
  return writer.finish();
}

/**
 * Encodes values one after the other, into pieces to be sent in turn. Large pieces of an
 * {@link Encoded} value are not copied.
 */
export function encodePieces(...values: readonly Encodable[]): readonly Bytes[] {
  const writer = new Writer(false);
  for (const value of values) writer.value(value, 0);
  return writer.finishPieces();
}

/** Encodes any number of values one after the other, and yields each piece when it is full. */
export function* encodeSequence(values: Iterable<Encodable>): Generator<Bytes> {
  let writer = new Writer(false);
  for (const value of values) {
    writer.value(value, 0);
    if (writer.length < pieceBytesMin) continue;
    yield writer.finish();
    writer = new Writer(false);
  }
  yield writer.finish();
}

/** How a long list is encoded; see {@link encodeList}. */
export interface ItemEncoding<Item> {
  readonly encodeItem: (item: Item) => Encodable;
  /** Replaces `encodeItem` where a single item may be long. */
  readonly encodeLongItem?: (item: Item) => Steps<Encodable>;
  /** The items are entries of a map. `encodeItem` returns each as a list of key and value. */
  readonly isMap?: boolean;
}

/**
 * Encodes a list while its items are being produced, for lists that are too long to be encoded at
 * once. Yields after each piece, and for each item that is undefined.
 */
export function* encodeList<Item>(
  items: Iterable<Item | undefined>,
  { encodeItem, encodeLongItem, isMap = false }: ItemEncoding<Item>,
): Generator<undefined, { readonly length: number; readonly list: Encoded }, undefined> {
  const pieces: Bytes[] = [];
  let writer = new Writer(false);
  let length = 0;
  for (const item of items) {
    if (item !== undefined) {
      length++;
      if (isMap) for (const part of encodeItem(item) as readonly Encodable[]) writer.value(part, 1);
      else writer.value(encodeLongItem === undefined ? encodeItem(item) : yield* encodeLongItem(item), 1);
      if (writer.length < pieceBytesMin) continue;
      pieces.push(writer.finish());
      writer = new Writer(false);
    }
    yield;
  }
  const head = new Writer(false);
  head.listHead(length, isMap);
  return { length, list: new Encoded([head.finish(), ...pieces, writer.finish()]) };
}

/** Takes the head off an encoded list. The items remain, one after the other. */
export function itemsOf({ pieces }: Encoded): { readonly length: number; readonly items: Encoded } {
  const first = pieces[0] as Bytes;
  const code = first[0] as number;
  const end = code < 0xa0 ? 1 : code === 0xdc ? 3 : 5;
  const length = first.subarray(1, end).reduce((sum, byte) => sum * 256 + byte, end === 1 ? code & 15 : 0);
  return { length, items: new Encoded([first.subarray(end), ...pieces.slice(1)]) };
}

export interface DecodeLimits {
  /**
   * The maximum number of values, including keys, lists and maps. Default: as many as the densest
   * real message of this length has.
   */
  readonly valuesMax?: number;
}

/**
 * Decodes the one value that fills `bytes`. Throws `Malformed`. Bytes in the result are views of
 * `bytes`.
 */
export function decode(bytes: Bytes, limits?: DecodeLimits): Value {
  const { value, end } = decodeFirst(bytes, 0, limits);
  if (end !== bytes.length) throw new Malformed(`${bytes.length - end} bytes follow the value`);
  return value;
}

/**
 * Decodes the values that follow one another and fill `bytes`. Throws `Malformed`. Bytes in the
 * result are views of `bytes`.
 */
export function decodeAll(bytes: Bytes): readonly Value[] {
  const reader = new Reader(bytes, 0, valuesMin + Math.floor(bytes.length / bytesPerValue));
  const values: Value[] = [];
  while (reader.at < bytes.length) values.push(reader.value(0));
  return values;
}

/** Decodes the value that starts at `from`, and returns where it ends. Throws `Malformed`. */
export function decodeFirst(
  bytes: Bytes,
  from: number,
  limits: DecodeLimits = {},
): { readonly value: Value; readonly end: number } {
  const reader = new Reader(bytes, from, limits.valuesMax ?? valuesMin + Math.floor(bytes.length / bytesPerValue));
  const value = reader.value(0);
  return { value, end: reader.at };
}

type Struct = { readonly [field: string]: Encodable | undefined };

class Writer {
  readonly #newDialect: boolean;
  /** Finished pieces. The content of `#bytes` follows them. */
  readonly #pieces: Bytes[] = [];
  #bytes: Bytes = new Uint8Array(256);
  #view = new DataView(this.#bytes.buffer);
  #used = 0;

  constructor(newDialect: boolean) {
    this.#newDialect = newDialect;
  }

  value(value: Encodable, depth: number): void {
    if (depth > depthMax) throw new Malformed("nested too deep");
    if (value === null) this.#byte(0xc0);
    else if (typeof value === "boolean") this.#byte(value ? 0xc3 : 0xc2);
    else if (typeof value === "number") this.#number(value);
    else if (typeof value === "bigint") this.#bigint(value);
    else if (typeof value === "string") this.#text(value);
    else if (value instanceof Uint8Array) this.#raw(value, false);
    else if (value instanceof Float) this.#float(value.value);
    else if (value instanceof Encoded) for (const piece of value.pieces) this.#piece(piece);
    else if (Array.isArray(value)) this.#array(value as readonly Encodable[], depth);
    else if (value instanceof Map) this.#map(value as ReadonlyMap<string, Encodable>, depth);
    else this.#struct(value as Struct, depth);
  }

  get length(): number {
    return this.#used;
  }

  finish(): Bytes {
    const last = this.#bytes.slice(0, this.#used);
    return this.#pieces.length === 0 ? last : concat([...this.#pieces, last]);
  }

  finishPieces(): readonly Bytes[] {
    if (this.#used > 0) this.#pieces.push(this.#bytes.slice(0, this.#used));
    return this.#pieces;
  }

  listHead(length: number, isMap: boolean): void {
    if (isMap) this.#head(length, 0x80, 15, 0, 0xde);
    else this.#head(length, 0x90, 15, 0, 0xdc);
  }

  #piece(bytes: Bytes): void {
    if (bytes.length < pieceBytesMin) {
      this.#verbatim(bytes);
      return;
    }
    if (this.#used > 0) this.#pieces.push(this.#bytes.slice(0, this.#used));
    this.#used = 0;
    this.#pieces.push(bytes);
  }

  #verbatim(bytes: Bytes): void {
    this.#room(bytes.length);
    this.#bytes.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  #array(items: readonly Encodable[], depth: number): void {
    this.listHead(items.length, false);
    for (const item of items) this.value(item, depth + 1);
  }

  #map(entries: ReadonlyMap<string, Encodable>, depth: number): void {
    this.listHead(entries.size, true);
    for (const [key, item] of entries) {
      this.#text(key);
      this.value(item, depth + 1);
    }
  }

  #struct(fields: Struct, depth: number): void {
    const names = sortedNames(fields);
    this.listHead(names.length, true);
    for (const name of names) {
      this.#text(name);
      this.value(fields[name] as Encodable, depth + 1);
    }
  }

  #text(content: string): void {
    // Field names and most values are short ASCII. Write them directly, without an encoder and its
    // array.
    const { length } = content;
    if (length <= shortMax) {
      const start = this.#used;
      this.#head(length, 0xa0, 31, this.#newDialect ? 0xd9 : 0, 0xda);
      this.#room(length);
      let index = 0;
      for (; index < length && content.charCodeAt(index) < 128; index++)
        this.#bytes[this.#used + index] = content.charCodeAt(index);
      this.#used = index === length ? this.#used + length : start;
      if (index === length) return;
    }
    this.#raw(utf8(content), true);
  }

  #raw(content: Bytes, isText: boolean): void {
    if (this.#newDialect && !isText) this.#head(content.length, 0, -1, 0xc4, 0xc5);
    else this.#head(content.length, 0xa0, 31, this.#newDialect ? 0xd9 : 0, 0xda);
    this.#verbatim(content);
  }

  /**
   * Writes a length in its smallest form: `fix | length`, then `code8` (0 if there is none), then
   * `code16`, then the code after that one for 32 bits.
   */
  #head(length: number, fix: number, fixMax: number, code8: number, code16: number): void {
    if (length <= fixMax) this.#byte(fix | length);
    else if (code8 !== 0 && length < 0x100) this.#sized(code8, 1, length);
    else if (length < 0x10000) this.#sized(code16, 2, length);
    else this.#sized(code16 + 1, 4, length);
  }

  #number(value: number): void {
    if (!Number.isInteger(value)) this.#float(value);
    else if (!Number.isSafeInteger(value)) this.#bigint(nearestInt64(BigInt(value)));
    else if (value >= 0) {
      if (value < 0x80) this.#byte(value);
      else if (value < 0x100) this.#sized(0xcc, 1, value);
      else if (value < 0x10000) this.#sized(0xcd, 2, value);
      else if (value < 0x100000000) this.#sized(0xce, 4, value);
      else this.#long(0xcf, BigInt(value));
    } else if (value >= -32) this.#byte(value & 0xff);
    else if (value >= -0x80) this.#sized(0xd0, 1, value & 0xff);
    else if (value >= -0x8000) this.#sized(0xd1, 2, value & 0xffff);
    else if (value >= -0x80000000) this.#sized(0xd2, 4, value >>> 0);
    else this.#long(0xd3, BigInt(value));
  }

  #bigint(value: bigint): void {
    if (value >= BigInt(Number.MIN_SAFE_INTEGER) && value <= BigInt(Number.MAX_SAFE_INTEGER)) this.#number(Number(value));
    else if (value > 0n) this.#long(0xcf, BigInt.asUintN(64, value));
    else this.#long(0xd3, BigInt.asIntN(64, value));
  }

  #long(code: number, value: bigint): void {
    this.#byte(code);
    this.#room(8);
    this.#view.setBigUint64(this.#used, BigInt.asUintN(64, value));
    this.#used += 8;
  }

  #float(value: number): void {
    this.#byte(0xcb);
    this.#room(8);
    this.#view.setFloat64(this.#used, value);
    this.#used += 8;
  }

  #sized(code: number, size: 1 | 2 | 4, value: number): void {
    this.#byte(code);
    this.#room(4);
    if (size === 1) this.#view.setUint8(this.#used, value);
    else if (size === 2) this.#view.setUint16(this.#used, value);
    else this.#view.setUint32(this.#used, value);
    this.#used += size;
  }

  #byte(byte: number): void {
    this.#room(1);
    this.#bytes[this.#used++] = byte;
  }

  #room(more: number): void {
    if (this.#used + more <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#bytes.length * 2, this.#used + more));
    larger.set(this.#bytes.subarray(0, this.#used));
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}

class Reader {
  at: number;
  readonly #bytes: Bytes;
  readonly #view: DataView;
  #valuesLeft: number;

  constructor(bytes: Bytes, from: number, valuesMax: number) {
    this.at = from;
    this.#bytes = bytes;
    this.#valuesLeft = valuesMax;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  value(depth: number): Value {
    if (depth > depthMax) throw new Malformed("nested too deep");
    const code = this.#unsigned(1);
    if (code < 0x80) return code;
    if (code < 0x90) return this.#map(code & 15, depth);
    if (code < 0xa0) return this.#array(code & 15, depth);
    if (code < 0xc0) return this.#raw(code & 31);
    if (code >= 0xe0) return code - 0x100;
    switch (code) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
      case 0xd9:
        return this.#raw(this.#unsigned(1));
      case 0xc5:
      case 0xda:
        return this.#raw(this.#unsigned(2));
      case 0xc6:
      case 0xdb:
        return this.#raw(this.#unsigned(4));
      case 0xca:
        return this.#view.getFloat32(this.#take(4));
      case 0xcb:
        return this.#view.getFloat64(this.#take(8));
      case 0xcc:
        return this.#unsigned(1);
      case 0xcd:
        return this.#unsigned(2);
      case 0xce:
        return this.#unsigned(4);
      case 0xcf:
        return narrowed(this.#view.getBigUint64(this.#take(8)));
      case 0xd0:
        return this.#view.getInt8(this.#take(1));
      case 0xd1:
        return this.#view.getInt16(this.#take(2));
      case 0xd2:
        return this.#view.getInt32(this.#take(4));
      case 0xd3:
        return narrowed(this.#view.getBigInt64(this.#take(8)));
      case 0xdc:
        return this.#array(this.#unsigned(2), depth);
      case 0xdd:
        return this.#array(this.#unsigned(4), depth);
      case 0xde:
        return this.#map(this.#unsigned(2), depth);
      case 0xdf:
        return this.#map(this.#unsigned(4), depth);
      default:
        return this.#extension(code);
    }
  }

  #array(length: number, depth: number): Value {
    // Each item takes at least one byte. So a length beyond the input is false, and no memory is
    // allocated for it.
    if (length > this.#bytes.length - this.at) throw new Malformed("array longer than its input");
    this.#expect(length);
    const items: Value[] = [];
    for (let index = 0; index < length; index++) items.push(this.value(depth + 1));
    return items;
  }

  #map(length: number, depth: number): Value {
    if (length * 2 > this.#bytes.length - this.at) throw new Malformed("map longer than its input");
    this.#expect(length * 2);
    const map = new Map<string, Value>();
    for (let index = 0; index < length; index++) {
      const key = this.#key(depth + 1);
      map.set(key, this.value(depth + 1));
    }
    return map;
  }

  #key(depth: number): string {
    const code = this.#bytes[this.at] ?? 0;
    if (code >= 0xa0 && code < 0xc0) {
      const length = code & 31;
      return internedText(this.#bytes, this.#take(1 + length) + 1, length);
    }
    const key = this.value(depth);
    if (!(key instanceof Uint8Array)) throw new Malformed("map key is no string");
    return shortText(key);
  }

  #raw(length: number): Bytes {
    const start = this.#take(length);
    return this.#bytes.subarray(start, start + length);
  }

  #expect(count: number): void {
    this.#valuesLeft -= count;
    if (this.#valuesLeft < 0) throw new Malformed("too many values");
  }

  /** Consul uses no extensions. Their content is skipped, and they are read as nil. */
  #extension(code: number): Value {
    if (code >= 0xd4 && code <= 0xd8) this.#take(1 + (1 << (code - 0xd4)));
    else if (code === 0xc7) this.#take(this.#unsigned(1) + 1);
    else if (code === 0xc8) this.#take(this.#unsigned(2) + 1);
    else if (code === 0xc9) this.#take(this.#unsigned(4) + 1);
    else throw new Malformed(`unknown type 0x${code.toString(16)}`);
    return null;
  }

  #unsigned(size: 1 | 2 | 4): number {
    const start = this.#take(size);
    if (size === 1) return this.#bytes[start] as number;
    return size === 2 ? this.#view.getUint16(start) : this.#view.getUint32(start);
  }

  /** Skips `length` bytes and returns where they start. */
  #take(length: number): number {
    const start = this.at;
    if (length > this.#bytes.length - start) throw new Malformed("input ends within a value");
    this.at = start + length;
    return start;
  }
}

/**
 * The names of the fields that are present. For the names in Go's structs, the order by code unit
 * equals the order by byte.
 */
function sortedNames(fields: Struct): string[] {
  return Object.keys(fields)
    .filter((name) => fields[name] !== undefined)
    .sort();
}

/** Recent keys of maps, by a hash of their bytes. A list repeats the same few in every item. */
const internedTexts: string[] = new Array(1024).fill("");

function internedText(bytes: Bytes, start: number, length: number): string {
  let hash = length;
  for (let at = 0; at < length; at++) hash = (hash * 31 + (bytes[start + at] as number)) | 0;
  const slot = (hash ^ (hash >>> 10)) & (internedTexts.length - 1);
  const known = internedTexts[slot] as string;
  let equal = 0;
  if (known.length === length) while (equal < length && known.charCodeAt(equal) === bytes[start + equal]) equal++;
  if (equal === length && known.length === length) return known;
  const key = shortText(bytes.subarray(start, start + length));
  // Only ASCII has the same code units as bytes.
  if (!/\P{ASCII}/u.test(key)) internedTexts[slot] = key;
  return key;
}

function narrowed(value: bigint): number | bigint {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** A number may have been rounded beyond Go's int64. Go would refuse the whole message for that. */
export function nearestInt64(value: bigint): bigint {
  const limit = 2n ** 63n;
  return value >= limit ? limit - 1n : value < -limit ? -limit : value;
}

/**
 * Like `fieldText`, but without a decoder's overhead for short ASCII, such as field names and node
 * names.
 */
export function shortText(bytes: Bytes): string {
  if (bytes.length > shortMax) return fieldText(bytes);
  for (let at = 0; at < bytes.length; at++) if ((bytes[at] as number) > 127) return fieldText(bytes);
  return String.fromCharCode.apply(null, bytes as unknown as number[]);
}
