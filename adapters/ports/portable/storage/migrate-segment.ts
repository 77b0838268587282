/**
 * Reads a log segment of the first layout, whose records were not aligned to sectors. Their
 * payloads are today's.
 *
 *   segment:  magic 4 │ version 4 │ number 8 │ first sequence 8 │ salt 8 │ zeros │ crc 4, at byte 60 │ records
 *   record:   magic 4 │ length 4 │ crc 4 │ 0 4 │ sequence 8 │ payload │ zeros to a multiple of 8
 */

import { type Bytes, concat } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import { crc32 } from "../../../../core/formats/codec/checksums.ts";
import { corruptLogRemedy } from "../../../../core/ports/storage.ts";

const segmentMagic = 0x50435741;
const recordMagic = 0x5743524c;
const segmentHeaderBytes = 64;
const recordHeaderBytes = 24;
const alignment = 8;

export interface EarlySegment {
  readonly number: number;
  readonly firstSequence: number;
  readonly salt: Bytes;
  /** An incomplete last record is left out. It was never acknowledged. */
  readonly payloads: readonly Bytes[];
}

/** Undefined unless the header is intact and has that layout. Throws `wal-corrupt`. */
export function readEarlySegment(path: string, bytes: Bytes): EarlySegment | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < segmentHeaderBytes || view.getUint32(0) !== segmentMagic || view.getUint32(4) !== 1) return undefined;
  if (view.getUint32(60) !== crc32(bytes.subarray(0, 60))) return undefined;
  const firstSequence = view.getFloat64(16);
  const salt = bytes.slice(24, 32);

  /** The checksum was computed with the salt in its place. */
  function recordAt(at: number): { readonly sequence: number; readonly payload: Bytes } | undefined {
    if (at + recordHeaderBytes > bytes.length || view.getUint32(at) !== recordMagic) return undefined;
    const end = at + recordHeaderBytes + view.getUint32(at + 4);
    const covered = concat([bytes.subarray(at, at + 8), salt, bytes.subarray(at + 16, end)]);
    if (end > bytes.length || crc32(covered) !== view.getUint32(at + 8)) return undefined;
    return { sequence: view.getFloat64(at + 16), payload: covered.subarray(recordHeaderBytes) };
  }

  const payloads: Bytes[] = [];
  let end = segmentHeaderBytes;
  for (let record = recordAt(end); record?.sequence === firstSequence + payloads.length; record = recordAt(end)) {
    payloads.push(record.payload);
    end += Math.ceil((recordHeaderBytes + record.payload.length) / alignment) * alignment;
  }

  for (let later = end; later < bytes.length; later += alignment)
    if (recordAt(later) !== undefined)
      throw new AgentError("wal-corrupt", {
        message: `The log ${path} is corrupt at byte ${end}: a record fails its checksum and is not the last one. ${corruptLogRemedy}`,
      });
  return { number: view.getFloat64(8), firstSequence, salt, payloads };
}
