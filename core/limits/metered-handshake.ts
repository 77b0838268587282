/**
 * TLS for a caller that has shown no credential. A runtime handles all records that it gets in one
 * step, and the sender chooses what they cost: with a key on a slow curve, a long certificate
 * chain, or thousands of KeyUpdate messages. So the raw bytes reach TLS in small pieces, and each
 * piece waits for a turn of the scheduler, which measures it.
 */
import { AgentError } from "../errors/errors.ts";
import type { Clock } from "../ports/clock.ts";
import type { ByteStream } from "../ports/streams.ts";
import { CancelSource } from "../time/cancel-source.ts";
import type { Millis } from "../types/ids.ts";
import type { Bytes } from "../values/bytes.ts";
import type { WorkQueue } from "./scheduler.ts";
import type { AdmissionRequest, UnauthenticatedCaller } from "./unauthenticated.ts";

/** The minimum charge for a handshake. It also covers accepting and closing the connection. */
const handshakeCost: Millis = 2;
/** This holds a ClientHello and eight certificates with RSA keys of 4,096 bits. */
const handshakeBytesMax = 16 * 1024;
/** So many bytes of KeyUpdate messages take a few milliseconds. */
const pieceBytesMax = 4096;
/** How much time the input of a public listener's client may take before it counts as a flood. */
const burstTimeMax: Millis = 100;
/** A burst ends when the sender has been silent for this long, or with a short chunk. */
const burstGapMin: Millis = 100;

const connectionClosed = new AgentError("connection-closed", { message: "EOF" });

/** Returns the request to admit a connection's handshake. It ends if the connection closes. */
export function handshakeOf({ remote, account }: ByteStream): AdmissionRequest {
  const cancel = new CancelSource();
  account?.onClose(() => cancel.abort(connectionClosed));
  return { source: remote.host, estimate: handshakeCost, cancel };
}

export interface MeteringOptions {
  readonly caller: UnauthenticatedCaller;
  /**
   * For a listener that serves callers without a credential. After the handshake, their input waits
   * in `queue` instead of being throttled, unless it is a flood.
   */
  readonly publicListener?: { readonly clock: Clock; readonly queue: WorkQueue } | undefined;
}

/**
 * Runs `handshake` on a stream that is metered until the caller has authenticated, or the
 * connection's account is verified. Bytes beyond `handshakeBytesMax` are held back until the
 * handshake is complete, so a longer handshake times out.
 */
export async function meteredHandshake<Result>(
  stream: ByteStream,
  options: MeteringOptions,
  handshake: (stream: ByteStream) => Promise<Result>,
): Promise<Result> {
  const metered = new MeteredStream(stream, options);
  try {
    return await handshake(metered);
  } finally {
    metered.onHandshakeEnd();
  }
}

class MeteredStream implements ByteStream {
  readonly local: ByteStream["local"];
  readonly remote: ByteStream["remote"];
  readonly account: ByteStream["account"];
  readonly #stream: ByteStream;
  readonly #options: MeteringOptions;
  readonly #aborted = new CancelSource();
  /** The rest of the last chunk. */
  #held: Bytes | undefined;
  /** Undefined after the handshake. */
  #handshakeBytesLeft: number | undefined = handshakeBytesMax;
  #whenHandshakeEnds: (() => void) | undefined;
  /** The time that queued input has taken since the sender last paused. */
  #burstTime: Millis = 0;

  constructor(stream: ByteStream, options: MeteringOptions) {
    this.local = stream.local;
    this.remote = stream.remote;
    this.account = stream.account;
    this.#stream = stream;
    this.#options = options;
  }

  onHandshakeEnd(): void {
    this.#handshakeBytesLeft = undefined;
    this.#whenHandshakeEnds?.();
  }

  read(): Promise<Bytes | undefined> {
    return this.#held === undefined && this.#hasCredential ? this.#stream.read() : this.#readPiece();
  }

  get #hasCredential(): boolean {
    return this.#options.caller.isAuthenticated || this.account?.isVerified === true;
  }

  async #readPiece(): Promise<Bytes | undefined> {
    const chunk = this.#held ?? (await this.#readChunk());
    this.#held = undefined;
    if (chunk === undefined || this.#hasCredential) return chunk;

    if (this.#handshakeBytesLeft === 0) await this.#handshakeEnd();
    await this.#turn();

    const length = Math.min(chunk.length, pieceBytesMax, this.#handshakeBytesLeft ?? pieceBytesMax);
    if (this.#handshakeBytesLeft !== undefined) this.#handshakeBytesLeft -= length;
    if (length === chunk.length) return chunk;
    this.#held = chunk.subarray(length);
    return chunk.subarray(0, length);
  }

  async #readChunk(): Promise<Bytes | undefined> {
    const clock = this.#options.publicListener?.clock;
    if (clock === undefined) return this.#stream.read();

    const begun = clock.monotonic();
    const chunk = await this.#stream.read();
    const hasPaused = clock.monotonic() - begun >= burstGapMin;
    if (hasPaused || (chunk !== undefined && chunk.length < pieceBytesMax)) this.#burstTime = 0;
    return chunk;
  }

  #handshakeEnd(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenHandshakeEnds = resolve;
    });
  }

  #turn(): Promise<void> | undefined {
    const { caller, publicListener } = this.#options;
    const publicQueue = publicListener?.queue;
    const cancel = this.#aborted;
    const isThrottled = publicQueue === undefined || this.#handshakeBytesLeft !== undefined || this.#burstTime > burstTimeMax;
    if (isThrottled) return caller.nextTurn(cancel);
    if (!publicQueue.mustWait()) return undefined;

    const onEnd = (time: Millis): void => {
      this.#burstTime += time;
    };
    return publicQueue.next(this.remote.host, { cancel, onEnd });
  }

  write(chunk: Bytes): boolean {
    return this.#stream.write(chunk);
  }

  drained(): Promise<void> {
    return this.#stream.drained();
  }

  closeWrite(): Promise<void> {
    return this.#stream.closeWrite();
  }

  abort(reason: Error): void {
    this.#aborted.abort(reason);
    this.#stream.abort(reason);
  }
}
