/** From a response of node:http or node:http2 to a `Response`. */
import { Buffer } from "node:buffer";
import { PassThrough, type Readable, type Transform } from "node:stream";
import { createBrotliDecompress, createUnzip } from "node:zlib";
import { ConsulError } from "../errors.ts";
import { AttemptError } from "../fetch/sending.ts";
import { type EncodedRequest, hopByHopHeaders } from "./request.ts";

export const headerBytesMax = 1024 * 1024;
/** A body up to this size frees its connection even if nobody reads it. */
const readAheadBytesMax = 64 * 1024;
const statusesWithoutBody = [204, 205, 304];
const decoders = new Map<unknown, () => Transform>([
  ["gzip", createUnzip],
  ["deflate", createUnzip],
  ["br", createBrotliDecompress],
]);
const unreachableBodies = new FinalizationRegistry<Readable>((buffer) => buffer.destroy());

export interface ResponseHead {
  readonly request: EncodedRequest;
  readonly status: number;
  readonly statusText: string;
  /** Names and values in turn. */
  readonly rawHeaders: readonly string[];
  readonly body: Readable;
  /** Why this side has ended the exchange. */
  abortReason?: unknown;
  /** Whether the whole body has arrived. */
  isComplete(): boolean;
  cancel(): void;
}

export function toResponse(head: ResponseHead): Response | Promise<Response> {
  const { request, status, rawHeaders, body } = head;
  const headers: [string, string][] = [];
  let encoding: string | undefined;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    const value = rawHeaders[at + 1]!;
    if (name === "content-encoding") encoding = encoding ? `${encoding}, ${value}` : value.toLowerCase();
    if (!hopByHopHeaders.has(name) && name[0] !== ":") headers.push([name, value]);
  }
  if (request.method === "HEAD" || statusesWithoutBody.includes(status)) {
    body.resume();
    return createResponse(head, headers, null);
  }
  // Neither a range of a compressed body nor an empty one can be decoded.
  const isEmpty = encoding && headers.some(([name, value]) => name === "content-length" && value === "0");
  const decoder = status === 206 || isEmpty ? undefined : decoders.get(encoding)?.();
  if (decoder) {
    const decoded = headers.filter(([name]) => name !== "content-encoding" && name !== "content-length");
    return createResponse(head, decoded, toWebStream(pipeBody(head, decoder)));
  }
  if (!head.isComplete() || body.destroyed)
    return createResponse(head, headers, toWebStream(pipeBody(head, new PassThrough({ highWaterMark: readAheadBytesMax }))));
  // Most bodies arrive with their head. They need no web stream.
  const pieces: Buffer<ArrayBuffer>[] = [];
  return new Promise((resolve) =>
    body
      .on("data", (piece) => pieces.push(piece))
      .on("end", resolve)
      .on("close", resolve),
  ).then(() => {
    if (!body.readableEnded || head.abortReason) throw truncationError(head);
    return createResponse(head, headers, pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces));
  });
}

function createResponse(head: ResponseHead, headers: [string, string][], body: BodyInit | null): Response {
  const { request, status, statusText } = head;
  try {
    // Only Bun and Deno would accept 101.
    if (status < 200) throw new RangeError(`unexpected status ${status}`);
    // The constructor takes neither a URL nor a status above 599.
    const response = new Response(body, { status: Math.min(status, 599), statusText, headers });
    if (status > 599) Object.defineProperty(response, "status", { value: status });
    return Object.defineProperty(response, "url", { value: request.route.origin + request.path });
  } catch (cause) {
    head.cancel();
    throw new AttemptError("reset", cause);
  }
}

function truncationError({ abortReason, request }: ResponseHead): unknown {
  return abortReason ?? new ConsulError("unavailable", `The response of ${request.route.origin} ended before it was complete`);
}

function pipeBody(head: ResponseHead, buffer: Transform): Readable {
  const { body } = head;
  const finish = (): void => {
    if (buffer.writableEnded) return;
    if (body.readableEnded && head.isComplete() && !head.abortReason) buffer.end();
    else buffer.destroy(truncationError(head) as Error);
  };
  body.on("end", finish).on("close", finish).pipe(buffer, { end: false });
  if (body.destroyed) finish();
  // The iterator of `toWebStream` reports the error, whenever it is read.
  return buffer.on("error", () => {}).on("close", () => buffer.writableEnded || head.cancel());
}

/** Unlike with `Readable.toWeb`, the socket does not keep an unread stream from being collected. */
function toWebStream(buffer: Readable): ReadableStream<Uint8Array> {
  const pieces = buffer[Symbol.asyncIterator]();
  const pull = async (queue: ReadableStreamDefaultController): Promise<void> => {
    const { done, value } = await pieces.next();
    if (done) queue.close();
    else queue.enqueue(new Uint8Array(value));
  };
  const stream = new ReadableStream({ pull, cancel: () => void buffer.destroy() }, { highWaterMark: 0 });
  unreachableBodies.register(stream, buffer);
  return stream;
}
