/** Bodies of requests. They are recognized by their shape, because any package may make them. */
import { typeOf } from "../../../core/types/rules.ts";
import { ConsulError } from "../errors.ts";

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

/**
 * Returns a string, bytes, `URLSearchParams`, a `BlobLike` or a stream of the runtime. As with
 * `fetch`, the caller may change its buffer or its form once this has returned.
 */
export function normalizeBody(body: unknown): BodyInit {
  if (typeof body === "string" || isBlobLike(body)) return body as BodyInit;
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  const type = typeOf(body);
  const members = Object(body);
  if (type === "ArrayBuffer") return new Uint8Array(members).slice();
  if (type === "URLSearchParams") return new URLSearchParams(`${body}`);
  if (type === "FormData" && Symbol.iterator in members) return encodeForm(members) as Blob;
  if (members.locked || members.readableDidRead) throw usedBodyError();
  if (members.getReader || Symbol.asyncIterator in members) return toStream(members);
  const text = `${body}`;
  if (!text.startsWith("[object ")) return text;
  const expected = "a string, bytes, a Blob, a standard FormData or a stream. Use JSON.stringify for an object";
  throw new ConsulError("invalid", `options.body must be ${expected}`);
}

export function usedBodyError(): TypeError {
  return new TypeError("The body of the request has already been read. Make a new one for each call");
}

export function isBlobLike(body: unknown): body is BlobLike {
  return typeof (body as BlobLike | undefined)?.stream === "function" && typeof (body as BlobLike).size === "number";
}

export function isReplayable(body: RequestInit["body"]): boolean {
  return !body || typeof body === "string" || !(body instanceof ReadableStream || Symbol.asyncIterator in body);
}

/** Reads from `source` only on demand. */
function toStream(source: PieceSource): ReadableStream<Uint8Array<ArrayBuffer>> {
  if (source instanceof ReadableStream) return source as ReadableStream;
  const reader = readerOf(source);
  const pull = async (queue: ReadableStreamDefaultController): Promise<void> => {
    const { done, value } = await reader.read();
    if (done) queue.close();
    else queue.enqueue(typeof value === "string" ? encoder.encode(value) : value);
  };
  return new ReadableStream({ pull, cancel: () => reader.cancel() }, { highWaterMark: 0 });
}

export function readerOf(source: PieceSource): Pick<ReadableStreamDefaultReader<Piece>, "read" | "cancel"> {
  // The iterator of a web stream could not be cancelled while it waits.
  if ("getReader" in source) return source.getReader();
  const iterator = Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
  return { read: async () => iterator.next() as never, cancel: async () => void (await iterator.return?.()) };
}

/** The multipart encoding of HTML. That of `Response` tells no length, and may load whole files. */
function encodeForm(form: Iterable<[string, string | File]>): BlobLike {
  const boundary = `proconsul-${crypto.getRandomValues(new Uint32Array(4)).join("")}`;
  const withCrlf = (text: string) => text.replace(/\r\n?|\n/g, "\r\n");
  const quote = (text: string) => `"${text.replace(/["\r\n]/g, encodeURIComponent)}"`;
  const parts: (Uint8Array | BlobLike)[] = [];
  let text = "";
  for (const [name, value] of form) {
    text += `--${boundary}\r\nContent-Disposition: form-data; name=${quote(withCrlf(name))}`;
    if (typeof value === "string") text += `\r\n\r\n${withCrlf(value)}\r\n`;
    else {
      const type = value.type || "application/octet-stream";
      parts.push(encoder.encode(`${text}; filename=${quote(value.name ?? "blob")}\r\nContent-Type: ${type}\r\n\r\n`), value);
      text = "\r\n";
    }
  }
  parts.push(encoder.encode(`${text}--${boundary}--\r\n`));
  return {
    form,
    size: parts.reduce((sum, part) => sum + (isBlobLike(part) ? part.size : part.length), 0),
    type: `multipart/form-data; boundary=${boundary}`,
    async *stream() {
      for (const part of parts) yield* isBlobLike(part) ? toStream(part.stream()) : [part];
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
