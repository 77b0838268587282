/**
 * Connections between the servers of one cluster, on the server port. Each server opens two to each
 * other one: the main link, and one for bulk data (bulk-link.ts).
 *
 *   this server ──link.ts: messages, requests, pings──► peer's accept()
 *   this server ◄──────── answers, pongs ──────────────┘          and the other way round
 *
 *   link.ts      the connection to one other server      locator.ts     at which address it ends
 *   frames.ts    what travels on it                       handshake.ts   what both sides say first
 *
 * Messages, requests and answers are bytes here; core/agent/server says what they mean. Messages
 * may be lost. A request is answered at most once; one that was not sent rejects with
 * `connection-refused`.
 *
 * Invariant: a server that speaks another version, belongs to another datacenter, or expected
 * another server here is rejected before anything else is read. So the sender of a message is
 * the server named in the handshake. While the link to a server is open, no other process speaks
 * for it.
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, badRequest, rejected, shuttingDown } from "../../base/errors/errors.ts";
import type { LogIndex, Millis, NodeId } from "../../base/types/ids.ts";
import { type Clock, missedDeadlineCutoff, type Timer } from "../../ports/clock.ts";
import { type Address, formatAddress } from "../../ports/net.ts";
import type { Random } from "../../ports/random.ts";
import type { ByteStream, Streams } from "../../ports/streams.ts";
import type { Logger } from "../../ports/telemetry.ts";
import { dataFormat } from "../../version.ts";
import { encodeFrame, FrameReader, frameType, Outbox, splitRequestId } from "./frames.ts";
import {
  decodeHello,
  encodeFailure,
  encodeHello,
  encodePong,
  formatRejectReason,
  type Hello,
  helloBytesMax,
  protocolVersion,
  type ServerSelfReport,
  sendQueueBytesMax,
  smallBodyBytesMax,
} from "./handshake.ts";
import { type Link, type LinkFailure, pingInterval } from "./link.ts";
import { type CandidateAddresses, PeerAddressSelector, type PeerSilence } from "./locator.ts";

const greetingTimeout: Millis = 5000;
/** For this long the log does not repeat that servers are rejected for the same reason. */
const rejectionLogInterval: Millis = 60_000;
/** Requests of one other server that are being answered. */
const requestsMax = 16_384;
/**
 * The servers that are dialed at one time although only gossip names them. Any holder of the gossip
 * key can invent thousands, and each would take a file descriptor. Further ones take turns.
 */
const unprovenMax = 16;
const unprovenTurn: Millis = 5000;

/**
 * The other side sends a ping now and then (link.ts). After this long without any frame its
 * connection is dead, and the packet that closed it was lost.
 */
const silenceMax: Millis = 6 * pingInterval;

/** Control messages never wait behind bulk data, so they can overtake it. */
export type TrafficClass = "control" | "bulk";

/** This leaves room for the small responses in the send queue. */
const queuedResponsesBytesMax = (sendQueueBytesMax * 2) / 3;
const responseDroppedMessage =
  "The leader has carried out the request, but dropped its response, because too many large responses wait to be sent. Read large values outside of transactions that write";

export interface PeersOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Undefined: this server has no sockets and no peers. */
  readonly streams: Streams | undefined;
  readonly logger: Logger;
  readonly nodeId: NodeId;
  readonly datacenter: string;
  /** Names this process. Each start gets another one. */
  readonly bootId: string;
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
  /** Describes this server. */
  readonly report: () => ServerSelfReport;
}

/** Ignores everything. It stands in until {@link Peers.start}. */
const nobody: PeerEvents = {
  onMessage: () => {},
  onRequest: () => Promise.reject(new AgentError("closed", { message: "The agent is not running" })),
  onGone: () => {},
  onUnreachable: () => {},
  report: () => ({ name: "", address: "unknown", isLoaded: false, lastIndex: 0, keptIndex: 0, isLeaving: false }),
};

export class Peers {
  readonly #options: PeersOptions;
  #events: PeerEvents = nobody;
  readonly #locators = new Map<NodeId, PeerAddressSelector>();
  #wanted: ReadonlyMap<NodeId, CandidateAddresses> = new Map();
  /** Counts the unproven servers that were dialed, so that each one gets a turn. */
  #turnsGiven = 0;
  #turnTimer: Timer | undefined;
  /** The connections that other servers have opened. */
  readonly #callers = new Set<Outbox>();
  #stopped = false;
  #lastRejection = { reason: "", quietUntil: 0 };

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  /** Must be called before the first connection, in either direction. */
  start(events: PeerEvents): void {
    this.#events = events;
  }

