/**
 * Reads a decoded map as Go reads one into a struct: missing and nil fields count as zero, and
 * unknown fields are ignored.
 */
import { type Bytes, strictText } from "../../base/bytes.ts";
import { isUint64 } from "../../base/id-checks.ts";
import { decodeShortText, isMap, LazyDecodedMap, Malformed, type TextOrValue, type Value, type ValueMap } from "./msgpack.ts";

const nothing: ValueMap = new Map();

/**
 * Reads the fields of an RPC request or reply by name. A missing field has Go's zero value. Every
 * method throws `Malformed` when the field has another type than the method's.
 */
export class Fields {
  readonly #map: ValueMap;

  /** Treats nil as an empty map. Throws `Malformed` for any other value that is not a map. */
  constructor(value: Value) {
    if (value === null) this.#map = nothing;
    else if (isMap(value)) this.#map = value;
    else throw new Malformed("expected a map");
  }

  /** If true, all fields are nil, zero, false or empty text, like those of an unused struct. */
  get isZero(): boolean {
    const map = this.#map;
    return map instanceof LazyDecodedMap ? map.isZero : ![...map.values()].some(Boolean);
  }

  /** True if the field is present, even if its value is nil. */
  has(name: string): boolean {
    return this.#map.has(name);
  }

  /** Returns the decoded value without checking its type, or null when missing. */
  value(name: string): Value {
    return this.#map.get(name) ?? null;
  }

  /** The map itself, for passing it on. */
  get map(): ValueMap {
    return this.#map;
  }

  /** Iterates over the names of the fields that are present, including those that are nil. */
  names(): IterableIterator<string> {
    return this.#map.keys() as IterableIterator<string>;
  }

  /** "" when missing. */
  text(name: string): string {
    return textOrEmpty(this.#textOrValue(name), name);
  }

  /** False if `text` has to replace some of the field's bytes. */
  isUtf8(name: string): boolean {
    // Invalid bytes are decoded as U+FFFD, which is also a valid character.
    return !this.text(name).includes("\uFFFD") || strictText(this.bytes(name) as Bytes) !== undefined;
  }

  /** Undefined when missing or nil, which is not the same as empty. */
  bytes(name: string): Bytes | undefined {
    const value = this.value(name);
    if (value === null) return undefined;
    if (value instanceof Uint8Array) return value;
    if (Array.isArray(value)) return bytesOfArray(value as readonly Value[], name);
    throw new Malformed(`${name} is not bytes`);
  }

  /** A whole number in [0, `max`]; 0 when missing. */
  unsigned(name: string, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.value(name);
    if (value === null) return 0;
    if (typeof value !== "number" || !Number.isInteger(value) || value < 0 || value > max) {
      throw new Malformed(`${name} is not a whole number in range`);
    }
    return value;
  }

  /** A whole number that JavaScript holds exactly; 0 when missing. */
  signed(name: string): number {
    const value = this.value(name);
    if (value === null) return 0;
    if (typeof value !== "number" || !Number.isSafeInteger(value)) throw new Malformed(`${name} is not a whole number`);
    return value;
  }

  /** Go's uint64; 0 when missing. */
  uint64(name: string): number | bigint {
    const value = this.value(name) ?? 0;
    if (!isUint64(value)) throw new Malformed(`${name} is not a whole number from 0 to 2^64-1`);
    return value;
  }

  /** Go's int64, rounded to the nearest number; 0 when missing. */
  int64(name: string): number {
    const value = this.value(name) ?? 0;
    const rounded = typeof value === "bigint" ? Number(value) : value;
    if (typeof rounded !== "number" || !Number.isInteger(rounded) || Math.abs(rounded) > 2 ** 63)
      throw new Malformed(`${name} is not a whole number of 64 bits`);
    return rounded;
  }

  /** 0 when missing. Integers are floats too. */
  float(name: string): number {
    const value = this.value(name);
    if (value === null) return 0;
    if (typeof value !== "number") throw new Malformed(`${name} is not a number`);
    return value;
  }

  /** False when missing. */
  flag(name: string): boolean {
    const value = this.value(name);
    if (value === null || value === 0) return false;
    if (value === 1) return true;
    if (typeof value !== "boolean") throw new Malformed(`${name} is not a boolean`);
    return value;
  }

  /** Empty when missing. */
  list(name: string): readonly Value[] {
    const value = this.value(name);
    if (value === null) return [];
    if (!Array.isArray(value)) throw new Malformed(`${name} is not a list`);
    return value as readonly Value[];
  }

  /** Returns a list of strings, which is empty when the field is missing or nil. */
  texts(name: string): readonly string[] {
    return textsOf(this.#textOrValue(name), name);
  }

  /** Empty when missing. Use `has` or `value` to tell the difference. */
  fields(name: string): Fields {
    return new Fields(this.value(name));
  }

  /** A map of text to text. */
  textMap(name: string): Record<string, string> {
    return textMapOf(this.value(name), name);
  }

  #textOrValue(name: string): TextOrValue | undefined {
    const map = this.#map;
    return map instanceof LazyDecodedMap ? map.getText(name) : map.get(name);
  }
}

export function textMapOf(value: Value, name: string): Record<string, string> {
  if (value === null) return {};
  if (!isMap(value)) throw new Malformed(`${name} is not a map`);
  const entries: [string, string][] = [];
  const add = (item: TextOrValue, key: string): void => void entries.push([key, textOrEmpty(item, name)]);
  if (value instanceof LazyDecodedMap) value.forEachText(add);
  else value.forEach(add);
  // fromEntries defines the properties, so that "__proto__" is a key like any other.
  return Object.fromEntries(entries);
}

export function textsOf(value: TextOrValue | undefined, name: string): readonly string[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new Malformed(`${name} is not a list`);
  return typeof value[0] === "string" ? value : value.map((item) => textOrEmpty(item, name));
}

function textOrEmpty(value: TextOrValue | undefined, name: string): string {
  if (typeof value === "string") return value;
  return value === undefined || value === null ? "" : textOf(value as Value, name);
}

export function textOf(value: Value, name: string): string {
  if (value instanceof Uint8Array) return decodeShortText(value);
  throw new Malformed(`${name} is not text`);
}

function bytesOfArray(items: readonly Value[], name: string): Bytes {
  const bytes = new Uint8Array(items.length);
  for (let at = 0; at < items.length; at++) {
    const item = items[at] as Value;
    if (typeof item !== "number" || !Number.isInteger(item) || item < 0 || item > 255)
      throw new Malformed(`${name} is not bytes`);
    bytes[at] = item;
  }
  return bytes;
}
