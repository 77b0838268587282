/**
 * Calls to servers. The client keeps one yamux session per server, reuses its streams for further
 * calls, and closes idle sessions. If a session has no stream left, it opens another.
 */

import { AgentError, type ErrorCode, hasErrorCode, messageOf, notSentError, withSubcode } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { type Encodable, Malformed, type Value } from "../../formats/codec/msgpack.ts";
import { ValueReader } from "../../formats/codec/value-stream.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { type Address, formatAddress } from "../../ports/net.ts";
import type { ByteStream, Streams } from "../../ports/streams.ts";
import { retryElsewhereMessage, retryLaterMessage } from "../../scheduling/limits/request-limit-errors.ts";
import { withTimeout } from "../../scheduling/time/with-timeout.ts";
import { encodeRequest, type ReadBody, type RpcResponse, readDecodedBody, readResponse } from "./codec.ts";
import { errorFromText } from "./error-text.ts";
import { firstByte } from "./first-byte.ts";
import { streamsMaxDefault, YamuxSession, type YamuxStream } from "./yamux.ts";

const dialTimeout: Millis = 10_000;

export interface RpcClientOptions {
  readonly streams: Streams;
  readonly clock: Clock;
  /**
   * A session is closed after this time without calls. Consul uses 127 s in client agents and 120 s
   * in servers.
   */
  readonly idleTimeout?: Millis;
  /**
   * How many idle streams are kept per server for further calls. Consul keeps 32 in client agents
   * and 64 in servers.
   */
  readonly idleStreamsMax?: number;
}

export interface CallOptions {
  /**
   * The time limit for the whole call. There is none by default, because blocking queries may wait
   * long.
   */
  readonly timeout?: Millis;
  readonly cancel?: Cancel | undefined;
  /** Called when there is a connection. A call that ends earlier has sent nothing. */
  readonly onSending?: () => void;
  /** Called as the response arrives. If it throws, the call ends with that error. */
  readonly onReceived?: (length: number) => void;
}

/** The maximum number of open sessions. No federation has this many servers. */
const sessionsMax = 1024;
/** Ends the calls on a connection that this side has given up. */
const disconnected = new AgentError("connection-closed", { message: "rpc error making call: EOF" });

export class RpcClient {
  readonly #options: RpcClientOptions;
  readonly #sessions = new Map<string, Promise<Session>>();
  /** The sessions that are connected. A call to one of them need not wait. */
  readonly #open = new WeakMap<Promise<Session>, Session>();
  /** By address, the connection failures since any server last responded. */
  readonly #failures = new Map<string, AgentError>();
  #sequence = 0;
  #responseCount = 0;
  #closed = false;

  constructor(options: RpcClientOptions) {
    this.#options = options;
  }

  /**
   * Calls a method and resolves with the body of the answer. Rejects with the server's own error
   * text and a matching code (`no-leader`, `no-datacenter`, `permission-denied`, `rejected` …), or
   * with `timeout`, `cancelled`, `connection-refused` or `connection-closed`.
   */
  call(to: Address, method: string, args: Encodable, options?: CallOptions): Promise<Value> {
    return this.receive(to, method, args, readDecodedBody, options);
  }

