import type { Bytes } from "../../../core/types/bytes.ts";
import { latin1, type RequestHead, readPlainHead, withRequestLine } from "./head.ts";

/** Longer requests are not remembered, because an idle connection would keep their text. */
const rememberedBytesMax = 1024;
const lineFeed = 10;

/** A copy of the request that is being read, so that it can be compared four bytes at a time. */
const current = new Uint8Array(rememberedBytesMax);
const currentWords = new DataView(current.buffer);

/**
 * Reads the plain heads of one connection, with the same results as {@link readPlainHead}. A client
 * mostly repeats its headers, and comparing them costs a fraction of parsing them.
 */
export class HeadReader {
  readonly #requestLine = new LastBytes();
  /** Includes the empty line. */
  readonly #headers = new LastBytes();
  #last: RequestHead | undefined;
  /** Many connections carry only one request, so the first one is not remembered. */
  #isFirst = true;

  read(bytes: Bytes): RequestHead | undefined {
    if (this.#isFirst || bytes.length > rememberedBytesMax) {
      this.#isFirst = false;
      return readPlainHead(bytes);
    }
    current.set(bytes);
    const isSameLine = this.#requestLine.standAt(0, bytes.length);
    const headersAt = isSameLine ? this.#requestLine.length : lengthOfLine(bytes);
    if (this.#last !== undefined && this.#headers.standAt(headersAt, bytes.length)) {
      if (isSameLine) return this.#last;
      this.#last = withRequestLine(this.#last, latin1(bytes, 0, headersAt));
    } else {
      this.#last = readPlainHead(bytes);
      if (this.#last !== undefined) this.#headers.keep(headersAt, this.#last.length);
    }
    if (this.#last !== undefined) this.#requestLine.keep(0, headersAt);
    return this.#last;
  }
}

/** The length of the first line with its line break. Beyond the end if there is none. */
function lengthOfLine(bytes: Bytes): number {
  let at = 0;
  while (at < bytes.length && bytes[at] !== lineFeed) at++;
  return at + 1;
}

/** A part of an earlier request, of at least four bytes. Positions are those of `current`. */
class LastBytes {
  length = 0;
  /** The last word overlaps the one before it, unless the length is a multiple of four. */
  readonly #words: number[] = [];

  keep(from: number, to: number): void {
    this.length = to - from;
    for (let at = from, word = 0; at < to; at += 4, word++) this.#words[word] = wordAt(at, to);
  }

  /**
   * Returns true if the same bytes begin at `from`, and end by `end`. The time taken does not tell
   * where they differ, because behind a proxy they may hold the token of another user.
   */
  standAt(from: number, end: number): boolean {
    const to = from + this.length;
    if (this.length === 0 || to > end) return false;
    const words = this.#words;
    let difference = 0;
    for (let at = from, word = 0; at < to; at += 4, word++) difference |= wordAt(at, to) ^ (words[word] as number);
    return difference === 0;
  }
}

function wordAt(at: number, end: number): number {
  return currentWords.getInt32(Math.min(at, end - 4), true);
}
