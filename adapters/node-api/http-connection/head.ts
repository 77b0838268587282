import type { Bytes } from "../../../core/types/bytes.ts";

/** Longer heads are read by grammar.ts. Nearly all real ones are shorter. */
const plainHeadBytesMax = 8_192;

/** More headers than that are asked of few requests, and are then searched each time. */
const searchesMax = 8;

interface Search {
  readonly name: string;
  readonly value: string | undefined;
}

/** The head of a request. */
export interface RequestHead {
  readonly method: string;
  /**
   * Path and query as sent, starting with a slash. Only two requests have another target: "*" for
   * OPTIONS, and a host with its port for CONNECT.
   */
  readonly target: string;
  /** The header lines, each with its line break. */
  readonly lines: string;
  /** Has the {@link nameBit} of each header. */
  readonly nameBits: number;
  /** The searches in `lines` so far. A connection keeps them while its client repeats the lines. */
  readonly searches: Search[];
  /** Number of bytes from the start of the request to the start of its body. */
  readonly length: number;
  /** The length of the body. 0 if it comes in chunks. */
  readonly contentLength: number;
  readonly chunked: boolean;
  /** The connection ends after the answer. */
  readonly close: boolean;
  /** The client waits for "100 Continue" before it sends the body. */
  readonly expectsContinue: boolean;
  /** The client speaks HTTP/1.0. */
  readonly isOld: boolean;
}

// A small part of RFC 9112: a known method, a target in origin form, HTTP/1.1, header names of
// token characters with the colon directly behind them, and values of visible characters and blanks
// (no folded lines, no CR or LF alone). Matching takes linear time, because no two neighbouring
// parts can match the same character.
const requestLine = /^(GET|PUT|POST|DELETE|HEAD) (\/[\x21-\x7e]*) HTTP\/1\.1\r\n/;
const headerLines = /((?:[-!#$%&'*+.^_`|~0-9A-Za-z]+:[\t\x20-\x7e\x80-\xff]*\r\n)+)\r\n/;
const head = new RegExp(requestLine.source + headerLines.source);

/**
 * Reads the head of a request if it is a plain one, which every HTTP parser in the world reads in
 * the same way. That takes a third of the time of the complete grammar.
 *
 * Returns undefined for everything else: heads that are not complete, chunked bodies, HTTP/1.0,
 * attacks. For these, grammar.ts decides what they mean.
 */
export function readPlainHead(bytes: Bytes): RequestHead | undefined {
  const match = head.exec(latin1(bytes, 0, Math.min(bytes.length, plainHeadBytesMax)));
  if (match === null) return undefined;
  const lines = match[3] as string;
  const framing = framingOf(lines);
  return framing && plainHead(match, lines, framing, match[0].length);
}

/** Replaces the first line of a plain head. Undefined if `line`, with its break, is not plain. */
export function withRequestLine(known: RequestHead, line: string): RequestHead | undefined {
  const match = requestLine.exec(line);
  return match === null ? undefined : plainHead(match, known.lines, known, line.length + known.lines.length + "\r\n".length);
}

type Framing = Pick<RequestHead, "contentLength" | "close" | "nameBits" | "searches">;

function plainHead(match: RegExpExecArray, lines: string, framing: Framing, length: number): RequestHead {
  return {
    method: match[1] as string,
    target: match[2] as string,
    lines,
    nameBits: framing.nameBits,
    searches: framing.searches,
    length,
    contentLength: framing.contentLength,
    chunked: false,
    close: framing.close,
    expectsContinue: false,
    isOld: false,
  };
}

/**
 * The value of the first header with this name, without blanks around it. `name` must be in lower
 * case.
 */
export function headerIn(head: Pick<RequestHead, "lines" | "nameBits" | "searches">, name: string): string | undefined {
  // Most headers that are asked for are missing, which this finds out quickly.
  if ((head.nameBits & nameBit(name, 0, name.length)) === 0) return undefined;
  const { searches } = head;
  for (const done of searches) if (done.name === name) return done.value;
  const value = search(head.lines, name);
  if (searches.length < searchesMax) searches.push({ name, value });
  return value;
}

function search(lines: string, name: string): string | undefined {
  for (let at = 0; at < lines.length; ) {
    const end = lines.indexOf("\r", at);
    const colon = at + name.length;
    if (lines.charCodeAt(colon) === colonCode && nameIs(lines, at, name)) return valueIn(lines, colon + 1, end);
    at = end + 2;
  }
  return undefined;
}

/**
 * The part of `text` between two positions, without the blanks around it. Only spaces and tabs are
 * blanks in HTTP, whereas `trim` removes much else.
 */
export function valueIn(text: string, from: number, to: number): string {
  let first = from;
  let last = to;
  while (first < last && isBlank(text.charCodeAt(first))) first++;
  while (first < last && isBlank(text.charCodeAt(last - 1))) last--;
  return text.slice(first, last);
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9;
}

/**
 * One of 32 bits for the name between two positions, whatever its case. The length alone would not
 * tell X-Consul-Token from Content-Length and Sec-Fetch-Site. The factor keeps usual names apart.
 */
export function nameBit(text: string, from: number, to: number): number {
  return 1 << ((5 * text.charCodeAt(from) + to - from) & 31);
}

const colonCode = 58;

/** A name or an address, possibly with a port. */
const plainHost = /^[ \t]*[-.:0-9A-Z[\]_a-z]*[ \t]*$/;

/**
 * Checks the headers that determine how the rest of the connection is read. Undefined if one of
 * them is unusual.
 */
function framingOf(lines: string): Framing | undefined {
  let nameBits = 0;
  let hosts = 0;
  let contentLength = -1;
  let close = false;
  for (let at = 0; at < lines.length; ) {
    const end = lines.indexOf("\r", at);
    // Only these headers matter, which differ in length: host, expect, connection, content-length,
    // transfer-encoding. An upgrade is never taken, so it changes nothing.
    const colon = lines.indexOf(":", at);
    nameBits |= nameBit(lines, at, colon);
    switch (colon - at) {
      case 4:
        if (!nameIs(lines, at, "host")) break;
        if (!plainHost.test(lines.slice(colon + 1, end))) return undefined;
        hosts++;
        break;
      case 6:
        if (nameIs(lines, at, "expect")) return undefined;
        break;
      case 10:
        if (nameIs(lines, at, "connection")) {
          const wish = valueIn(lines, colon + 1, end).toLowerCase();
          if (wish === "close") close = true;
          else if (wish !== "keep-alive") return undefined;
        }
        break;
      case 14:
        if (nameIs(lines, at, "content-length")) {
          const length = valueIn(lines, colon + 1, end);
          if (contentLength >= 0 || !/^[0-9]{1,15}$/.test(length)) return undefined;
          contentLength = Number(length);
        }
        break;
      case 17:
        if (nameIs(lines, at, "transfer-encoding")) return undefined;
        break;
      default:
    }
    at = end + 2;
  }
  if (hosts !== 1) return undefined;
  return { contentLength: Math.max(contentLength, 0), close, nameBits, searches: [] };
}

/**
 * Compares without regard to case. `name` consists of small letters and dashes. Setting this bit
 * turns a capital letter into a small one, and turns no other character of a header's name into any
 * of them.
 */
function nameIs(lines: string, from: number, name: string): boolean {
  for (let at = 0; at < name.length; at++) if ((lines.charCodeAt(from + at) | 32) !== name.charCodeAt(at)) return false;
  return true;
}

export function latin1(bytes: Bytes, from: number, to: number): string {
  return (bytes as Buffer).toString("latin1", from, to);
}
