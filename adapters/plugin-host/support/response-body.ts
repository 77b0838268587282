/** Passes the body of a plugin's `Response` on to the HTTP server. */

import { typeOf } from "../../../core/base/argument-rules.ts";
import { emptyBytes } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import { type Clock, runSoon } from "../../../core/ports/clock.ts";
import { abortWith } from "../../../core/scheduling/time/cancel-source.ts";
import type { HttpReply } from "../../../plugins/http/route.ts";

interface BodyOptions {
  readonly clock: Clock;
  /** Cancels the body. */
  readonly cancel: Cancel;
  /** Called however the body ends. */
  readonly onEnd: () => void;
  readonly onError: (error: unknown) => void;
}

type Reader = ReadableStreamDefaultReader<Uint8Array>;
type PendingRead = ReturnType<Reader["read"]>;

const isBytes = (chunk: unknown): chunk is Uint8Array => typeOf(chunk) === "Uint8Array";

/**
 * Most bodies are one chunk that is ready at once, and are sent with their length. Any other body
 * may be endless, so it streams.
 */
export async function takeBody(
  body: ReadableStream<Uint8Array>,
  options: BodyOptions,
): Promise<Pick<HttpReply, "body" | "stream">> {
  const reader = body.getReader();
  const firstReads = [reader.read(), reader.read()];
  const [first, second] = await new Promise<Awaited<PendingRead>[]>((resolve) => {
    // The stream reports a failed read.
    const giveUp = (): void => resolve([]);
    Promise.all(firstReads).then(resolve, giveUp);
    runSoon(options.clock, giveUp);
  });

  if (second?.done && isBytes(first?.value)) {
    options.onEnd();
    return { body: first.value };
  }

  return { body: emptyBytes, stream: streamOf(reader, firstReads, options) };
}

function streamOf(
  reader: Reader,
  firstReads: PendingRead[],
  { cancel, onEnd, onError }: BodyOptions,
): ReadableStream<Uint8Array> {
  abortWith(cancel, { abort: () => void reader.cancel().catch(() => {}) });

  const source: UnderlyingDefaultSource<Uint8Array> = {
    async pull(controller) {
      try {
        const { done, value } = await (firstReads.shift() ?? reader.read());
        if (done) {
          onEnd();
          controller.close();
        } else if (isBytes(value)) controller.enqueue(value);
        else throw new TypeError("the chunks of a response's body must be Uint8Arrays. Use a TextEncoder");
      } catch (error) {
        if (!cancel.aborted) onError(error);
        onEnd();
        controller.error(new AgentError("connection-closed", { message: "The body of a plugin's response has failed" }));
      }
    },
    cancel: onEnd,
  };
  // Reading ahead finds the end of a short body, even if a caller of `agent.fetch` never reads it.
  return new ReadableStream(source, { highWaterMark: 2 });
}
