/**
 * Go's rules for text, as Consul's users see them: quoted strings and lists of errors.
 *
 * Consul reads and prints with Go's standard library, and its error messages quote that library.
 * Everything that must look the same is in this folder and nowhere else:
 *
 *   numbers.ts      strconv         json.ts · json-decode.ts · json-write.ts   encoding/json
 *   duration.ts     time            regexp.ts                                  regexp
 *   ip.ts           net             url.ts · http-url.ts · http-proxy.ts       net/url, net/http
 */
import { strictText, utf8 } from "../../base/bytes.ts";

const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\x07": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
};

/** Escaping is slow, and messages quote what anybody can send. */
const quotedLengthMax = 4096;

/** A string as Go's `%q` shows it, for a message. A very long one is cut, and ends with "...". */
export function goQuote(text: string): string {
  return goQuoteWhole(text.length > quotedLengthMax ? `${text.slice(0, quotedLengthMax)}...` : text);
}

/** Like {@link goQuote} without its limit, for text that a program reads. */
export function goQuoteWhole(text: string): string {
  return `"${escapeUnprintable(text.replace(/["\\]/g, goEscape))}"`;
}

/** Escapes the same characters as {@link goQuote}, but leaves quotes and backslashes alone. */
export function escapeUnprintable(text: string): string {
  return text.replace(beyondPrintableAscii, (run) => run.replace(unprintable, goEscape));
}

const beyondPrintableAscii = /[^ -~]+/g;
/** Its first use takes milliseconds to compile, which most commands need not spend. */
const unprintable = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu;

function goEscape(character: string): string {
  const escaped = escapes[character];
  if (escaped !== undefined) return escaped;
  if (character < " " || character === "\x7f") return `\\x${hex(character, 2)}`;
  return character.length === 1 ? `\\u${hex(character, 4)}` : `\\U${hex(character, 8)}`;
}

function hex(character: string, digits: number): string {
  return (character.codePointAt(0) as number).toString(16).padStart(digits, "0");
}

/**
 * Several problems as one text, in the form of hashicorp/go-multierror that Consul prints
 * everywhere.
 */
export function formatMultiError(errors: readonly string[]): string {
  const count = errors.length === 1 ? "1 error occurred" : `${errors.length} errors occurred`;
  return `${count}:\n${errors.map((error) => `\t* ${error}\n`).join("")}\n`;
}

/** Sets an own property, also when the key is "__proto__": input decides the key. */
export function setOwnProperty<Value>(object: Record<string, Value>, key: string, value: Value): void {
  if (key === "__proto__") Object.defineProperty(object, key, { value, enumerable: true, configurable: true, writable: true });
  else object[key] = value;
}

const simple: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  "\\": 92,
  '"': 34,
};

/** The value of a literal in double quotes or backticks; undefined when it is malformed. */
export function goUnquote(literal: string): string | undefined {
  const body = literal.slice(1, -1);
  if (literal.startsWith("`")) return body.replaceAll("\r", "");
  if (body.includes("\n")) return undefined;
  if (!body.includes("\\")) return body;

  const bytes: number[] = [];
  for (let at = 0; at < body.length;) {
    if (body[at] !== "\\") {
      const backslash = body.indexOf("\\", at);
      const end = backslash < 0 ? body.length : backslash;
      for (const byte of utf8(body.slice(at, end))) bytes.push(byte);
      at = end;
      continue;
    }
    const read = escapeAt(body, at + 1);
    if (read === undefined) return undefined;
    bytes.push(...read.bytes);
    at = read.end;
  }
  const whole = Uint8Array.from(bytes);
  // Escaped bytes need not form characters; such a string equals nothing that is text, and "\ufffd"
  // stands for it.
  return strictText(whole) ?? new TextDecoder().decode(whole);
}

function escapeAt(body: string, at: number): { readonly bytes: Iterable<number>; readonly end: number } | undefined {
  const kind = body[at] ?? "";
  if (Object.hasOwn(simple, kind)) return { bytes: [simple[kind] as number], end: at + 1 };
  if (kind === "x" || kind === "u" || kind === "U") {
    const end = at + 1 + (kind === "x" ? 2 : kind === "u" ? 4 : 8);
    const digits = body.slice(at + 1, end);
    if (end > body.length || !/^[0-9a-fA-F]+$/.test(digits)) return undefined;
    const code = Number.parseInt(digits, 16);
    if (kind === "x") return { bytes: [code], end };
    if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return undefined;
    return { bytes: utf8(String.fromCodePoint(code)), end };
  }
  const octal = body.slice(at, at + 3);
  if (!/^[0-7]{3}$/.test(octal)) return undefined;
  const byte = Number.parseInt(octal, 8);
  return byte > 255 ? undefined : { bytes: [byte], end: at + 3 };
}
