/**
 * A connection that this server opens to one other server, and keeps open.
 *
 *            ┌────────── ended, and a new attempt was refused: its process is gone (reported once)
 *            ▼                                                         │
 *   waiting ──backoff over, or it called us──► dialing ─handshake─► open
 *            ◄──────────── failed ─────────────┘                       │
 *                                                 ◄──── ended ─────────┘   (dialed again at once)
 *
 * Messages, requests and pings go out; answers and pongs come in. Messages are kept while the link
 * dials and dropped while it waits, because Raft sends them again. A request that was never sent
 * rejects with its own code, because only such a request may safely go to another server.
 *
 * A large request waits until earlier ones are answered, so that a burst of them cannot overflow
 * the send queue. Small requests overtake it.
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, badRequest, hasErrorCode, messageOf, rejected } from "../../base/errors/errors.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import { type Clock, pauseAwareClock, type Timer } from "../../ports/clock.ts";
import { type Address, formatAddress } from "../../ports/net.ts";
import { type Random, randomBetween } from "../../ports/random.ts";
import type { ByteStream, Streams } from "../../ports/streams.ts";
import type { Logger } from "../../ports/telemetry.ts";
import { backoffDelay } from "../../scheduling/limits/backoff.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import { encodeFrame, FrameReader, frameType, Outbox, splitRequestId } from "./frames.ts";
import {
  decodeFailure,
  decodePong,
  exchangeHello,
  type Hello,
  type ServerSelfReport,
  sendQueueBytesMax,
  smallBodyBytesMax,
} from "./handshake.ts";

const dialTimeout: Millis = 10_000;
/** How long {@link Link.ping} waits. It is shorter than the time that a handshake may take. */
const pongTimeout: Millis = 3000;
const backoffMin: Millis = 50;
const backoffMax: Millis = 2000;
/** The time between pings. After three times as long without a frame the link gives up. */
export const pingInterval: Millis = 5000;
/** A connection that lasted this long counts as a good one. */
const settledAfter: Millis = 500;
/** A request delays others for at most this long, while an outdated connection drains. */
const drainTimeout: Millis = 1000;
/** Requests that are not answered yet, whether they were sent or wait. */
const requestsMax = 16_384;
/** The size of the large requests that were sent and not yet answered. One alone may exceed it. */
const windowBytes = 8 * 1024 * 1024;
/** How long a request waits for room in that window. Its own timeout starts when it is sent. */
const windowWaitMax: Millis = 20_000;
/** Messages that are kept while the link dials. Beyond this, the oldest are dropped. */
const keptMax = 256;

export interface LinkOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly streams: Streams;
  readonly logger: Logger;
  readonly hello: () => Hello;
  readonly to: NodeId;
  readonly at: Address;
  /** Returns why the process that answered at that address is not accepted as the server. */
  readonly rejectReason: (at: Address, hello: Hello) => string | undefined;
  /** Called with each report of the process at the other end. */
  readonly onReport: (report: ServerSelfReport, bootId: string) => void;
  /** Called when the process at the other end has ended. */
  readonly onGone: () => void;
  /** Called when the process at the other end has stopped answering, but may still run. */
  readonly onTimeout: () => void;
  /** Called when a connection was lost or made. Messages that were sent before may be lost. */
  readonly onReset: () => void;
}

export interface LinkFailure {
  /** The error of the last attempt to connect. */
  readonly error: unknown;
  /** When the first of the attempts failed. */
  readonly since: Millis;
}

interface Request {
  readonly body: Bytes;
  readonly timeout: Millis;
  readonly resolve: (response: Bytes) => void;
  readonly reject: (error: AgentError) => void;
}

interface PendingRequest extends Pick<Request, "resolve" | "reject"> {
  readonly frame: Bytes;
  /** Its share of the window. */
  readonly bytes: number;
  readonly sentAt: Millis;
  readonly timer: Timer;
}

