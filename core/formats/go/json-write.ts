/**
 * JSON as Go's encoding/json writes it: `<`, `>` and `&` escaped, control characters as \u00XX, map
 * keys sorted, invalid text replaced. Values are appended as strings, because building objects only
 * to stringify them costs half the time of a large catalog reply.
 */

import { type Bytes, compareAsUtf8, compareBytes, utf8 } from "../../base/bytes.ts";
import { isObject } from "../../base/objects/json.ts";
import type { ExactJson, StringMap } from "../../base/types/json.ts";

const needsEscape = /["\\<>&\u0000-\u001f\u2028\u2029\ud800-\udfff]/;
const escapes = /["\\<>&\u0000-\u001f\u2028\u2029]/g;

/** A JSON string with its quotes. */
export function jsonString(text: string): string {
  return `"${escapeJson(text)}"`;
}

/** A JSON string without its quotes. */
export function escapeJson(text: string): string {
  return needsEscape.test(text) ? text.toWellFormed().replace(escapes, escaped) : text;
}

function escaped(character: string): string {
  switch (character) {
    case '"':
      return '\\"';
    case "\\":
      return "\\\\";
    case "\n":
      return "\\n";
    case "\r":
      return "\\r";
    case "\t":
      return "\\t";
    default:
      return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  }
}

/** An array of what `write` gives for each. */
export function jsonArray<Item>(items: readonly Item[], write: (item: Item) => string): string {
  if (items.length === 0) return "[]";
  let out = `[${write(items[0] as Item)}`;
  for (let at = 1; at < items.length; at++) out += `,${write(items[at] as Item)}`;
  return `${out}]`;
}

/** An object whose values are JSON already. */
export function jsonObject(members: Readonly<Record<string, string>>): string {
  return jsonFields(members, Object.keys(members), String);
}

/**
 * An object with long lists, in parts. Each part but the last ends before an item of a list or map
 * that is a field of the object; see {@link jsonObjectParts}.
 */
export type JsonTextParts = Iterable<string>;

/** A list that is written as it comes; see {@link jsonArrayPieces}. */
export interface JsonListEncoding<Item, Written = string | JsonTextParts> {
  readonly write: (item: Item) => Written;
  /** Makes it a map, which has each item under this name. */
  readonly nameOf?: (item: Item) => string;
  /** How deep the items are indented where the list is a part of something. 1 when left out. */
  readonly level?: number;
}

const bracketsFor = (nameOf: unknown) => (nameOf === undefined ? (["[", "]"] as const) : (["{", "}"] as const));

/**
 * So much text at most waits to be encoded, but for one item. Longer ones cost the engine more for
 * each character.
 */
const pieceLengthMin = 32 * 1024;

/** Text that becomes long, encoded piece by piece. */
class Pieces {
  readonly #pieces: Bytes[];
  #text = "";

  constructor(out: Bytes[] = []) {
    this.#pieces = out;
  }

  /** True if that completed a piece, which is the time for other work. */
  add(text: string): boolean {
    this.#text += text;
    if (this.#text.length < pieceLengthMin) return false;
    this.#pieces.push(utf8(this.#text));
    this.#text = "";
    return true;
  }

  finish(): Bytes[] {
    this.#pieces.push(utf8(this.#text));
    return this.#pieces;
  }
}

/**
 * As {@link jsonArray}, encoded in pieces, for lists too long to be made in one go. Yields after
 * each piece, and wherever an item is undefined. The pieces are added to `out`, which the caller
 * may empty at each pause.
 */
export function* jsonArrayPieces<Item>(
  items: Iterable<Item | undefined>,
  { write, nameOf, level = 1 }: JsonListEncoding<Item>,
  pretty: boolean,
  out?: Bytes[],
): Generator<undefined, Bytes[], undefined> {
  const pieces = new Pieces(out);
  const [open, close] = bracketsFor(nameOf);
  const indent = "    ".repeat(level);
  let isEmpty = true;
  for (const item of items) {
    if (item !== undefined) {
      const before = isEmpty ? open : ",";
      isEmpty = false;
      pieces.add(pretty ? `${before}\n${indent}` : before);
      if (nameOf !== undefined) pieces.add(`${jsonString(nameOf(item))}${pretty ? ": " : ":"}`);
      const written = write(item);
      if (typeof written !== "string") yield* addParts(pieces, written, pretty, level);
      else if (!pieces.add(pretty ? indentJson(written, "    ", level) : written)) continue;
    }
    yield;
  }
  if (isEmpty) pieces.add(open);
  pieces.add(pretty ? `${isEmpty ? "" : `\n${indent.slice(4)}`}${close}${level === 1 ? "\n" : ""}` : close);
  return pieces.finish();
}

/** As {@link jsonArrayPieces}, but with nothing around or between the items. */
export function* concatenatedItemPieces<Item>(
  items: Iterable<Item | undefined>,
  write: (item: Item) => string,
  out?: Bytes[],
): Generator<undefined, Bytes[], undefined> {
  const pieces = new Pieces(out);
  for (const item of items) if (item === undefined || pieces.add(write(item))) yield;
  return pieces.finish();
}

/** One object, encoded in pieces. Yields after each. */
export function* jsonObjectPieces(options: JsonTextParts, pretty: boolean): Generator<undefined, Bytes[], undefined> {
  const pieces = new Pieces();
  yield* addParts(pieces, options, pretty, 0);
  if (pretty) pieces.add("\n");
  return pieces.finish();
}

function* addParts(
  pieces: Pieces,
  options: JsonTextParts,
  pretty: boolean,
  level: number,
): Generator<undefined, void, undefined> {
  let partLevel = level;
  for (const part of options) {
    if (pieces.add(pretty ? indentJson(part, "    ", partLevel) : part)) yield;
    // The next part begins with an item of a list that is a field of the object.
    partLevel = level + 2;
  }
}

/** Items that are written into one part. */
const itemsPerPart = 16;

/** A list or map that is a field of an object, and may be long. */
interface LongField<Item> extends JsonListEncoding<Item, string> {
  readonly items: readonly Item[];
}

/** The value of a field: its JSON, or the result of {@link longField}. */
export type JsonField = string | LongField<unknown>;

export function longField<Item>(items: readonly Item[], encoding: JsonListEncoding<Item, string>): JsonField {
  return { items, ...encoding } as LongField<unknown>;
}

/** Writes an object whose fields may be long. */
export function* jsonObjectParts(fields: Iterable<readonly [name: string, value: JsonField]>): JsonTextParts {
  let text = "{";
  let separator = "";
  let written = 0;
  for (const [name, value] of fields) {
    text += `${separator}${jsonString(name)}:`;
    separator = ",";
    if (typeof value === "string") {
      text += value;
      continue;
    }

    const { items, write, nameOf } = value;
    const [open, close] = bracketsFor(nameOf);
    text += open;
    for (let at = 0; at < items.length; at++) {
      if (at > 0) text += ",";
      if (++written % itemsPerPart === 0) {
        yield text;
        text = "";
      }
      if (nameOf !== undefined) text += `${jsonString(nameOf(items[at]))}:`;
      text += write(items[at]);
    }
    text += close;
  }
  yield `${text}}`;
}

const anyCharacter = /./;

/** For JSON that is kept. A concatenation holds on to all its parts until something reads it. */
export function flattened(json: string): string {
  anyCharacter.test(json);
  return json;
}

export function jsonStrings(items: readonly string[]): string {
  // One test and one flat string make less garbage than a test and a concatenation for each item.
  return items.length === 0 || needsEscape.test(items.join("")) ? jsonArray(items, jsonString) : `["${items.join('","')}"]`;
}

/** A map of strings, keys sorted by bytes. */
export function jsonStringMap(map: StringMap): string {
  return jsonMap(map, jsonString);
}

export function jsonMap<Value>(map: Readonly<Record<string, Value>>, write: (value: Value) => string): string {
  const keys = Object.keys(map);
  sortByBytes(keys);
  return jsonFields(map, keys, write);
}

function jsonFields<Value>(
  map: Readonly<Record<string, Value>>,
  keys: readonly string[],
  write: (value: Value) => string,
): string {
  if (keys.length === 0) return "{}";

  let out = "";
  for (const key of keys) out += `${out === "" ? '{"' : ',"'}${escapeJson(key)}":${write(map[key] as Value)}`;
  return `${out}}`;
}

/** In place, in the order of their UTF-8 bytes, which is Go's order of strings. */
export function sortByBytes(keys: string[]): void {
  // Most maps are short and in order, and even then a sort allocates several hundred bytes.
  if (keys.every((key, at) => at === 0 || compareAsUtf8(keys[at - 1] as string, key) < 0)) return;

  // UTF-16 order differs from that of UTF-8 only when surrogates are present.
  keys.sort();
  if (keys.some((key) => /[\ud800-\udfff]/.test(key))) keys.sort((left, right) => compareBytes(utf8(left), utf8(right)));
}

/** Anything, with map keys sorted, as Go writes a `map[string]interface{}`. */
export function jsonWithSortedKeys(value: ExactJson): string {
  if (typeof value === "string") return jsonString(value);
  if (typeof value !== "object" || value === null) return String(value);
  return isObject(value) ? jsonMap(value, jsonWithSortedKeys) : jsonArray(value, jsonWithSortedKeys);
}

/** Anything, with keys in the order that they have, as Go writes the fields of a struct. */
export function jsonInInsertionOrder(value: ExactJson): string {
  if (typeof value === "string") return jsonString(value);
  if (typeof value !== "object" || value === null) return String(value);
  return isObject(value) ? jsonFields(value, Object.keys(value), jsonInInsertionOrder) : jsonArray(value, jsonInInsertionOrder);
}

/** Base64 in quotes; `null` when empty, as Go writes a nil slice. */
export function jsonBase64(bytes: Bytes): string {
  return bytes.length === 0 ? "null" : `"${bytes.toBase64()}"`;
}

/**
 * `compact` JSON with the layout of Go's `MarshalIndent`: `indent` once for each level. The first
 * line stands at `outerLevel` already.
 */
export function indentJson(compact: string, indent = "    ", outerLevel = 0): string {
  let out = "";
  let level = outerLevel;
  let from = 0;
  for (let at = 0; at < compact.length; at++) {
    const code = compact.charCodeAt(at);
    if (code === 34) {
      at = stringEnd(compact, at);
    } else if (code === 123 || code === 91) {
      const close = compact.charCodeAt(at + 1);
      if (close === 125 || close === 93) {
        at++;
        continue;
      }
      level++;
      out += `${compact.slice(from, at + 1)}\n${indent.repeat(level)}`;
      from = at + 1;
    } else if (code === 44) {
      out += `${compact.slice(from, at + 1)}\n${indent.repeat(level)}`;
      from = at + 1;
    } else if (code === 58) {
      out += `${compact.slice(from, at + 1)} `;
      from = at + 1;
    } else if (code === 125 || code === 93) {
      level--;
      out += `${compact.slice(from, at)}\n${indent.repeat(level)}`;
      from = at;
    }
  }
  return out + compact.slice(from);
}

/** Where the string that opens at `at` closes. */
export function stringEnd(compact: string, at: number): number {
  let end = at;
  for (;;) {
    end = compact.indexOf('"', end + 1);
    if (end < 0) return compact.length;
    let backslashes = 0;
    while (compact.charCodeAt(end - 1 - backslashes) === 92) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
}
