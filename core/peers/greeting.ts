/**
 * What two servers tell each other first, and how errors travel between them.
 *
 *   dialing: first byte 16, hello ──►      ◄── hello, or a failure that says why not
 *
 * `version` rises when other versions could not understand this one. New fields need no new
 * version: servers ignore fields that they do not know.
 */
import { encode, tryDecode } from "../codec/cbor.ts";
import type { Bytes } from "../types/bytes.ts";
import { AgentError, type ErrorCode } from "../types/errors.ts";
import { checkedInteger, type NodeId } from "../types/ids.ts";

/** The first byte on the server port. core/rpc/first-byte.ts calls it `ownRaft`. */
export const protocolByte = 16;
export const protocolVersion = 1;
export const helloBytesMax = 4096;
/** How many bytes may wait to be sent to one server. */
export const sendBytesMax = 48 * 1024 * 1024;

const textLengthMax = 256;

export interface Hello {
  readonly version: number;
  readonly datacenter: string;
  readonly from: NodeId;
  /** The server that the sender expects at the other end. */
  readonly to: NodeId;
  /** Names the process. A server that restarts keeps its ID and gets another `life`. */
  readonly life: string;
  /** The data format of the sender's release. Releases of format 1 leave it out. */
  readonly format?: number | undefined;
}

export function encodeHello(hello: Hello): Bytes {
  return encode(hello);
}

/** Returns undefined for bytes that are no greeting. */
export function decodeHello(bytes: Bytes): Hello | undefined {
  const value = tryDecode(bytes)?.value;
  if (typeof value !== "object" || value === null) return undefined;
  const { version, datacenter, from, to, life, format } = value as Readonly<Record<string, unknown>>;
  const versionNumber = checkedInteger(version);
  if (versionNumber === undefined || !isText(datacenter) || !isText(from) || !isText(to) || !isText(life)) return undefined;
  return { version: versionNumber, datacenter, from, to, life, format: checkedInteger(format) };
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= textLengthMax;
}

/**
 * The codes that another server's error may carry. Any other code is read as `rejected`. Codes
 * about lost connections are missing here, because only this server can know that.
 */
const codes: ReadonlySet<string> = new Set<ErrorCode>([
  "bad-request",
  "rejected",
  "permission-denied",
  "not-found",
  "too-large",
  "rate-limited",
  "not-supported",
  "no-leader",
  "no-datacenter",
  "timeout",
  "closed",
]);

export function encodeFailure(error: unknown): Bytes {
  const message = error instanceof Error ? error.message : String(error);
  return encode([error instanceof AgentError ? error.code : "rejected", message]);
}

export function decodeFailure(bytes: Bytes): AgentError {
  const value = tryDecode(bytes)?.value;
  const [code, message] = Array.isArray(value) ? (value as readonly unknown[]) : [];
  return new AgentError(typeof code === "string" && codes.has(code) ? (code as ErrorCode) : "rejected", {
    message: typeof message === "string" ? message : "the other server refused without a reason",
  });
}
