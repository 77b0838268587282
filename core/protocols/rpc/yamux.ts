/**
 * Many streams over one connection: yamux, as Consul uses it between agents and servers.
 *
 *   frame    version 0 · type · flags u16 · stream u32 · length u32, and for data frames that many bytes of content
 *   stream   begins with SYN and a window of 256 KiB in each direction; the reader returns credit after consuming half a
 *            window; each side ends its direction with FIN, or both directions at once with RST
 *
 * The side that made the connection opens streams with odd numbers, the other side even ones. A
 * violation of the protocol closes the connection.
 *
 * Frames that are sent together, such as the responses to many watchers, leave in one write. A
 * write costs a system call and a TLS record, and wakes the other side.
 *
 * Invariants:
 *
 *   - A stream buffers at most one window.
 *   - A session stops reading while its streams buffer more than `sessionBytesMax`.
 *   - It also stops while more than `controlBytesMax` of its control frames wait to be sent.
 *   - The connection's account is charged with what the session and its streams buffer.
 */

import { type Bytes, concat, readUint32, writeUint32 } from "../../base/bytes.ts";
import { AgentError, assert } from "../../base/errors/errors.ts";
import { Fifo } from "../../base/structures/fifo.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { Malformed } from "../../formats/codec/msgpack.ts";
import { ValueReader } from "../../formats/codec/value-stream.ts";
import { type Clock, pauseAwareClock, runInMicrotask, type Timer } from "../../ports/clock.ts";
import type { Address } from "../../ports/net.ts";
import type { ByteStream } from "../../ports/streams.ts";
import { sharedQueueOf, type WorkQueue } from "../../scheduling/limits/scheduler.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";

const frameType = { data: 0, windowUpdate: 1, ping: 2, goAway: 3 } as const;
const flag = { syn: 1, ack: 2, fin: 4, rst: 8 } as const;
const goAwayReason = { normal: 0, protocolError: 1, internalError: 2 } as const;

const headLength = 12;
const windowBytes = 256 * 1024;
/**
 * The maximum content of a frame. It is small, so that a long answer on one stream does not delay
 * the other streams much.
 */
const frameBytesMax = 64 * 1024;
/** Longer content gets a write of its own, which costs less than a copy of it. */
const copiedBytesMax = 32 * 1024;
export const streamsMaxDefault = 4096;
/**
 * Data that was received on all streams of a session and not yet consumed. Readers of requests
 * normally keep up, so this limit is rarely reached.
 */
const sessionBytesMax = 8 * 1024 * 1024;
/** The memory of a buffered frame besides its content, which may be a single byte. */
const frameOverheadBytes = 256;
const controlBytesMax = 64 * 1024;
/** So many bytes of frames are handled at once while the thread is not busy. */
const unscheduledBytesMax = 2048;
/** Most calls finish within this time. Consul opens at most 256 unacknowledged streams. */
const ackDelayMax: Millis = 10;
const keepAliveInterval: Millis = 30_000;
/** Keep-alives are sent at multiples of this time, so that thousands need few wake-ups. */
const keepAliveAlignment: Millis = 1000;
/** The session ends if the peer is silent after a ping, or a write is blocked, for this long. */
const writeTimeout: Millis = 10_000;

export interface YamuxOptions {
  readonly side: "client" | "server";
  readonly clock: Clock;
  /** The queue in which frames wait while the thread is busy. Default: the critical one. */
  readonly turns?: WorkQueue;
  /** Called when the other side opens a stream. If undefined, all such streams are refused. */
  readonly accept?: (stream: YamuxStream) => void;
  /** The maximum number of open streams. Further streams are refused. */
  readonly streamsMax?: number;
}

/**
 * One stream of a session. It ends like any connection. `cancel` is aborted when the stream breaks,
 * so that a handler can stop working on its answer.
 */
export interface YamuxStream extends ByteStream {
  readonly cancel: Cancel;
}

