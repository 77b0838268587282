/** Checksums that are part of a format on the wire or on disk. */
import type { Bytes } from "../values/bytes.ts";

const polynomial = 0xedb88320;

/** For each byte, how it changes the remainder when no more bytes follow it. */
function firstTable(): Int32Array {
  return new Int32Array(256).map((_, byte) => {
    let remainder = byte;
    for (let bit = 0; bit < 8; bit++) remainder = remainder & 1 ? (remainder >>> 1) ^ polynomial : remainder >>> 1;
    return remainder;
  });
}

/**
 * Derives the table for one more following byte. It works on bytes instead of bits, because it runs
 * at every startup.
 */
function nextTable(table: Int32Array): Int32Array {
  return table.map((remainder) => (after0[remainder & 255] as number) ^ (remainder >>> 8));
}

/**
 * Eight constants instead of one array: before the engine has optimized the code, that takes half
 * the time, and a start reads the whole log.
 */
const after0 = firstTable();
const after1 = nextTable(after0);
const after2 = nextTable(after1);
const after3 = nextTable(after2);
const after4 = nextTable(after3);
const after5 = nextTable(after4);
const after6 = nextTable(after5);
const after7 = nextTable(after6);

/**
 * CRC-32 (IEEE 802.3, reflected), like Go's `crc32.ChecksumIEEE`: unsigned, in [0, 2^32).
 *
 * It handles eight bytes at a time ("slicing by 8", Kounavis and Berry 2005), which takes a quarter
 * of the time of single bytes. Everything that is written to the log or read from it passes through
 * here.
 */
export function crc32(content: Bytes): number {
  const { length } = content;
  let remainder = -1;
  let at = 0;
  for (; at + 8 <= length; at += 8) {
    remainder ^=
      (content[at] as number) |
      ((content[at + 1] as number) << 8) |
      ((content[at + 2] as number) << 16) |
      ((content[at + 3] as number) << 24);
    remainder =
      (after7[remainder & 255] as number) ^
      (after6[(remainder >>> 8) & 255] as number) ^
      (after5[(remainder >>> 16) & 255] as number) ^
      (after4[remainder >>> 24] as number) ^
      (after3[content[at + 4] as number] as number) ^
      (after2[content[at + 5] as number] as number) ^
      (after1[content[at + 6] as number] as number) ^
      (after0[content[at + 7] as number] as number);
  }
  for (; at < length; at++) remainder = (after0[(remainder ^ (content[at] as number)) & 255] as number) ^ (remainder >>> 8);
  return ~remainder >>> 0;
}
