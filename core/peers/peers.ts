/**
 * Connections between the servers of one group, on the server port: one in each direction between
 * any two.
 *
 *   this server ──link.ts: messages, requests, pings──► peer's accept()
 *   this server ◄──────── answers, pongs ──────────────┘          and the other way round on a second connection
 *
 *   link.ts      the connection to one other server
 *   frames.ts    what travels on it              greeting.ts    what both sides say first
 *
 * Messages, requests and answers are bytes here; core/agent/server says what they mean. Messages
 * may be lost. A request is answered at most once; one that was not sent rejects with
 * `connection-refused`.
 *
 * Invariant: a server that speaks another version, belongs to another datacenter, or expected
 * another server here is turned away before anything else is read. So the sender of a message is
 * the server that greeted.
 */
import type { Clock, Timer } from "../ports/clock.ts";
import { type Address, formatAddress } from "../ports/net.ts";
import type { Random } from "../ports/random.ts";
import type { ByteStream, Streams } from "../ports/streams.ts";
import type { Logger } from "../ports/telemetry.ts";
import type { Bytes } from "../types/bytes.ts";
import { AgentError } from "../types/errors.ts";
import type { Millis, NodeId } from "../types/ids.ts";
import { dataFormat } from "../version.ts";
import { encodeFrame, FrameReader, frameType, Outbox, takeNumber } from "./frames.ts";
import { decodeHello, encodeFailure, encodeHello, type Hello, helloBytesMax, protocolVersion, sendBytesMax } from "./greeting.ts";
import { Link, pingInterval } from "./link.ts";

const greetingTimeout: Millis = 5000;
/** For this long the log does not repeat that servers are turned away for the same reason. */
const refusalPause: Millis = 60_000;
/** Requests of one other server that are being answered. */
const requestsMax = 16_384;

/**
 * The other side sends a ping now and then (link.ts). After this long without any frame its
 * connection is dead, and the news of its end was lost.
 */
const silenceMax: Millis = 6 * pingInterval;

export interface PeersOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Undefined: this server has no sockets and no peers. */
  readonly streams: Streams | undefined;
  readonly logger: Logger;
  readonly nodeId: NodeId;
  readonly datacenter: string;
  /** Names this process. Each start gets another one. */
  readonly life: string;
}

export interface PeerEvents {
  /** `body` is only valid until this returns. */
  readonly onMessage: (from: NodeId, body: Bytes) => void;
  /** The peer receives the error that this rejects with. `body` may be kept. */
  readonly onRequest: (from: NodeId, body: Bytes) => Promise<Bytes>;
  /** The process of that server has ended. */
  readonly onGone: (peer: NodeId) => void;
  /** Messages to that server may have been lost. */
  readonly onUnreachable: (peer: NodeId) => void;
}

/** Ignores everything. It stands in until {@link Peers.start}. */
const nobody: PeerEvents = {
  onMessage: () => {},
  onRequest: () => Promise.reject(new AgentError("closed", { message: "The agent is not running" })),
  onGone: () => {},
  onUnreachable: () => {},
};

export class Peers {
  readonly #options: PeersOptions;
  #events: PeerEvents = nobody;
  readonly #links = new Map<NodeId, Link>();
  #stopped = false;
  #refusal = { reason: "", quietUntil: 0 };

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  /** Must be called before the first connection, in either direction. */
  start(events: PeerEvents): void {
    this.#events = events;
  }