export class YamuxSession {
  readonly #dependencies: ByteStream;
  readonly #options: YamuxOptions;
  readonly #reader: ValueReader;
  readonly #turns: WorkQueue;
  readonly #streams = new Map<number, Stream>();
  readonly #closed = new CancelSource();
  readonly #link: Link;
  /** The heads and contents of the frames for the next write. */
  #output: Bytes[] = [];
  #outputBytes = 0;
  #isFlushQueued = false;
  #nextId: number;
  #goneAway = false;
  /** Set while the session does not read, because this agent has yet to handle what has arrived. */
  #pausedAt: Millis | undefined;
  /** The length of all earlier pauses. */
  #pausedTime: Millis = 0;
  #pingValue = 0;
  #pingDeadline: Timer | undefined;
  #keepAlive: Timer | undefined;
  #ackTimer: Timer | undefined;
  /** Set while the connection accepts no more data. Resolves when it does again. */
  #blocked: Promise<void> | undefined;
  #controlBytes = 0;
  #bufferedBytes = 0;
  #consumed: (() => void) | undefined;

  /** The session takes ownership of `ground`, the connection below it. */
  constructor(dependencies: ByteStream, options: YamuxOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.#reader = new ValueReader(dependencies);
    this.#turns = options.turns ?? sharedQueueOf(options.clock, "critical");
    this.#link = this.#createLink();
    this.#nextId = options.side === "client" ? 1 : 2;
    this.#armKeepAlive();
    void this.#run();
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /**
   * A number that stays the same only while the other side is silent. It grows when bytes arrive,
   * and while this session does not read, because bytes may then wait in the socket.
   */
  get activity(): number {
    const currentPause = this.#pausedAt === undefined ? 0 : this.#options.clock.monotonic() - this.#pausedAt;
    return this.#reader.taken + this.#reader.arrived + (this.#pausedTime + currentPause);
  }

  /** Aborted when the session has ended. */
  get closed(): Cancel {
    return this.#closed;
  }

  /** Whether new streams can be opened. */
  get isOpen(): boolean {
    return !this.#closed.aborted && !this.#goneAway && this.#streams.size < (this.#options.streamsMax ?? streamsMaxDefault);
  }

  /**
   * Opens a stream. Throws `closed` if the session has ended, has too many streams, or if the other
   * side accepts no new ones.
   */
  open(): YamuxStream {
    if (!this.isOpen)
      throw new AgentError("closed", {
        message: this.#closed.aborted ? "session shutdown" : "remote end is not accepting connections",
      });
    const id = this.#nextId;
    this.#nextId += 2;
    const stream = new Stream(id, this.#link);
    this.#streams.set(id, stream);
    this.#control(frameType.windowUpdate, flag.syn, id, 0);
    return stream;
  }

  /** Ends the connection and all its streams. */
  close(reason: Error = new AgentError("closed", { message: "session shutdown" })): void {
    if (this.#closed.aborted) return;
    this.#flush();
    this.#closed.abort(reason);
    this.#keepAlive?.cancel();
    this.#pingDeadline?.cancel();
    for (const stream of this.#streams.values()) stream.fail(reason);
    this.#streams.clear();
    this.#consumed?.();
    this.#dependencies.abort(reason);
  }

  async #run(): Promise<void> {
    const reader = this.#reader;
    try {
      /** Set while a part of a frame's content has yet to arrive. */
      let frame: IncomingFrame | undefined;
      // Most frames arrive in one piece, and then need no promise besides that of the read.
      while (!this.#closed.aborted && (reader.hasMore || (await reader.fill(1)))) {
        frame ??= this.#beginFrame(reader.arrived >= headLength ? reader.take(headLength) : await reader.exactly(headLength));
        if (frame !== undefined && this.#continueFrame(frame)) frame = undefined;
        if (this.#bufferedBytes > sessionBytesMax) await this.#pause(new Promise((resolve) => this.#whenConsumed(resolve)));
        if (this.#controlBytes > controlBytesMax) await this.#blocked;
        if (reader.hasMore && this.#mustWait()) await this.#nextTurn();
      }
      this.close(new AgentError("connection-closed", { message: "EOF" }));
    } catch (error) {
      if (error instanceof ProtocolError) this.#control(frameType.goAway, 0, 0, goAwayReason.protocolError);
      this.close(error instanceof Error ? error : new AgentError("connection-closed", { message: String(error) }));
    }
  }

  /** The calls in these frames begin in microtasks, so only a few may start outside of a turn. */
  #mustWait(): boolean {
    return this.#reader.arrived > unscheduledBytesMax ? this.#turns.over : this.#turns.mustWait();
  }

  #nextTurn(): Promise<void> {
    return this.#pause(this.#turns.next(this.#dependencies.remote.host, { cancel: this.#closed }));
  }

  async #pause(until: Promise<void>): Promise<void> {
    const { clock } = this.#options;
    const pausedAt = clock.monotonic();
    this.#pausedAt = pausedAt;
    try {
      await until;
    } finally {
      this.#pausedAt = undefined;
      this.#pausedTime += clock.monotonic() - pausedAt;
    }
  }

  /** Handles the head of a frame. Returns undefined if the frame belongs to no stream. */
  #beginFrame(bytes: Bytes): IncomingFrame | undefined {
    const head = headOf(bytes);
    const isData = head.type === frameType.data;
    if (!isData && head.type !== frameType.windowUpdate) {
      this.#sessionFrame(head);
      return undefined;
    }

    const stream = this.#streamOf(head);
    if (!isData) stream?.credited(head.length);
    return { stream, flags: head.flags, missingBytes: isData ? head.length : 0 };
  }

  /**
   * Passes on the content that has arrived, because joining its parts would copy them. Returns true
   * at the end of the frame.
   */
  #continueFrame(frame: IncomingFrame): boolean {
    const { stream, flags } = frame;
    const length = Math.min(frame.missingBytes, this.#reader.arrived);
    if (length > 0) this.#deliver(stream, this.#reader.take(length));
    frame.missingBytes -= length;
    if (frame.missingBytes > 0) return false;

    if (flags & flag.rst) this.#reset(stream);
    else if (flags & flag.fin) stream?.ended();
    return true;
  }

  #sessionFrame({ type, flags, length }: Head): void {
    switch (type) {
      case frameType.ping:
        if (flags & flag.syn) this.#control(frameType.ping, flag.ack, 0, length);
        else if (flags & flag.ack && length === this.#pingValue) this.#onPingReply();
        return;
      case frameType.goAway:
        if (length !== goAwayReason.normal)
          throw new AgentError("connection-closed", { message: `remote end sent go away ${length}` });
        this.#goneAway = true;
        return;
      default:
        throw new ProtocolError(`yamux frame type ${type} is not known`);
    }
  }

  /** Returns the stream of a frame, before its content is read. Undefined if it has ended. */
  #streamOf({ type, flags, id, length }: Head): Stream | undefined {
    if (flags & flag.syn) this.#incoming(id);
    const stream = this.#streams.get(id);
    // The content may not exceed the stream's window. Content for a stream that no longer exists is
    // read and dropped, and is limited to one full window.
    if (type === frameType.data && length > (stream?.credit ?? windowBytes))
      throw new ProtocolError(`receive window of stream ${id} exceeded`);
    return stream;
  }

  #deliver(stream: Stream | undefined, content: Bytes): void {
    if (stream?.received(content) !== true) return;
    this.#bufferedBytes += content.length + frameOverheadBytes;
    this.#dependencies.account?.charge(memoryOf(content.length));
  }

  #reset(stream: Stream | undefined): void {
    if (stream === undefined) return;
    this.#forget(stream);
    stream.fail(new AgentError("connection-closed", { message: "connection reset" }));
  }

