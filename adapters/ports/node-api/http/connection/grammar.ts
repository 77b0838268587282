/**
 * The only parser of request heads: HTTP/1.x, as in RFC 9112.
 *
 * A proxy in front of the agent must never read a request differently, because the part that one of
 * the two takes for a body could be a request to the other. So where Go's server, and with it
 * Consul, forgives something that others read differently, this one refuses it:
 *
 *   - a folded header line
 *   - lines that end partly with CR LF and partly with LF alone (LF alone everywhere is read)
 *   - two lengths, even if they are equal, or a length and chunks
 *   - chunks in HTTP/1.0
 *
 * Go's texts are used for all refusals.
 */

import type { Bytes } from "../../../../../core/base/bytes.ts";
import { reasonOf } from "../../../../../core/formats/go/http-status.ts";
import { type RequestHead, trimmedSlice } from "./head.ts";

/** Why a request is rejected without being handled. The connection closes after this response. */
export interface ParseFailure {
  readonly status: number;
  /** The reason phrase, which follows the status in the first line of the response. */
  readonly reason: string;
  readonly body: string;
}

/** A rejection with Go's text, such as "400 Bad Request: missing required Host header". */
export function parseFailure(status: number, detail = ""): ParseFailure {
  const reason = detail === "" ? reasonOf(status) : `${reasonOf(status)}: ${detail}`;
  return { status, reason, body: `${status} ${reason}` };
}

const lineFeed = 10;
const carriageReturn = 13;
const malformed = parseFailure(400);
const unsupportedEncoding: ParseFailure = { ...parseFailure(501), body: "Unsupported transfer encoding" };

