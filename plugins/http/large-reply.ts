/** Replies whose body may be as large as the state. It is made as fast as the client reads. */
import type { Transfer } from "../../core/time/transfer.ts";
import { type Bytes, concat, emptyBytes } from "../../core/types/bytes.ts";
import { singleTurnBytesMax } from "../../core/types/work-limits.ts";
import type { HttpReply } from "./route.ts";

/**
 * Rejects if the body fails near its start, so that the error can have a status. A later error
 * fails the stream, and the server then breaks the response off. Releases `body` in every case.
 */
export async function largeReply(headers: readonly string[], body: Transfer<Bytes>): Promise<HttpReply> {
  const pieces = body.content[Symbol.asyncIterator]();
  const next = async (): Promise<Bytes | undefined> => {
    let piece: Bytes | undefined;
    try {
      piece = (await pieces.next()).value;
      return piece;
    } finally {
      if (piece === undefined) body.release();
    }
  };
  const early: Bytes[] = [];
  for (let length = 0; length <= singleTurnBytesMax; ) {
    const piece = await next();
    if (piece === undefined) return { status: 200, headers, body: concat(early) };
    early.push(piece);
    length += piece.length;
  }
  const source: UnderlyingDefaultSource<Uint8Array> = {
    async pull(controller) {
      const piece = early.shift() ?? (await next());
      if (piece === undefined) controller.close();
      else controller.enqueue(piece);
    },
    async cancel() {
      body.release();
      await pieces.return?.();
    },
  };
  return { status: 200, headers, body: emptyBytes, stream: new ReadableStream(source, { highWaterMark: 0 }), isFinite: true };
}