  #incoming(id: number): void {
    const theirs = this.#options.side === "client" ? 0 : 1;
    if (id === 0 || id % 2 !== theirs || this.#streams.has(id))
      throw new ProtocolError(`the peer opened a yamux stream with an invalid or duplicate ID: ${id}`);
    const { accept, streamsMax = streamsMaxDefault } = this.#options;
    if (accept === undefined || this.#streams.size >= streamsMax) {
      this.#control(frameType.windowUpdate, flag.rst, id, 0);
      return;
    }
    const stream = new Stream(id, this.#link);
    this.#streams.set(id, stream);
    this.#acknowledge(id);
    accept(stream);
  }

  /** The acknowledgement waits for the next frame, which is usually the response. */
  #acknowledge(id: number): void {
    this.#ackTimer ??= this.#options.clock.after(ackDelayMax, this.#flush);
    this.#queueControl(frameType.windowUpdate, flag.ack, id, 0);
  }

  #createLink(): Link {
    return {
      local: this.#dependencies.local,
      remote: this.#dependencies.remote,
      account: this.#dependencies.account,
      turns: this.#turns,
      blocked: () => this.#blocked,
      data: (id, content) => this.#data(id, content),
      control: (flags, id, credit) => this.#control(frameType.windowUpdate, flags, id, credit),
      consumed: (length) => {
        this.#bufferedBytes -= length + frameOverheadBytes;
        this.#dependencies.account?.give(memoryOf(length));
        if (this.#bufferedBytes <= sessionBytesMax) this.#consumed?.();
      },
      done: (stream) => this.#forget(stream),
    };
  }