export class Link {
  readonly #options: LinkOptions;
  #at: Address;
  #state: "waiting" | "dialing" | "open" | "closed" = "waiting";
  #stream: ByteStream | undefined;
  #outbox: Outbox | undefined;
  #kept: Bytes[] = [];
  readonly #pendingRequests = new Map<number, PendingRequest>();
  /** The requests that do not fit into the window, oldest first, with the end of their wait. */
  readonly #waitingRequests = new Map<Request, Timer>();
  #windowUsed = 0;
  #idLast = 0;
  #timer: Timer | undefined;
  #failures = 0;
  /** The `bootId` of the process that the link was last connected to. */
  #bootId: string | undefined;
  #format: number | undefined;
  #report: ServerSelfReport | undefined;
  /** Ends the attempt to connect. */
  #dialing = new CancelSource();
  #pong: { readonly ended: Promise<void>; readonly end: () => void } | undefined;
  #awaitsPong = false;
  #heardAt: Millis = 0;
  #openedAt: Millis = Number.NEGATIVE_INFINITY;
  #complained = false;
  #failure: LinkFailure | undefined;
  /** The version of the streams' settings when the link last dialed. */
  #edition: number | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#at = options.at;
    void this.#dial();
  }

  get at(): Address {
    return this.#at;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** True if the link is open, and a pong has arrived since the last call of {@link ping}. */
  get isResponsive(): boolean {
    return this.isOpen && !this.#awaitsPong;
  }

  /** Undefined unless an attempt to connect has failed since the link was last open. */
  get failure(): LinkFailure | undefined {
    return this.#failure;
  }

  /** The `bootId` of the process at the other end. Undefined unless the link is open. */
  get bootId(): string | undefined {
    return this.isOpen ? this.#bootId : undefined;
  }

  /** The latest report of that process. Undefined unless the link is open. */
  get report(): ServerSelfReport | undefined {
    return this.isOpen ? this.#report : undefined;
  }

  /** Resolves at the next pong, at the end of the connection, or after a few seconds. */
  ping(): Promise<void> {
    if (this.#outbox === undefined) return Promise.resolve();
    if (this.#pong === undefined) {
      let end = (): void => {};
      const ended = new Promise<void>((resolve) => {
        const timer = this.#options.clock.after(pongTimeout, () => end());
        end = () => {
          timer.cancel();
          this.#pong = undefined;
          resolve();
        };
      });
      this.#awaitsPong = true;
      this.#pong = { ended, end };
      this.#outbox.push(encodeFrame(frameType.ping, new Uint8Array(0)), false);
    }
    return this.#pong.ended;
  }

  /** Tells the link where the server is now. */
  setAddress(at: Address): void {
    if (formatAddress(at) === formatAddress(this.#at)) return;
    this.#at = at;
    this.#failures = 0;
    this.#dialing.abort();
    this.#stream?.abort(new AgentError("cancelled", { message: "the server's address has changed" }));
    this.poke();
  }

  /** Ends the backoff, because the server was heard from in another way. */
  poke(): void {
    if (this.#state !== "waiting") return;
    this.#timer?.cancel();
    void this.#dial();
  }

  /** Sends a message, which may be lost. With `mayWait`, all work that is ready runs first. */
  send(message: Bytes, mayWait = false): void {
    this.#endIfOutdated();
    const frame = encodeFrame(frameType.message, message);
    if (this.#outbox !== undefined) this.#outbox.push(frame, true, mayWait);
    else if (this.#state === "dialing") {
      if (this.#kept.length >= keptMax) this.#kept.shift();
      this.#kept.push(frame);
    }
  }

  /**
   * Rejects with the error that the other side answered; with `connection-refused` if the request
   * was not sent; with `connection-closed` or `timeout` if it may have been carried out; or with
   * `rate-limited` if there was no room for it.
   */
  request(body: Bytes, timeout: Millis): Promise<Bytes> {
    const { to } = this.#options;
    this.#endIfOutdated();
    if (this.#outbox === undefined || this.#isDraining()) return Promise.reject(this.#notSentError());
    if (this.#pendingRequests.size + this.#waitingRequests.size >= requestsMax)
      return Promise.reject(
        new AgentError("rate-limited", {
          message: `Too many requests are pending for the server ${to}: ${requestsMax}. Try again later`,
        }),
      );
    return new Promise((resolve, reject) => {
      const request: Request = { body, timeout, resolve, reject };
      const isSmall = body.length <= smallBodyBytesMax;
      if (isSmall || (this.#waitingRequests.size === 0 && this.#fits(request))) this.#sendRequest(request);
      else this.#waitForRoom(request);
    });
  }

  #fits({ body }: Request): boolean {
    return this.#windowUsed === 0 || this.#windowUsed + body.length <= windowBytes;
  }

  #waitForRoom(request: Request): void {
    const { clock, to } = this.#options;
    const timer = clock.after(windowWaitMax, () => {
      this.#waitingRequests.delete(request);
      const message = `Too many large writes are waiting for the server ${to}, so this one was not sent. Try again later`;
      request.reject(new AgentError("rate-limited", { message }));
      this.#sendWaitingRequests();
    });
    this.#waitingRequests.set(request, timer);
  }

  #sendWaitingRequests(): void {
    for (const [request, timer] of this.#waitingRequests) {
      if (!this.#fits(request)) return;
      timer.cancel();
      this.#waitingRequests.delete(request);
      this.#sendRequest(request);
    }
  }

  #sendRequest({ body, timeout, resolve, reject }: Request): void {
    const { clock, to } = this.#options;
    this.#idLast = (this.#idLast + 1) >>> 0;
    const id = this.#idLast;
    const timer = clock.after(timeout, () =>
      this.#takePending(id)?.reject(new AgentError("timeout", { message: `the server ${to} did not answer in time` })),
    );

    const frame = encodeFrame(frameType.request, body, id);
    const bytes = body.length <= smallBodyBytesMax ? 0 : body.length;
    this.#windowUsed += bytes;
    this.#pendingRequests.set(id, { frame, bytes, sentAt: clock.monotonic(), resolve, reject, timer });
    this.#outbox?.push(frame, false);
  }

  /** Removes a request that has ended, and gives its room to those that wait. */
  #takePending(id: number): PendingRequest | undefined {
    const pending = this.#pendingRequests.get(id);
    if (pending === undefined) return undefined;

    pending.timer.cancel();
    this.#pendingRequests.delete(id);
    this.#windowUsed -= pending.bytes;
    if (pending.bytes > 0) this.#sendWaitingRequests();
    return pending;
  }

  #notSentError(): AgentError {
    return new AgentError("connection-refused", { message: `no connection to the server ${this.#options.to}` });
  }

  get format(): number | undefined {
    return this.#format;
  }

  close(): void {
    this.#state = "closed";
    this.#dialing.abort();
    this.#timer?.cancel();
    this.#stream?.abort(new AgentError("closed", { message: "the agent is shutting down" }));
    this.#failAll();
  }

  async #dial(): Promise<void> {
    const { clock, streams, onGone, rejectReason } = this.#options;
    const at = this.#at;
    this.#state = "dialing";
    this.#dialing = new CancelSource();
    this.#edition = streams.edition?.();
    const timer = clock.after(dialTimeout, () => this.#stream?.abort(new AgentError("timeout", { message: "i/o timeout" })));
    try {
      const stream = await streams.connect(at, { timeout: dialTimeout, cancel: this.#dialing });
      if (this.#isClosed() || at !== this.#at) {
        stream.abort(new AgentError("closed", { message: "the link to the server was closed or changed address while dialing" }));
        return;
      }
      this.#stream = stream;
      const reader = new FrameReader(stream);
      const hello = await exchangeHello(stream, reader, this.#options.hello());
      timer.cancel();
      const reason = at === this.#at ? rejectReason(at, hello) : "the server's address has changed";
      if (reason !== undefined) throw rejected(reason);
      if (this.#bootId !== undefined && this.#bootId !== hello.bootId) {
        this.#kept = []; // they were meant for the process that is gone
        onGone();
      }
      this.#bootId = hello.bootId;
      this.#format = hello.format;
      this.#onReport(hello.report);
      this.#open(stream);
      await this.#receive(reader);
    } catch (error) {
      this.#onError(error);
    } finally {
      timer.cancel();
      this.#onEnd();
    }
  }

  #onReport(report: ServerSelfReport | undefined): void {
    this.#report = report;
    if (report !== undefined) this.#options.onReport(report, this.#bootId as string);
  }

  #open(stream: ByteStream): void {
    this.#state = "open";
    this.#awaitsPong = false;
    this.#complained = false;
    this.#failure = undefined;
    this.#heardAt = this.#options.clock.monotonic();
    this.#openedAt = this.#heardAt;
    const outbox = new Outbox(stream, sendQueueBytesMax, this.#options.clock);
    this.#outbox = outbox;
    for (const frame of this.#kept) outbox.push(frame, true);
    this.#kept = [];
    this.#options.onReset();
    this.#watch(stream, outbox);
  }

  /** The silence counts only if a ping is unanswered, because a paused process sends none. */
  #watch(stream: ByteStream, outbox: Outbox, pingedAt: Millis = Number.NEGATIVE_INFINITY): void {
    this.#timer = pauseAwareClock(this.#options.clock).after(pingInterval, () => {
      this.#endIfOutdated();
      const now = this.#options.clock.monotonic();
      if (now - this.#heardAt >= 3 * pingInterval && this.#heardAt < pingedAt) {
        this.#options.onTimeout();
        stream.abort(new AgentError("timeout", { message: "i/o timeout" }));
      } else {
        outbox.push(encodeFrame(frameType.ping, new Uint8Array(0)), false);
        this.#watch(stream, outbox, now);
      }
    });
  }

  async #receive(reader: FrameReader): Promise<void> {
    for (;;) {
      const frame = await reader.read();
      if (frame === undefined) throw new AgentError("connection-closed", { message: "EOF" });
      this.#heardAt = this.#options.clock.monotonic();
      if (frame.type === frameType.pong) {
        this.#awaitsPong = false;
        this.#onReport(decodePong(frame.body));
        this.#pong?.end();
      }
      if (frame.type !== frameType.response && frame.type !== frameType.failure) continue;
      const numbered = splitRequestId(frame.body);
      if (numbered === undefined) throw badRequest("response has no request ID");
      const pending = this.#takePending(numbered.id);
      if (pending === undefined) continue; // the answer came after the timeout
      if (frame.type === frameType.response) pending.resolve(numbered.rest.slice());
      else pending.reject(decodeFailure(numbered.rest));
      this.#endIfOutdated();
    }
  }

  /**
   * Ends a connection that would be secured in another way now, so the link dials again. It waits
   * until no request is under way, because the outcome of that request would be unknown.
   */
  #endIfOutdated(): void {
    if (!this.#isOutdated() || this.#state !== "open" || this.#pendingRequests.size > 0) return;
    this.#outbox = undefined;
    this.#stream?.abort(new AgentError("cancelled", { message: "the settings of TLS have changed" }));
  }

  /**
   * Under load, some request is always under way. So an outdated connection takes no further ones,
   * and their senders retry on the next connection.
   */
  #isDraining(): boolean {
    if (!this.#isOutdated()) return false;
    const [oldest] = this.#pendingRequests.values();
    return oldest !== undefined && this.#options.clock.monotonic() - oldest.sentAt < drainTimeout;
  }

  #isOutdated(): boolean {
    return this.#edition !== this.#options.streams.edition?.();
  }

  #onError(error: unknown): void {
    if (this.isOpen) this.#logEnd(error);
    if (this.#isClosed() || this.#dialing.aborted) return;
    const { logger, onGone, to } = this.#options;
    const refused = error instanceof AgentError && error.code === "connection-refused";
    if (refused && this.#bootId !== undefined) {
      this.#bootId = undefined;
      onGone();
    }
    if (this.#state === "dialing") this.#failure = { error, since: this.#failure?.since ?? this.#options.clock.monotonic() };
    if (!this.#complained && this.#state === "dialing")
      logger.log("warn", "no connection to server", { id: to, address: formatAddress(this.#at), error: messageOf(error) });
    this.#complained ||= this.#state === "dialing";
    this.#stream?.abort(new AgentError("connection-closed", { message: "the connection was aborted" }));
  }

  /** A server that shuts down closes its idle connections, too. That is no reason for a warning. */
  #logEnd(error: unknown): void {
    const { logger, to } = this.#options;
    const requests = this.#pendingRequests.size;
    const level = requests > 0 || hasErrorCode(error, "timeout") ? "warn" : "info";
    logger.log(level, "lost the connection to server", {
      id: to,
      address: formatAddress(this.#at),
      requests,
      error: messageOf(error),
    });
  }

  #onEnd(): void {
    const wasOpen = this.#state === "open";
    this.#stream = undefined;
    this.#timer?.cancel();
    this.#failAll();
    this.#outbox = undefined;
    this.#pong?.end();
    if (this.#isClosed()) return;
    this.#state = "waiting";
    if (wasOpen) {
      this.#options.onReset();
      if (this.#isClosed()) return;
      // Dials again at once, because a refusal tells that the process has ended. A server that
      // keeps hanging up has to wait.
      if (this.#options.clock.monotonic() - this.#openedAt >= settledAfter) {
        this.#failures = 0;
        void this.#dial();
        return;
      }
    }
    this.#kept = [];
    const backoff = backoffDelay({ min: backoffMin, max: backoffMax }, this.#failures++);
    this.#timer = this.#options.clock.after(randomBetween(this.#options.random, backoff / 2, backoff), () => void this.#dial());
  }

  /**
   * A request that is still in the outbox was certainly not carried out. The others may have been.
   */
  #failAll(): void {
    const unsent = new Set(this.#outbox?.unsent());
    for (const pending of this.#pendingRequests.values()) {
      pending.timer.cancel();
      pending.reject(unsent.has(pending.frame) ? this.#notSentError() : new AgentError("connection-closed", { message: "EOF" }));
    }
    this.#pendingRequests.clear();
    this.#windowUsed = 0;

    for (const [request, timer] of this.#waitingRequests) {
      timer.cancel();
      request.reject(this.#notSentError());
    }
    this.#waitingRequests.clear();
  }

  #isClosed(): boolean {
    return this.#state === "closed";
  }
}
