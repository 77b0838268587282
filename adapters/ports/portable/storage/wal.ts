/**
 * The format of the write-ahead log: how a batch becomes a record, how records are found again, and
 * how a torn end is told from corruption. The functions are pure. wal-log.ts decides what is
 * written where, and wal-batch.ts encodes the payload.
 *
 *   segment:  header, a sector of its own │ record │ record │ … │ zeros up to where the file was extended
 *   record:   magic 4 │ length 4 │ crc of the payload 4 │ mask 4 │ sequence 8 │ crc of the header 4 │ 0 4 │ payload │ ones
 *
 * Each batch is one record, so it is there as a whole or not at all. Records begin and end at
 * multiples of 32 bytes. So a header always lies in one sector, and cannot be written in part. Its
 * checksum covers the segment's random salt. So nothing that a client stores can be taken for a
 * record. Sequence numbers increase by one through all segments.
 *
 * A batch is written only after the previous one is durable. So a crash can only affect the last
 * record. Some of its sectors may be unwritten, or everything from some byte on (wal-tear.ts). This
 * tells a torn record from a corrupt log:
 *
 *   found where the next record should be               conclusion
 *   a header of a higher sequence, here or behind       corrupt: what comes before that was durable
 *   zeros, and something behind them                    torn: the first sector was not written
 *   a header that fails its check, zeros behind it      torn: not written to its end
 *   a header that fails its check, something behind it  corrupt
 *   a good header, and zeros in a part or at the end    torn
 *   a good header, all was written, a bad payload       corrupt
 */

import { type Bytes, emptyBytes } from "../../../../core/base/bytes.ts";
import { assert } from "../../../../core/base/errors/errors.ts";
import { asNonNegativeInteger } from "../../../../core/base/id-checks.ts";
import { encodedBytesMax } from "../../../../core/formats/codec/cbor.ts";
import { crc32 } from "../../../../core/formats/codec/checksums.ts";
import { decodeBatch, type WalBatch } from "./wal-batch.ts";
import { applyMask, hasUnwrittenPart, isZero, maskIfLooksUnwritten } from "./wal-tear.ts";

const segmentHeaderBytes = 64;
const recordHeaderBytes = 32;
export const saltBytes = 8;
/** Version of this format. Files of another version cannot be read. */
export const formatVersion = 2;

const segmentMagic = 0x50435741; // "PCWA"
const recordMagic = 0x5743524c;
/** A record ends with at least this many bytes of ones. */
const trailerBytes = 8;
/** Sectors are multiples of this size, and a header fits into it. */
const alignment = recordHeaderBytes;
const sectorBytesMax = 65_536;
/** The size of the buffers that copies of payloads share. */
const sharedBytes = 128 * 1024;

export interface SegmentHeader {
  readonly number: number;
  /** Sequence number of the first record. */
  readonly firstSequence: number;
  readonly salt: Bytes;
  /**
   * The size of an atomic disk write, as assumed when the segment was created. A multiple of 32.
   */
  readonly sectorBytes: number;
}

export type DecodedSegmentHeader =
  | { readonly kind: "header"; readonly header: SegmentHeader }
  /** The header is intact, but has another format version. */
  | { readonly kind: "foreign"; readonly version: number }
  | { readonly kind: "damaged" };

export function encodeSegmentHeader(header: SegmentHeader): Bytes {
  assert(header.salt.length === saltBytes, "the segment salt has the expected length");
  assert(isSectorSize(header.sectorBytes), "the sector size is valid");
  const bytes = new Uint8Array(segmentHeaderBytes);
  const view = viewOf(bytes);
  view.setUint32(0, segmentMagic);
  view.setUint32(4, formatVersion);
  view.setFloat64(8, header.number);
  view.setFloat64(16, header.firstSequence);
  bytes.set(header.salt, 24);
  view.setUint32(32, header.sectorBytes);
  view.setUint32(segmentHeaderBytes - 4, crc32(bytes.subarray(0, segmentHeaderBytes - 4)));
  return bytes;
}