  #forget(stream: Stream): void {
    this.#streams.delete(stream.id);
  }

  #whenConsumed(resolve: () => void): void {
    this.#consumed = () => {
      this.#consumed = undefined;
      resolve();
    };
  }

  #control(type: number, flags: number, id: number, length: number): void {
    this.#queueControl(type, flags, id, length);
    this.#send();
  }

  #queueControl(type: number, flags: number, id: number, length: number): void {
    this.#output.push(encodeHead(type, flags, id, length));
    this.#outputBytes += headLength;
    if (this.#blocked !== undefined) this.#controlBytes += headLength;
  }

  #data(id: number, content: Bytes): void {
    this.#output.push(encodeHead(frameType.data, 0, id, content.length));
    if (content.length > copiedBytesMax) {
      this.#flush();
      this.#write(content);
      return;
    }

    this.#output.push(content);
    this.#outputBytes += headLength + content.length;
    this.#send();
  }

  /** Writes the queued frames in a microtask, or at once if no more should join them. */
  #send(): void {
    if (this.#outputBytes >= frameBytesMax) this.#flush();
    else if (!this.#isFlushQueued) {
      this.#isFlushQueued = true;
      runInMicrotask(this.#flush);
    }
  }

  readonly #flush = (): void => {
    const output = this.#output;
    this.#output = [];
    this.#outputBytes = 0;
    this.#isFlushQueued = false;
    this.#ackTimer?.cancel();
    this.#ackTimer = undefined;
    if (output.length > 0) this.#write(concat(output));
  };

  #write(bytes: Bytes): void {
    if (this.#closed.aborted) return;
    const hasRoom = this.#dependencies.write(bytes);
    if (!hasRoom) this.#blocked ??= this.#waitForTransport();
  }

  async #waitForTransport(): Promise<void> {
    const timer = pauseAwareClock(this.#options.clock).after(writeTimeout, () =>
      this.close(new AgentError("timeout", { message: "connection write timeout" })),
    );
    try {
      await this.#dependencies.drained();
    } catch (error) {
      this.close(error instanceof Error ? error : undefined);
    }
    timer.cancel();
    this.#blocked = undefined;
    this.#controlBytes = 0;
    for (const stream of [...this.#streams.values()]) stream.pump();
  }

  #armKeepAlive(): void {
    const { clock, side } = this.#options;
    const delay = keepAliveInterval - (clock.monotonic() % keepAliveAlignment);
    const activityBefore = this.activity;
    this.#keepAlive = clock.after(delay, () => {
      // Pings to thousands of clients are expensive, so a server pings only the silent ones.
      const isKnownAlive = side === "server" && this.activity > activityBefore && !this.#isStalledByPeer();
      if (!isKnownAlive && this.#pingDeadline === undefined) this.#ping();
      this.#armKeepAlive();
    });
  }

  #ping(): void {
    this.#pingValue = (this.#pingValue + 1) >>> 0;
    this.#armPingDeadline();
    this.#control(frameType.ping, flag.syn, 0, this.#pingValue);
  }

  #armPingDeadline(): void {
    const { taken } = this.#reader;
    this.#pingDeadline = pauseAwareClock(this.#options.clock).after(writeTimeout, () => {
      // The reply may be behind frames that this agent is still reading, or has had no time for.
      const isOwnPause = this.#pausedAt !== undefined && !this.#isStalledByPeer();
      if (this.#reader.taken > taken || isOwnPause) this.#armPingDeadline();
      else this.close(new AgentError("timeout", { message: "keepalive timeout" }));
    });
  }

  /**
   * A server reads each request at once, unless its caller has not taken the previous response. So
   * if its buffers stay full, the caller is at fault, and nothing else would end the session.
   */
  #isStalledByPeer(): boolean {
    return this.#options.side === "server" && this.#consumed !== undefined;
  }

  #onPingReply(): void {
    this.#pingDeadline?.cancel();
    this.#pingDeadline = undefined;
  }
}

