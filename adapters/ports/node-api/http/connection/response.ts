import type { Bytes } from "../../../../../core/base/bytes.ts";
import { assert } from "../../../../../core/base/errors/errors.ts";
import { isBodiless, reasonOf } from "../../../../../core/formats/go/http-status.ts";
import type { DirectResponse } from "../../../../../core/ports/http.ts";

/**
 * Up to this size, head and body are copied into one piece, because one write costs less than two.
 * A longer body is not copied, so thousands of watchers share its memory.
 */
const onePieceBytesMax = 2048;

interface Encoding {
  /** The client wants only the head. */
  readonly head: boolean;
  readonly close: boolean;
  /** The client speaks HTTP/1.0. */
  readonly isOld: boolean;
}

/**
 * Encodes a response as one piece, or as two: head and body. The headers are in Go's order: the
 * response's own, Date, Content-Length.
 */
export function encodeResponse(response: DirectResponse, options: Encoding): readonly Bytes[] {
  const bodiless = isBodiless(response.status);
  const body = response.body;
  let head = headLines(response, options.isOld);
  if (!bodiless) head += `Content-Length: ${body.length}\r\n`;
  head += endOfHead(options);
  const sent = options.head || bodiless ? 0 : body.length;
  if (sent > onePieceBytesMax) return [Buffer.from(head, "latin1"), body];
  const whole = Buffer.allocUnsafe(head.length + sent);
  whole.write(head, 0, "latin1");
  if (sent > 0) whole.set(body, head.length);
  return [whole];
}

/**
 * Encodes the head of a response whose body follows in chunks, or until the connection closes if
 * the client does not support chunks.
 */
export function encodeChunkedHead(
  response: { readonly status: number; readonly headers: readonly string[] },
  options: Omit<Encoding, "head">,
): Bytes {
  const framing = options.isOld ? "" : "Transfer-Encoding: chunked\r\n";
  return Buffer.from(headLines(response, options.isOld) + framing + endOfHead(options), "latin1");
}

/** Encodes the response to a rejected request. The connection closes after it. */
export function encodeRejection(status: number, reason: string, body: string): Bytes {
  const headers = "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n";
  return Buffer.from(`HTTP/1.1 ${status} ${reason}\r\n${headers}\r\n${body}`, "latin1");
}

/** Tells the client to send the body. */
export const continueLine: Bytes = Buffer.from("HTTP/1.1 100 Continue\r\n\r\n");

/**
 * Encodes one chunk: its length in hexadecimal, then its bytes. An empty chunk would end the body,
 * so an empty piece is left out.
 */
export function encodeChunk(piece: Bytes): Bytes {
  if (piece.length === 0) return piece;
  return Buffer.concat([Buffer.from(`${piece.length.toString(16)}\r\n`), piece, lineBreak]);
}

export const lastChunk: Bytes = Buffer.from("0\r\n\r\n");

const lineBreak = Buffer.from("\r\n");

function headLines(response: { readonly status: number; readonly headers: readonly string[] }, isOld: boolean): string {
  let head = isOld ? `HTTP/1.0 ${response.status} ${reasonOf(response.status)}\r\n` : statusLine(response.status);
  const { headers } = response;
  for (let at = 0; at + 1 < headers.length; at += 2) {
    const value = headers[at + 1] as string;
    assert(isHeaderValue(value), "a header's value has no line break in it");
    head += `${headers[at]}: ${value}\r\n`;
  }
  return head + dateLine();
}

/** The Connection header is omitted if it would only state the default of the HTTP version. */
function endOfHead({ close, isOld }: Omit<Encoding, "head">): string {
  if (close === isOld) return "\r\n";
  return close ? "Connection: close\r\n\r\n" : "Connection: keep-alive\r\n\r\n";
}

const ok = "HTTP/1.1 200 OK\r\n";

function statusLine(status: number): string {
  return status === 200 ? ok : `HTTP/1.1 ${status} ${reasonOf(status)}\r\n`;
}

/**
 * A peer may control the value. With a line break in it, the peer could add headers, or a whole
 * response.
 */
function isHeaderValue(value: string): boolean {
  for (let at = 0; at < value.length; at++) {
    const code = value.charCodeAt(at);
    if (code < 32 ? code !== 9 : code === 127 || code > 255) return false;
  }
  return true;
}

let dateSecond = -1;
let date = "";

/** The Date header. It is created once per second, because that is how often it changes. */
function dateLine(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== dateSecond) {
    dateSecond = second;
    date = `Date: ${new Date(second * 1000).toUTCString()}\r\n`;
  }
  return date;
}
