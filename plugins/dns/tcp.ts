/**
 * DNS over TCP, and over TLS (RFC 7858).
 *
 * A connection handles one question at a time. Further questions stay in the socket until the
 * answer is written, so a client cannot queue an unlimited number of them.
 */
import type { ByteStream, Clock, Logger, Metrics } from "../../core/ports/mod.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { Places } from "../../core/types/places.ts";
import { type FrameReader, readFrame, writeFrame } from "../../core/dns/frames.ts";
import { headerBytes } from "../../core/dns/packets.ts";
import { SharedTurns } from "../../core/time/turns.ts";

/** The maximum number of open connections. Further connections are closed at once. */
const connectionsMax = 1024;
/** The maximum number of open connections from one IP address. */
const connectionsPerClientMax = 128;
/** In milliseconds. A connection is closed if it sends no complete question within this time. */
const idleMax = 8000;

export interface TcpService {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Returns undefined if no answer should be sent. */
  readonly answer: (packet: Bytes, client: string) => Bytes | undefined | Promise<Bytes | undefined>;
}

/** Runs the handshake of TLS, in bounded time. */
type Secure = (stream: ByteStream) => Promise<ByteStream>;

export class TcpConnections {
  readonly #service: TcpService;
  readonly #turns: SharedTurns;
  readonly #places = new Places(connectionsMax, connectionsPerClientMax);

  constructor(service: TcpService) {
    this.#service = service;
    this.#turns = new SharedTurns(service.clock);
  }

  accept(stream: ByteStream, secure?: Secure): void {
    const client = stream.remote.host;
    if (!this.#places.take(client)) {
      this.#service.metrics.counter("dns.connections_refused").add(1);
      stream.abort(new AgentError("closed", { message: "Too many DNS connections" }));
      return;
    }
    // This ends when the stream ends, when the connection is idle for too long, or when the
    // listener closes it.
    void this.#serve(stream, secure).finally(() => this.#places.leave(client));
  }

  async #serve(accepted: ByteStream, secure: Secure | undefined): Promise<void> {
    const { clock, logger, answer } = this.#service;
    let stream = accepted;
    const idle = (): void => stream.abort(new AgentError("timeout", { message: "The DNS connection was idle" }));
    try {
      if (secure !== undefined) stream = await secure(accepted);
      const reader: FrameReader = { stream, held: new Uint8Array(0) };
      for (;;) {
        const timer = clock.after(idleMax, idle);
        const packet = await readFrame(reader).finally(() => timer.cancel());
        if (packet === undefined || packet.length < headerBytes) break;
        const reply = await answer(packet, stream.remote.host);
        if (reply === undefined) break;
        const stuck = clock.after(idleMax, idle);
        await writeFrame(stream, reply).finally(() => stuck.cancel());
        if (reader.held.length > 0 && this.#turns.over) await this.#turns.next();
      }
      await stream.closeWrite();
    } catch (error) {
      logger.log("debug", "DNS connection ended", { error: messageOf(error), client: stream.remote.host });
    }
    stream.abort(new AgentError("closed", { message: "The DNS connection is over" }));
  }
}
