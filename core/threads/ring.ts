/**
 * A ring of records in shared memory. One thread writes and never waits; the others read.
 *
 *   memory   lap, reserved, end │ one flag per reader: wake me │ records, wrapping around
 *   record   length (4 bytes), index (8), data
 *
 * A position counts all bytes ever written. The cells hold the low 32 bits of one, and `lap` tells
 * a reader that is gigabytes behind from one that is not.
 *
 * The writer announces bytes as `reserved` before it overwrites them, and moves `end` afterwards. A
 * reader copies first, and trusts the copy only if `reserved` has not reached it even then.
 */
import type { Bytes } from "../types/bytes.ts";
import { assert } from "../types/errors.ts";

const [lapCell, reservedCell, endCell, firstFlagCell] = [0, 1, 2, 3];
const cellCount = 128;
const cellsBytes = cellCount * Int32Array.BYTES_PER_ELEMENT;
const prefixBytes = 12;
/** Two laps must fit into a cell. */
const capacityMax = 2 ** 30;
/** One `take` returns so many bytes, or a single larger record. */
const batchBytesMax = 16 * 1024;

export interface RingRecord {
  readonly index: number;
  readonly data: Bytes;
}

/** The size of the memory for a ring that holds `capacity` bytes. */
export function ringMemoryBytes(capacity: number): number {
  assert(capacity <= capacityMax, "a ring has at most 1 GiB");
  return cellsBytes + capacity;
}

export class RingWriter {
  readonly #cells: Int32Array;
  readonly #bytes: Uint8Array;
  readonly #prefix = new Uint8Array(prefixBytes);
  readonly #prefixView = new DataView(this.#prefix.buffer);
  #position = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#cells = new Int32Array(memory, 0, cellCount);
    this.#bytes = new Uint8Array(memory, cellsBytes);
  }

  /** A reader that begins here gets all later records. */
  get position(): number {
    return this.#position;
  }

  /** A record above half the ring is not written, and overtakes all readers instead. */
  append(index: number, data: Bytes): void {
    const size = prefixBytes + data.length;
    if (size > this.#bytes.length / 2) {
      this.overtakeAll();
      return;
    }
    const at = this.#position;
    this.#reserve(size);
    this.#prefixView.setUint32(0, data.length);
    this.#prefixView.setFloat64(4, index);
    this.#put(at, this.#prefix);
    this.#put(at + prefixBytes, data);
    Atomics.store(this.#cells, endCell, this.#position);
  }

  /** Marks a break: no reader gets from the earlier records to the later ones. */
  overtakeAll(): void {
    this.#reserve(this.#bytes.length + 1);
    Atomics.store(this.#cells, endCell, this.#position);
  }

  /** Returns true once after each {@link RingReader.askForWakeUp} of this reader. */
  owesWakeUp(reader: number): boolean {
    return Atomics.exchange(this.#cells, firstFlagCell + reader, 0) === 1;
  }

  #reserve(size: number): void {
    this.#position += size;
    Atomics.store(this.#cells, lapCell, Math.floor(this.#position / this.#bytes.length));
    // Unlike a store, an exchange keeps the processor from starting the plain writes early.
    Atomics.exchange(this.#cells, reservedCell, this.#position);
  }

  #put(position: number, data: Uint8Array): void {
    const at = position % this.#bytes.length;
    const room = this.#bytes.length - at;
    this.#bytes.set(data.length <= room ? data : data.subarray(0, room), at);
    if (data.length > room) this.#bytes.set(data.subarray(room));
  }
}

export class RingReader {
  readonly #cells: Int32Array;
  readonly #bytes: Uint8Array;
  #position: number;

  /** `position` is one that the writer has had. */
  constructor(memory: SharedArrayBuffer, position: number) {
    this.#cells = new Int32Array(memory, 0, cellCount);
    this.#bytes = new Uint8Array(memory, cellsBytes);
    this.#position = position;
  }

  get position(): number {
    return this.#position;
  }

  /** The position after the last whole record. May be Infinity for a reader that is overtaken. */
  end(): number {
    return this.#positionOf(Atomics.load(this.#cells, endCell));
  }

  /** Returns copies of the next records, none at the end, and undefined once it is overtaken. */
  take(): readonly RingRecord[] | undefined {
    let batch = this.#copy(Math.min(this.end() - this.#position, batchBytesMax, this.#bytes.length));
    if (batch !== undefined && batch.byteLength > 0 && sizeAt(batch, 0) > batch.byteLength) batch = this.#copy(sizeAt(batch, 0));
    if (batch === undefined) return undefined;
    const records: RingRecord[] = [];
    let at = 0;
    for (; at + prefixBytes <= batch.byteLength && at + sizeAt(batch, at) <= batch.byteLength; at += sizeAt(batch, at))
      records.push({
        index: batch.getFloat64(at + 4),
        data: new Uint8Array(batch.buffer, at + prefixBytes, batch.getUint32(at)),
      });
    this.#position += at;
    return records;
  }

  /** Look at the end afterwards: a record may have come just before. `reader` is below 125. */
  askForWakeUp(reader: number): void {
    Atomics.store(this.#cells, firstFlagCell + reader, 1);
  }

  #copy(length: number): DataView<ArrayBuffer> | undefined {
    const copy = new Uint8Array(length);
    const at = this.#position % this.#bytes.length;
    const first = this.#bytes.subarray(at, at + length);
    copy.set(first);
    if (first.length < length) copy.set(this.#bytes.subarray(0, length - first.length), first.length);
    // Unlike a load, an addition keeps the processor from finishing the plain reads late.
    const reserved = this.#positionOf(Atomics.add(this.#cells, reservedCell, 0));
    return reserved - this.#position > this.#bytes.length ? undefined : new DataView(copy.buffer);
  }

  #positionOf(lowBits: number): number {
    const laps = (Atomics.load(this.#cells, lapCell) - Math.floor(this.#position / this.#bytes.length)) >>> 0;
    return laps > 1 ? Number.POSITIVE_INFINITY : this.#position + ((lowBits - this.#position) >>> 0);
  }
}

function sizeAt(batch: DataView, at: number): number {
  return prefixBytes + batch.getUint32(at);
}
