/** From a response of node:http or node:http2 to a `Response`. */
import { Buffer } from "node:buffer";
import { PassThrough, type Readable } from "node:stream";
import { type AgentResponse, bufferedResponse, findHeader } from "../channel.ts";
import { ConsulError } from "../errors.ts";
import { statusesWithoutBody, withFields } from "../fetch/response.ts";
import { AttemptError } from "../fetch/sending.ts";
import { type DecoderFactory, decode, decodersOf } from "./decoding.ts";
import { type EncodedRequest, hopByHopHeaders } from "./request.ts";

export const headerBytesMax = 1024 * 1024;
/** A body up to this size frees its connection even if nobody reads it. */
const readAheadBytesMax = 64 * 1024;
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
  const { request, status, body } = head;
  const { headers, encoding } = parseHeaders(head.rawHeaders);
  if (request.method === "HEAD" || statusesWithoutBody.includes(status)) {
    body.resume();
    return createResponse(head, headers, null);
  }

  // A range of a compressed body cannot be decoded.
  const decoders = encoding && status !== 206 && decodersOf(encoding);
  if (decoders) {
    const decoded = headers.filter(([name]) => name !== "content-encoding" && name !== "content-length");
    return createResponse(head, decoded, toWebStream(pipeBody(head), decoders));
  }

  if (!head.isComplete() || body.destroyed) return createResponse(head, headers, toWebStream(pipeBody(head)));
  // Most bodies arrive with their head. They need no web stream.
  return toBufferedResponse(head, headers);
}

/** Reads a whole response for the client's own calls. */
export async function toAgentResponse(head: ResponseHead): Promise<AgentResponse> {
  const { status, rawHeaders } = head;
  // Only a proxy compresses without being asked, or switches protocols.
  if (findHeader(rawHeaders, "content-encoding") || status < 200) return toResponse(head);

  return bufferedResponse(status, rawHeaders, await readBody(head));
}

/** Returns the end-to-end headers, and the list of all content codings. */
function parseHeaders(rawHeaders: readonly string[]) {
  const headers: [string, string][] = [];
  let encoding: string | undefined;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    const value = rawHeaders[at + 1]!;
    if (name === "content-encoding") encoding = encoding ? `${encoding}, ${value}` : value;
    if (!hopByHopHeaders.has(name) && !name.startsWith(":")) headers.push([name, value]);
  }

  return { headers, encoding };
}

async function toBufferedResponse(head: ResponseHead, headers: [string, string][]): Promise<Response> {
  const bytes = await readBody(head);
  // Deno makes a byte stream of a Blob, but not of bytes.
  return createResponse(head, headers, "Deno" in globalThis ? new Blob([bytes]) : bytes);
}

async function readBody(head: ResponseHead): Promise<Buffer<ArrayBuffer>> {
  const { body } = head;
  const pieces: Buffer<ArrayBuffer>[] = [];
  await new Promise((resolve) => {
    body.on("data", (piece) => pieces.push(piece));
    body.on("end", resolve);
    body.on("close", resolve);
    if (body.destroyed) resolve(undefined);
  });
  if (!body.readableEnded || head.abortReason) throw truncationError(head);

  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
}

function createResponse(head: ResponseHead, headers: [string, string][], body: BodyInit | null): Response {
  const { status, statusText } = head;
  try {
    // Only Bun and Deno would accept 101.
    if (status < 200) throw new RangeError(`unexpected status ${status}`);

    // The constructor takes no status above 599.
    const response = new Response(body, { status: Math.min(status, 599), statusText, headers });
    return status > 599 ? withFields(response, { status }) : response;
  } catch (cause) {
    head.cancel();
    throw new AttemptError("reset", cause);
  }
}

function truncationError({ abortReason, request }: ResponseHead): unknown {
  return abortReason ?? new ConsulError("unavailable", `The response of ${request.route.origin} ended before it was complete`);
}

function pipeBody(head: ResponseHead): Readable {
  const buffer = new PassThrough({ highWaterMark: readAheadBytesMax });
  const { body } = head;

  const finish = (): void => {
    if (buffer.writableEnded) return;
    if (body.readableEnded && head.isComplete() && !head.abortReason) buffer.end();
    else buffer.destroy(truncationError(head) as Error);
  };

  body.on("end", finish);
  body.on("close", finish);
  body.pipe(buffer, { end: false });
  if (body.destroyed) finish();

  // The iterator of `toWebStream` reports the error, whenever it is read.
  buffer.on("error", () => {});
  buffer.on("close", () => {
    if (!buffer.writableEnded) head.cancel();
  });
  return buffer;
}

/** Unlike with `Readable.toWeb`, the socket does not keep an unread stream from being collected. */
function toWebStream(buffer: Readable, decoders: readonly DecoderFactory[] = []): ReadableStream<Uint8Array> {
  const pieces = decoders.reduce(decode, buffer[Symbol.asyncIterator]() as AsyncIterableIterator<Uint8Array>);

  const cancel = (): void => {
    buffer.destroy();
  };

  const pull = async (queue: ReadableByteStreamController): Promise<void> => {
    // A decoder can fail or end before its input does.
    const { done, value } = await pieces.next().catch((error: unknown) => {
      cancel();
      throw error;
    });
    if (!done) return queue.enqueue(new Uint8Array(value));

    cancel();
    queue.close();
    queue.byobRequest?.respond(0);
  };

  const stream = new ReadableStream({ type: "bytes", pull, cancel }, { highWaterMark: 0 });
  unreachableBodies.register(stream, buffer);
  return stream;
}