/** The other side does not speak yamux, or violates its rules. */
class ProtocolError extends Malformed {}

/** The part of a session that its streams use. */
interface Link {
  readonly local: Address;
  readonly remote: Address;
  readonly account: ByteStream["account"];
  readonly turns: WorkQueue;
  blocked(): Promise<void> | undefined;
  data(id: number, content: Bytes): void;
  control(flags: number, id: number, credit: number): void;
  consumed(length: number): void;
  done(stream: Stream): void;
}

interface Waiter<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

class Stream implements YamuxStream {
  readonly id: number;
  readonly cancel: CancelSource = new CancelSource();
  readonly #link: Link;
  #sendWindow = windowBytes;
  /** How many bytes the other side may still send. */
  #receiveWindow = windowBytes;
  #consumedBytes = 0;
  readonly #received = new Fifo<Bytes>();
  readonly #pending: Bytes[] = [];
  #reader: Waiter<Bytes | undefined> | undefined;
  #drainWaiters: Waiter<void>[] = [];
  /** The state of our direction. "ending" means that it ends when all pending data is sent. */
  #writing: "open" | "ending" | "ended" = "open";
  #readingEnded = false;
  #failure: Error | undefined;

  constructor(id: number, link: Link) {
    this.id = id;
    this.#link = link;
  }

  get local(): Address {
    return this.#link.local;
  }

  get remote(): Address {
    return this.#link.remote;
  }

  get account(): ByteStream["account"] {
    return this.#link.account;
  }

  get credit(): number {
    return this.#receiveWindow;
  }

