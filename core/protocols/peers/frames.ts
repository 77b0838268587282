/**
 * The frames that two servers exchange, and how they are read and written.
 *
 *   frame:  length (4 bytes, of what follows the type) · type (1 byte) · body
 *
 * Frames that are queued together leave as one write. The reader checks a frame's length before it
 * keeps any of it, and allocates nothing for bytes that have not arrived.
 */

import { type Bytes, concat, emptyBytes, readUint32, writeUint32 } from "../../base/bytes.ts";
import { AgentError, badRequest } from "../../base/errors/errors.ts";
import { type Clock, runInMicrotask, runSoon } from "../../ports/clock.ts";
import type { ByteStream } from "../../ports/streams.ts";

export const frameType = {
  /** The first frame in both directions. Its body is CBOR; see handshake.ts. */
  hello: 0,
  /** A message. The servers agree on its content, not this folder. */
  message: 1,
  /** The request's number (4 bytes), then the request. */
  request: 2,
  /** The request's number, then the answer. */
  response: 3,
  /** The request's number, then CBOR [code, message]. */
  failure: 4,
  /** Asks whether the other side is there. Empty. */
  ping: 5,
  /** The sender's report, in CBOR; see handshake.ts. It may also come unasked. */
  pong: 6,
} as const;

/** The largest body. The largest log entry fits, with its envelope. */
const frameBytesMax = 17 * 1024 * 1024;
const headBytes = 5;
/** The largest write that joins several frames. */
const writeBytesMax = 256 * 1024;

export interface Frame {
  readonly type: number;
  /** A view that the next `read` makes invalid. Copy what you keep. */
  readonly body: Bytes;
}

/** `prefix` is a request's number. */
export function encodeFrame(type: number, body: Bytes, prefix?: number): Bytes {
  const prefixBytes = prefix === undefined ? 0 : 4;
  const frame = new Uint8Array(headBytes + prefixBytes + body.length);
  writeUint32(frame, 0, prefixBytes + body.length);
  frame[4] = type;
  if (prefix !== undefined) writeUint32(frame, headBytes, prefix);
  frame.set(body, headBytes + prefixBytes);
  return frame;
}

/** Takes the number off a request, an answer or a failure. Undefined if the body is too short. */
export function splitRequestId(body: Bytes): { readonly id: number; readonly rest: Bytes } | undefined {
  return body.length < 4 ? undefined : { id: readUint32(body, 0), rest: body.subarray(4) };
}

/** Cuts a stream into frames. */
export class FrameReader {
  readonly #stream: ByteStream;
  #bytes: Bytes = emptyBytes;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  /**
   * Returns undefined at the end of the stream. Rejects with `bad-request` if a frame is longer
   * than `bytesMax`, or is cut short.
   */
  async read(bytesMax: number = frameBytesMax): Promise<Frame | undefined> {
    if (!(await this.#fill(headBytes))) return undefined;
    const head = this.#bytes;
    const length = readUint32(head, 0);
    const type = head[4] as number;
    if (length > bytesMax) throw badRequest(`a frame of ${length} bytes exceeds the limit of ${bytesMax}`);
    if (!(await this.#fill(headBytes + length))) throw badRequest("the server connection ended in the middle of a frame");
    const body = this.#bytes.subarray(headBytes, headBytes + length);
    this.#bytes = this.#bytes.subarray(headBytes + length);
    return { type, body };
  }

  /**
   * Reads until `count` bytes are there. Returns false if the stream ends before the first of them.
   */
  async #fill(count: number): Promise<boolean> {
    if (this.#bytes.length >= count) return true;
    const parts = [this.#bytes];
    let length = this.#bytes.length;
    while (length < count) {
      const chunk = await this.#stream.read();
      if (chunk === undefined) {
        if (length === 0) return false;
        throw badRequest("the server connection ended in the middle of a frame");
      }
      parts.push(chunk);
      length += chunk.length;
    }
    this.#bytes = parts.length === 2 && parts[0]?.length === 0 ? (parts[1] as Bytes) : concat(parts);
    return true;
  }
}

interface Queued {
  readonly frame: Bytes;
  readonly droppable: boolean;
}

/**
 * The sending end of a connection. Frames wait here while the network is slow.
 *
 * If they exceed the bound, frames that Raft can do without are dropped, oldest first. If the rest
 * still exceeds it, the other side is not reading, and the connection is aborted.
 */
export class Outbox {
  readonly #stream: ByteStream;
  readonly #bytesMax: number;
  readonly #clock: Clock | undefined;
  #queue: Queued[] = [];
  #bytes = 0;
  /** A write is under way, or planned for the next microtask. */
  #flushing = false;
  /** A write is planned for the time when all callers that are ready have pushed their frames. */
  #due = false;
  #gone = false;

  /**
   * With a clock, frames that may wait are gathered as {@link Clock.soon} says. Without one, they
   * leave in the next microtask.
   */
  constructor(stream: ByteStream, bytesMax: number, clock?: Clock) {
    this.#stream = stream;
    this.#bytesMax = bytesMax;
    this.#clock = clock;
  }

  /** The size of the frames that wait. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Raft pushes all messages of a turn together. Requests and answers come one by one, each for
   * another client, so by default they wait for more of them.
   */
  push(frame: Bytes, droppable: boolean, mayWait: boolean = !droppable): void {
    this.#queue.push({ frame, droppable });
    this.#bytes += frame.length;
    if (this.#bytes > this.#bytesMax) this.#drop();
    if (this.#flushing || this.#gone) return;
    if (!mayWait || this.#clock === undefined) {
      this.#flushing = true;
      runInMicrotask(() => this.#flush());
    } else if (!this.#due) {
      this.#due = true;
      runSoon(this.#clock, this.#onSoon);
    }
  }

  readonly #onSoon = (): void => {
    this.#due = false;
    if (this.#flushing || this.#gone) return;
    this.#flushing = true;
    void this.#flush();
  };

  /** Returns the frames that were never given to the stream. */
  unsent(): readonly Bytes[] {
    return this.#queue.map(({ frame }) => frame);
  }

  /** Resolves when everything is sent, or the stream is gone. */
  async #flush(): Promise<void> {
    try {
      while (this.#queue.length > 0) if (!this.#stream.write(this.#take())) await this.#stream.drained();
    } catch {
      // The stream is gone. Its reader learns that too, and closes this end.
      this.#gone = true;
    } finally {
      this.#flushing = false;
    }
  }

  #take(): Bytes {
    let count = 0;
    let bytes = 0;
    while (count < this.#queue.length) {
      const { length } = (this.#queue[count] as Queued).frame;
      if (count > 0 && bytes + length > writeBytesMax) break;
      bytes += length;
      count++;
    }
    const taken = this.#queue.splice(0, count);
    this.#bytes -= bytes;
    return taken.length === 1 ? (taken[0] as Queued).frame : concat(taken.map(({ frame }) => frame));
  }

  #drop(): void {
    const kept: Queued[] = [];
    for (const queued of this.#queue) {
      if (queued.droppable && this.#bytes > this.#bytesMax) this.#bytes -= queued.frame.length;
      else kept.push(queued);
    }
    this.#queue = kept;
    if (this.#bytes <= this.#bytesMax) return;
    this.#stream.abort(new AgentError("connection-closed", { message: "send queue is full: the peer is not reading" }));
  }
}
