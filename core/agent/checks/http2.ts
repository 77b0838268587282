/**
 * The part of HTTP/2 (RFC 9113) that checks need: one ping, or one short request, on a connection
 * of its own.
 *
 *   write preface, SETTINGS ──► read frames: answer SETTINGS and PING, return the others
 *
 * The port `Http2` is not used, because any service can name the server of a check, and that server
 * could then crash the agent. In Bun 1.4, HEADERS on stream 2 followed by GOAWAY throw an error
 * that no listener of node:http2 can catch. Deno 2.9 also loses a response that arrives with a
 * GOAWAY.
 */
import { decodeHeaders, encodeHeaders, type Header } from "../../codec/hpack.ts";
import { ValueReader } from "../../codec/value-stream.ts";
import { AgentError } from "../../errors/errors.ts";
import type { ByteStream } from "../../ports/streams.ts";
import { type Bytes, concat, emptyBytes, utf8 } from "../../values/bytes.ts";

const frameType = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  continuation: 9,
} as const;
/** The same bit means ACK for SETTINGS and PING. */
const endStream = 0x1;
const acknowledgement = 0x1;
const endHeaders = 0x4;
const padded = 0x8;
const withPriority = 0x20;

const frameHeadBytes = 9;
/** A peer must not send longer frames unless it is allowed to. */
const frameBytesMax = 16_384;
/** The initial flow-control window: how much of a response the peer may send without an update. */
const responseBytesMax = 65_535;
/**
 * The maximum number of bytes read from a connection, including control frames. Otherwise a peer
 * could keep this agent busy with settings and pings until the check times out.
 */
const receivedBytesMax = 2 * responseBytesMax;

/** No dynamic table for headers, and no server push. */
const settings = Uint8Array.of(0, 1, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0);
const pingPayload = utf8("consul??");

interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly payload: Bytes;
}

export interface Http2Response {
  /** Headers and trailers. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Bytes;
}

/** All methods reject if the connection closes, or if the peer does not speak HTTP/2. */
export class Http2Connection {
  readonly #stream: ByteStream;
  readonly #reader = new ValueReader({ read: () => this.#receive() });
  #receivedBytes = 0;

  constructor(stream: ByteStream) {
    this.#stream = stream;
    stream.write(concat([utf8("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(frameType.settings, 0, 0, settings)]));
  }

  /** Resolves when the peer has answered. */
  async ping(): Promise<void> {
    this.#stream.write(frame(frameType.ping, 0, 0, pingPayload));
    for (;;) {
      const { type, flags } = await this.#next();
      if (type === frameType.ping && (flags & acknowledgement) !== 0) return;
    }
  }

  /** Sends the only request of this connection. Its body must fit into one frame. */
  async request(headers: readonly Header[], body: Bytes): Promise<Http2Response> {
    this.#stream.write(
      concat([frame(frameType.headers, endHeaders, 1, encodeHeaders(headers)), frame(frameType.data, endStream, 1, body)]),
    );
    const found = new Map<string, string>();
    const pieces: Bytes[] = [];
    let bytes = 0;
    for (let ended = false; !ended; ) {
      const next = await this.#next();
      bytes += next.payload.length;
      if (bytes > responseBytesMax) throw http2Error("the response is too long");
      if (next.type === frameType.resetStream)
        throw http2Error(`the server refused the request with code ${codeAt(next.payload, 0)}`);
      if (next.type === frameType.data) pieces.push(withoutPadding(next));
      else if (next.type === frameType.headers)
        for (const [name, value] of decodeHeaders(await this.#headerBlock(next))) found.set(name, value);
      else continue;
      ended = (next.flags & endStream) !== 0;
    }
    return { headers: found, body: concat(pieces) };
  }

  /** Long headers continue in further frames. */
  async #headerBlock(first: Frame): Promise<Bytes> {
    const pieces = [withoutPadding(first)];
    for (let last = first; (last.flags & endHeaders) === 0; ) {
      last = await this.#next();
      if (last.type !== frameType.continuation || pieces.length * frameBytesMax > responseBytesMax)
        throw http2Error("the response headers are incomplete or too large");
      pieces.push(last.payload);
    }
    return concat(pieces);
  }

  /** Returns the next frame that is not a connection-level control frame. */
  async #next(): Promise<Frame> {
    for (;;) {
      const next = await this.#read();
      const { type, flags, payload } = next;
      if (type === frameType.goAway) throw http2Error(`the server closed the connection with code ${codeAt(payload, 4)}`);
      if ((flags & acknowledgement) !== 0 || (type !== frameType.settings && type !== frameType.ping)) return next;
      const reply = type === frameType.ping ? payload : emptyBytes;
      this.#stream.write(frame(type, acknowledgement, 0, reply));
    }
  }

  async #read(): Promise<Frame> {
    const head = await this.#take(frameHeadBytes);
    const length = ((head[0] as number) << 16) | ((head[1] as number) << 8) | (head[2] as number);
    if (length > frameBytesMax) throw http2Error("the server does not speak HTTP/2");
    return { type: head[3] as number, flags: head[4] as number, payload: await this.#take(length) };
  }

  async #take(length: number): Promise<Bytes> {
    if (!(await this.#reader.fill(length))) throw http2Error("unexpected EOF");
    return this.#reader.take(length);
  }

  async #receive(): Promise<Bytes | undefined> {
    const chunk = await this.#stream.read();
    this.#receivedBytes += chunk?.length ?? 0;
    if (this.#receivedBytes > receivedBytesMax) throw http2Error("the server sent more data than a health check accepts");
    return chunk;
  }
}

function frame(type: number, flags: number, stream: number, payload: Bytes): Bytes {
  const head = new Uint8Array(frameHeadBytes);
  new DataView(head.buffer).setUint32(0, payload.length * 256 + type);
  head[4] = flags;
  head[8] = stream;
  return concat([head, payload]);
}

function withoutPadding({ flags, type, payload }: Frame): Bytes {
  const padding = (flags & padded) === 0 ? 0 : (payload[0] ?? 0);
  const before = ((flags & padded) === 0 ? 0 : 1) + (type === frameType.headers && (flags & withPriority) !== 0 ? 5 : 0);
  return payload.subarray(before, Math.max(before, payload.length - padding));
}

function codeAt(payload: Bytes, at: number): number {
  return payload.length < at + 4 ? 0 : new DataView(payload.buffer, payload.byteOffset).getUint32(at);
}

function http2Error(message: string): AgentError {
  return new AgentError("connection-closed", { message: `http2: ${message}` });
}
