/** One request and its response, in either version of HTTP. */
import type { Writable } from "node:stream";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { bytesOf, isBlobLike, readerOf } from "../fetch/body.ts";
import { AttemptError } from "../fetch/sending.ts";
import { delayMax } from "../waiting.ts";
import type { EncodedRequest } from "./request.ts";
import { type ResponseHead, toResponse } from "./response.ts";

/** A longer body is written in pieces, each of which counts as progress. */
const pieceBytesMax = 64 * 1024;
/** After a complete response, nobody waits for the upload. It ends if it stalls for this long. */
const uploadStallMax = 10_000;

export interface Connection {
  /** The pool counts a request in, and the connection counts it out. It begins with one. */
  requests: number;
  /** An idle connection is not used after this value of `performance.now()`. */
  readonly expiresAt: number;
  readonly hasCapacity: boolean;
  readonly isClosed: boolean;
  /** Begins a request. Throws if it is malformed. */
  start(request: EncodedRequest, onHead: (head: ResponseHead) => void): RequestStream;
  close(): void;
}

export interface RequestStream {
  readonly outgoing: Writable;
  /** Whether the server has declared that it will not process the request. */
  isRefused?(): boolean;
  cancel(): void;
}

/** `timeout` limits the wait for the head, and begins again with each piece of the upload. */
export function exchange(connection: Connection, request: EncodedRequest, timeout: number): Promise<Response> {
  const { body, signal } = request;
  return new Promise<ResponseHead>((resolve, reject) => {
    let received: ResponseHead | undefined;
    let isUploading = body !== undefined && !(body instanceof Uint8Array && body.length <= pieceBytesMax);
    let timer: NodeJS.Timeout | undefined;
    const stream = connection.start(request, (head) => {
      received = head;
      clearTimeout(timer);
      timer = undefined;
      // The reader of the body learns of a failure by "close".
      head.body.on("error", () => {});
      if (isUploading) head.body.on("end", () => limitUpload(head));
      resolve(head);
    });
    const { outgoing } = stream;
    const fail = (reason: unknown): void => {
      if (received) received.abortReason ??= reason;
      reject(reason);
      stream.cancel();
    };
    const onAbort = (): void => fail(signal?.reason);
    const onEnd = (cause?: Error): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
      if (received) return;
      const isUnsent = stream.isRefused?.() && !(body && Symbol.asyncIterator in body);
      reject(new AttemptError(isUnsent ? "connect-failure" : "reset", cause ?? new Error("closed without a response")));
    };
    // As in curl, an upload continues after an early response only if that reports success.
    const limitUpload = ({ status }: ResponseHead): void => {
      if (isUploading && !outgoing.destroyed) timer = setTimeout(stream.cancel, status < 300 ? uploadStallMax : 0);
    };
    outgoing.on("error", onEnd).on("close", onEnd);
    if (signal?.aborted) return onAbort();
    signal?.addEventListener("abort", onAbort);
    const expire = (): void => fail(new AttemptError("timeout"));
    if (timeout < delayMax) timer = setTimeout(expire, Math.max(Math.ceil(timeout), 1));
    if (!isUploading) return void outgoing.end(body);
    const onProgress = () => (received?.status ?? 0) < 300 && timer?.refresh();
    upload(request, outgoing, onProgress).then((isSent) => (isUploading = !isSent), fail);
  }).then(toResponse);
}

/** Sends as fast as the server reads, and says whether that was all. Rejects if the body fails. */
async function upload({ body, headers }: EncodedRequest, outgoing: Writable, onProgress: () => void): Promise<boolean> {
  const source = body instanceof Uint8Array ? [body] : isBlobLike(body) ? body.stream() : body!;
  const reader = readerOf(source);
  outgoing.on("close", () => reader.cancel().catch(() => {}));
  const declared = headers["content-length"];
  const mismatch = () => new TypeError(`The body does not have the Content-Length of ${declared} bytes`);
  let length = 0;
  for (let item = await reader.read(); !item.done; item = await reader.read()) {
    const bytes = bytesOf(item.value);
    length += bytes.length;
    // The server would take the surplus for another request.
    if (declared !== undefined && !(length <= Number(declared))) throw mismatch();
    for (let at = 0; at < bytes.length; at += pieceBytesMax) {
      const error = await new Promise((resolve) => outgoing.write(bytes.subarray(at, at + pieceBytesMax), resolve));
      // Writes that succeed at once would keep timers and an early response waiting.
      await new Promise((resolve) => setImmediate(resolve));
      if (error || outgoing.destroyed) return false;
      onProgress();
    }
  }
  if (outgoing.destroyed) return false;
  if (declared !== undefined && length !== Number(declared)) throw mismatch();
  outgoing.end();
  return true;
}
