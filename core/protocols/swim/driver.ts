/**
 * Runs a gossip machine over ports: one datagram socket and one listener on the same port, a timer
 * for the machine's `wakeAt`, and the exchanges over streams. The machine decides everything else.
 */

import { type Bytes, emptyBytes } from "../../base/bytes.ts";
import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import { BudgetedByteSource } from "../../formats/codec/byte-budget.ts";
import { Malformed } from "../../formats/codec/msgpack.ts";
import { type Clock, runInMicrotask, runSoon, type Timer } from "../../ports/clock.ts";
import type { Crypto } from "../../ports/crypto.ts";
import type { DatagramSocket, Datagrams, Packet } from "../../ports/datagrams.ts";
import { type Address, formatAddress } from "../../ports/net.ts";
import type { ByteStream, StreamListener, Streams } from "../../ports/streams.ts";
import type { Logger } from "../../ports/telemetry.ts";
import { unlimitedAccount } from "../../scheduling/limits/connection-budget.ts";
import { descriptorsRemedy } from "../../scheduling/limits/descriptors.ts";
import { FairSemaphore } from "../../scheduling/limits/fair-semaphore.ts";
import { WorkQueue } from "../../scheduling/limits/scheduler.ts";
import { inTurns, Turns } from "../../scheduling/limits/turns.ts";
import { UnauthenticatedSlots, unauthenticatedSlotsOf } from "../../scheduling/limits/unauthenticated.ts";
import { encryptionOverhead, sendingKey } from "./encryption.ts";
import type { Keyring } from "./keyring.ts";
import type { PushPull } from "./messages.ts";
import { SwimMetrics } from "./metrics.ts";
import { decryptFailedMessage, openPacket, packPacket } from "./packets.ts";
import type { StreamPing, StreamPingOutcome } from "./probe.ts";
import { PushPullResponses } from "./push-pull-responses.ts";
import { encodeStream, readStream, type StreamMessage, type StreamOptions } from "./streams.ts";
import type { GossipMachine, StreamRequest, SwimInput } from "./swim.ts";

export interface DriverPorts {
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly datagrams: Datagrams;
  readonly streams: Streams;
  readonly logger: Logger;
}

export interface DriverOptions {
  readonly keyring: Keyring;
  /** Compresses with LZW where that saves bytes. Default true. */
  readonly compress?: boolean;
  /** Refuses plain text when there are keys. Default true. */
  readonly verifyIncoming?: boolean;
  /** Sends nothing in plain text when there are keys. Default true. */
  readonly verifyOutgoing?: boolean;
  /** Timeout of a whole exchange over a stream. Default 10 s, as in memberlist for a LAN. */
  readonly streamTimeout?: Millis;
  /** The maximum number of bytes in one datagram. Default 1,400, as in memberlist. */
  readonly packetBytesMax?: number;
  /** The limit of open files, from which the limits of incoming streams are derived. */
  readonly descriptorsMax?: number | undefined;
  readonly metrics?: SwimMetrics;
}

/** A socket copies what it cannot send at once, so a shared response is written in pieces. */
const pieceBytesMax = 64 * 1024;
/** A message is held in a buffer that grows by doubling, and then decrypted or decoded. */
const messageCopies = 3;
/** How often to try again when a port is free for streams but taken for datagrams. */
const bindAttemptsMax = 16;
/** Broken packets are logged at most this often, so that their sender cannot fill the log. */
const complaintInterval: Millis = 1000;
/** Members that are merged without a pause. Each takes some microseconds. */
const mergedAtOnceMax = 256;
/**
 * Further packets of an address are dropped when its earlier ones have taken so long in one
 * iteration of the event loop. Bun does nothing else until a socket has no more packets.
 */
const packetTimeMax: Millis = 10;
/** Caps the time that is counted for one packet, because it may include a garbage collection. */
const singlePacketTimeMax: Millis = packetTimeMax / 2;
/**
 * memberlist asks for the same size. Linux's default buffer holds fewer than 300 packets, so it
 * overflows when many members fail at once and keep the agent busy.
 */
const receiveBufferBytes = 2 * 1024 * 1024;