export function decodeSegmentHeader(bytes: Bytes): DecodedSegmentHeader {
  if (bytes.length < segmentHeaderBytes) return { kind: "damaged" };
  const view = viewOf(bytes);
  if (view.getUint32(0) !== segmentMagic) return { kind: "damaged" };
  if (view.getUint32(segmentHeaderBytes - 4) !== crc32(bytes.subarray(0, segmentHeaderBytes - 4))) return { kind: "damaged" };
  const version = view.getUint32(4);
  if (version !== formatVersion) return { kind: "foreign", version };
  const number = asNonNegativeInteger(view.getFloat64(8));
  const firstSequence = asNonNegativeInteger(view.getFloat64(16));
  const sectorBytes = view.getUint32(32);
  if (number === undefined || firstSequence === undefined || !isSectorSize(sectorBytes)) return { kind: "damaged" };
  return { kind: "header", header: { number, firstSequence, salt: bytes.slice(24, 24 + saltBytes), sectorBytes } };
}

/**
 * Position of a segment's first record. It has a sector of its own, because writing to the header's
 * sector could corrupt the header.
 */
export function firstRecordOffset({ sectorBytes }: Pick<SegmentHeader, "sectorBytes">): number {
  return Math.ceil(segmentHeaderBytes / sectorBytes) * sectorBytes;
}

/** Length of the whole record for a payload of this length. */
export function recordLengthForPayload(payloadBytes: number): number {
  return Math.ceil((recordHeaderBytes + payloadBytes + trailerBytes) / alignment) * alignment;
}

/** Encodes a whole record. `at` is its position in the file, a multiple of 32. */
export function encodeRecord(payload: Bytes, sequence: number, at: number, { salt, sectorBytes }: SegmentHeader): Bytes {
  assert(at % alignment === 0 && payload.length <= encodedBytesMax, "a record is aligned and within its size limit");
  const end = recordHeaderBytes + payload.length;
  const bytes = new Uint8Array(recordLengthForPayload(payload.length));
  bytes.set(payload, recordHeaderBytes);
  bytes.fill(255, end);
  const mask = maskIfLooksUnwritten(bytes, recordHeaderBytes, end, salt, { at, sectorBytes });
  const view = viewOf(bytes);
  view.setUint32(0, recordMagic);
  view.setUint32(4, payload.length);
  view.setUint32(8, crc32(bytes.subarray(recordHeaderBytes, end)));
  view.setUint32(12, mask);
  view.setFloat64(16, sequence);
  view.setUint32(24, headerCheck(bytes, 0, salt));
  return bytes;
}

export type ScannedSegment =
  /**
   * `end` is the position of the next record. `last` is that of the last one, or equals `end` if
   * there is none.
   */
  | {
      readonly kind: "whole";
      readonly batches: readonly WalBatch[];
      readonly last: number;
      readonly end: number;
      readonly nextSequence: number;
    }
  /** The last record is incomplete. It begins at `end`. */
  | { readonly kind: "torn"; readonly batches: readonly WalBatch[]; readonly end: number; readonly nextSequence: number }
  | { readonly kind: "corrupt"; readonly at: number; readonly what: string };

/** Reads all records of a segment. Never throws, whatever the bytes are. */
export function scanSegment(bytes: Bytes, header: SegmentHeader): ScannedSegment {
  const batches: WalBatch[] = [];
  let at = firstRecordOffset(header);
  const copies = new Copies(bytes.length - at);
  let last = at;
  let sequence = header.firstSequence;
  for (;;) {
    const record = headerAt(bytes, at, header.salt);
    const payload = record?.sequence === sequence ? payloadAt(bytes, at, record, copies) : undefined;
    if (payload === undefined) break;
    const batch = decodeBatch(payload);
    if (batch === undefined) return { kind: "corrupt", at, what: "a record with a good checksum cannot be decoded" };
    batches.push(batch);
    last = at;
    at += recordLengthForPayload(payload.length);
    sequence++;
  }
  if (isZero(bytes, at, bytes.length)) return { kind: "whole", batches, last, end: at, nextSequence: sequence };
  const what = damageAt(bytes, at, sequence, header);
  return what === undefined ? { kind: "torn", batches, end: at, nextSequence: sequence } : { kind: "corrupt", at, what };
}

