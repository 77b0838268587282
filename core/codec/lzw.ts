/**
 * LZW as used in gossip packets: least significant bit first, 8-bit literals, codes of 9 to 12
 * bits.
 *
 * Code 256 clears the table, 257 ends the stream, and 258 is the first code that is assigned. Older
 * senders (Consul 1.8) do not begin with a clear code, newer ones do. Both can be decoded, and
 * either can be sent.
 */
import type { Bytes } from "../types/bytes.ts";
import { finish, type Steps } from "../types/steps.ts";

const clearCode = 256;
const endCode = 257;
const widthMin = 9;
const widthMax = 12;
const codesMax = 1 << widthMax;
/**
 * The encoder clears the table one code before it is full, because the decoder's table is one entry
 * behind.
 */
const lastCode = codesMax - 1;
/** Shorter strings are copied byte by byte, which is faster for them. */
const copiedMin = 32;

/** Compresses all of `plain`. Never fails; the result may be longer than the input. */
export function lzwEncode(plain: Bytes, options: { readonly leadingClear: boolean } = { leadingClear: true }): Bytes {
  return finish(lzwEncodeInSteps(plain, options.leadingClear));
}

/** About a millisecond of work. */
const bytesBetweenPauses = 16 * 1024;

/** As {@link lzwEncode}, for input of any length. */
export function* lzwEncodeInSteps(plain: Bytes, leadingClear = true): Steps<Bytes> {
  // At worst 12 bits per byte, a clear code for every 3,837 codes, and the first and last codes.
  const packed = new BitWriter(Math.ceil(plain.length * 1.51) + 8);
  if (leadingClear || plain.length === 0) packed.write(clearCode, widthMin);
  const encoder = new Encoder(packed);
  let prefix = -1;
  for (let at = 0; at < plain.length; at += bytesBetweenPauses) {
    if (at > 0) yield;
    for (const byte of plain.subarray(at, at + bytesBetweenPauses)) prefix = prefix < 0 ? byte : encoder.extend(prefix, byte);
  }
  if (prefix >= 0) encoder.emit(prefix);
  packed.write(endCode, encoder.width);
  return packed.finish();
}

/** About a millisecond of work, in bytes that are read and written. */
const decodedBetweenPauses = 128 * 1024;

/**
 * Undefined when `packed` is not a whole stream, or would unpack to more than `bytesMax`.
 *
 * Each code stands for a string that is already in the output. The table holds the string's
 * position and length. So even if a few kilobytes unpack to megabytes, that costs no more than
 * copying the megabytes.
 *
 * `charge` hears of the bytes that were unpacked since its last call, before each pause and at the
 * end. It may throw.
 */
export function* lzwDecodeInSteps(
  packed: Bytes,
  bytesMax: number,
  charge: (length: number) => void = () => {},
): Steps<Bytes | undefined> {
  const out = new Output(Math.min(bytesMax, Math.max(64, packed.length * 4)), bytesMax);
  let [charged, pauseAt] = [0, decodedBetweenPauses];
  const starts = new Uint32Array(codesMax);
  const lengths = new Uint32Array(codesMax);
  let width = widthMin;
  /**
   * The code that will stand for the previous string and one more byte. When the table is full: the
   * last code, which is already assigned.
   */
  let next = endCode;
  /**
   * Position and length of the previous string in the output. Length 0 means that there is none.
   */
  let previousStart = 0;
  let previousLength = 0;
  let bits = 0;
  let bitCount = 0;
  let at = 0;
  for (;;) {
    if (at + out.used >= pauseAt) {
      charge(out.used - charged);
      [charged, pauseAt] = [out.used, at + out.used + decodedBetweenPauses];
      yield;
    }
    while (bitCount < width) {
      if (at >= packed.length) return undefined;
      bits |= (packed[at++] as number) << bitCount;
      bitCount += 8;
    }
    const code = bits & ((1 << width) - 1);
    bits >>>= width;
    bitCount -= width;
    if (code === endCode) break;
    if (code === clearCode) {
      width = widthMin;
      next = endCode;
      previousLength = 0;
      continue;
    }
    if (code > next) return undefined;

    // The new code stands for the previous string and the first byte of the one that follows. Both
    // are side by side in the output, so the new code can even be used at once.
    if (previousLength > 0 && next < codesMax) {
      starts[next] = previousStart;
      lengths[next] = previousLength + 1;
    }
    const start = out.used;
    const written = code < clearCode ? out.put(code) : out.repeat(starts[code] as number, lengths[code] as number);
    if (!written) return undefined;
    previousStart = start;
    previousLength = out.used - start;
    next++;
    if (next < 1 << width) continue;
    if (width < widthMax) width++;
    else {
      // The table is full: nothing more is assigned until a clear code.
      previousLength = 0;
      next--;
    }
  }
  charge(out.used - charged);
  return out.finish();
}

