/**
 * Checks that open their own connection (TLS, HTTP/2 ping, gRPC health), and UDP checks. Each
 * function returns a result with Consul's output text, and never rejects.
 */

import { type Bytes, concat, emptyBytes, utf8 } from "../../base/bytes.ts";
import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { repeatIfUnprocessed } from "../../formats/codec/http2-retry.ts";
import type { CheckOutcome, RunLimits } from "../../interfaces/plugin/check-types.ts";
import { type Http2Client, type Http2Headers, type Http2Stream, headerValue } from "../../ports/http2.ts";
import type { ByteStream } from "../../ports/streams.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import { failureOutcome, parseDialAddress, type RunDependencies, unsupportedOutcome } from "./runs.ts";

/** Connects and completes a TLS handshake. */
export async function runSecureTcp(
  ports: RunDependencies,
  definition: CheckDefinition,
  limits: RunLimits,
): Promise<CheckOutcome> {
  try {
    await connected(ports, { address: definition.tcp, secure: true }, definition, limits, async () => {});
    return { status: "passing", output: `TCP connect ${definition.tcp}: Success`, certain: false };
  } catch (error) {
    return failureOutcome(error, false);
  }
}

export async function runHttp2Ping(
  ports: RunDependencies,
  definition: CheckDefinition,
  limits: RunLimits,
): Promise<CheckOutcome> {
  const to = { address: definition.h2ping, secure: definition.h2pingUseTls };
  try {
    await overHttp2(ports, to, definition, limits, (client) => client.ping());
    return { status: "passing", output: "HTTP2 ping was successful", certain: false };
  } catch (error) {
    return failureOutcome(error, false, `HTTP2 ping failed: ${messageOf(error)}`);
  }
}

/**
 * Uses the gRPC health protocol (grpc.health.v1). "host:port/service" checks one service.
 * "unix:FILE" is a socket in the working directory, because a slash would begin the service.
 */
export async function runGrpc(ports: RunDependencies, definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
  const { grpc: target, grpcUseTls: secure } = definition;
  const slash = target.indexOf("/");
  const server = slash < 0 ? target : target.slice(0, slash);
  const socketPath = /^unix:(.+)$/.exec(server)?.[1];
  const address = socketPath === undefined ? server : "localhost";
  // A proxy may route by the authority, so it must agree with the name in the handshake.
  const authority = (secure && definition.tlsServerName) || address;
  const service = slash < 0 ? "" : target.slice(slash + 1);
  const critical = (output: string): CheckOutcome => ({ status: "critical", output, certain: false });
  try {
    const response = await overHttp2(ports, { address, socketPath, secure }, definition, limits, (client) =>
      readResponse(client.request(grpcHeaders(authority, secure), healthRequest(service))),
    );
    const failure = grpcFailure(response.headers);
    if (failure !== undefined) return critical(failure);
    const status = servingStatuses[servingStatus(response.body)] ?? "UNKNOWN";
    if (status !== "SERVING") return critical(`gRPC ${target} serving status: ${status}`);
    return { status: "passing", output: `gRPC check ${target}: success`, certain: false };
  } catch (error) {
    const isLate = error instanceof AgentError && error.code === "timeout";
    return failureOutcome(error, false, rpcError(isLate ? "DeadlineExceeded" : "Unavailable", messageOf(error)));
  }
}

function grpcHeaders(authority: string, secure: boolean): Http2Headers {
  return [
    [":method", "POST"],
    [":scheme", secure ? "https" : "http"],
    [":path", "/grpc.health.v1.Health/Check"],
    [":authority", authority],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
    ["user-agent", "Consul Health Check"],
  ].flat();
}

const responseBytesMax = 65_535;

async function readResponse(stream: Http2Stream): Promise<{ readonly headers: Http2Headers; readonly body: Bytes }> {
  const pieces: Bytes[] = [];
  let length = 0;
  for (;;) {
    const piece = await stream.read();
    if (piece === undefined) return { headers: stream.headers, body: concat(pieces) };

    length += piece.length;
    if (length > responseBytesMax) throw new AgentError("too-large", { message: "http2: the response is too long" });
    pieces.push(piece);
  }
}

/** Encodes an uncompressed, length-prefixed message whose only field is the service. */
function healthRequest(service: string): Bytes {
  const name = utf8(service);
  const message = name.length === 0 ? emptyBytes : concat([Uint8Array.of(0x0a, ...varint(name.length)), name]);
  const head = new Uint8Array(5);
  new DataView(head.buffer).setUint32(1, message.length);
  return concat([head, message]);
}

function varint(value: number): readonly number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

const servingStatuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"] as const;

