/**
 * Memos in shared memory: a table of fixed size that forgets its oldest entries.
 *
 *   memory   the count of writes │ rows of 8 places
 *   place    sequence, the count at its last write, 16 bytes of the key's hash, the numbers
 *
 * Each place has a sequence lock, as in head.ts. Nobody waits for it: a write to a busy place is
 * dropped, and a thread that is killed in the middle of one spoils only that place.
 */
import type { Crypto } from "../ports/crypto.ts";
import { utf8 } from "../types/bytes.ts";
import type { Memos } from "../types/memos.ts";

const [sequenceCell, stampCell, firstTagCell, firstWordCell] = [0, 1, 2, 6];
const numbersMax = 5;
const placeCells = firstWordCell + 2 * numbersMax;
const placesPerRow = 8;
const rowCellCount = placesPerRow * placeCells;
/** A write takes less time than so many attempts, unless the writer lost its core. */
const attemptsMax = 64;

/** The size of the memory for so many memos, which must be a multiple of 8. */
export function memosBytes(count: number): number {
  return (1 + count * placeCells) * Int32Array.BYTES_PER_ELEMENT;
}

/** Each thread has its own object over the same memory. `get` fills a memo up with zeros. */
export class SharedMemos implements Memos {
  readonly #cells: Int32Array;
  readonly #crypto: Pick<Crypto, "sha256">;
  /** Atomics know no floats, so the numbers travel as pairs of words. */
  readonly #numbers = new Float64Array(numbersMax);
  readonly #words = new Int32Array(this.#numbers.buffer);
  /** The last key, because a `set` mostly follows its `get`. */
  #key: string | undefined;
  #tag = new Int32Array(0);
  #places: readonly number[] = [];

  constructor(memory: SharedArrayBuffer, crypto: Pick<Crypto, "sha256">) {
    this.#cells = new Int32Array(memory);
    this.#crypto = crypto;
  }

  get(key: string): readonly number[] | undefined {
    const cells = this.#cells;
    const place = this.#find(key);
    if (place === undefined) return undefined;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const sequence = Atomics.load(cells, place + sequenceCell);
      for (let at = 0; at < this.#words.length; at++) this.#words[at] = Atomics.load(cells, place + firstWordCell + at);
      if (!this.#hasTag(place)) return undefined;
      if (sequence % 2 === 0 && sequence === Atomics.load(cells, place + sequenceCell)) return [...this.#numbers];
    }
    return undefined;
  }

  set(key: string, numbers: readonly number[]): void {
    const cells = this.#cells;
    const place = this.#find(key) ?? this.#oldest();
    const sequence = Atomics.load(cells, place + sequenceCell) & ~1;
    this.#numbers.fill(0).set(numbers);
    if (Atomics.compareExchange(cells, place + sequenceCell, sequence, sequence + 1) !== sequence) return;
    Atomics.store(cells, place + stampCell, Atomics.add(cells, 0, 1) + 1);
    for (const [at, word] of this.#tag.entries()) Atomics.store(cells, place + firstTagCell + at, word);
    for (const [at, word] of this.#words.entries()) Atomics.store(cells, place + firstWordCell + at, word);
    Atomics.add(cells, place + sequenceCell, 1);
  }

  /** Clients choose parts of a key, so only a cryptographic hash keeps their memos apart. */
  #find(key: string): number | undefined {
    if (key !== this.#key) {
      const hash = new Int32Array(new Uint8Array(this.#crypto.sha256().update(utf8(key)).digest()).buffer);
      const row = ((hash.at(-1) ?? 0) >>> 0) % ((this.#cells.length - 1) / rowCellCount);
      this.#key = key;
      this.#tag = hash.subarray(0, firstWordCell - firstTagCell);
      this.#places = Array.from({ length: placesPerRow }, (_, at) => 1 + row * rowCellCount + at * placeCells);
    }
    return this.#places.find((place) => this.#hasTag(place));
  }

  #hasTag(place: number): boolean {
    return this.#tag.every((word, at) => word === Atomics.load(this.#cells, place + firstTagCell + at));
  }

  /** A busy place counts as the newest, so that a spoilt one does not block its row. */
  #oldest(): number {
    const cells = this.#cells;
    const ageOf = (place: number): number =>
      Atomics.load(cells, place + sequenceCell) % 2 === 0
        ? (Atomics.load(cells, 0) - Atomics.load(cells, place + stampCell)) >>> 0
        : -1;
    return this.#places.reduce((oldest, place) => (ageOf(place) > ageOf(oldest) ? place : oldest));
  }
}
