import type { Bytes } from "../../../core/base/bytes.ts";
import type { Compression } from "../../../core/ports/compression.ts";
import { compression as overStreams } from "../portable/compression.ts";
import { lazyBuiltin } from "./system/builtin.ts";

const zlib = lazyBuiltin<typeof import("node:zlib")>("node:zlib");
const streams = lazyBuiltin<typeof import("node:stream/promises")>("node:stream/promises");

/** Compressing this much takes less than a millisecond. Larger inputs go to another thread. */
const inOneTurnBytesMax = 64 * 1024;
/** JSON of the catalog becomes 8 % larger than at the default level, in a third of the time. */
const level = 2;
/** Each piece of output costs a round trip to another thread. */
const pieceBytes = 64 * 1024;

export const compression: Compression = {
  gunzip: overStreams.gunzip,
  // The web's CompressionStream has no option for the level.
  async *gzip(content): AsyncGenerator<Bytes> {
    const file = zlib().createGzip({ level, chunkSize: pieceBytes });
    // An error of `content` destroys `file`, and so reaches the loop.
    const feeding = streams()
      .pipeline(content, file)
      .catch(() => {});
    try {
      for await (const piece of file) yield new Uint8Array(piece);
    } finally {
      await feeding;
    }
  },
  // The result is a view of zlib's buffer. Without the copy, it would retain the whole buffer.
  gzipWhole(content) {
    // Most of the time for a short reply would go into clearing tables that it cannot fill.
    const windowBits = Math.min(15, Math.max(9, Math.ceil(Math.log2(content.length))));
    const options = { level, windowBits, memLevel: windowBits - 7, chunkSize: 256 + (content.length >> 2) };
    if (content.length <= inOneTurnBytesMax) return new Uint8Array(zlib().gzipSync(content, options));
    return new Promise((resolve, reject) =>
      zlib().gzip(content, options, (error, file) => (error === null ? resolve(new Uint8Array(file)) : reject(error))),
    );
  },
};
