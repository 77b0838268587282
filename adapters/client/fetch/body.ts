/** Bodies of requests. They are recognized by their shape, because any package may make them. */
import { typeOf } from "../../../core/base/argument-rules.ts";
import { ConsulError, FetchError } from "../errors.ts";

type Piece = Uint8Array | string;
type PieceSource = ReadableStream<Piece> | AsyncIterable<Piece> | Iterable<Piece>;

/** A body of known length that can be read many times, and need not be in memory. */
export interface BlobLike {
  readonly size: number;
  readonly type: string;
  /** The form that it encodes. */
  readonly form?: unknown;
  stream(): PieceSource;
}

const encoder = new TextEncoder();
const isBun = "Bun" in globalThis;
const lineBreakPattern = /\r\n?|\n/g;
/** The characters that the multipart encoding escapes in the name of a field or a file. */
const unsafeInNamePattern = /["\r\n]/g;

/**
 * Returns a string, bytes, `URLSearchParams`, a `BlobLike` or a stream of the runtime. As with
 * `fetch`, the caller may change its buffer or its form once this has returned.
 */
export function normalizeBody(body: unknown): BodyInit | Promise<BodyInit> {
  if (isBun && body instanceof Blob) return normalizeBunFile(body);
  if (isBun && body instanceof FormData && needsBunEncoder(body)) return new Response(body).blob();
  if (typeof body === "string" || isBlobLike(body)) return body as BodyInit;
  if (ArrayBuffer.isView(body)) return bytesOf(body).slice();

  const type = typeOf(body);
  const members = Object(body);
  if (type === "ArrayBuffer") return new Uint8Array(members).slice();
  if (type === "URLSearchParams") return new URLSearchParams(`${body}`);
  if (type === "AsyncGeneratorFunction") return toStream(members());
  if (Array.isArray(body) && body.some(isBlobPart)) return new Blob(body);

  // A polyfill of FormData has `getAll`. So has one of URLSearchParams, but that has a `toString`.
  const isForm = type === "FormData" || (members.getAll && `${body}` === "[object Object]");
  if (isForm && Symbol.iterator in members) return encodeForm(members) as Blob;

  // A stream of Node may fail before it is read. Its iterator then reports the error.
  if (members.pipe) members.on?.("error", () => {});
  if (members.locked || members.readableDidRead) throw usedBodyError();
  if (members.getReader || Symbol.asyncIterator in members) return toStream(members);

  const text = `${body}`;
  if (!text.startsWith("[object ")) return text;

  const expected = "a string, bytes, a Blob, a standard FormData or a stream. Use JSON.stringify for an object";
  throw new ConsulError("bad-request", `options.body must be ${expected}`);
}

/** Our encoder needs the size of each file in advance. Bun's reads all files into memory. */
function needsBunEncoder(form: FormData): boolean {
  return [...form.values()].some((value) => value instanceof Blob && [0, Infinity].includes(value.size));
}

/** A pipe has the size Infinity. A missing file, and one that the kernel generates, have 0. */
async function normalizeBunFile(file: Blob): Promise<BodyInit> {
  // Once Bun has told the size of a file, it reads no further than that.
  if (file.slice().size > 0) return file.size === Infinity ? file.stream() : file;

  const pieces: BlobPart[] = [];
  for await (const piece of toStream(file.stream())) pieces.push(piece);
  return new Blob(pieces, { type: file.type });
}

/** The standard joins an array of strings with commas, and Bun without. */
function isBlobPart(part: unknown): boolean {
  const isBinary = ArrayBuffer.isView(part) || typeOf(part) === "ArrayBuffer" || part instanceof Blob;
  return isBinary || (isBun && typeof part === "string");
}

export function bytesOf(piece: unknown): Uint8Array {
  if (typeof piece === "string") return encoder.encode(piece);
  if (ArrayBuffer.isView(piece)) return new Uint8Array(piece.buffer, piece.byteOffset, piece.byteLength);
  if (typeOf(piece).endsWith("ArrayBuffer")) return new Uint8Array(piece as ArrayBuffer);
  throw new FetchError(`The stream of a body must yield bytes or strings, not ${typeOf(piece)}`);
}

/** Adapts a stream of Node that has no iterator, as that of the package form-data. */
export function fromLegacyStream(body: unknown): ReadableStream | undefined {
  const source = Object(body);
  if (!source.pipe || Symbol.asyncIterator in source) return undefined;

  let isCancelled = false;
  return new ReadableStream({
    start(queue) {
      source.on("error", (error: unknown) => queue.error(error));
      source.on("end", () => {
        if (!isCancelled) queue.close();
      });

      source.on("data", (piece: unknown) => {
        source.pause();
        if (!isCancelled) queue.enqueue(bytesOf(ArrayBuffer.isView(piece) ? piece : `${piece}`));
      });
    },
    pull() {
      source.resume();
    },
    cancel() {
      isCancelled = true;
      source.destroy?.();
    },
  });
}

export function usedBodyError(): TypeError {
  return new FetchError("The body of the request has already been read. Make a new one for each call");
}

export function isBlobLike(body: unknown): body is BlobLike {
  const blob = body as BlobLike | undefined;
  return typeof blob?.stream === "function" && typeof blob.size === "number";
}

export function isReplayable(body: RequestInit["body"]): boolean {
  if (!body || typeof body === "string") return true;
  const isStream = body instanceof ReadableStream || Symbol.asyncIterator in body;
  return !isStream;
}

/** Reads from `source` only on demand. */
function toStream(source: PieceSource): ReadableStream<Uint8Array<ArrayBuffer>> {
  if (source instanceof ReadableStream) return source as ReadableStream;

  const reader = readerOf(source);

  const pull = async (queue: ReadableStreamDefaultController): Promise<void> => {
    const { done, value } = await reader.read();
    if (done) queue.close();
    else queue.enqueue(bytesOf(value));
  };

  return new ReadableStream({ pull, cancel: () => reader.cancel() }, { highWaterMark: 0 });
}

export function readerOf(source: PieceSource): Pick<ReadableStreamDefaultReader<Piece>, "read" | "cancel"> {
  // The iterator of a web stream could not be cancelled while it waits.
  if ("getReader" in source) return source.getReader();

  const iterator = Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
  return {
    read: async () => iterator.next() as never,
    async cancel() {
      await iterator.return?.();
    },
  };
}

/** The multipart encoding of HTML. That of `Response` tells no length, and may load whole files. */
function encodeForm(form: Iterable<[string, string | File]>): BlobLike {
  const boundary = `proconsul-${crypto.getRandomValues(new Uint32Array(4)).join("")}`;
  const withCrlf = (text: string) => text.replace(lineBreakPattern, "\r\n");
  const quote = (text: string) => `"${text.replace(unsafeInNamePattern, encodeURIComponent)}"`;
  const parts: (Uint8Array | BlobLike)[] = [];
  let text = "";

  for (const [name, value] of form) {
    text += `--${boundary}\r\nContent-Disposition: form-data; name=${quote(withCrlf(name))}`;
    if (typeof value === "string") {
      text += `\r\n\r\n${withCrlf(value)}\r\n`;
    } else {
      const type = value.type || "application/octet-stream";
      text += `; filename=${quote(value.name ?? "blob")}\r\nContent-Type: ${type}\r\n\r\n`;
      parts.push(encoder.encode(text), value);
      text = "\r\n";
    }
  }

  parts.push(encoder.encode(`${text}--${boundary}--\r\n`));
  return {
    form,
    size: parts.reduce((sum, part) => sum + (isBlobLike(part) ? part.size : part.length), 0),
    type: `multipart/form-data; boundary=${boundary}`,
    async *stream() {
      for (const part of parts) {
        if (isBlobLike(part)) yield* toStream(part.stream());
        else yield part;
      }
    },
  };
}

/** Replaces a normalized body that the runtime's `fetch` would not recognize. */
export function withNativeBody(init: RequestInit): RequestInit {
  const body: unknown = init.body;
  if (!isBlobLike(body) || body instanceof Blob) return init;
  if (body.form instanceof FormData) return { ...init, body: body.form };

  const headers = new Headers(init.headers);
  if (body.type && !headers.has("content-type")) headers.set("content-type", body.type);
  headers.set("content-length", `${body.size}`);
  return { ...init, headers, body: toStream(body.stream()) };
}
