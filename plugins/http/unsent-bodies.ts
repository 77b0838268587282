/**
 * Bounds the memory of the large bodies that streams are still sending. Readers that ask at
 * different moments get different bodies, and each reader that stalls would keep its own.
 */
import type { Clock } from "../../core/ports/clock.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import type { Millis } from "../../core/types/ids.ts";
import { singleTurnBytesMax } from "../../core/types/work-limits.ts";

/** No further body is accepted from here on. So a single one may be larger. */
const unsentBytesMax = 64 * 1024 * 1024;
/** A body makes room for others if none of its readers has taken a piece for so long. */
const stallMax: Millis = 5000;
const pieceBytesMax = 64 * 1024;

/** One reader's way through a body. Must be released. */
export interface UnsentBodyReader {
  /** The next piece. "dropped" if there is no room for the body, or no longer. */
  next(): Bytes | "sent" | "dropped";
  /** May be called again. */
  release(): void;
}

interface Held {
  body: Bytes | undefined;
  readAt: Millis;
  readonly readers: Set<UnsentBodyReader>;
}

export class UnsentBodyMemoryLimiter {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #held = new Map<Bytes, Held>();
  #bytes = 0;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** The caller must not retain `body`. A body counts once, and a short one not at all. */
  add(body: Bytes): UnsentBodyReader {
    const held = this.#held.get(body) ?? this.#hold(body);
    let at = 0;
    const reader: UnsentBodyReader = {
      next: () => {
        if (held.body === undefined) return "dropped";
        if (at >= held.body.length) return "sent";
        held.readAt = this.#clock.monotonic();
        const piece = held.body.subarray(at, at + pieceBytesMax);
        at += piece.length;
        // A view that waits in a socket would keep the whole body in memory.
        return this.#held.has(held.body) ? new Uint8Array(piece) : piece;
      },
      release: () => {
        held.readers.delete(reader);
        if (held.readers.size === 0) this.#drop(held);
      },
    };
    held.readers.add(reader);
    return reader;
  }

  #hold(body: Bytes): Held {
    const now = this.#clock.monotonic();
    const held: Held = { body, readAt: now, readers: new Set() };
    if (body.length <= singleTurnBytesMax) return held;
    for (const other of this.#held.values())
      if (this.#bytes >= unsentBytesMax && now - other.readAt >= stallMax) this.#drop(other);
    if (this.#bytes >= unsentBytesMax) return { ...held, body: undefined };
    this.#held.set(body, held);
    this.#bytes += body.length;
    return held;
  }

  #drop(held: Held): void {
    if (held.body !== undefined && this.#held.delete(held.body)) this.#bytes -= held.body.length;
    held.body = undefined;
  }
}
