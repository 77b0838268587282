/** Content codings. As in browsers, curl and `fetch`, compressed data may lack its end. */
import { pipeline, Readable, type Transform } from "node:stream";
import zlib from "node:zlib";

/** Each coding takes memory, and multiplies the size of the body. */
const codingsMax = 5;

export type DecoderFactory = (firstByte: number) => Transform;

const lenient = { finishFlush: zlib.constants.Z_SYNC_FLUSH };
const createUnzip = () => zlib.createUnzip(lenient);

/** Some servers leave out the header of zlib, which begins with the compression method 8. */
function createInflate(firstByte: number): Transform {
  const hasZlibHeader = (firstByte & 0x0f) === 8;
  return hasZlibHeader ? zlib.createInflate(lenient) : zlib.createInflateRaw(lenient);
}

const factories = new Map<string, DecoderFactory | undefined>([
  ["gzip", createUnzip],
  ["x-gzip", createUnzip],
  ["deflate", createInflate],
  ["br", () => zlib.createBrotliDecompress({ finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH })],
  // Node has it from 22.15 on.
  ["zstd", "createZstdDecompress" in zlib ? () => zlib.createZstdDecompress() : undefined],
]);

/** The decoders for a Content-Encoding in their order, or undefined if the body stays encoded. */
export function decodersOf(encoding: string): DecoderFactory[] | undefined {
  const codings = encoding.split(",", codingsMax + 1);
  if (codings.length > codingsMax) return undefined;

  const decoders = codings.map((coding) => factories.get(coding.trim().toLowerCase()));
  if (!decoders.every((decoder) => decoder !== undefined)) return undefined;
  return decoders.reverse();
}

export async function* decode(
  pieces: AsyncIterableIterator<Uint8Array>,
  create: DecoderFactory,
): AsyncIterableIterator<Uint8Array> {
  const first = await pieces.next();
  if (first.done) return;

  const decoder = create(first.value[0]!);
  decoder.write(first.value);

  // The iterator of the decoder reports every error of the pipeline.
  yield* pipeline(Readable.from(pieces, { objectMode: false }), decoder, () => {});
}
