/**
 * JSON as Go's encoding/json reads it, with its error texts. `JSON.parse` accepts the same texts
 * but explains failures differently on each engine, and clients and operators see these
 * explanations.
 */

import { type Bytes, text } from "../../base/bytes.ts";
import { AgentError } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import type { ExactJson, Json } from "../../base/types/json.ts";
import { type JsonLimits, jsonBodyLimits, smallObjectFieldsMax } from "../../scheduling/limits/work-limits.ts";
import { stringEnd } from "./json-write.ts";
import {
  describeCharacter,
  formatParseError,
  type KeyPositions,
  quoteCharacter,
  recordKey,
  repeatedKeyMessage,
  type SourcePosition,
} from "./source-errors.ts";
import { setOwnProperty } from "./text.ts";

/**
 * JSON with every number as it was written: Go reads `1.0` and `1e3` into a float, and refuses them
 * for an integer.
 */
export type LiteralJson =
  null | boolean | NumberLiteral | string | readonly LiteralJson[] | { readonly [key: string]: LiteralJson };

export class NumberLiteral {
  /** By JSON's grammar, of any size. */
  readonly literal: string;

  constructor(literal: string) {
    this.literal = literal;
  }
}

/** A decoding error with Go's message: "unexpected EOF", `json: unknown field "Foo"`. */
export class JsonError extends AgentError {
  constructor(message: string) {
    super("bad-request", { message });
  }
}

/** The representation of numbers: {@link Json}, {@link ExactJson}, {@link LiteralJson}. */
type Numbers = "plain" | "exact" | "literal";

/** Deeper nesting is refused: nothing that Consul reads comes near. */
const depthMax = 500;

export interface JsonOptions {
  /**
   * "document": the whole text is one value. "first": only the first value counts and what follows
   * is not looked at, as Go's json.Decoder reads a request body; a text that ends early is then
   * "unexpected EOF", an empty one "EOF".
   */
  readonly extent: "document" | "first";
  /** Unlimited when left out. */
  readonly limits?: JsonLimits;
}

/** Throws {@link JsonError}. Duplicate keys: the last wins. */
export function parseJson(text: string, options: JsonOptions = { extent: "document" }): Json {
  return parse(text, options, "plain") as Json;
}

/**
 * Parses JSON as Go does, but keeps every digit of large whole numbers. Throws an error with Go's
 * message if the text is malformed.
 */
export function parseExactJson(text: string, options: JsonOptions = { extent: "document" }): ExactJson {
  return parse(text, options, "exact") as ExactJson;
}

/** The first JSON value of a body, within limits, numbers as written. Throws {@link JsonError}. */
export function parseLiteralJsonBody(body: Bytes): LiteralJson {
  return parseLiteralJson(text(body), { extent: "first", limits: jsonBodyLimits });
}

/** As {@link parseJson}, leaving it to the caller what a number may be. */
export function parseLiteralJson(text: string, options: JsonOptions = { extent: "document" }): LiteralJson {
  return parse(text, options, "literal") as LiteralJson;
}

/**
 * Parses JSON that a person wrote. Unlike {@link parseJson}, it refuses a repeated key with a
 * different value, and its errors begin with "At LINE:COLUMN". Adds the keys to `positions`.
 */
export function parseJsonFile(text: string, positions?: KeyPositions): Json {
  return parse(text, { extent: "document", file: { positions } }, "plain") as Json;
}

/** Like {@link parseJsonFile}, but keeps every digit of large whole numbers. */
export function parseExactJsonFile(text: string): ExactJson {
  return parse(text, { extent: "document", file: {} }, "exact") as ExactJson;
}

interface ReaderOptions extends JsonOptions {
  /** Set if a person wrote the text. */
  readonly file?: { readonly positions?: KeyPositions | undefined };
}

type AnyJson = null | boolean | number | bigint | NumberLiteral | string | AnyJson[] | { [key: string]: AnyJson };

function parse(text: string, options: ReaderOptions, numbers: Numbers): AnyJson {
  const reader = new JsonReader(text, options, numbers);
  const value = reader.value(0);
  if (options.extent === "document") reader.end();
  return value;
}

class JsonReader {
  readonly #text: string;
  readonly #first: boolean;
  readonly #numbers: Numbers;
  readonly #limits: JsonLimits;
  readonly #file: ReaderOptions["file"];
  #values = 0;
  #fields = 0;
  #at = 0;
  #line = 1;
  #lineStart = 0;

