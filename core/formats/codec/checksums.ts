/** Checksums that are part of a format on the wire or on disk. */
import crc from "crc-32";
import type { Bytes } from "../../base/bytes.ts";

/**
 * CRC-32 (IEEE 802.3, reflected), like Go's `crc32.ChecksumIEEE`: unsigned, in [0, 2^32). `before`
 * is the checksum of the bytes that precede `content`.
 */
export function crc32(content: Bytes, before = 0): number {
  return crc.buf(content, before) >>> 0;
}
