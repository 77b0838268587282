/**
 * The grammar of requests in HTTP/1.x (RFC 9112), for every head that is not a plain one.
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
import type { Bytes } from "../../../core/types/bytes.ts";
import { reasonOf } from "../../shared/http-status.ts";
import { latin1, nameBit, type RequestHead, valueIn } from "./head.ts";

/** Why a request is not handled at all. The connection ends after this answer. */
export interface Refusal {
  readonly status: number;
  /** Follows the status in the first line of the answer. */
  readonly reason: string;
  readonly body: string;
}

/** A refusal in Go's words, such as "400 Bad Request: missing required Host header". */
export function refusal(status: number, detail = ""): Refusal {
  const reason = detail === "" ? reasonOf(status) : `${reasonOf(status)}: ${detail}`;
  return { status, reason, body: `${status} ${reason}` };
}

const lineFeed = 10;
const malformed = refusal(400);
const unsupportedEncoding: Refusal = { ...refusal(501), body: "Unsupported transfer encoding" };

const token = /^[-!#$%&'*+.^_`|~0-9A-Za-z]+$/;
/** The beginning of a request line: a method, or a part of one. */
const lineBegins = /^[-!#$%&'*+.^_`|~0-9A-Za-z]+(?: |$)/;
const fieldValue = /^[\t\x20-\x7e\x80-\xff]*$/;
const targetText = /^[\x21-\x7e\x80-\xff]+$/;
const version = /^HTTP\/(\d)\.(\d)$/;
const absolute = /^[a-z][-a-z0-9+.]*:\/\/([^/?#]*)/i;
/** The host names that Go accepts. */
const host = /^[-!$%&'()*+,.0-9:;=A-Z[\]_a-z~]*$/;

/**
 * Reads the head at the beginning of `bytes`. Returns "incomplete" if its end has not arrived.
 * There must be no end before the position `searched`. A head of more than `bytesMax` bytes is
 * refused.
 */
export function readHead(bytes: Bytes, searched: number, bytesMax: number): RequestHead | Refusal | "incomplete" {
  const end = endOfHead(bytes, searched);
  if (end > bytesMax || (end < 0 && bytes.length > bytesMax)) return refusal(431);
  if (end >= 0) return parse(latin1(bytes, 0, end));
  // A client that speaks TLS to this port, or sends nonsense, is told at once.
  const line = latin1(bytes, 0, Math.min(bytes.length, 64));
  return lineBegins.test(line) ? "incomplete" : malformed;
}

/** The position behind the empty line, or −1. */
function endOfHead(bytes: Bytes, searched: number): number {
  for (let at = bytes.indexOf(lineFeed, Math.max(searched - 2, 0)); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) {
    if (bytes[at + 1] === lineFeed) return at + 2;
    if (bytes[at + 1] === 13 && bytes[at + 2] === lineFeed) return at + 3;
  }
  return -1;
}

function parse(text: string): RequestHead | Refusal {
  const lineEnd = text[text.indexOf("\n") - 1] === "\r" ? "\r\n" : "\n";
  if (!text.endsWith(lineEnd + lineEnd)) return malformed;
  // The last two parts are empty: the empty line, and what follows it.
  const [requestLine = "", ...fields] = text.split(lineEnd).slice(0, -2);
  const [method = "", sent = "", protocol = "", more] = requestLine.split(" ");
  const [, major, minor] = version.exec(protocol) ?? [];
  if (!token.test(method) || !targetText.test(sent) || major === undefined || more !== undefined) return malformed;
  const target = targetOf(method, sent);
  const read = new Fields();
  for (const field of fields) if (!read.add(field)) return malformed;
  const isOld = minor === "0";
  const flaw =
    target === undefined
      ? malformed
      : (read.framingFlaw(isOld) ??
        (major === "1" ? undefined : refusal(400, "unsupported protocol version")) ??
        read.hostFlaw(isOld) ??
        read.textFlaw ??
        read.expectationFlaw(isOld));
  if (flaw !== undefined) return flaw;
  return {
    method,
    target: target as string,
    lines: fields.map((field) => `${field}\r\n`).join(""),
    nameBits: read.nameBits,
    searches: [],
    length: text.length,
    contentLength: read.contentLength,
    chunked: read.encodings.length > 0,
    close: read.wishes("close") || (isOld && !read.wishes("keep-alive")),
    expectsContinue: !isOld && read.expectation !== "",
    isOld,
  };
}

/**
 * The target without scheme and host, which the client of a proxy sends (RFC 9112, 3.2.2).
 * Undefined if it is none.
 */
function targetOf(method: string, sent: string): string | undefined {
  // Bytes above 127 mean the same as their escapes, and all that reads targets knows these.
  const target = sent.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  if (target.startsWith("/") || (method === "OPTIONS" && target === "*")) return target;
  const [before, authority] = absolute.exec(target) ?? [];
  if (before !== undefined && authority !== undefined) {
    const rest = target.slice(before.length);
    if (!host.test(authority.slice(authority.lastIndexOf("@") + 1))) return undefined;
    return rest.startsWith("/") ? rest : `/${rest}`;
  }
  return method === "CONNECT" && host.test(target) ? target : undefined;
}

/** The header fields of one request, as far as they say how the request is to be read. */
class Fields {
  nameBits = 0;
  readonly encodings: string[] = [];
  readonly #lengths: string[] = [];
  readonly #hosts: string[] = [];
  readonly #connection: string[] = [];
  expectation = "";
  /** The first name or value with a character that must not be there. */
  textFlaw: Refusal | undefined;

  /** Returns false if the line is no field. */
  add(line: string): boolean {
    const colon = line.indexOf(":");
    if (colon < 0 || line.startsWith(" ") || line.startsWith("\t")) return false;
    const name = line.slice(0, colon);
    const value = valueIn(line, colon + 1, line.length);
    if (!token.test(name)) this.textFlaw ??= refusal(400, "invalid header name");
    if (!fieldValue.test(value)) this.textFlaw ??= refusal(400, "invalid header value");
    this.nameBits |= nameBit(line, 0, colon);
    switch (name.toLowerCase()) {
      case "transfer-encoding":
        this.encodings.push(value.toLowerCase());
        break;
      case "content-length":
        this.#lengths.push(value);
        break;
      case "host":
        this.#hosts.push(value);
        break;
      case "connection":
        for (const wish of value.toLowerCase().split(",")) this.#connection.push(valueIn(wish, 0, wish.length));
        break;
      case "expect":
        this.expectation ||= value.toLowerCase();
        break;
      default:
    }
    return true;
  }

  get contentLength(): number {
    return Number(this.#lengths[0] ?? 0);
  }

  wishes(wish: "close" | "keep-alive"): boolean {
    return this.#connection.includes(wish);
  }

  /** Why it is not certain where the body ends. */
  framingFlaw(isOld: boolean): Refusal | undefined {
    const [encodings, lengths] = [this.encodings, this.#lengths];
    if (encodings.length > 1 || (encodings.length === 1 && encodings[0] !== "chunked")) return unsupportedEncoding;
    if (encodings.length > 0 && (isOld || lengths.length > 0)) return malformed;
    return lengths.length > 1 || !lengths.every((length) => /^0*[0-9]{1,15}$/.test(length)) ? malformed : undefined;
  }

  /** With two hosts, a proxy might have believed the other one. */
  hostFlaw(isOld: boolean): Refusal | undefined {
    const hosts = this.#hosts;
    if (hosts.length === 0 && !isOld) return refusal(400, "missing required Host header");
    if (hosts.length > 1) return refusal(400, "too many Host headers");
    return hosts.every((value) => host.test(value)) ? undefined : refusal(400, "malformed Host header");
  }

  expectationFlaw(isOld: boolean): Refusal | undefined {
    return isOld || this.expectation === "" || this.expectation === "100-continue" ? undefined : refusal(417);
  }
}