interface RecordHeader {
  readonly length: number;
  readonly payloadCheck: number;
  readonly mask: number;
  readonly sequence: number;
}

/**
 * Distinguishes corruption from a torn write, at a record that failed its checksum. Returns a
 * description of damage that a torn write cannot explain, or undefined if the record is only torn.
 */
function damageAt(bytes: Bytes, at: number, sequence: number, { salt, sectorBytes }: SegmentHeader): string | undefined {
  // Start at `at` and not after it, because a misdirected write may have put a later record here.
  // The header of a later record is enough, even if that record is torn, because it was started
  // only after this one was durable.
  for (let later = at; later + recordHeaderBytes <= bytes.length; later += alignment) {
    const found = headerAt(bytes, later, salt)?.sequence;
    if (found !== undefined && (found > sequence || (found === sequence && later > at)))
      return "a record fails its checksum and is not the last one";
  }
  const written = at + recordHeaderBytes;
  if (isZero(bytes, at, written) || isZero(bytes, written, bytes.length)) return undefined;
  const record = headerAt(bytes, at, salt);
  if (record === undefined) return "the header of the last record fails its checksum";
  if (record.sequence !== sequence) return `record ${record.sequence} found where record ${sequence} was expected`;
  const end = at + recordLengthForPayload(record.length);
  if (hasUnwrittenPart(bytes, { at, end, sectorBytes }) || isZero(bytes, end - trailerBytes, end)) return undefined;
  return "the last record fails its checksum, although it was fully written";
}

/** The header at `at`. Undefined if there is none that passes its check. */
function headerAt(bytes: Bytes, at: number, salt: Bytes): RecordHeader | undefined {
  if (at + recordHeaderBytes > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, recordHeaderBytes);
  if (view.getUint32(0) !== recordMagic || view.getUint32(28) !== 0) return undefined;
  if (view.getUint32(24) !== headerCheck(bytes, at, salt)) return undefined;
  const sequence = asNonNegativeInteger(view.getFloat64(16));
  const length = view.getUint32(4);
  if (sequence === undefined || length > encodedBytesMax) return undefined;
  return { length, payloadCheck: view.getUint32(8), mask: view.getUint32(12), sequence };
}

/** A copy of the payload. Undefined if it fails its check. */
function payloadAt(bytes: Bytes, at: number, { length, payloadCheck, mask }: RecordHeader, copies: Copies): Bytes | undefined {
  const from = at + recordHeaderBytes;
  if (from + length > bytes.length) return undefined;
  const written = bytes.subarray(from, from + length);
  if (crc32(written) !== payloadCheck) return undefined;
  const payload = copies.of(written);
  if (mask !== 0) applyMask(payload, 0, length, mask);
  return payload;
}

/**
 * Copies payloads into shared buffers, a few dozen to each. One buffer for a whole segment would be
 * retained as long as any of its entries, and one buffer for each copy would cost more than reading
 * the segment.
 */
class Copies {
  readonly #sharedBytes: number;
  #free: Bytes = emptyBytes;

  /** `bytesMax`: the size of all copies together. */
  constructor(bytesMax: number) {
    this.#sharedBytes = Math.min(bytesMax, sharedBytes);
  }

  of(bytes: Bytes): Bytes {
    if (bytes.length > this.#free.length) this.#free = new Uint8Array(Math.max(bytes.length, this.#sharedBytes));
    const copy = this.#free.subarray(0, bytes.length);
    copy.set(bytes);
    this.#free = this.#free.subarray(bytes.length);
    return copy;
  }
}

function headerCheck(bytes: Bytes, at: number, salt: Bytes): number {
  return crc32(salt, crc32(bytes.subarray(at, at + 24)));
}

function isSectorSize(bytes: number): boolean {
  return bytes >= alignment && bytes <= sectorBytesMax && bytes % alignment === 0;
}

function viewOf(bytes: Bytes): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