class Encoder {
  width = widthMin;
  readonly #packed: BitWriter;
  /** Maps a prefix code and a byte to their code. */
  readonly #codes = new Map<number, number>();
  #assigned = endCode;

  constructor(packed: BitWriter) {
    this.#packed = packed;
  }

  /**
   * Returns the code for `prefix` and `byte` if the table has one. Otherwise writes `prefix` and
   * continues with `byte`.
   */
  extend(prefix: number, byte: number): number {
    const key = (prefix << 8) | byte;
    const known = this.#codes.get(key);
    if (known !== undefined) return known;
    if (this.emit(prefix)) this.#codes.set(key, this.#assigned);
    return byte;
  }

  /**
   * Writes a code. False when the table was full and has been cleared: the string just written then
   * gets no code.
   */
  emit(code: number): boolean {
    this.#packed.write(code, this.width);
    this.#assigned++;
    if (this.#assigned === 1 << this.width) this.width++;
    if (this.#assigned !== lastCode) return true;
    this.#packed.write(clearCode, this.width);
    this.width = widthMin;
    this.#assigned = endCode;
    this.#codes.clear();
    return false;
  }
}

class BitWriter {
  readonly #bytes: Bytes;
  #used = 0;
  #bits = 0;
  #bitCount = 0;

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
  }

  write(code: number, width: number): void {
    this.#bits |= code << this.#bitCount;
    this.#bitCount += width;
    while (this.#bitCount >= 8) {
      this.#bytes[this.#used++] = this.#bits;
      this.#bits >>>= 8;
      this.#bitCount -= 8;
    }
  }

  finish(): Bytes {
    if (this.#bitCount > 0) this.#bytes[this.#used++] = this.#bits;
    return this.#bytes.slice(0, this.#used);
  }
}

class Output {
  used = 0;
  readonly #bytesMax: number;
  #bytes: Bytes;

  constructor(capacity: number, bytesMax: number) {
    this.#bytes = new Uint8Array(capacity);
    this.#bytesMax = bytesMax;
  }

  /** False when the output would become too long. */
  put(byte: number): boolean {
    if (!this.#room(1)) return false;
    this.#bytes[this.used++] = byte;
    return true;
  }

  /**
   * Appends the string at `start` once more. Its last byte may be the first byte of the new copy.
   * False when the output would become too long.
   */
  repeat(start: number, length: number): boolean {
    if (!this.#room(length)) return false;
    const bytes = this.#bytes;
    if (length < copiedMin) for (let at = 0; at < length; at++) bytes[this.used + at] = bytes[start + at] as number;
    else {
      bytes.copyWithin(this.used, start, start + length - 1);
      bytes[this.used + length - 1] = bytes[start + length - 1] as number;
    }
    this.used += length;
    return true;
  }

  finish(): Bytes {
    return this.#bytes.subarray(0, this.used);
  }

  #room(length: number): boolean {
    const needed = this.used + length;
    if (needed > this.#bytesMax) return false;
    if (needed > this.#bytes.length) {
      const larger = new Uint8Array(Math.min(this.#bytesMax, Math.max(this.#bytes.length * 2, needed)));
      larger.set(this.#bytes.subarray(0, this.used));
      this.#bytes = larger;
    }
    return true;
  }
}