export class GossipDriver {
  readonly #ports: DriverPorts;
  readonly #streamOptions: StreamOptions;
  readonly #streamTimeout: Millis;
  readonly #packetBytesMax: number;
  readonly #metrics: SwimMetrics;
  #socket: DatagramSocket | undefined;
  #listener: StreamListener | undefined;
  #machine: GossipMachine | undefined;
  #onTurn: () => void = () => {};
  #timer: Timer | undefined;
  #turnQueued = false;
  #closed = false;
  #now: Millis = 0;
  /** Streams that others opened, until both ends are closed, and how each gives its slot back. */
  readonly #inbound = new Map<ByteStream, () => void>();
  /** The slots of all incoming streams, until they have delivered a valid push/pull request. */
  readonly #unproven: UnauthenticatedSlots;
  readonly #pushPullSlots: FairSemaphore;
  readonly #responses: PushPullResponses;
  /** The results of `#readToEnd`, because a stream allows only one read at a time. */
  readonly #ends = new WeakMap<ByteStream, Promise<void>>();
  #complainedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last complaint since then, and their number. Logged when the interval is over. */
  #kept: { text: string; count: number; readonly timer: Timer } | undefined;
  readonly #open = new Set<ByteStream>();
  readonly #inboundTurns: WorkQueue;
  /** The time that the packets of each address have taken in this iteration of the event loop. */
  readonly #packetTime = new Map<string, Millis>();

  constructor(ports: DriverPorts, options: DriverOptions) {
    this.#ports = ports;
    this.#inboundTurns = new WorkQueue(ports.clock, "bulk");
    this.#streamOptions = {
      sealer: { crypto: ports.crypto, keyring: options.keyring, verifyOutgoing: options.verifyOutgoing ?? true },
      compress: options.compress ?? true,
      verifyIncoming: options.verifyIncoming ?? true,
    };
    this.#streamTimeout = options.streamTimeout ?? 10_000;
    this.#metrics = options.metrics ?? new SwimMetrics();
    this.#packetBytesMax = options.packetBytesMax ?? 1400;

    const slotsMax = unauthenticatedSlotsOf(options.descriptorsMax);
    this.#unproven = new UnauthenticatedSlots(slotsMax);
    this.#pushPullSlots = new FairSemaphore(slotsMax);
    const localState = (join: boolean): PushPull => (this.#machine as GossipMachine).localState(join);
    this.#responses = new PushPullResponses(ports.clock, this.#streamOptions, localState);
  }

