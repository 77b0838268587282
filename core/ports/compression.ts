import type { Bytes } from "../types/bytes.ts";

/**
 * gzip as a stream, so that neither side is ever in memory as a whole. Ending an iteration early
 * releases the rest.
 */
export interface Compression {
  gzip(content: AsyncIterable<Bytes>): AsyncGenerator<Bytes>;
  /**
   * Compresses the body of a reply, quickly rather than tightly, and without the cost of a stream.
   * Returns a promise if that would take longer than a turn. Absent where the platform has only
   * streams.
   */
  gzipWhole?(content: Bytes): Bytes | Promise<Bytes>;
  /**
   * Throws the platform's error when the content is not a gzip file, ends early, or has a wrong
   * checksum.
   */
  gunzip(content: AsyncIterable<Bytes>): AsyncGenerator<Bytes>;
}
