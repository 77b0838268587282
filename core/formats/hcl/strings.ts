/** Turns the source text of an HCL string or heredoc into its value. */
import type { HclToken } from "./scanner.ts";

/**
 * Returns undefined if the text is invalid: a line break outside `${…}`, an unknown escape, or an
 * impossible code point. Half a surrogate pair becomes U+FFFD, as it does in Go and in JSON.
 */
export function unquoteHcl(token: HclToken): string | undefined {
  const value = token.kind === "HEREDOC" ? heredoc(token.text) : unquote(token.text.slice(1, -1));
  return value?.toWellFormed();
}

const escapes: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
};

/** Characters that stand for themselves. */
const plainRun = /[^$\\\n]*/y;

/**
 * Takes the text between the quotes. Everything inside `${…}` stays unchanged, including quotes and
 * backslashes.
 */
function unquote(text: string): string | undefined {
  let out = "";
  let at = 0;
  while (at < text.length) {
    const character = text[at] as string;
    if (character === "$" && text[at + 1] === "{") {
      const close = closingBrace(text, at + 2);
      if (close === undefined) return undefined;
      out += text.slice(at, close);
      at = close;
    } else if (character === "\\") {
      const escaped = /^\\(?:([0-7]{3})|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([abfnrtv\\"]))/.exec(
        text.slice(at, at + 10),
      );
      if (escaped === null) return undefined;
      const [whole, octal, byte, short, long, letter] = escaped;
      const code = octal === undefined ? Number.parseInt(byte ?? short ?? long ?? "0", 16) : Number.parseInt(octal, 8);
      if (code > 0x10ffff) return undefined;
      out += letter === undefined ? String.fromCodePoint(code) : (escapes[letter] as string);
      at += whole.length;
    } else if (character === "\n") {
      return undefined;
    } else {
      plainRun.lastIndex = at + 1;
      plainRun.test(text);
      out += text.slice(at, plainRun.lastIndex);
      at = plainRun.lastIndex;
    }
  }
  return out;
}

/** Returns the offset after the brace that matches the one before `from`. */
function closingBrace(text: string, from: number): number | undefined {
  let depth = 1;
  for (let at = from; at < text.length; at++) {
    if (text[at] === "{") depth++;
    else if (text[at] === "}" && --depth === 0) return at + 1;
  }
  return undefined;
}

/**
 * Returns the lines between the markers, including the last line break. For `<<-WORD`, removes the
 * indentation of the closing WORD from every line, but only if all lines have it.
 */
function heredoc(text: string): string {
  const opening = text.indexOf("\n");
  const indented = text[2] === "-";
  const word = text.slice(indented ? 3 : 2, opening);
  const body = text.slice(opening + 1, text.length - word.length - 1);
  if (!indented) return body;
  const lines = body.split("\n");
  const indentation = lines.pop() as string;
  if (!lines.every((line) => line.startsWith(indentation))) return body.slice(0, body.length - indentation.length);
  return lines.map((line) => `${line.slice(indentation.length)}\n`).join("");
}
