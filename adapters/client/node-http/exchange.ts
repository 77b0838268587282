/** One request and its response, in either version of HTTP. */
import type { Writable } from "node:stream";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { FetchError } from "../errors.ts";
import { bytesOf, isBlobLike, readerOf } from "../fetch/body.ts";
import { AttemptError } from "../fetch/sending.ts";
import { delayMax } from "../waiting.ts";
import type { EncodedRequest } from "./request.ts";
import type { ResponseHead } from "./response.ts";

/** A longer body is written in pieces, each of which counts as progress. */
const pieceBytesMax = 64 * 1024;
/** After a complete response, nobody waits for the upload. It ends if it stalls for this long. */
const uploadStallMax = 10_000;

export interface Connection {
  /**
   * The requests in flight, at first 1. The pool increments it, and the connection decrements it.
   */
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
export function exchange(connection: Connection, request: EncodedRequest, timeout: number): Promise<ResponseHead> {
  const { body, signal } = request;
  return new Promise((resolve, reject) => {
    let received: ResponseHead | undefined;
    const fitsOnePiece = body instanceof Uint8Array && body.length <= pieceBytesMax;
    let isUploading = body !== undefined && !fitsOnePiece;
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

      // A stream cannot be sent again, even if the server has refused the request.
      const isStreamed = body && Symbol.asyncIterator in body;
      const isUnsent = stream.isRefused?.() && !isStreamed;
      reject(new AttemptError(isUnsent ? "connect-failure" : "reset", cause ?? new Error("closed without a response")));
    };

    // As in curl, an upload continues after an early response only if that reports success.
    const limitUpload = ({ status }: ResponseHead): void => {
      if (!isUploading || outgoing.destroyed) return;
      const stallMax = status < 300 ? uploadStallMax : 0;
      timer = setTimeout(stream.cancel, stallMax);
    };

    outgoing.on("error", onEnd).on("close", onEnd);
    if (signal?.aborted) return onAbort();

    signal?.addEventListener("abort", onAbort);
    const expire = (): void => fail(new AttemptError("timeout"));
    if (timeout < delayMax) timer = setTimeout(expire, Math.max(Math.ceil(timeout), 1));

    if (!isUploading) {
      outgoing.end(body);
      return;
    }

    const onProgress = (): void => {
      const isRejected = received !== undefined && received.status >= 300;
      if (!isRejected) timer?.refresh();
    };

    const onUploaded = (isComplete: boolean): void => {
      isUploading = !isComplete;
    };

    upload(request, outgoing, onProgress).then(onUploaded, fail);
  });
}

function piecesOf(body: EncodedRequest["body"]) {
  if (body instanceof Uint8Array) return [body];
  return isBlobLike(body) ? body.stream() : body!;
}

/** Sends as fast as the server reads, and says whether that was all. Rejects if the body fails. */
async function upload({ body, headers }: EncodedRequest, outgoing: Writable, onProgress: () => void): Promise<boolean> {
  const reader = readerOf(piecesOf(body));
  outgoing.on("close", () => reader.cancel().catch(() => {}));
  const declared = headers["content-length"];
  const mismatch = () => new FetchError(`The body does not have the Content-Length of ${declared} bytes`);
  let length = 0;

  for (;;) {
    const item = await reader.read();
    if (item.done) break;

    const bytes = bytesOf(item.value);
    length += bytes.length;

    // The server would take the surplus for another request.
    if (declared !== undefined && !(length <= Number(declared))) throw mismatch();

    for (let at = 0; at < bytes.length; at += pieceBytesMax) {
      const piece = bytes.subarray(at, at + pieceBytesMax);
      const error = await new Promise((resolve) => outgoing.write(piece, resolve));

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
