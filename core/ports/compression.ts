import type { Bytes } from "../types/bytes.ts";

/**
 * gzip as a stream, so that neither side is ever in memory as a whole. Ending an iteration early
 * releases the rest.
 */
export interface Compression {
  gzip(content: AsyncIterable<Bytes>): AsyncGenerator<Bytes>;
  /**
   * Compresses short content in this turn, which spares the cost of a stream. Absent where the
   * platform has only streams.
   */
  gzipNow?(content: Bytes): Bytes;
  /**
   * Throws the platform's error when the content is not a gzip file, ends early, or has a wrong
   * checksum.
   */
  gunzip(content: AsyncIterable<Bytes>): AsyncGenerator<Bytes>;
}