  constructor(text: string, { extent, limits, file }: ReaderOptions, numbers: Numbers) {
    this.#file = file;
    this.#text = text;
    this.#first = extent === "first";
    this.#limits = limits ?? { values: Number.POSITIVE_INFINITY, fields: Number.POSITIVE_INFINITY };
    this.#numbers = numbers;
  }

  value(depth: number): AnyJson {
    if (depth > depthMax) throw this.#error("exceeded max depth");
    if (++this.#values > this.#limits.values) throw new JsonError(`more than ${this.#limits.values} values`);
    this.#space();
    const character = this.#text[this.#at];
    switch (character) {
      case "{":
        return this.#object(depth);
      case "[":
        return this.#array(depth);
      case '"':
        return this.#string();
      case "t":
        return this.#literal("true", true);
      case "f":
        return this.#literal("false", false);
      case "n":
        return this.#literal("null", null);
      default:
        if (character === "-" || (character !== undefined && character >= "0" && character <= "9")) return this.#number();
        throw this.#unexpected("looking for beginning of value");
    }
  }

  end(): void {
    this.#space();
    if (this.#at < this.#text.length) throw this.#unexpected("after top-level value");
  }

  #object(depth: number): AnyJson {
    const object: Record<string, AnyJson> = {};
    this.#at++;
    this.#space();
    if (this.#text[this.#at] === "}") this.#countField();
    if (this.#take("}")) return object;
    if (this.#text[this.#at] !== '"') throw this.#unexpected("looking for beginning of object key string");
    for (let count = 1; ; count++) {
      this.#countField(count > 1 && count <= smallObjectFieldsMax ? 0.5 : 1);
      const position = this.#file && this.#position();
      const key = this.#string();
      this.#space();
      if (!this.#take(":")) throw this.#unexpected("after object key");
      const value = this.value(depth + 1);
      if (position !== undefined) this.#admitKey(object, key, value, position);
      setOwnProperty(object, key, value);
      this.#space();
      if (this.#take("}")) return object;
      if (!this.#take(",")) throw this.#unexpected("after object key:value pair");
      this.#space();
      if (this.#text[this.#at] !== '"') throw this.#unexpected("looking for beginning of object key string");
    }
  }

  #admitKey(object: Readonly<Record<string, AnyJson>>, key: string, value: AnyJson, position: SourcePosition): void {
    if (Object.hasOwn(object, key) && !deepEqual(object[key], value))
      throw new JsonError(formatParseError(position, repeatedKeyMessage(key)));
    recordKey(this.#file?.positions, object, key, position);
  }

  #countField(weight = 1): void {
    this.#fields += weight;
    if (this.#fields > this.#limits.fields) throw new JsonError(`more than ${this.#limits.fields} fields`);
  }

  #array(depth: number): AnyJson {
    const array: AnyJson[] = [];
    this.#at++;
    this.#space();
    if (this.#take("]")) return array;
    for (;;) {
      const item = this.value(depth + 1);
      if (item === null) this.#countField();
      array.push(item);
      this.#space();
      if (this.#take("]")) return array;
      if (!this.#take(",")) throw this.#unexpected("after array element");
    }
  }

  #string(): string {
    this.#at++;
    let out = "";
    const start = this.#at;
    let from = start;
    let bits = 0; // of all characters, to tell whether any can be a surrogate
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      bits |= code;
      if (code === 34) break;
      if (code === 92) {
        const whole = from === start ? this.#escapedString(start) : undefined;
        if (whole !== undefined) return whole;
        out += this.#text.slice(from, this.#at) + this.#escape();
        from = this.#at;
      } else if (code < 32 || Number.isNaN(code)) throw this.#unexpected("in string literal");
      else this.#at++;
    }
    out += this.#text.slice(from, this.#at);
    this.#at++;
    return from === start && bits < 0xd800 ? out : out.toWellFormed();
  }

  /**
   * Reads a string with escapes by the platform's parser, which is many times faster. Undefined if
   * the string is malformed; reading it character by character then tells where.
   */
  #escapedString(start: number): string | undefined {
    const end = stringEnd(this.#text, start - 1);
    try {
      const value = JSON.parse(this.#text.slice(start - 1, end + 1)) as string;
      this.#at = end + 1;
      return value.toWellFormed();
    } catch {
      return undefined;
    }
  }

  #escape(): string {
    this.#at++;
    const character = this.#text[this.#at] ?? " ";
    if (character === "u") {
      const digits = this.#text.slice(this.#at + 1, this.#at + 5);
      const wrongAt = digits.search(/[^0-9a-fA-F]/);
      if (wrongAt >= 0 || digits.length < 4) {
        this.#at += 1 + (wrongAt >= 0 ? wrongAt : digits.length);
        throw this.#unexpected("in \\u hexadecimal character escape", true);
      }
      this.#at += 5;
      return String.fromCharCode(Number.parseInt(digits, 16));
    }
    const plain = simpleEscapes[character];
    if (plain === undefined) throw this.#unexpected("in string escape code", true);
    this.#at++;
    return plain;
  }

  #number(): number | bigint | NumberLiteral {
    const from = this.#at;
    this.#take("-");
    if (!this.#take("0") && !this.#digits()) throw this.#unexpected("in numeric literal", true);
    if (this.#take(".") && !this.#digits()) throw this.#unexpected("after decimal point in numeric literal", true);
    if (this.#take("e") || this.#take("E")) {
      if (!this.#take("+")) this.#take("-");
      if (!this.#digits()) throw this.#unexpected("in exponent of numeric literal", true);
    }
    const literal = this.#text.slice(from, this.#at);
    if (this.#numbers === "literal") return new NumberLiteral(literal);
    const value = Number(literal);
    if (this.#numbers === "exact" && !Number.isSafeInteger(value) && /^-?\d{16,20}$/.test(literal)) return BigInt(literal);
    if (Number.isFinite(value)) return value;
    throw this.#error(
      this.#file ? "the number is too large" : `json: cannot unmarshal number ${literal} into Go value of type float64`,
    );
  }

  #literal<Value extends AnyJson>(word: string, value: Value): Value {
    for (let letter = 0; letter < word.length; letter++, this.#at++) {
      if (this.#text[this.#at] !== word[letter])
        throw this.#unexpected(`in literal ${word} (expecting ${quoteCharacter(word[letter] as string)})`, true);
    }
    return value;
  }

  #digits(): boolean {
    const from = this.#at;
    while (isDigit(this.#text.charCodeAt(this.#at))) this.#at++;
    return this.#at > from;
  }

  #take(character: string): boolean {
    if (this.#text[this.#at] !== character) return false;
    this.#at++;
    return true;
  }

  #space(): void {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 32 && code !== 10 && code !== 13 && code !== 9) return;
      this.#at++;
      if (code === 10) {
        this.#line++;
        this.#lineStart = this.#at;
      }
    }
  }

  #position(): SourcePosition {
    return { line: this.#line, column: this.#at - this.#lineStart + 1 };
  }

  #error(message: string): JsonError {
    return new JsonError(this.#file ? formatParseError(this.#position(), message) : message);
  }

  /**
   * At the end of the text Go feeds its scanner one space. Between tokens and inside a string the
   * space is harmless and the text has merely ended; `spaceMatters` marks the places where the
   * space itself is the bad character.
   */
  #unexpected(where: string, spaceMatters = false): JsonError {
    const [character] = this.#text.slice(this.#at, this.#at + 2);
    if (character !== undefined) {
      const shown = this.#file ? describeCharacter(character) : quoteCharacter(firstByte(character));
      return this.#error(`invalid character ${shown} ${where}${this.#file ? this.#likelyCause(character) : ""}`);
    }
    if (this.#first) return new JsonError(this.#text.trim() === "" ? "EOF" : "unexpected EOF");
    return this.#error(spaceMatters && !this.#file ? `invalid character ' ' ${where}` : "unexpected end of JSON input");
  }

  /** People write commas and comments as HCL and JavaScript allow them. */
  #likelyCause(character: string): string {
    if (character === "/" || character === "#") return "; JSON has no comments";

    const followsComma = this.#text.slice(0, this.#at).trimEnd().endsWith(",");
    return followsComma && "]}".includes(character) ? "; remove the comma before it" : "";
  }
}

const simpleEscapes: Readonly<Record<string, string>> = {
  '"': '"',
  "\\": "\\",
  "/": "/",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
};

function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}

/**
 * Go's scanner sees bytes: a character outside ASCII is reported as the Latin-1 letter of its first
 * UTF-8 byte.
 */
function firstByte(text: string): string {
  const code = text.codePointAt(0) as number;
  if (code < 0x80) return text.slice(0, 1);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6));
  return String.fromCharCode(code < 0x10000 ? 0xe0 | (code >> 12) : 0xf0 | (code >> 18));
}