  /**
   * Like {@link call}, for a body that is too large to be read at once. An error from `readBody`
   * ends the call.
   */
  async receive<Body>(
    to: Address,
    method: string,
    args: Encodable,
    readBody: ReadBody<Body>,
    options: CallOptions = {},
  ): Promise<Body> {
    if (options.cancel?.aborted) throw cancelled();
    let session: Session | undefined;
    for (let number = 0; session === undefined || session.isFull; number++) {
      const opening = this.#session(to, number);
      session = this.#open.get(opening) ?? (await unless(options.cancel, opening));
    }
    const callStream = take(session);
    options.onSending?.();
    const activityBefore = session.activity;
    callStream.reader.onChunk = options.onReceived;
    const stop = (error: Error) => callStream.stream.abort(error);
    const onCancel = () => stop(cancelled());
    const timer =
      options.timeout === undefined ? undefined : this.#options.clock.after(options.timeout, () => stop(callDeadlineError()));
    options.cancel?.addEventListener("abort", onCancel);
    try {
      const { error, body } = await this.#exchange(callStream, method, args, (reader) => readBody(reader, () => timer?.cancel()));
      this.#responseCount++;
      if (this.#failures.size > 0) this.#failures.clear();
      if (endsStream(error)) void release(callStream.stream);
      else session.giveBack(callStream);
      if (error !== "") throw errorFromText(error);
      return body as Body;
    } catch (error) {
      if (session.activity === activityBefore) this.#onNoResponse(to, error, activityBefore === 0);
      if (!(error instanceof Malformed)) throw error;
      throw new AgentError("connection-closed", { message: `rpc error making call: ${error.message}`, cause: error });
    } finally {
      timer?.cancel();
      options.cancel?.removeEventListener("abort", onCancel);
      session.touch();
    }
  }

  /**
   * Why the last connection to this server could not be opened, or brought no response. Undefined
   * if any server has responded since. It has the subcode "not-sent".
   */
  failureOf(address: Address): AgentError | undefined {
    return this.#failures.get(formatAddress(address));
  }

  /** How many calls any server has responded to, also with an error. */
  get responseCount(): number {
    return this.#responseCount;
  }

  /** The sum of {@link YamuxSession.activity} over the sessions with a server. 0 without one. */
  activityOf(address: Address): number {
    let activity = 0;
    for (let number = 0; ; number++) {
      const session = this.#sessions.get(this.#keyOf(address, number));
      if (session === undefined) return activity;
      activity += this.#open.get(session)?.activity ?? 0;
    }
  }

  /**
   * Ends the sessions with one server, or with all. Calls in progress reject with
   * `connection-closed`; the next call connects again.
   */
  disconnect(from?: Address): void {
    const prefix = from === undefined ? "" : `${formatAddress(from)} `;
    for (const [key, session] of this.#sessions) {
      if (!key.startsWith(prefix)) continue;
      this.#sessions.delete(key);
      session.then(
        (open) => open.close(disconnected),
        () => {}, // the callers that were waiting for this connection have received the error
      );
    }
  }

  /** Ends all sessions and rejects calls in progress. Later calls reject with `closed`. */
  async close(): Promise<void> {
    this.#closed = true;
    const sessions = [...this.#sessions.values()];
    this.#sessions.clear();
    for (const session of sessions) {
      await session.then(
        (open) => open.close(),
        () => {},
      );
    }
  }

  /** A connection that ends after earlier responses says nothing about the next one. */
  #onNoResponse(to: Address, cause: unknown, isNewConnection: boolean): void {
    const server = `the server ${formatAddress(to)}`;
    if (hasErrorCode(cause, "timeout")) this.#recordFailure(to, noResponseError(to));
    else if (isNewConnection && !hasErrorCode(cause, "cancelled") && !hasErrorCode(cause, "closed") && cause !== disconnected) {
      const reason = messageOf(cause).replace("rpc error making call: ", "");
      const message = `${server} closed the connection without a response: ${reason}`;
      this.#recordFailure(to, notSentError("connection-closed", message, cause));
    }
  }

  #recordFailure(to: Address, error: AgentError): void {
    if (this.#failures.size >= sessionsMax) this.#failures.clear();
    this.#failures.set(formatAddress(to), error);
  }

  async #exchange<Body>(
    callStream: CallStream,
    method: string,
    args: Encodable,
    readBody: ReadBody<Body>,
  ): Promise<RpcResponse<Body | Value>> {
    this.#sequence++;
    const sequence = this.#sequence;
    const { stream } = callStream;
    for (const piece of encodeRequest({ sequence, method, args })) if (!stream.write(piece)) await stream.drained();
    let response: RpcResponse<Body | Value> | undefined;
    try {
      response = await readResponse<Body>(callStream.reader, readBody);
      if (response !== undefined && Number(response.sequence) !== sequence)
        throw new Malformed(`response ${response.sequence} does not answer request ${sequence}`);
    } catch (error) {
      // Nobody will read the rest of the answer.
      stream.abort(error instanceof Error ? error : new Malformed(messageOf(error)));
      throw error;
    }
    if (response !== undefined) return response;
    // The server is closing the stream, which may take a while. Our direction is closed right away.
    void release(stream);
    throw new AgentError("connection-closed", { message: "rpc error making call: EOF" });
  }

