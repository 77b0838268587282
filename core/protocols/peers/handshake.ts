/**
 * The handshake between two servers, and the encoding of errors between them.
 *
 *   dialing: first byte 16, hello ──►      ◄── hello, or a failure that says why not
 *
 * `version` rises when other versions could not understand this one. New fields need no new
 * version: servers ignore fields that they do not know.
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, type ErrorCode, type ErrorSubcode, rejected, subcodeOf, withSubcode } from "../../base/errors/errors.ts";
import { asNonNegativeInteger } from "../../base/id-checks.ts";
import type { LogIndex, NodeId } from "../../base/types/ids.ts";
import { encode, tryDecode } from "../../formats/codec/cbor.ts";
import type { ByteStream } from "../../ports/streams.ts";
import { isRequestLimitError } from "../../scheduling/limits/request-limit-errors.ts";
import { errorFromText } from "../rpc/error-text.ts";
import { encodeFrame, type FrameReader, frameType } from "./frames.ts";

/** The first byte on the server port. core/protocols/rpc/first-byte.ts calls it `ownRaft`. */
const protocolByte = 16;
export const protocolVersion = 2;
/** The data format of 1.0.0-rc.5, the oldest release from which a rolling upgrade works. */
const peerFormatMin = 2;
export const helloBytesMax = 4096;
/** How many bytes may wait to be sent to one server. */
export const sendQueueBytesMax = 48 * 1024 * 1024;
/** Requests and responses up to this size always fit: all that can be pending take 16 MiB. */
export const smallBodyBytesMax = 1024;

const textLengthMax = 256;

export interface Hello {
  readonly version: number;
  readonly datacenter: string;
  readonly from: NodeId;
  /** The server that the sender expects at the other end. */
  readonly to: NodeId;
  /** Names the process. A server that restarts keeps its ID and gets another `bootId`. */
  readonly bootId: string;
  /** The data format of the sender's release. */
  readonly format: number;
  readonly report: ServerSelfReport;
}

/** A server's own report about itself, which overrides gossip. Handshakes and pongs carry it. */
export interface ServerSelfReport {
  readonly name: string;
  /** The server port that it advertises, as "ip:port". */
  readonly address: string;
  /** False until the server has read its log. The two indexes say nothing until then. */
  readonly isLoaded: boolean;
  readonly lastIndex: LogIndex;
  /** Entries up to here are committed and on its disk, so its log never gets shorter than this. */
  readonly keptIndex: LogIndex;
  readonly isLeaving: boolean;
  /** Other servers leave it out. */
  readonly isReadReplica?: true;
}

/** Sends the handshake, and returns the answer. Rejects unless the server `to` gives it. */
export async function exchangeHello(stream: ByteStream, reader: FrameReader, hello: Hello): Promise<Hello> {
  stream.write(Uint8Array.of(protocolByte));
  stream.write(encodeFrame(frameType.hello, encodeHello(hello)));
  const frame = await reader.read(helloBytesMax);
  if (frame === undefined)
    throw new AgentError("connection-closed", { message: "handshake failed: the peer closed the connection without a response" });
  if (frame.type === frameType.failure) throw decodeFailure(frame.body);
  const response = frame.type === frameType.hello ? decodeHello(frame.body) : undefined;
  if (response === undefined) throw rejected("handshake failed: the peer is not a Proconsul server");
  if (response.from !== hello.to) throw rejected(`the server at this address has a different node ID: ${response.from}`);
  const tooOld = formatRejectReason(response);
  if (tooOld !== undefined) throw rejected(tooOld);
  return response;
}

/** Returns the reason if the sender's release is too old to share a log with this one. */
export function formatRejectReason({ from, format }: Hello): string | undefined {
  if (format >= peerFormatMin) return undefined;
  return `the server ${from} runs a release before 1.0.0-rc.5: upgrade all servers to 1.0.0-rc.5 first`;
}

export function encodeHello(hello: Hello): Bytes {
  return encode(hello);
}

/** Returns undefined for bytes that are no handshake. */
export function decodeHello(bytes: Bytes): Hello | undefined {
  const value = tryDecode(bytes)?.value;
  if (typeof value !== "object" || value === null) return undefined;
  const { version, datacenter, from, to, bootId, format, report } = value as Readonly<Record<string, unknown>>;
  const versionNumber = asNonNegativeInteger(version);
  if (versionNumber === undefined || !isText(datacenter) || !isText(from) || !isText(to) || !isText(bootId)) return undefined;
  const formatNumber = asNonNegativeInteger(format);
  const status = reportOf(report);
  if (formatNumber === undefined || status === undefined) return undefined;
  return { version: versionNumber, datacenter, from, to, bootId, format: formatNumber, report: status };
}

export function encodePong(report: ServerSelfReport): Bytes {
  return encodeFrame(frameType.pong, encode(report));
}

/** Returns undefined for bytes that are no report. */
export function decodePong(body: Bytes): ServerSelfReport | undefined {
  return reportOf(tryDecode(body)?.value);
}

function reportOf(value: unknown): ServerSelfReport | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const fields = value as Readonly<Record<string, unknown>>;
  const { name, address, isLoaded, isLeaving } = fields;
  const lastIndex = asNonNegativeInteger(fields["lastIndex"]);
  const keptIndex = asNonNegativeInteger(fields["keptIndex"]);
  if (typeof name !== "string" || !isText(address) || lastIndex === undefined || keptIndex === undefined) return undefined;
  return {
    name,
    address,
    isLoaded: isLoaded === true,
    lastIndex,
    keptIndex,
    isLeaving: isLeaving === true,
    ...(fields["isReadReplica"] === true && { isReadReplica: true }),
  };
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
  "insufficient-memory",
  "insufficient-storage",
  "no-leader",
  "leadership-lost",
  "unknown-method",
  "no-datacenter",
  "unreachable",
  "timeout",
  "closed",
]);

export function encodeFailure(error: unknown): Bytes {
  const message = error instanceof Error ? error.message : String(error);
  const code = error instanceof AgentError ? error.code : "rejected";
  return encode([code, message]);
}

export function decodeFailure(bytes: Bytes): AgentError {
  const value = tryDecode(bytes)?.value;
  const [code, message] = Array.isArray(value) ? (value as readonly unknown[]) : [];
  const error = new AgentError(typeof code === "string" && codes.has(code) ? (code as ErrorCode) : "rejected", {
    message: typeof message === "string" ? message : "the other server refused without a reason",
  });
  // The kind of a request limit travels only as Consul's text.
  return error.code === "rate-limited" ? withSubcode(requestLimitOf(error.message), error) : error;
}

function requestLimitOf(message: string): ErrorSubcode | undefined {
  const reported = errorFromText(message);
  return isRequestLimitError(reported) ? subcodeOf(reported) : undefined;
}
