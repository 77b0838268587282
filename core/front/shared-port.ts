/**
 * One address and the threads that listen at it. The main thread listens only while no replica
 * does, because closing a shared listener resets the connections that wait in its backlog.
 */
import type { Listening, Offer } from "../plugin/listening.ts";
import { type Clock, formatAddress, type Logger, type Timer } from "../ports/mod.ts";
import type { Link } from "../threads/link.ts";
import { inTime } from "../time/in-time.ts";
import { failedWith, messageOf } from "../types/errors.ts";
import type { Millis } from "../types/ids.ts";
import { closing, opening } from "./thread-ports.ts";

/** The pause after a failure to listen doubles between these. */
const retryPauseMin: Millis = 100;
const retryPauseMax: Millis = 30_000;
/** How long the main thread's requests may go on after a replica is back: a whole blocking read. */
const handBackMax: Millis = 11 * 60_000;
/** How long `close` waits for a busy thread beyond the deadline. */
const closeGraceMax: Millis = 500;

export interface PortParts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The threads that are able to listen. Call `arrange` after each change. */
  readonly ready: ReadonlySet<Link>;
}

export class SharedPort {
  readonly #parts: PortParts;
  readonly #offer: Offer;
  readonly #holders = new WeakSet<Link>();
  /** The main thread's listener, and its earlier ones that still have requests. */
  #own: Listening | undefined;
  readonly #draining = new Set<Listening>();
  /** False once the runtime has refused to share this socket. One thread then holds it. */
  #isShared = true;
  #isClosed = false;
  #arranged: Promise<void> = Promise.resolve();
  #lastError: unknown;
  #retry: Timer | undefined;
  #retryPause = retryPauseMin;

  /** The offer's port must not be 0. */
  constructor(parts: PortParts, offer: Offer) {
    this.#parts = parts;
    this.#offer = offer;
  }

  /** The reason why no thread listens. Undefined if one does. */
  get failure(): unknown {
    return this.#isHeld() || this.#own !== undefined ? undefined : this.#lastError;
  }

  /** Makes the right threads listen. Never rejects: it logs a failure, and tries again later. */
  arrange(): Promise<void> {
    this.#arranged = this.#arranged.then(() => this.#arrange());
    return this.#arranged;
  }

  /** Never rejects. */
  async close(deadline: Millis): Promise<void> {
    const { clock, ready } = this.#parts;
    const { kind, at } = this.#offer;
    this.#isClosed = true;
    this.#retry?.cancel();
    const closed = Promise.allSettled([
      ...[...ready].map((link) => link.call(closing, { kind, at, deadline })),
      this.#arranged.then(() => Promise.all([this.#own, ...this.#draining].map((own) => own?.close(deadline)))),
    ]);
    // The sockets of a stuck thread close when it is ended.
    await inTime(clock, deadline + closeGraceMax, closed).catch(() => {});
  }

  async #arrange(): Promise<void> {
    this.#retry?.cancel();
    this.#lastError = undefined;
    for (const link of this.#parts.ready) if (!this.#holders.has(link)) await this.#attempt(() => this.#listenAt(link));
    await this.#attempt(async () => (this.#isHeld() ? void this.#handBack() : this.#listenHere()));
    if (this.#lastError === undefined || this.#isClosed) {
      this.#retryPause = retryPauseMin;
      return;
    }
    this.#log("error", "A thread cannot listen, and will try again", { error: messageOf(this.#lastError) });
    this.#retry = this.#parts.clock.after(this.#retryPause, () => void this.arrange());
    this.#retryPause = Math.min(2 * this.#retryPause, retryPauseMax);
  }

  async #attempt(listen: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return;
    try {
      await listen();
    } catch (error) {
      if (this.#isShared && failedWith(error, "not-supported")) {
        this.#isShared = false;
        await this.#attempt(listen);
      } else this.#lastError = error;
    }
  }

  async #listenAt(link: Link): Promise<void> {
    if (!this.#isShared) {
      await this.#handBack();
      if (this.#isHeld() || this.#isClosed) return;
    }
    const { kind, at } = this.#offer;
    await link.call(opening, { kind, at, isShared: this.#isShared });
    this.#holders.add(link);
  }

  async #listenHere(): Promise<void> {
    if (this.#own !== undefined) return;
    this.#own = await this.#offer.listen(this.#offer.at, this.#isShared);
    this.#log("warn", "The main thread listens until a replica is back");
  }

  async #handBack(): Promise<void> {
    const own = this.#own;
    if (own === undefined) return;
    this.#own = undefined;
    this.#draining.add(own);
    this.#log("info", "The main thread leaves the address to replicas");
    await Promise.allSettled([own.close(handBackMax)]);
    this.#draining.delete(own);
  }

  #isHeld(): boolean {
    return [...this.#parts.ready].some((link) => this.#holders.has(link));
  }

  #log(level: "info" | "warn" | "error", message: string, fields: { readonly error?: string } = {}): void {
    this.#parts.logger.log(level, message, { socket: this.#offer.kind, address: formatAddress(this.#offer.at), ...fields });
  }
}