  /** Keeps a connection to each of these servers from now on, and closes all others. */
  connectTo(peers: ReadonlyMap<NodeId, CandidateAddresses>): void {
    const { streams, nodeId } = this.#options;
    if (this.#stopped || streams === undefined) return;
    this.#wanted = peers;
    for (const id of this.#locators.keys()) if (!peers.has(id)) this.#disconnect(id);
    const waiting: (readonly [NodeId, CandidateAddresses])[] = [];
    for (const [id, location] of peers) {
      if (id === nodeId) continue;
      const locator = this.#locators.get(id);
      if (locator !== undefined) locator.update(location);
      else if (location.configured === undefined) waiting.push([id, location]);
      else this.#locators.set(id, this.#locator(streams, id, location));
    }
    const free = Math.max(0, unprovenMax - this.#unproven().length);
    const first = waiting.length > free ? this.#turnsGiven % waiting.length : 0;
    for (const [id, location] of [...waiting.slice(first), ...waiting.slice(0, first)].slice(0, free)) {
      this.#locators.set(id, this.#locator(streams, id, location));
      this.#turnsGiven++;
    }
    if (waiting.length > free) this.#turnTimer ??= this.#options.clock.after(unprovenTurn, () => this.#nextTurn());
  }

  /** Returns the address of the link to that server. Only that of an open link is proven. */
  addressOf(peer: NodeId): Address | undefined {
    return this.#link(peer)?.at;
  }

  /** Undefined unless that server is connected, and of a release that reports. */
  reportOf(peer: NodeId): ServerSelfReport | undefined {
    return this.#link(peer)?.report;
  }

  /** Like {@link PeerAddressSelector.isReplaced}. */
  isReplaced(peer: NodeId): boolean {
    return this.#locators.get(peer)?.isReplaced === true;
  }

  /** Like {@link PeerAddressSelector.lostIndex}. */
  lostIndexOf(peer: NodeId): LogIndex | undefined {
    return this.#locators.get(peer)?.lostIndex;
  }

  /** Like {@link PeerAddressSelector.isLeaving}. */
  isLeaving(peer: NodeId): boolean {
    return this.#locators.get(peer)?.isLeaving === true;
  }

  /** Like {@link PeerAddressSelector.silence}. */
  silenceOf(peer: NodeId): PeerSilence | undefined {
    return this.#locators.get(peer)?.silence;
  }

  /** Sends this server's report to the others now, instead of with the next pong. */
  announce(): void {
    for (const outbox of this.#callers) outbox.push(encodePong(this.#events.report()), false);
  }

  /** The data format in that server's last handshake. Undefined if it never has. */
  formatOf(peer: NodeId): number | undefined {
    return this.#link(peer)?.format;
  }

  isConnected(peer: NodeId): boolean {
    return this.#link(peer)?.isOpen === true;
  }

  /** Like {@link Link.failure}. */
  failureOf(peer: NodeId): LinkFailure | undefined {
    return this.#link(peer)?.failure;
  }

  /** True if another server has a connection to this one. */
  get hasCallers(): boolean {
    return this.#callers.size > 0;
  }

  /** As {@link Link.send}. */
  send(to: NodeId, message: Bytes, traffic: TrafficClass = "control", mayWait = false): void {
    this.#link(to, traffic)?.send(message, mayWait);
  }

  /** As {@link Link.request}. */
  request(to: NodeId, body: Bytes, timeout: Millis, traffic: TrafficClass = "control"): Promise<Bytes> {
    const link = this.#link(to, traffic);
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
    const hello = await this.#greeted(stream, reader);
    if (hello === undefined) return;
    const silence = new Silence(this.#options.clock, stream);
    const outbox = new Outbox(stream, sendQueueBytesMax, this.#options.clock);
    this.#callers.add(outbox);
    try {
      await this.#serve(hello, reader, outbox, silence);
    } finally {
      this.#callers.delete(outbox);
      silence.end();
    }
    await stream.closeWrite();
  }

  /** Answers frames until the other side ends the connection. */
  async #serve(hello: Hello, reader: FrameReader, outbox: Outbox, silence: Silence): Promise<void> {
    const peer = hello.from;
    let open = 0;
    for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) {
      if (this.#isSecond(hello)) throw new AgentError("connection-closed", { message: "another process has this node ID" });
      silence.broken();
      switch (frame.type) {
        case frameType.message:
          if (!this.#stopped) this.#events.onMessage(peer, frame.body);
          break;
        case frameType.request: {
          const request = splitRequestId(frame.body);
          if (request === undefined) throw badRequest("a request from another server has no request ID");
          if (open >= requestsMax) {
            const error = new AgentError("rate-limited", { message: `${requestsMax} requests are already in progress` });
            outbox.push(encodeFrame(frameType.failure, encodeFailure(error), request.id), false);
            break;
          }
          open++;
          void this.#handleRequest(peer, request.rest.slice(), request.id, outbox).then(() => open--);
          break;
        }
        case frameType.ping:
          outbox.push(encodePong(this.#events.report()), false);
          break;
        default:
          break; // a later version may send types that this one does not know
      }
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#turnTimer?.cancel();
    for (const id of this.#locators.keys()) this.#disconnect(id);
  }

  #disconnect(peer: NodeId): void {
    this.#locators.get(peer)?.close();
    this.#locators.delete(peer);
  }

  /** The servers that are being dialed only because gossip names them. */
  #unproven(): readonly NodeId[] {
    return [...this.#locators.keys()].filter((id) => this.#wanted.get(id)?.configured === undefined && !this.isConnected(id));
  }

  #nextTurn(): void {
    this.#turnTimer = undefined;
    for (const id of this.#unproven()) this.#disconnect(id);
    this.connectTo(this.#wanted);
  }

  #link(peer: NodeId, traffic: TrafficClass = "control"): Link | undefined {
    const locator = this.#locators.get(peer);
    return traffic === "bulk" ? locator?.bulk.current : locator?.link;
  }

  #locator(streams: Streams, to: NodeId, location: CandidateAddresses): PeerAddressSelector {
    const { clock, random, logger } = this.#options;
    const events = {
      hello: () => this.#hello(to),
      onGone: () => this.#events.onGone(to),
      onReset: () => this.#events.onUnreachable(to),
    };
    return new PeerAddressSelector({ clock, random, streams, logger, to, ...events }, location);
  }

  #hello(to: NodeId): Hello {
    const { nodeId, datacenter, bootId } = this.#options;
    return { version: protocolVersion, datacenter, from: nodeId, to, bootId, format: dataFormat, report: this.#events.report() };
  }

  /** True if the link to the sender's ID is open to another process. */
  #isSecond({ from, bootId }: Hello): boolean {
    return (this.#link(from)?.bootId ?? bootId) !== bootId;
  }

  /** Returns the handshake of the server at the other end, or undefined if it was rejected. */
  async #greeted(stream: ByteStream, reader: FrameReader): Promise<Hello | undefined> {
    const timeoutError = new AgentError("timeout", { message: "i/o timeout" });
    const timer = this.#options.clock.after(greetingTimeout, () => stream.abort(timeoutError));
    try {
      const frame = await reader.read(helloBytesMax);
      const hello = frame?.type === frameType.hello ? decodeHello(frame.body) : undefined;
      // After a restart, the link may not have noticed yet that the process before is gone.
      if (hello !== undefined && this.#isSecond(hello)) {
        this.#locators.get(hello.from)?.onDuplicateProcess(hello.bootId);
        await this.#link(hello.from)?.ping();
      }
      const rejectReason = hello === undefined ? "no greeting" : this.#rejectReasonOf(hello);
      if (hello !== undefined && rejectReason === undefined) {
        stream.write(encodeFrame(frameType.hello, encodeHello(this.#hello(hello.from))));
        this.#locators.get(hello.from)?.onGreeting(hello);
        return hello;
      }
      // The sender expected another server at this address. It may be one that this server misses.
      if (hello !== undefined && hello.to !== this.#options.nodeId) this.#locators.get(hello.from)?.onGreeting(hello);
      this.#logRejection(stream.remote, rejectReason ?? "");
      stream.write(encodeFrame(frameType.failure, encodeFailure(rejected(rejectReason ?? ""))));
      await stream.closeWrite();
      return undefined;
    } finally {
      timer.cancel();
    }
  }

  #rejectReasonOf(hello: Hello): string | undefined {
    const { nodeId, datacenter } = this.#options;
    if (hello.version !== protocolVersion) return `version ${hello.version} of the protocol is not supported by this server`;
    const tooOld = formatRejectReason(hello);
    if (tooOld !== undefined) return tooOld;
    if (hello.datacenter !== datacenter) return `this server belongs to the datacenter ${datacenter}`;
    if (hello.to !== nodeId) return `node ID mismatch: this is the server ${nodeId}`;
    if (hello.from === nodeId) return "both servers have the same node ID";
    const holder = this.addressOf(hello.from);
    if (holder === undefined || !this.#isSecond(hello)) return undefined;
    return `the node ID ${hello.from} is in use at ${formatAddress(holder)}, so the server at ${hello.report.address} cannot have it`;
  }

  /** Writes one line in a while, because a server that is rejected keeps trying. */
  #logRejection(from: Address, reason: string): void {
    const { clock, logger } = this.#options;
    const now = clock.monotonic();
    const again = reason === this.#lastRejection.reason && now < this.#lastRejection.quietUntil;
    if (again) return;
    this.#lastRejection = { reason, quietUntil: now + rejectionLogInterval };
    logger.log("warn", "rejected a server's connection", { from: formatAddress(from), reason });
  }

  async #handleRequest(from: NodeId, body: Bytes, id: number, outbox: Outbox): Promise<void> {
    try {
      if (this.#stopped) throw shuttingDown();
      const response = await this.#events.onRequest(from, body);
      // An overflow would end the connection, and with it the requests of all other callers.
      const fits = response.length <= smallBodyBytesMax || outbox.bytes + response.length <= queuedResponsesBytesMax;
      if (!fits) throw rejected(responseDroppedMessage);
      outbox.push(encodeFrame(frameType.response, response, id), false);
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
      const still = this.#since + silenceMax - missedDeadlineCutoff(this.#clock);
      if (still > 0) this.#timer = this.#watch(still);
      else this.#stream.abort(new AgentError("timeout", { message: "i/o timeout" }));
    });
  }
}
