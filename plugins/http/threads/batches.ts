/** Reads a stream in batches, so that small pieces share one call between threads. */
import { type Clock, runSoon } from "../../../core/ports/clock.ts";
import { type Bytes, concat } from "../../../core/types/bytes.ts";
import type { Batch } from "./threads.ts";

const batchBytesMax = 64 * 1024;

export class Batches {
  readonly #clock: Clock;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  /** The next piece, once it was asked for. It resolves with undefined at the end. */
  #pending: Promise<Bytes | undefined> | undefined;

  constructor(clock: Clock, stream: ReadableStream<Uint8Array>) {
    this.#clock = clock;
    this.#reader = stream.getReader();
  }

  /** Takes what the stream gives in this turn, which may be nothing. Rejects if the stream fails. */
  async ready(): Promise<Batch> {
    const turnEnded = new Promise<"later">((resolve) => runSoon(this.#clock, () => resolve("later")));
    const pieces: Bytes[] = [];
    for (let room = batchBytesMax; room > 0; ) {
      const piece = await Promise.race([this.#peek(), turnEnded]);
      if (piece === "later") break;
      if (piece === undefined) return { bytes: concat(pieces), isLast: true };
      this.#pending = piece.length > room ? Promise.resolve(piece.subarray(room)) : undefined;
      pieces.push(piece.subarray(0, room));
      room -= piece.length;
    }
    return { bytes: concat(pieces), isLast: false };
  }

  /** Like `ready`, but first waits for a piece or for the end. */
  async next(): Promise<Batch> {
    await this.#peek();
    return this.ready();
  }

  /** Ends the stream, and so a waiting `next`. */
  abort(): void {
    this.#reader.cancel().catch(() => {}); // Nobody is left to hear of a failure.
  }

  #peek(): Promise<Bytes | undefined> {
    this.#pending ??= this.#read();
    return this.#pending;
  }

  /** Skips empty pieces, because the replica asks again only after it has passed something on. */
  async #read(): Promise<Bytes | undefined> {
    for (;;) {
      const { value } = await this.#reader.read();
      if (value?.length !== 0) return value;
    }
  }
}