  #session(to: Address, number: number): Promise<Session> {
    if (this.#closed) return Promise.reject(new AgentError("closed", { message: "rpc client is closed" }));
    const key = this.#keyOf(to, number);
    const known = this.#sessions.get(key);
    if (known !== undefined) return known;
    if (this.#sessions.size >= sessionsMax) return Promise.reject(notSentError("rate-limited", "too many servers"));
    const session = this.#dial(to, () => {
      if (this.#sessions.get(key) === session) this.#sessions.delete(key);
    });
    this.#sessions.set(key, session);
    session.then(
      (open) => this.#open.set(session, open),
      () => this.#sessions.delete(key),
    );
    return session;
  }

  /** A session of an earlier edition gets no more calls, so its idle timeout ends it. */
  #keyOf(to: Address, number: number): string {
    return `${formatAddress(to)} ${this.#options.streams.edition?.() ?? 0} ${number}`;
  }

  async #dial(to: Address, gone: () => void): Promise<Session> {
    const { streams, clock } = this.#options;
    try {
      const dependencies = await streams.connect(to, { timeout: dialTimeout });
      dependencies.write(Uint8Array.of(firstByte.multiplexV2));
      const mux = new YamuxSession(dependencies, { side: "client", clock });
      mux.closed.addEventListener("abort", gone);
      return new Session(mux, this.#options);
    } catch (error) {
      const code: ErrorCode = error instanceof AgentError ? error.code : "connection-refused";
      const failure = notSentError(code, `failed to get conn: ${messageOf(error)}`, error);
      this.#recordFailure(to, failure);
      throw failure;
    }
  }
}

function callDeadlineError(): AgentError {
  return withSubcode("call-deadline", new AgentError("timeout", { message: "rpc error making call: i/o deadline reached" }));
}

/** For a server that sends nothing, because it hangs or a firewall drops the packets. */
export function noResponseError(server: Address): AgentError {
  return notSentError("timeout", `the server ${formatAddress(server)} does not respond: i/o timeout`);
}

/**
 * Makes one call on a connection that has no multiplexer and needs no further first byte. Closes
 * the connection afterwards. Rejects as {@link RpcClient.call} does.
 */
export async function callOnce(
  stream: ByteStream,
  { clock, timeout }: { readonly clock: Clock; readonly timeout: Millis },
  method: string,
  args: Encodable,
): Promise<Value> {
  const ended = new AgentError("connection-closed", { message: "rpc error making call: EOF" });
  try {
    for (const piece of encodeRequest({ sequence: 1, method, args })) stream.write(piece);
    const response = await withTimeout(
      clock,
      timeout,
      readResponse(new ValueReader(stream), readDecodedBody),
      "i/o deadline reached",
    );
    if (response === undefined) throw ended;
    if (response.error !== "") throw errorFromText(response.error);
    return response.body;
  } finally {
    stream.abort(ended);
  }
}

/**
 * A stream with its reader. The reader may hold bytes that it has read ahead, so the two stay
 * together between calls.
 */
interface CallStream {
  readonly stream: YamuxStream;
  readonly reader: ValueReader;
}