/** Reads field 1 of the response, and skips all others. Protocol Buffers omit a zero value. */
function servingStatus(body: Bytes): number {
  let at = 5;
  let status = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let scale = 1; at < body.length; scale *= 128) {
      const byte = body[at++] as number;
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
    return Number.NaN;
  };
  while (at < body.length) {
    const tag = readVarint();
    const wireType = tag % 8;
    const value = wireType === 0 || wireType === 2 ? readVarint() : 0;
    if (tag === 0x08) status = value;
    else at += [0, 8, value, Number.NaN, Number.NaN, 4][wireType] ?? Number.NaN;
  }
  return at === body.length ? status : 0;
}

const grpcCodes = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
] as const;

/** Undefined if the call succeeded. */
function grpcFailure(headers: Http2Headers): string | undefined {
  const status = headerValue(headers, "grpc-status");
  if (status === "") return rpcError("Unknown", `the server answered ${headerValue(headers, ":status")} without a gRPC status`);

  const code = Number(status);
  if (code === 0) return undefined;
  return rpcError(grpcCodes[code] ?? `Code(${status})`, unescaped(headerValue(headers, "grpc-message")));
}

function unescaped(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}

function rpcError(code: string, description: string): string {
  return `rpc error: code = ${code} desc = ${description}`;
}

interface Target {
  /** "host:port" */
  readonly address: string;
  /** A Unix socket to connect to. `address` is then only the name of the server. */
  readonly socketPath?: string | undefined;
  readonly secure: boolean;
  /** The application protocol to offer in the TLS handshake (ALPN). */
  readonly protocol?: string;
}

/** Like {@link connected}, and connects again if the server has not processed the request. */
function overHttp2<Result>(
  ports: RunDependencies,
  target: Target,
  definition: CheckDefinition,
  limits: RunLimits,
  use: (client: Http2Client) => Promise<Result>,
): Promise<Result> {
  const start = (stream: ByteStream): Promise<Result> => {
    if (ports.http2 === undefined) throw new AgentError("not-supported", { message: "this runtime has no HTTP/2" });
    return use(ports.http2.connect(stream));
  };
  return repeatIfUnprocessed(() => connected(ports, { ...target, protocol: "h2" }, definition, limits, start));
}

/** Opens a connection, uses it, and closes it, all within the time limit of the check. */
async function connected<Result>(
  ports: RunDependencies,
  { address, socketPath, secure, protocol }: Target,
  { tlsServerName, tlsSkipVerify }: CheckDefinition,
  limits: RunLimits,
  use: (stream: ByteStream) => Promise<Result>,
): Promise<Result> {
  const { clock, streams, tls } = ports;
  if (streams === undefined || (secure && tls === undefined))
    throw new AgentError("not-supported", { message: "this runtime lacks the TCP or TLS support that the check needs" });
  const to = socketPath === undefined ? await parseDialAddress(address, "tcp", streams) : { host: address, path: socketPath };
  const cancelSource = new CancelSource();
  const timeoutError = new AgentError("timeout", { message: "context deadline exceeded" });
  const timer = clock.after(limits.timeout, () => cancelSource.abort(timeoutError));
  const onCancel = (): void => cancelSource.abort(limits.cancel.reason);
  limits.cancel.addEventListener("abort", onCancel);
  if (limits.cancel.aborted) onCancel();
  let stream: ByteStream | undefined;
  try {
    const connectOptions = { timeout: limits.timeout, cancel: cancelSource, onResourceWait: limits.onResourceWait };
    stream = await ("path" in to ? streams.connectUnix?.(to.path, connectOptions) : streams.connect(to, connectOptions));
    if (stream === undefined) throw new AgentError("not-supported", { message: "this runtime has no Unix sockets" });
    if (cancelSource.aborted) throw cancelSource.reason;
    cancelSource.addEventListener("abort", () => stream?.abort(cancelSource.reason as Error));
    if (secure && tls !== undefined) {
      const options = { ...ports.agentTls?.(), serverName: tlsServerName || to.host, verifyPeer: !tlsSkipVerify };
      stream = await tls.wrap(stream, "client", protocol === undefined ? options : { ...options, protocols: [protocol] });
    }
    return await use(stream);
  } catch (error) {
    throw cancelSource.aborted ? cancelSource.reason : error;
  } finally {
    timer.cancel();
    limits.cancel.removeEventListener("abort", onCancel);
    stream?.abort(new AgentError("closed", { message: "Connection closed because the health check has finished" }));
  }
}

/** How long to wait for a "port unreachable" error. Getting no response is not a failure. */
const unreachableWait: Millis = 1000;

export async function runUdp(
  { datagrams, streams }: RunDependencies,
  definition: CheckDefinition,
  limits: RunLimits,
): Promise<CheckOutcome> {
  if (datagrams?.exchange === undefined) return unsupportedOutcome("UDP");
  const { udp } = definition;
  try {
    const timeout = Math.min(limits.timeout, unreachableWait);
    await datagrams.exchange(await parseDialAddress(udp, "udp", streams), emptyBytes, { timeout, cancel: limits.cancel });
    return { status: "passing", output: `UDP connect ${udp}: Success`, certain: false };
  } catch (error) {
    return failureOutcome(error, false);
  }
}