  /**
   * Takes one port for datagrams and streams. Port 0 takes any port that is free for both. Rejects
   * with `address-in-use`.
   */
  async bind(at: Address): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      const listener = await this.#ports.streams.listen(at, (stream) => void this.#accept(stream));
      const both = { host: at.host, port: listener.local.port };
      try {
        this.#socket = await this.#ports.datagrams.bind(both, (packet) => this.#receive(packet), {
          repliesFromDestination: true,
          receiveBufferBytes,
        });
        this.#listener = listener;
        return both.port;
      } catch (error) {
        await listener.close();
        const taken = error instanceof AgentError && error.code === "address-in-use";
        if (!taken || at.port !== 0 || attempt === bindAttemptsMax) throw error;
      }
    }
  }

  /**
   * Starts the machine. `onTurn` is called after each turn, so that the caller can take the
   * machine's other output.
   */
  run(machine: GossipMachine, onTurn: () => void): void {
    this.#machine = machine;
    this.#onTurn = onTurn;
    // The machine handles its own alive message like any other member's, so it is counted, too.
    this.#metrics.onAlive();
    this.feed({ kind: "start" });
  }

  feed(input: SwimInput): void {
    this.#step(input);
  }

  /**
   * Call this after changing the machine directly. The next turn then sends what follows from the
   * change.
   */
  nudge(): void {
    if (this.#turnQueued || this.#closed) return;
    this.#turnQueued = true;
    runInMicrotask(() => this.#turn());
  }

  /** The time for `step`. It never goes back. */
  now(): Millis {
    this.#now = Math.max(this.#now, this.#ports.clock.monotonic());
    return this.#now;
  }

  /**
   * Exchanges all state with the member at `to`. `joining`: this member wants to join, and is not
   * just looking for known members. Rejects with the reason in memberlist's words.
   */
  async pushPull(to: Address, join: boolean, options: { readonly joining?: boolean } = {}): Promise<void> {
    const machine = this.#machine;
    if (machine === undefined || this.#closed) throw new AgentError("closed", { message: "gossip is not running" });
    const begun = this.now();
    const reply = await this.#exchange(to, { kind: "pushPull", ...machine.localState(join) }, this.#streamTimeout);
    if (reply?.kind === "error") throw new AgentError("rejected", { message: `remote error: ${reply.reason}` });
    if (reply?.kind !== "pushPull") throw new AgentError("connection-closed", { message: "EOF" });
    const state = { join, members: reply.members, userState: reply.userState };
    const rejectReason = machine.mergeRejectReason(state);
    if (rejectReason !== undefined) throw new AgentError("rejected", { message: rejectReason });
    this.#metrics.pushPullNode.observe(this.now() - begun);
    this.#metrics.onClaims(state.members);
    await this.#merge(state, options.joining === true, new Turns(this.#ports.clock));
  }

  /** Keeps the machine's own order: the living, the layer above, those that are gone. */
  async #merge(state: PushPull, joining: boolean, turns: Pick<Turns, "over" | "next">): Promise<void> {
    if (state.members.length <= mergedAtOnceMax) {
      this.#step({ kind: "remoteState", state, joining });
      return;
    }
    const parts = [
      ...partsOf(state.members.filter(({ condition }) => condition === "alive")),
      { members: [], userState: state.userState },
      ...partsOf(state.members.filter(({ condition }) => condition !== "alive")),
    ];
    for (const part of parts) {
      this.#step({ kind: "remoteState", state: { join: state.join, ...part }, joining });
      // The events of a part are handled at once, so that their time counts for this turn.
      this.#turn();
      if (turns.over) await turns.next();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#kept?.timer.cancel();
    this.#responses.close();
    for (const stream of this.#open) stream.abort(new AgentError("closed", { message: "gossip is shutting down" }));
    this.#open.clear();
    await Promise.all([this.#socket?.close(), this.#listener?.close()]);
  }

  #step(input: SwimInput): void {
    if (this.#machine === undefined || this.#closed) return;
    this.#machine.step(this.now(), input);
    this.nudge();
  }

  #turn(): void {
    this.#turnQueued = false;
    const machine = this.#machine;
    if (machine === undefined || this.#closed) return;
    const { sealer, compress } = this.#streamOptions;
    const bytesMax = this.#packetBytesMax - (sendingKey(sealer) === undefined ? 0 : encryptionOverhead);
    for (const packet of machine.takePackets(bytesMax)) {
      const packed = packPacket(packet.parts, { checksum: packet.checksum, compress, sealer });
      this.#metrics.udpSent.add(packed.length);
      this.#socket?.send(packet.to, packed);
    }
    for (const request of machine.takeStreamRequests()) void this.#serve(request);
    this.#onTurn();
    this.#timer?.cancel();
    const delay = machine.wakeAt - this.#ports.clock.monotonic();
    if (delay !== Number.POSITIVE_INFINITY)
      this.#timer = this.#ports.clock.after(Math.max(0, delay), () => this.#step({ kind: "wake" }));
  }

  #receive(packet: Packet): void {
    if (this.#machine === undefined || this.#closed) return;
    this.#metrics.udpReceived.add(packet.payload.length);
    const { clock } = this.#ports;
    const spent = this.#packetTime.get(packet.from.host) ?? 0;
    if (spent >= packetTimeMax) return;
    const begun = clock.monotonic();
    this.#handlePacket(packet);
    const time = Math.min(clock.monotonic() - begun, singlePacketTimeMax);
    if (time === 0) return;
    if (this.#packetTime.size === 0) runSoon(clock, () => this.#packetTime.clear());
    this.#packetTime.set(packet.from.host, spent + time);
  }

  #handlePacket(packet: Packet): void {
    const { messages, errors } = openPacket(packet.payload, this.#streamOptions);
    for (const error of errors) {
      const what = error === decryptFailedMessage ? "Decrypt packet failed" : "Dropped a packet or a part of it";
      this.#complain(`memberlist: ${what}: ${error} from=${formatAddress(packet.from)}`);
    }
    const receivedAt = Math.min(packet.receivedAt, this.now());
    for (const message of messages) {
      this.#metrics.onMessage(message);
      this.#step({ kind: "datagram", from: packet.from, message, receivedAt });
    }
  }

  /** Handles a stream that the other side opened. */
  async #accept(stream: ByteStream): Promise<void> {
    if (this.#machine === undefined || this.#closed) {
      stream.abort(new AgentError("closed", { message: "gossip is not running" }));
      return;
    }
    const source = this.#admit(stream);
    this.#metrics.tcpAccept.add(1);
    this.#ports.logger.log("debug", `memberlist: Stream connection from=${formatAddress(stream.remote)}`);
    try {
      await this.#within(stream, this.#streamTimeout, () => this.#serveStream(stream, source));
    } catch (error) {
      this.#complain(`memberlist: stream from=${formatAddress(stream.remote)} failed: ${messageOf(error)}`);
    }
  }

  /** Gives a new stream a slot, if necessary by evicting one that has sent no valid request. */
  #admit(stream: ByteStream): BudgetedByteSource {
    const { account = unlimitedAccount } = stream;
    this.#inbound.set(
      stream,
      this.#unproven.take(stream.remote.host, () => stream.abort(tooManyStreams())),
    );
    return new BudgetedByteSource(stream, {
      take: (length) => account.take(messageCopies * length),
      give: (length) => account.give(messageCopies * length),
    });
  }

  /** Moves a stream to the slots of push/pull exchanges. Throws if they are all taken. */
  #promote(stream: ByteStream): void {
    const { host } = stream.remote;
    if (!this.#pushPullSlots.take(host)) throw tooManyStreams();
    this.#inbound.get(stream)?.();
    this.#inbound.set(stream, () => this.#pushPullSlots.leave(host));
  }

  async #serveStream(stream: ByteStream, source: BudgetedByteSource): Promise<void> {
    try {
      await this.#handleStreamMessage(stream, source);
    } finally {
      // Only now, because the bytes read are held until the answer is sent, and the other side may
      // read slowly.
      source.settle();
    }
  }

  async #handleStreamMessage(stream: ByteStream, source: BudgetedByteSource): Promise<void> {
    const machine = this.#machine as GossipMachine;
    let message: StreamMessage | undefined;
    try {
      const turns = this.#inboundTurns.of(stream.remote.host);
      message = await readStream(source, { ...this.#streamOptions, turns, charge: (length) => source.charge(length) });
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      this.#complain(`memberlist: failed to receive: ${error.message} from=${formatAddress(stream.remote)}`);
      source.settle();
      await this.#write(stream, { kind: "error", reason: error.message });
      return;
    }
    if (message !== undefined) stream.account?.verify();
    if (message?.kind === "pushPull") {
      await this.#servePushPull(stream, message);
    } else if (message?.kind === "ping") {
      if (machine.acceptPing(message)) await this.#write(stream, { kind: "ack", sequence: message.sequence, payload: undefined });
      else this.#complain(`memberlist: Got ping for unexpected node ${message.node} from=${formatAddress(stream.remote)}`);
    } else if (message?.kind === "user") {
      this.#step({ kind: "datagram", from: stream.remote, message });
    } else if (message !== undefined) {
      this.#complain(`memberlist: Received invalid msgType (${message.kind}) from=${formatAddress(stream.remote)}`);
    }
  }

  async #servePushPull(stream: ByteStream, request: PushPull): Promise<void> {
    this.#promote(stream);
    const response = await this.#responses.next({ join: request.join, ended: this.#readToEnd(stream) });
    if (response === undefined)
      throw new AgentError("connection-closed", { message: "the connection ended while it waited for the member list" });

    // Hundreds of streams may get their response at the same moment.
    const turns = this.#inboundTurns.of(stream.remote.host);
    if (this.#inboundTurns.mustWait()) await turns.next();
    // Answer first, so that the other side does not have to wait for this member's merge.
    await this.#writeShared(stream, response);

    const rejectReason = this.#machine?.mergeRejectReason(request);
    if (rejectReason !== undefined) {
      this.#complain(`memberlist: Failed push/pull merge: ${rejectReason} from=${formatAddress(stream.remote)}`);
      return;
    }
    this.#metrics.onClaims(request.members);
    await this.#merge(request, false, turns);
  }

  async #writeShared(stream: ByteStream, response: Bytes): Promise<void> {
    const { account = unlimitedAccount } = stream;
    if (!account.hold(response))
      throw new AgentError("connection-closed", { message: "the connection is closed, or too little memory is left for it" });
    this.#metrics.tcpSent.add(response.length);
    this.#metrics.localSize.set(response.length);
    try {
      for (let at = 0; at < response.length; at += pieceBytesMax)
        if (!stream.write(response.subarray(at, at + pieceBytesMax))) await stream.drained();
    } finally {
      account.release(response);
    }
  }

  /** Sends a user message over a stream. Never rejects, so the message may be lost. */
  async sendUserByStream(to: Address, payload: Bytes): Promise<void> {
    try {
      await this.#exchange(to, { kind: "user", payload }, this.#streamTimeout);
    } catch (error) {
      this.#ports.logger.log("debug", `memberlist: Failed to send a message to ${formatAddress(to)}: ${messageOf(error)}`);
    }
  }

  async #serve(request: StreamRequest): Promise<void> {
    if (request.kind === "ping") {
      this.#step({ kind: "streamProbe", sequence: request.ping.sequence, outcome: await this.#pingByStream(request) });
      return;
    }
    this.#ports.logger.log("debug", `memberlist: Initiating push/pull sync with: ${formatAddress(request.to)}`);
    try {
      await this.pushPull(request.to, request.join);
    } catch (error) {
      if (!this.#closed)
        this.#ports.logger.log("error", `memberlist: Push/Pull with ${formatAddress(request.to)} failed: ${messageOf(error)}`);
    }
  }

  async #pingByStream(request: StreamPing): Promise<StreamPingOutcome> {
    try {
      const reply = await this.#exchange(request.to, request.ping, request.timeout);
      return reply?.kind === "ack" && reply.sequence === request.ping.sequence ? "reached" : "failed";
    } catch {
      return "failed";
    }
  }

  async #exchange(to: Address, message: StreamMessage, timeout: Millis): Promise<StreamMessage | undefined> {
    const stream = await this.#ports.streams.connect(to, { timeout });
    this.#metrics.tcpConnect.add(1);
    return this.#within(stream, timeout, async () => {
      await this.#write(stream, message);
      return readStream(stream, { ...this.#streamOptions, turns: new Turns(this.#ports.clock) });
    });
  }

  /** Runs an exchange over `stream` and ends the stream. Aborts it when the time is up. */
  async #within<Result>(stream: ByteStream, timeout: Millis, converse: () => Promise<Result>): Promise<Result> {
    const timeoutError = new AgentError("timeout", { message: "i/o timeout" });
    const timer = this.#ports.clock.after(timeout, () => stream.abort(timeoutError));
    this.#open.add(stream);
    try {
      const result = await converse();
      void this.#finish(stream, timer);
      return result;
    } catch (error) {
      this.#ended(stream, timer);
      stream.abort(error instanceof Error ? error : timeoutError);
      throw error;
    }
  }

  /**
   * Closes this side and waits for the other side to close, so that the bytes written last still
   * arrive.
   */
  async #finish(stream: ByteStream, timer: Timer): Promise<void> {
    try {
      await stream.closeWrite();
      await this.#readToEnd(stream);
    } catch {
      // The exchange is complete; how the connection ends does not matter any more.
    }
    this.#ended(stream, timer);
  }

  /** Resolves when the other side has closed the stream, or the stream has failed. */
  #readToEnd(stream: ByteStream): Promise<void> {
    const end = this.#ends.get(stream) ?? discardInput(stream);
    this.#ends.set(stream, end);
    return end;
  }

  #ended(stream: ByteStream, timer: Timer): void {
    timer.cancel();
    this.#open.delete(stream);
    this.#inbound.get(stream)?.();
    this.#inbound.delete(stream);
  }

  async #write(stream: ByteStream, message: StreamMessage): Promise<void> {
    const encoded = await inTurns(this.#ports.clock, encodeStream(message, this.#streamOptions));
    this.#metrics.tcpSent.add(encoded.length);
    if (message.kind === "pushPull") this.#metrics.localSize.set(encoded.length);
    if (!stream.write(encoded)) await stream.drained();
  }

  #complain(text: string): void {
    if (this.#closed) return;
    const wait = this.#complainedAt + complaintInterval - this.now();
    if (this.#kept !== undefined) {
      this.#kept.text = text;
      this.#kept.count++;
    } else if (wait > 0) {
      this.#kept = { text, count: 1, timer: this.#ports.clock.after(wait, () => this.#logKept()) };
    } else this.#log(text);
  }

  #logKept(): void {
    const kept = this.#kept;
    this.#kept = undefined;
    if (kept !== undefined) this.#log(kept.count === 1 ? kept.text : `${kept.text} (and ${kept.count - 1} more like it)`);
  }

  #log(complaint: string): void {
    this.#complainedAt = this.now();
    this.#ports.logger.log("error", complaint);
  }
}

async function discardInput(stream: ByteStream): Promise<void> {
  try {
    while ((await stream.read()) !== undefined);
  } catch {
    // A failure also ends the input.
  }
}

function tooManyStreams(): AgentError {
  return new AgentError("rate-limited", { message: `too many concurrent gossip TCP connections. ${descriptorsRemedy}` });
}

function partsOf(members: PushPull["members"]): readonly Pick<PushPull, "members" | "userState">[] {
  const count = Math.ceil(members.length / mergedAtOnceMax);
  return Array.from({ length: count }, (_, at) => ({
    members: members.slice(at * mergedAtOnceMax, (at + 1) * mergedAtOnceMax),
    userState: emptyBytes,
  }));
}