class Session {
  readonly #mux: YamuxSession;
  readonly #clock: Clock;
  readonly #idleTimeout: Millis;
  readonly #idleStreamsMax: number;
  readonly #idle: CallStream[] = [];
  #inUse = 0;
  #usedAt: Millis = 0;
  #timer: Timer | undefined;

  constructor(mux: YamuxSession, options: RpcClientOptions) {
    this.#mux = mux;
    this.#clock = options.clock;
    this.#idleTimeout = options.idleTimeout ?? 127_000;
    this.#idleStreamsMax = options.idleStreamsMax ?? 32;
    // The client forgets a session that the server has ended, so nobody else cancels its timer.
    mux.closed.addEventListener("abort", () => this.#timer?.cancel());
  }

  get activity(): number {
    return this.#mux.activity;
  }

  /** True if a further call would need more streams than a server accepts in one session. */
  get isFull(): boolean {
    return this.#mux.streamCount >= streamsMaxDefault && this.#idle.every(({ stream }) => stream.cancel.aborted);
  }

  take(): CallStream {
    let callStream = this.#idle.pop();
    while (callStream?.stream.cancel.aborted) callStream = this.#idle.pop();
    if (callStream === undefined) {
      const stream = this.#mux.open();
      callStream = { stream, reader: new ValueReader(stream) };
    }
    this.#inUse++;
    return callStream;
  }

  giveBack(callStream: CallStream): void {
    callStream.reader.onChunk = undefined;
    if (this.#idle.length < this.#idleStreamsMax) this.#idle.push(callStream);
    else void release(callStream.stream);
  }

  /** Called when a call has ended. The end of the last call starts the idle timeout. */
  touch(): void {
    this.#inUse--;
    this.#usedAt = this.#clock.monotonic();
    if (this.#timer === undefined) this.#closeIfIdle();
  }

  /** One timer serves many calls, because setting and cancelling one for each costs more. */
  #closeIfIdle(): void {
    this.#timer = undefined;
    if (this.#inUse > 0 || this.#mux.closed.aborted) return;
    const left = this.#usedAt + this.#idleTimeout - this.#clock.monotonic();
    if (left <= 0) this.close();
    else this.#timer = this.#clock.after(left, () => this.#closeIfIdle());
  }

  close(reason?: Error): void {
    this.#timer?.cancel();
    this.#mux.close(reason);
  }
}

/**
 * Takes a stream for a call. Throws `connection-closed` if the session has just ended or cannot
 * open more streams. Nothing was sent in that case.
 */
function take(session: Session): CallStream {
  try {
    return session.take();
  } catch (error) {
    throw notSentError("connection-closed", messageOf(error), error);
  }
}

/** Consul's server closes the stream after an unknown method, and after it has limited a call. */
function endsStream(error: string): boolean {
  return error.startsWith("rpc: ") || error === retryElsewhereMessage || error === retryLaterMessage;
}

/** Closes a stream in the regular way, so that the server does not log an error. */
async function release(stream: YamuxStream): Promise<void> {
  try {
    await stream.closeWrite();
    while ((await stream.read()) !== undefined);
  } catch {
    // The stream has already ended together with its session.
  }
}

/**
 * Resolves as `promise` does, or rejects with `cancelled` once `cancel` is aborted. The connection
 * attempt behind `promise` continues, and the next call to the same server uses its result.
 */
async function unless<Value>(cancel: Cancel | undefined, promise: Promise<Value>): Promise<Value> {
  if (cancel === undefined) return promise;
  let onCancel = (): void => {};
  const end = new Promise<never>((_resolve, reject) => {
    onCancel = () => reject(cancelled());
    cancel.addEventListener("abort", onCancel);
  });
  try {
    return await Promise.race([promise, end]);
  } finally {
    cancel.removeEventListener("abort", onCancel);
  }
}

function cancelled(): AgentError {
  return new AgentError("cancelled", { message: "rpc error making call: context canceled" });
}
