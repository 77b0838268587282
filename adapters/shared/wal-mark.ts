/**
 * A file that says how far the log was durable at some time. The log itself cannot say that of its
 * last record.
 *
 *   raft/wal/durable:   magic 4 │ version 4 │ segment 8 │ next sequence 8 │ salt of the segment 8 │ crc 4
 *
 * The mark is written when the log has been idle for a while, and when it is closed. It is not
 * synced, and so costs no write any time. A complete mark is always true. An old one only says less
 * than it could; a lost or corrupt one says nothing. If the log ends before its mark, it has lost
 * records that were acknowledged: the disk now returns zeros for them, or never wrote what it had
 * confirmed.
 */
import { crc32 } from "../../core/codec/checksums.ts";
import { type Bytes, equalBytes } from "../../core/types/bytes.ts";
import { checkedInteger } from "../../core/types/ids.ts";
import { type SegmentHeader, saltBytes } from "./wal.ts";

export const markName = "durable";
/** Less than a sector, so it is written as a whole or not at all. */
const markBytes = 36;

const magic = 0x5043574d; // "PCWM"
const version = 1;

export interface WalMark {
  readonly segment: number;
  readonly salt: Bytes;
  /** All records before this one were durable. */
  readonly nextSequence: number;
}

export function encodeMark({ segment, salt, nextSequence }: WalMark): Bytes {
  const bytes = new Uint8Array(markBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, magic);
  view.setUint32(4, version);
  view.setFloat64(8, segment);
  view.setFloat64(16, nextSequence);
  bytes.set(salt, 24);
  view.setUint32(24 + saltBytes, crc32(bytes.subarray(0, 24 + saltBytes)));
  return bytes;
}

/** Undefined if the bytes are no mark, or not a complete one. */
export function decodeMark(bytes: Bytes): WalMark | undefined {
  if (bytes.length < markBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0) !== magic || view.getUint32(4) !== version) return undefined;
  if (view.getUint32(24 + saltBytes) !== crc32(bytes.subarray(0, 24 + saltBytes))) return undefined;
  const segment = checkedInteger(view.getFloat64(8));
  const nextSequence = checkedInteger(view.getFloat64(16));
  if (segment === undefined || nextSequence === undefined) return undefined;
  return { segment, salt: bytes.slice(24, 24 + saltBytes), nextSequence };
}

/**
 * Says what is missing in a log with these segments (the oldest first) whose next record would be
 * `nextSequence`. Undefined if nothing is.
 */
export function missingBefore(mark: WalMark, segments: readonly SegmentHeader[], nextSequence: number): string | undefined {
  const last = segments[segments.length - 1];
  if (last === undefined || mark.segment > last.number) return `segment ${mark.segment} is missing, and was durable`;
  const marked = segments.find(({ number }) => number === mark.segment);
  // Nothing is missing if the log reaches its mark. The mark of an older segment that was deleted,
  // or of another log, says nothing about this one.
  if (marked === undefined || !equalBytes(marked.salt, mark.salt) || mark.nextSequence <= nextSequence) return undefined;
  return `it ends before record ${nextSequence}, and all up to ${mark.nextSequence - 1} were durable`;
}