  /** Keeps a connection to each of these servers from now on, and closes all others. */
  connectTo(peers: ReadonlyMap<NodeId, Address>): void {
    const { streams, nodeId } = this.#options;
    if (this.#stopped || streams === undefined) return;
    for (const [id, link] of this.#links) {
      if (peers.has(id)) continue;
      link.close();
      this.#links.delete(id);
    }
    for (const [id, at] of peers) {
      if (id === nodeId) continue;
      const link = this.#links.get(id);
      if (link === undefined) this.#links.set(id, this.#link(streams, id, at));
      else link.setAddress(at);
    }
  }

  /** Returns the address under which {@link connectTo} named that server. */
  addressOf(peer: NodeId): Address | undefined {
    return this.#links.get(peer)?.at;
  }

  /** The data format with which that server last greeted. Undefined if it never has. */
  formatOf(peer: NodeId): number | undefined {
    return this.#links.get(peer)?.format;
  }

  isConnected(peer: NodeId): boolean {
    return this.#links.get(peer)?.isOpen === true;
  }

  /** Sends a message, which may be lost. */
  send(to: NodeId, message: Bytes): void {
    this.#links.get(to)?.send(message);
  }

  /** As {@link Link.request}. */
  request(to: NodeId, body: Bytes, timeout: Millis): Promise<Bytes> {
    const link = this.#links.get(to);
    return link === undefined
      ? Promise.reject(new AgentError("connection-refused", { message: `the server ${to} is not known` }))
      : link.request(body, timeout);
  }

  /**
   * Serves a connection that another server opened. Its first byte was already read. Resolves when
   * the connection has ended.
   */
  async accept(stream: ByteStream): Promise<void> {
    const reader = new FrameReader(stream);
    const peer = await this.#greeted(stream, reader);
    if (peer === undefined) return;
    this.#links.get(peer)?.poke();
    const silence = new Silence(this.#options.clock, stream);
    try {
      await this.#serve(peer, reader, new Outbox(stream, sendBytesMax, this.#options.clock), silence);
    } finally {
      silence.end();
    }
    await stream.closeWrite();
  }

  /** Answers frames until the other side ends the connection. */
  async #serve(peer: NodeId, reader: FrameReader, outbox: Outbox, silence: Silence): Promise<void> {
    let open = 0;
    for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) {
      silence.broken();
      switch (frame.type) {
        case frameType.message:
          if (!this.#stopped) this.#events.onMessage(peer, frame.body);
          break;
        case frameType.request: {
          const request = takeNumber(frame.body);
          if (request === undefined) throw new AgentError("bad-request", { message: "a request without a number" });
          if (open >= requestsMax) {
            const error = new AgentError("rate-limited", { message: `${requestsMax} requests are in hand already` });
            outbox.push(encodeFrame(frameType.failure, encodeFailure(error), request.id), false);
            break;
          }
          open++;
          void this.#answer(peer, request.rest.slice(), request.id, outbox).then(() => open--);
          break;
        }
        case frameType.ping:
          outbox.push(encodeFrame(frameType.pong, new Uint8Array(0)), false);
          break;
        default:
          break; // a later version may send types that this one does not know
      }
    }
  }

  stop(): void {
    this.#stopped = true;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #link(streams: Streams, to: NodeId, at: Address): Link {
    const { clock, random, logger } = this.#options;
    return new Link({
      clock,
      random,
      streams,
      logger,
      hello: this.#hello(),
      to,
      at,
      onGone: () => this.#events.onGone(to),
      onReset: () => this.#events.onUnreachable(to),
    });
  }

  #hello(): Omit<Hello, "to"> {
    const { nodeId, datacenter, life } = this.#options;
    return { version: protocolVersion, datacenter, from: nodeId, life, format: dataFormat };
  }

  /** Returns the ID of the server at the other end, or undefined if it was turned away. */
  async #greeted(stream: ByteStream, reader: FrameReader): Promise<NodeId | undefined> {
    const { clock, nodeId, datacenter } = this.#options;
    const late = new AgentError("timeout", { message: "i/o timeout" });
    const timer = clock.after(greetingTimeout, () => stream.abort(late));
    try {
      const frame = await reader.read(helloBytesMax);
      const hello = frame?.type === frameType.hello ? decodeHello(frame.body) : undefined;
      let refusal: string | undefined;
      if (hello === undefined) refusal = "no greeting";
      else if (hello.version !== protocolVersion) refusal = `version ${hello.version} of the protocol is not spoken here`;
      else if (hello.datacenter !== datacenter) refusal = `this server belongs to the datacenter ${datacenter}`;
      else if (hello.to !== nodeId) refusal = `this is the server ${nodeId}`;
      else if (hello.from === nodeId) refusal = "a server with the same ID";
      if (hello !== undefined && refusal === undefined) {
        stream.write(encodeFrame(frameType.hello, encodeHello({ ...this.#hello(), to: hello.from })));
        return hello.from;
      }
      this.#tellRefusal(stream.remote, refusal ?? "");
      stream.write(encodeFrame(frameType.failure, encodeFailure(new AgentError("rejected", { message: refusal ?? "" }))));
      await stream.closeWrite();
      return undefined;
    } finally {
      timer.cancel();
    }
  }

  /** Writes one line in a while, because a server that is turned away keeps trying. */
  #tellRefusal(from: Address, reason: string): void {
    const { clock, logger } = this.#options;
    const now = clock.monotonic();
    const again = reason === this.#refusal.reason && now < this.#refusal.quietUntil;
    if (again) return;
    this.#refusal = { reason, quietUntil: now + refusalPause };
    logger.log("warn", "turned away a server", { from: formatAddress(from), reason });
  }

  async #answer(from: NodeId, body: Bytes, id: number, outbox: Outbox): Promise<void> {
    try {
      if (this.#stopped) throw new AgentError("closed", { message: "The agent is shutting down" });
      outbox.push(encodeFrame(frameType.answer, await this.#events.onRequest(from, body), id), false);
    } catch (error) {
      outbox.push(encodeFrame(frameType.failure, encodeFailure(error), id), false);
    }
  }
}

/**
 * Aborts a connection on which no frame has come for {@link silenceMax}. Nothing else would show
 * that the other side is gone, because this side only writes answers.
 */
class Silence {
  readonly #clock: Clock;
  readonly #stream: ByteStream;
  #since: Millis;
  #timer: Timer;

  constructor(clock: Clock, stream: ByteStream) {
    this.#clock = clock;
    this.#stream = stream;
    this.#since = clock.monotonic();
    this.#timer = this.#watch(silenceMax);
  }

  broken(): void {
    this.#since = this.#clock.monotonic();
  }

  end(): void {
    this.#timer.cancel();
  }

  #watch(left: Millis): Timer {
    return this.#clock.after(left, () => {
      const still = this.#since + silenceMax - this.#clock.monotonic();
      if (still > 0) this.#timer = this.#watch(still);
      else this.#stream.abort(new AgentError("timeout", { message: "i/o timeout" }));
    });
  }
}
