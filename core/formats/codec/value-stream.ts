/** Reads bytes and MessagePack values from a connection while they arrive. */

import { type Bytes, emptyBytes } from "../../base/bytes.ts";
import { assert } from "../../base/errors/errors.ts";
import { type DecodeLimits, decode, decodeAll, decodeKeyValuePairs, Encoded, Malformed, type Value } from "./msgpack.ts";

/** The reading half of a connection. `read` returns the next bytes, or undefined at the end. */
export interface ByteSource {
  read(): Promise<Bytes | undefined>;
}

/** A source that returns `content` and then ends. */
export function sourceFromBytes(content: Bytes): ByteSource {
  let left: Bytes | undefined = content;
  return {
    read() {
      const next = left;
      left = undefined;
      return Promise.resolve(next);
    },
  };
}

export interface ValueLimits extends DecodeLimits {
  /**
   * Called with the memory for each part of a value that has arrived, before more is awaited. The
   * last part is its decoded form. If it throws, the reading ends with that error.
   */
  readonly charge?: (length: number) => void;
  /** Awaited before the decoded form of a value is charged, if its decoding will take long. */
  readonly nextTurn?: () => Promise<void>;
}

/** A buffer grows by doubling, and decoding copies the texts in it. */
const bufferCopies = 2;
/** The memory of a decoded value, and that of a map or a list. Each may arrive as one byte. */
const decodedValueBytes = 80;
const decodedContainerBytes = 512;
/** Decoding this many bytes takes less than a millisecond. */
const decodedAtOnceBytesMax = 1024 * 1024;
/** Chunks that are shorter on average are joined at once, because each has an overhead. */
const gatheredChunkBytesMin = 1024;
/** The room behind a long string, for the fields that follow it. */
const spareBytes = 1024;
const tagBytes = 1;

/**
 * Buffers what a source returns and cuts it into values. A length stated by the peer is checked
 * against `bytesMax` before memory is reserved for it. Each byte is examined once, however slowly
 * the bytes arrive.
 */
export class ValueReader {
  /** Called with the length of each chunk that arrives. If it throws, so does the reading. */
  onChunk: ((length: number) => void) | undefined = undefined;
  readonly #source: ByteSource;
  #buffer: Bytes = emptyBytes;
  /** Unread bytes are #buffer[#start, #end). Bytes before #end are never written again. */
  #start = 0;
  #end = 0;
  /** The chunks that follow #end. They are joined once, when a long value has arrived. */
  #gathered: Bytes[] = [];
  #gatheredBytes = 0;
  #taken = 0;
  /** The length of the next value, if it has been measured. */
  #measured: number | undefined;

  constructor(source: ByteSource) {
    this.#source = source;
  }

  /** Number of bytes returned so far, in values and in pieces of a known length. */
  get taken(): number {
    return this.#taken;
  }

  /** Whether bytes have arrived that were not read yet. */
  get hasMore(): boolean {
    return this.#end > this.#start;
  }

  /** Number of bytes that have arrived and were not read yet. */
  get arrived(): number {
    return this.#end - this.#start;
  }

  /** The memory of the buffer, which may be much more than `arrived`. */
  get capacity(): number {
    return this.#buffer.buffer.byteLength + this.#gatheredBytes;
  }

