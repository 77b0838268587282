/**
 * Turns the characters of an HCL 1 text into tokens. Token and error positions are those of
 * Consul's scanner, because operators read them: columns count characters from 1, and the end of
 * the text has a column too.
 */

import { describeCharacter, type SourcePosition } from "../go/source-errors.ts";

export type HclTokenKind =
  | "EOF"
  | "ILLEGAL"
  | "IDENT"
  | "NUMBER"
  | "FLOAT"
  | "BOOL"
  | "STRING"
  | "HEREDOC"
  | "LBRACK"
  | "LBRACE"
  | "COMMA"
  | "PERIOD"
  | "RBRACK"
  | "RBRACE"
  | "ASSIGN"
  | "ADD"
  | "SUB";

export interface HclToken extends SourcePosition {
  readonly kind: HclTokenKind;
  /** As written in the source, with quotes and markers. */
  readonly text: string;
}

export interface HclScanError extends SourcePosition {
  readonly error: string;
}

const punctuation: Readonly<Record<string, HclTokenKind>> = {
  "[": "LBRACK",
  "]": "RBRACK",
  "{": "LBRACE",
  "}": "RBRACE",
  ",": "COMMA",
  "=": "ASSIGN",
  "+": "ADD",
};

/**
 * Returned by `#next` at the end of the text. It differs from every character because it is empty.
 */
const end = "";