  read(): Promise<Bytes | undefined> {
    assert(this.#reader === undefined, "one read at a time");
    const chunk = this.#received.shift();
    if (chunk !== undefined) {
      this.#giveBack(chunk.length);
      // One turn of the session may have buffered more calls than a turn can answer.
      const { turns } = this.#link;
      return this.#received.length > 0 && turns.over ? turns.next(this.remote.host).then(() => chunk) : Promise.resolve(chunk);
    }
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#readingEnded) return Promise.resolve(undefined);
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
    });
  }

  write(chunk: Bytes): boolean {
    if (this.#failure !== undefined || this.#writing !== "open") return false;
    if (chunk.length > 0) this.#pending.push(chunk);
    this.pump();
    return this.#pending.length === 0;
  }

  drained(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#pending.length === 0) return Promise.resolve();
    return new Promise((resolve, reject) => this.#drainWaiters.push({ resolve, reject }));
  }

  async closeWrite(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#writing === "open") this.#writing = "ending";
    const sent = this.drained();
    this.pump();
    await sent;
  }

  abort(reason: Error): void {
    if (this.#failure !== undefined) return;
    const over = this.#writing === "ended" && this.#readingEnded;
    if (!over) this.#link.control(flag.rst, this.id, 0);
    this.#link.done(this);
    this.fail(reason);
  }

  /** Sends as much as the window and the connection allow. */
  pump(): void {
    while (this.#pending.length > 0 && this.#sendWindow > 0 && this.#link.blocked() === undefined) {
      const chunk = this.#pending[0] as Bytes;
      const length = Math.min(chunk.length, this.#sendWindow, frameBytesMax);
      if (length === chunk.length) this.#pending.shift();
      else this.#pending[0] = chunk.subarray(length);
      this.#sendWindow -= length;
      this.#link.data(this.id, length === chunk.length ? chunk : chunk.subarray(0, length));
    }
    if (this.#pending.length > 0) return;
    if (this.#writing === "ending") {
      this.#writing = "ended";
      this.#link.control(flag.fin, this.id, 0);
      if (this.#readingEnded) this.#link.done(this);
    }
    const waiters = this.#drainWaiters;
    this.#drainWaiters = [];
    for (const waiter of waiters) waiter.resolve();
  }

  /**
   * Takes received content. Returns whether it was buffered: content that goes to a waiting reader,
   * or that nobody will read, is not.
   */
  received(content: Bytes): boolean {
    this.#receiveWindow -= content.length;
    if (this.#failure !== undefined || this.#readingEnded) return false;
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader === undefined) {
      this.#received.push(content);
      return true;
    }
    this.#earn(content.length);
    reader.resolve(content);
    return false;
  }

  credited(length: number): void {
    this.#sendWindow += length;
    if (this.#failure === undefined) this.pump();
  }

  /** Called when the other side has ended its direction. */
  ended(): void {
    this.#readingEnded = true;
    if (this.#writing === "ended") this.#link.done(this);
    this.#reader?.resolve(undefined);
    this.#reader = undefined;
  }

  fail(reason: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = reason;
    while (this.#received.length > 0) this.#link.consumed((this.#received.shift() as Bytes).length);
    this.#pending.length = 0;
    this.#reader?.reject(reason);
    this.#reader = undefined;
    for (const waiter of this.#drainWaiters) waiter.reject(reason);
    this.#drainWaiters = [];
    this.cancel.abort(reason);
  }

  #giveBack(length: number): void {
    this.#link.consumed(length);
    this.#earn(length);
  }

  /**
   * Returns credit to the sender in large portions. An update after each read would double the
   * number of frames.
   */
  #earn(length: number): void {
    this.#consumedBytes += length;
    if (this.#consumedBytes < windowBytes / 2 || this.#readingEnded) return;
    this.#receiveWindow += this.#consumedBytes;
    this.#link.control(0, this.id, this.#consumedBytes);
    this.#consumedBytes = 0;
  }
}

/** Content may be a view of a buffer of twice its size. */
function memoryOf(length: number): number {
  return 2 * length + frameOverheadBytes;
}

interface Head {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly length: number;
}

/** A frame of a stream, while its content arrives. */
interface IncomingFrame {
  /** Undefined if the stream has ended. */
  readonly stream: Stream | undefined;
  readonly flags: number;
  missingBytes: number;
}

/** All known flags are in their second byte. */
function headOf(bytes: Bytes): Head {
  if (bytes[0] !== 0) throw new ProtocolError(`yamux version ${bytes[0]} is not known`);
  return { type: bytes[1] as number, flags: bytes[3] as number, id: readUint32(bytes, 4), length: readUint32(bytes, 8) };
}

function encodeHead(type: number, flags: number, id: number, length: number): Bytes {
  const bytes = new Uint8Array(headLength);
  bytes[1] = type;
  bytes[3] = flags;
  writeUint32(bytes, 4, id);
  writeUint32(bytes, 8, length);
  return bytes;
}