export const token = /^[-!#$%&'*+.^_`|~0-9A-Za-z]+$/;
/** The beginning of a request line: a method, or a part of one. */
const lineBegins = /^[-!#$%&'*+.^_`|~0-9A-Za-z]+(?: |$)/;
const fieldValue = /^[\t\x20-\x7e\x80-\xff]*$/;
const requestLine = /^([-!#$%&'*+.^_`|~0-9A-Za-z]+) ([\x21-\x7e\x80-\xff]+) HTTP\/(\d)\.(\d)$/;
const aboveAscii = /[\x80-\xff]/;
const lengthValue = /^0*[0-9]{1,15}$/;
const absolute = /^[a-z][-a-z0-9+.]*:\/\/([^/?#]*)/i;
/** The host names that Go accepts. */
const host = /^[-!$%&'()*+,.0-9:;=A-Z[\]_a-z~]*$/;

/**
 * Reads the head at the beginning of `bytes`. Returns "incomplete" if its end has not arrived.
 * There must be no end before the position `searched`. A head of more than `bytesMax` bytes is
 * refused.
 */
export function readHead(bytes: Bytes, searched: number, bytesMax: number): RequestHead | ParseFailure | "incomplete" {
  const end = endOfHead(bytes, searched);
  if (end > bytesMax || (end < 0 && bytes.length > bytesMax)) return parseFailure(431);
  if (end >= 0) return parse(latin1(bytes, end));
  // A client that sends TLS or other invalid data to this port is rejected at once.
  const line = latin1(bytes, Math.min(bytes.length, 64));
  return lineBegins.test(line) ? "incomplete" : malformed;
}

function latin1(bytes: Bytes, length: number): string {
  return (bytes as Buffer).toString("latin1", 0, length);
}

/** Returns the position after the empty line, or −1. */
function endOfHead(bytes: Bytes, searched: number): number {
  for (let at = Math.max(searched - 2, 0); at + 1 < bytes.length; at++) {
    if (bytes[at] !== lineFeed) continue;
    if (bytes[at + 1] === lineFeed) return at + 2;
    if (bytes[at + 1] === carriageReturn && bytes[at + 2] === lineFeed) return at + 3;
  }
  return -1;
}

function parse(text: string): RequestHead | ParseFailure {
  const lineEnd = text[text.indexOf("\n") - 1] === "\r" ? "\r\n" : "\n";
  if (!text.endsWith(lineEnd === "\n" ? "\n\n" : "\r\n\r\n")) return malformed;
  const firstEnd = text.indexOf(lineEnd);
  const first = requestLine.exec(text.slice(0, firstEnd));
  if (first === null) return malformed;
  const [, method = "", sent = "", major, minor] = first;
  const target = targetOf(method, sent);
  const lines = text.slice(firstEnd + lineEnd.length, -lineEnd.length);
  const read = new Fields();
  for (let at = 0; at < lines.length;) {
    const end = lines.indexOf(lineEnd, at);
    if (!read.add(lines.slice(at, end))) return malformed;
    at = end + lineEnd.length;
  }
  const isOld = minor === "0";
  const flaw =
    target === undefined
      ? malformed
      : (read.framingFlaw(isOld) ??
        (major === "1" ? undefined : parseFailure(400, "unsupported protocol version")) ??
        read.hostFlaw(isOld) ??
        read.textFlaw ??
        read.expectationFlaw(isOld));
  if (flaw !== undefined) return flaw;

  const normalLines = lineEnd === "\n" ? lines.replaceAll("\n", "\r\n") : lines;
  return {
    method,
    target: target as string,
    lines: normalLines,
    lowerCaseLines: normalLines.toLowerCase(),
    length: text.length,
    contentLength: read.contentLength,
    chunked: read.encoding !== undefined,
    close: read.wishesClose || (isOld && !read.wishesKeepAlive),
    expectsContinue: !isOld && read.expectation !== "",
    isOld,
  };
}

/**
 * Returns the target without the scheme and host that a proxy's client sends (RFC 9112, 3.2.2).
 * Returns undefined if the target is invalid.
 */
function targetOf(method: string, sent: string): string | undefined {
  // Bytes above 127 are equivalent to their escapes, which all code that reads targets handles.
  const target = aboveAscii.test(sent) ? sent.replace(new RegExp(aboveAscii, "g"), escaped) : sent;
  if (target.startsWith("/") || (method === "OPTIONS" && target === "*")) return target;
  const [before, authority] = absolute.exec(target) ?? [];
  if (before !== undefined && authority !== undefined) {
    const rest = target.slice(before.length);
    if (!host.test(authority.slice(authority.lastIndexOf("@") + 1))) return undefined;
    return rest.startsWith("/") ? rest : `/${rest}`;
  }
  return method === "CONNECT" && host.test(target) ? target : undefined;
}

function escaped(byte: string): string {
  return `%${byte.charCodeAt(0).toString(16).toUpperCase()}`;
}

/** The header fields of one request that determine how the request is parsed. */
class Fields {
  encoding: string | undefined;
  #length: string | undefined;
  #host: string | undefined;
  #repeatsEncoding = false;
  #repeatsLength = false;
  #repeatsHost = false;
  wishesClose = false;
  wishesKeepAlive = false;
  expectation = "";
  /** The failure for the first name or value with a forbidden character. */
  textFlaw: ParseFailure | undefined;

  /** Returns false if the line is not a valid header field. */
  add(line: string): boolean {
    const colon = line.indexOf(":");
    if (colon < 0 || line.startsWith(" ") || line.startsWith("\t")) return false;
    const name = line.slice(0, colon);
    const value = trimmedSlice(line, colon + 1, line.length);
    if (!token.test(name)) this.textFlaw ??= parseFailure(400, "invalid header name");
    if (!fieldValue.test(value)) this.textFlaw ??= parseFailure(400, "invalid header value");
    switch (name.toLowerCase()) {
      case "transfer-encoding":
        this.#repeatsEncoding = this.encoding !== undefined;
        this.encoding = value.toLowerCase();
        break;
      case "content-length":
        this.#repeatsLength = this.#length !== undefined;
        this.#length = value;
        break;
      case "host":
        this.#repeatsHost = this.#host !== undefined;
        this.#host = value;
        break;
      case "connection":
        for (const part of value.toLowerCase().split(",")) {
          const wish = trimmedSlice(part, 0, part.length);
          this.wishesClose ||= wish === "close";
          this.wishesKeepAlive ||= wish === "keep-alive";
        }
        break;
      case "expect":
        this.expectation ||= value.toLowerCase();
        break;
      default:
    }
    return true;
  }

  get contentLength(): number {
    return Number(this.#length ?? 0);
  }

  /** Returns a failure if the end of the body is ambiguous. */
  framingFlaw(isOld: boolean): ParseFailure | undefined {
    const length = this.#length;
    if (this.encoding === undefined)
      return this.#repeatsLength || (length !== undefined && !lengthValue.test(length)) ? malformed : undefined;
    if (this.#repeatsEncoding || this.encoding !== "chunked") return unsupportedEncoding;
    return isOld || length !== undefined ? malformed : undefined;
  }

  /** With two Host headers, a proxy might have used the other one. */
  hostFlaw(isOld: boolean): ParseFailure | undefined {
    if (this.#host === undefined) return isOld ? undefined : parseFailure(400, "missing required Host header");
    if (this.#repeatsHost) return parseFailure(400, "too many Host headers");
    return host.test(this.#host) ? undefined : parseFailure(400, "malformed Host header");
  }

  expectationFlaw(isOld: boolean): ParseFailure | undefined {
    return isOld || this.expectation === "" || this.expectation === "100-continue" ? undefined : parseFailure(417);
  }
}