/** The patterns for `#skip`. None of them matches a line break or a null character. */
const identifierParts = /[\p{L}\p{Nd}_.-]*/uy;
const heredocWordParts = /[\p{L}\p{Nd}_]*/uy;
const digits = /[0-9]*/y;
const hexDigits = /[0-9a-fA-F]*/y;
const plainStringParts = /[^"$\\{}\n\0]*/y;

const letter = /^[\p{L}_]$/u;
const surrogate = /[\ud800-\udfff]/;
const codeUnitMax = 0xffff;

export class HclScanner {
  /** The first error that the scanner found. The parser reports it in preference to its own. */
  error: HclScanError | undefined;
  readonly #text: string;
  /** Without surrogates, each UTF-16 unit is one column. */
  readonly #hasSurrogates: boolean;
  readonly #dropsSilently: boolean;
  #at = 0;
  #line = 1;
  #column = 0;
  #lastLineLength = 0;

  /** See `parseHclFile` for `dropsSilently`. */
  constructor(text: string, dropsSilently: boolean) {
    this.#dropsSilently = dropsSilently;
    this.#text = text;
    this.#hasSurrogates = surrogate.test(text);
  }

  /**
   * Returns the next token and skips comments. At the end of the text, and on every call after
   * that, returns EOF.
   */
  next(): HclToken {
    for (;;) {
      let character = this.#next();
      while (character === " " || character === "\t" || character === "\n" || character === "\r") character = this.#next();
      const start = this.#at - character.length;
      const { line, column } = this.#position();
      if (character === "#" || character === "/") {
        this.#comment(character);
        continue;
      }
      const kind = this.#token(character);
      const text = this.#text.slice(start, this.#at);
      return { kind: kind === "IDENT" && (text === "true" || text === "false") ? "BOOL" : kind, text, line, column };
    }
  }

  #token(character: string): HclTokenKind {
    if (character === end) return "EOF";
    if (letter.test(character)) {
      this.#skip(identifierParts);
      this.#passEnd();
      return "IDENT";
    }
    if (isDigit(character)) return this.#number(character);
    switch (character) {
      case '"':
        this.#string();
        return "STRING";
      case ".":
        if (!isDigit(this.#peek())) return "PERIOD";
        this.#skip(digits);
        this.#exponent();
        return "FLOAT";
      case "<":
        this.#heredoc();
        return "HEREDOC";
      case "-":
        return isDigit(this.#peek()) ? this.#number(this.#next()) : "SUB";
      default: {
        const kind = punctuation[character];
        if (kind === undefined) this.#complain(`illegal char ${describeCharacter(character)}`);
        return kind ?? "ILLEGAL";
      }
    }
  }

  #number(first: string): HclTokenKind {
    if (first === "0") {
      if (this.#peek() === "x" || this.#peek() === "X") {
        this.#next();
        if (this.#skip(hexDigits) === 0) this.#complainAbove("illegal hexadecimal number");
        else this.#passEnd();
        return "NUMBER";
      }
      const from = this.#at;
      this.#skip(digits);
      // As in Consul, the first digit after the zero is not checked here: "08" is a token, and
      // fails later when it is converted to a number.
      const octal = !/[89]/.test(this.#text.slice(from + 1, this.#at));
      this.#passEnd();
      const kind = this.#fraction();
      if (kind === "NUMBER" && !octal) this.#complainAbove("illegal octal number");
      return kind;
    }
    this.#skip(digits);
    this.#passEnd();
    this.#passEnd();
    return this.#fraction();
  }

  /** Reads what may follow the digits of a number: ".5", "e-3", or both. */
  #fraction(): HclTokenKind {
    if (this.#peek() === ".") {
      this.#next();
      this.#skip(digits);
      this.#exponent();
      return "FLOAT";
    }
    return this.#exponent() ? "FLOAT" : "NUMBER";
  }

  #exponent(): boolean {
    if (this.#peek() !== "e" && this.#peek() !== "E") return false;
    this.#next();
    if (this.#peek() === "-" || this.#peek() === "+") this.#next();
    this.#skip(digits);
    return true;
  }

  /** Reads up to the closing quote. Inside `${…}`, quotes and line breaks do not end the string. */
  #string(): void {
    let braces = 0;
    for (;;) {
      this.#skip(plainStringParts);
      const character = this.#next();
      if (character === end || (character === "\n" && braces === 0)) {
        this.#complain("literal not terminated");
        return;
      }
      if (character === '"' && braces === 0) return;
      if (braces === 0 && character === "$" && this.#peek() === "{") {
        braces = 1;
        this.#next();
      } else if (braces > 0 && character === "{") braces++;
      else if (braces > 0 && character === "}") braces--;
      if (character === "\\") this.#escape();
    }
  }

  #escape(): void {
    const character = this.#next();
    if (character !== end && 'abfnrtv\\"'.includes(character)) return;
    if (character >= "0" && character <= "7") {
      this.#escapeDigits(2, isOctalDigit);
      return;
    }
    if (character === "x") {
      this.#escapeDigits(2, isHexDigit);
      return;
    }
    if (character === "u") {
      this.#escapeDigits(4, isHexDigit);
      return;
    }
    if (character === "U") {
      this.#escapeDigits(8, isHexDigit);
      return;
    }
    this.#complain("illegal char escape");
  }

  #escapeDigits(count: number, isValid: (character: string) => boolean): void {
    for (let digit = 0; digit < count; digit++) {
      if (isValid(this.#peek())) {
        this.#next();
        continue;
      }
      this.#complainAbove("illegal char escape");
      return;
    }
  }

  /** Reads `<<WORD` or `<<-WORD`, then lines up to one that contains only WORD. */
  #heredoc(): void {
    if (this.#next() !== "<") {
      this.#complain("heredoc expected second '<', didn't see it");
      return;
    }
    const from = this.#at;
    if (this.#peek() === "-") this.#next();
    this.#skip(heredocWordParts);
    const word = this.#text.slice(from, this.#at);
    const character = this.#next();
    if (character === end) {
      this.#complain("heredoc not terminated");
      return;
    }
    if (character !== "\n") {
      this.#complain("invalid characters in heredoc anchor");
      return;
    }
    if (word === "" || word === "-") {
      this.#complain("zero-length heredoc anchor");
      return;
    }

    let lineStart = this.#at;
    for (;;) {
      const next = this.#next();
      if (next === end) {
        this.#complain("heredoc not terminated");
        return;
      }
      if (next !== "\n") continue;
      const line = this.#text.slice(lineStart, this.#at - 1);
      // Consul first compares the lengths of the line and the marker, and counts the "-" of
      // `<<-WORD`. So it does not recognize the end of such a heredoc if the closing WORD is not
      // indented.
      if (line.length >= word.length && line.trimStart() === word.replace(/^-/, "")) return;
      lineStart = this.#at;
    }
  }

  #comment(first: string): void {
    if (first === "/" && this.#peek() === "*") {
      this.#next();
      let previous = "";
      for (;;) {
        const character = this.#next();
        if (character === end) {
          this.#complain("comment not terminated");
          return;
        }
        if (previous === "*" && character === "/") return;
        previous = character;
      }
    }
    if (first === "/" && this.#peek() !== "/") {
      this.#complain("expected '/' for comment");
      return;
    }
    while (this.#peek() !== "\n" && this.#peek() !== end) {
      const hidesNextLine = this.#next() === "\r" && !["\r", "\n", end].includes(this.#peek());
      if (hidesNextLine && !this.#dropsSilently)
        this.#complain("a carriage return does not end a comment. Save the file with LF or CRLF");
    }
  }

  /** Skips what the sticky `pattern` matches here, and returns the number of its characters. */
  #skip(pattern: RegExp): number {
    const from = this.#at;
    pattern.lastIndex = from;
    pattern.test(this.#text);
    this.#at = pattern.lastIndex;

    const skipped = this.#hasSurrogates ? Array.from(this.#text.slice(from, this.#at)).length : this.#at - from;
    this.#column += skipped;
    return skipped;
  }

  /**
   * Consul's scanner reads one character past a word or a number. At the end of the text this moves
   * the column that errors report.
   */
  #passEnd(): void {
    if (this.#at >= this.#text.length) this.#column++;
  }

  #peek(): string {
    const code = this.#text.codePointAt(this.#at);
    if (code === undefined) return end;
    return code > codeUnitMax ? String.fromCodePoint(code) : (this.#text[this.#at] as string);
  }

  #next(): string {
    const character = this.#peek();
    this.#column++;
    this.#at += character.length;
    if (character === "\n") {
      this.#line++;
      this.#lastLineLength = this.#column;
      this.#column = 0;
    } else if (character === "\0") {
      this.#complain("unexpected null character (0x00)");
      return end;
    }
    return character;
  }

  /** Reports a problem at the next character, without consuming it. */
  #complainAbove(error: string): void {
    const saved = { at: this.#at, line: this.#line, column: this.#column, lastLineLength: this.#lastLineLength };
    const atEnd = this.#next() === end;
    this.#complain(error);
    // At the end of the text the column stays advanced, as in Consul.
    if (atEnd) return;
    this.#at = saved.at;
    this.#line = saved.line;
    this.#column = saved.column;
    this.#lastLineLength = saved.lastLineLength;
  }

  /** The position of the last character that was read. */
  #position(): SourcePosition {
    return this.#column > 0 ? { line: this.#line, column: this.#column } : { line: this.#line - 1, column: this.#lastLineLength };
  }

  #complain(error: string): void {
    this.error ??= { error, ...this.#position() };
  }
}

function isDigit(character: string): boolean {
  return character >= "0" && character <= "9";
}

function isOctalDigit(character: string): boolean {
  return character >= "0" && character <= "7";
}

function isHexDigit(character: string): boolean {
  return /^[0-9a-fA-F]$/.test(character);
}