  /** Waits until `length` bytes have arrived. False if the source ends before. */
  async fill(length: number): Promise<boolean> {
    while (this.#end - this.#start < length) if (!this.#add(await this.#source.read())) return false;
    return true;
  }

  /** The next `length` bytes, which must have arrived. */
  take(length: number): Bytes {
    assert(length <= this.arrived, "only bytes that have arrived are taken");
    return this.#cut(length);
  }

  /** The next byte; undefined at a clean end. */
  async byte(): Promise<number | undefined> {
    return (await this.fill(1)) ? this.#cut(1)[0] : undefined;
  }

  /** The next `length` bytes. Throws `Malformed` when the source ends before. */
  async exactly(length: number): Promise<Bytes> {
    if (!(await this.fill(length))) throw new Malformed("connection ended within a message");
    return this.#cut(length);
  }

  /**
   * The next value. Undefined when the source ends before the value's first byte. Throws
   * `Malformed` for broken input, and for more than `bytesMax`.
   */
  async value(bytesMax: number, limits?: ValueLimits): Promise<Value | undefined> {
    const length = await this.measure(bytesMax, limits?.charge, limits?.nextTurn);
    if (length === undefined) return undefined;
    if (length > bytesMax) throw new Malformed(`value is larger than ${bytesMax} bytes`);
    return decode(this.#cut(length), limits);
  }

  /**
   * The length of the next value, once all of it has arrived; Infinity as soon as it is known to
   * exceed `bytesMax`. The value stays in the buffer. Undefined at a clean end. Throws `Malformed`
   * for broken input.
   */
  async measure(
    bytesMax: number,
    charge?: ValueLimits["charge"],
    nextTurn?: ValueLimits["nextTurn"],
  ): Promise<number | undefined> {
    while (!this.hasMore) if (!this.#add(await this.#source.read())) return undefined;
    if (this.#measured !== undefined && charge === undefined)
      return this.#measured > bytesMax ? Number.POSITIVE_INFINITY : this.#measured;
    const scan = new Scan();
    let charged = 0;
    for (;;) {
      const isWhole = scan.advance(this.#buffer.subarray(this.#start, this.#end), bytesMax);
      if (scan.lengthMin > bytesMax) return Number.POSITIVE_INFINITY;
      const memory = bufferCopies * Math.min(scan.at, this.arrived + this.#gatheredBytes);
      charge?.(memory - charged);
      charged = memory;
      if (isWhole) {
        if (nextTurn !== undefined && scan.decodedBytes > decodedAtOnceBytesMax) await nextTurn();
        charge?.(scan.decodedBytes);
        this.#measured = scan.at;
        return scan.at;
      }
      if (!this.#add(await this.#source.read(), scan.lengthMin)) throw new Malformed("connection ended within a value");
    }
  }

  /**
   * The next value, and those behind it that have already arrived, at most `countMax` and together
   * at most `bytesMax`. Throws `Malformed` as {@link value} does, and also when the source has
   * ended.
   */
  async values(countMax: number, bytesMax: number, limits?: Pick<DecodeLimits, "valuesMax">): Promise<readonly Value[]> {
    return decodeAll(await this.#several(1, countMax, bytesMax), limits);
  }

  /** Like {@link values}, within a map. Each entry comes as a map of its own. */
  async entries(countMax: number, bytesMax: number): Promise<readonly Value[]> {
    return decodeKeyValuePairs(await this.#several(2, countMax, bytesMax));
  }

  /** Cuts off items that consist of `values` values each. */
  async #several(values: number, countMax: number, bytesMax: number): Promise<Bytes> {
    let length = await this.#nextItem(new Scan(0, values), bytesMax, "connection ended within a list");
    const arrived = this.#buffer.subarray(this.#start, this.#end);
    for (let count = 1; count < countMax; count++) {
      const scan = new Scan(length, values);
      if (!scan.advance(arrived, bytesMax)) break;
      length = scan.at;
    }
    return this.#cut(length);
  }

  /** Waits until `scan` has found its end, and returns it. What it skips does not count as size. */
  async #nextItem(scan: Scan, bytesMax: number, truncatedMessage: string): Promise<number> {
    const endMax = scan.at + bytesMax;
    while (!scan.advance(this.#buffer.subarray(this.#start, this.#end), endMax)) {
      if (scan.lengthMin > endMax) throw new Malformed(`value is larger than ${bytesMax} bytes`);
      if (!this.#add(await this.#source.read(), scan.lengthMin)) throw new Malformed(truncatedMessage);
    }
    return scan.at;
  }

  /**
   * For a stream that has one byte, the tag, before each value. Returns the next value and those
   * behind it that have already arrived, still encoded, and each with its tag. They share one
   * buffer. Empty at a clean end. Throws `Malformed` as {@link value} does.
   */
  async taggedValues(bytesMax: number): Promise<readonly Bytes[]> {
    if (!(await this.fill(tagBytes))) return [];
    let length = await this.#nextItem(new Scan(tagBytes), bytesMax, "the data ends within a value");
    const arrived = this.#buffer.subarray(this.#start, this.#end);
    const values = [arrived.subarray(0, length)];
    try {
      for (let next = new Scan(length + tagBytes); next.advance(arrived, bytesMax); next = new Scan(length + tagBytes)) {
        values.push(arrived.subarray(length, next.at));
        length = next.at;
      }
    } catch {
      // The next call throws again, after the caller has seen the intact values.
    }
    this.#drop(length);
    return values;
  }

  /**
   * The next value without decoding it, in the pieces in which it arrived. Throws `Malformed` as
   * {@link value} does, and also when the source has ended.
   */
  async encoded(bytesMax: number): Promise<Encoded> {
    const pieces: Bytes[] = [];
    for await (const piece of this.pieces(bytesMax)) pieces.push(piece);
    return new Encoded(pieces);
  }

  /** Like {@link encoded}, but yields each piece when it has arrived. */
  async *pieces(bytesMax: number): AsyncGenerator<Bytes> {
    const scan = new Scan();
    for (let left = bytesMax; ;) {
      const isWhole = scan.advance(this.#buffer.subarray(this.#start, this.#end), left);
      if (scan.lengthMin > left) throw new Malformed(`value is larger than ${bytesMax} bytes`);
      const arrived = Math.min(scan.at, this.#end - this.#start);
      if (arrived > 0) yield this.#cut(arrived);
      if (isWhole) return;
      scan.at -= arrived;
      left -= arrived;
      if (!this.#add(await this.#source.read())) throw new Malformed("connection ended within a value");
    }
  }

  /**
   * Reads the beginning of a list or a map. The caller then reads the items or entries one by one.
   * Nil counts as an empty list.
   */
  async head(): Promise<{ readonly length: number; readonly isMap: boolean }> {
    const code = (await this.exactly(1))[0] as number;
    if (code === 0xc0) return { length: 0, isMap: false };
    if (code >= 0x80 && code < 0xa0) return { length: code & 15, isMap: code < 0x90 };
    if (code < 0xdc || code > 0xdf) throw new Malformed("expected a msgpack list or map");
    let length = 0;
    for (const byte of await this.exactly(code & 1 ? 4 : 2)) length = length * 256 + byte;
    return { length, isMap: code >= 0xde };
  }

  /** The bytes that arrive next; undefined at the end. For content without a stated length. */
  async rest(): Promise<Bytes | undefined> {
    if (this.#end > this.#start) return this.#cut(this.#end - this.#start);
    return this.#source.read();
  }

  /** False at the end of the source. The caller must add chunks until `lengthMin` are unread. */
  #add(chunk: Bytes | undefined, lengthMin = 0): boolean {
    if (chunk === undefined) return false;
    this.onChunk?.(chunk.length);
    const held = this.#end - this.#start;
    if (held === 0) {
      // The view is a plain one, because `slice` of Node's buffers does not copy.
      this.#buffer = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
      this.#start = 0;
      this.#end = chunk.length;
      return true;
    }

    this.#gathered.push(chunk);
    this.#gatheredBytes += chunk.length;
    const length = held + this.#gatheredBytes;
    if (length >= lengthMin || length < this.#gathered.length * gatheredChunkBytesMin) this.#joinGathered();
    return true;
  }

  #joinGathered(): void {
    const held = this.arrived;
    if (this.#end + this.#gatheredBytes > this.#buffer.length) {
      const length = held + this.#gatheredBytes;
      const larger = new Uint8Array(Math.max(length + Math.min(length, spareBytes), 2 * held));
      larger.set(this.#buffer.subarray(this.#start, this.#end));
      this.#buffer = larger;
      this.#start = 0;
      this.#end = held;
    }

    for (const chunk of this.#gathered) {
      this.#buffer.set(chunk, this.#end);
      this.#end += chunk.length;
    }
    this.#gathered = [];
    this.#gatheredBytes = 0;
  }

  /**
   * Returns a view of a large part, but a copy of a small one, whose view would keep the whole
   * buffer in memory.
   */
  #cut(length: number): Bytes {
    const start = this.#start;
    const end = this.#start + length;
    const isLarge = 2 * length >= this.#buffer.buffer.byteLength;
    const part = isLarge ? this.#buffer.subarray(start, end) : this.#buffer.slice(start, end);
    this.#drop(length);
    return part;
  }

  /**
   * Releases the buffer if it is empty: the next value may take long to arrive, and there may be
   * thousands of streams.
   */
  #drop(length: number): void {
    this.#start += length;
    this.#taken += length;
    this.#measured = undefined;
    if (this.#start === this.#end) {
      this.#buffer = emptyBytes;
      this.#start = 0;
      this.#end = 0;
    }
  }
}

/** The memory that the first `count` values in `bytes` will take when they are decoded. */
export function decodedSizeOf(bytes: Bytes, count: number): number {
  const scan = new Scan(0, count);
  scan.advance(bytes, bytes.length);
  return scan.decodedBytes + bytes.length;
}

/** Finds the end of a value without decoding it. Can continue where it stopped. */
class Scan {
  /** How far the value is known to reach, which may be beyond the bytes that have arrived. */
  at: number;
  /** The memory that the values so far will take when they are decoded, without their texts. */
  decodedBytes = 0;
  #pending: number;

  constructor(from = 0, values = 1) {
    this.#pending = values;
    this.at = from;
  }

  /** The least length that is possible, since each value still to come takes at least one byte. */
  get lengthMin(): number {
    return this.at + this.#pending;
  }

  /**
   * True when `bytes` holds the whole value. When called again, `bytes` must begin at the same
   * place; it may have grown. Stops as soon as the value is known to reach beyond `bytesMax`.
   */
  advance(bytes: Bytes, bytesMax: number): boolean {
    while (this.#pending > 0) {
      if (this.at >= bytes.length || !this.#head(bytes) || this.lengthMin > bytesMax) return false;
    }
    return this.at <= bytes.length;
  }

  #head(bytes: Bytes): boolean {
    const code = bytes[this.at] as number;
    if (code < 0x80 || code >= 0xe0 || code === 0xc0 || code === 0xc2 || code === 0xc3) return this.#skip(1, 0);
    if (code < 0xa0 || code >= 0xdc) this.decodedBytes += decodedContainerBytes;
    if (code < 0x90) return this.#skip(1, 2 * (code & 15));
    if (code < 0xa0) return this.#skip(1, code & 15);
    if (code < 0xc0) return this.#skip(1 + (code & 31), 0);
    const fixed = fixedLengths[code - 0xc0] as number;
    if (fixed > 0) return this.#skip(fixed, 0);
    const size = lengthSizes[code - 0xc0] as number;
    if (size === 0) throw new Malformed(`msgpack value has unknown type 0x${code.toString(16)}`);
    if (this.at + 1 + size > bytes.length) return false;
    let length = 0;
    for (let index = 1; index <= size; index++) length = length * 256 + (bytes[this.at + index] as number);
    if (code >= 0xde) return this.#skip(1 + size, 2 * length);
    if (code >= 0xdc) return this.#skip(1 + size, length);
    const isExtension = code >= 0xc7 && code <= 0xc9;
    return this.#skip(1 + size + length + (isExtension ? 1 : 0), 0);
  }

  #skip(length: number, children: number): true {
    this.at += length;
    this.decodedBytes += decodedValueBytes;
    this.#pending += children - 1;
    return true;
  }
}

/** For the types c0 to df that have a fixed length: that length. */
const fixedLengths: readonly number[] = [
  0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 5, 9, 2, 3, 5, 9, 2, 3, 5, 9, 3, 4, 6, 10, 18, 0, 0, 0, 0, 0, 0, 0,
];
/** For the other types from c0 to df: the number of bytes that state their length. */
const lengthSizes: readonly number[] = [
  0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4,
];
