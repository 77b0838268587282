/** /v1/agent/metrics/stream: the metrics of each interval, as soon as it is over. */
import { emptyBytes, utf8 } from "../../../core/types/bytes.ts";
import type { Timer } from "../../../core/ports/clock.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest } from "../extension.ts";
import type { ReadableMetrics } from "../../../core/ports/telemetry.ts";
import { isReadable, metricsJson } from "./metrics.ts";
import { notSupported } from "./unsupported.ts";

/**
 * One JSON object in each line. A client that does not read misses intervals, so nothing piles up
 * for it.
 */
export function streamMetrics({ clock, metrics }: ApiContext, request: HttpRequest): HttpReply {
  if (!isReadable(metrics)) throw notSupported(`${request.path} on this runtime`);
  let timer: Timer | undefined;
  let ended = request.cancel.aborted;
  let wake = (): void => {};
  const end = (): void => {
    ended = true;
    timer?.cancel();
    request.cancel.removeEventListener("abort", end);
    wake();
  };
  request.cancel.addEventListener("abort", end);
  const stream = new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        await new Promise<void>((resolve) => {
          wake = resolve;
          if (ended) resolve();
          else timer = clock.after(untilNext(metrics, clock.wall()), resolve);
        });
        if (ended) controller.close();
        else controller.enqueue(utf8(`${metricsJson(metrics)}\n`));
      },
      cancel: end,
    },
    // With 0, the next interval is awaited only when the client reads.
    { highWaterMark: 0 },
  );
  return { status: 200, headers: ["Content-Type", "application/json"], body: emptyBytes, stream };
}

/** The time until the interval after the one that was shown last is over. */
function untilNext(metrics: ReadableMetrics, now: number): number {
  const { at, intervalMillis } = metrics.snapshot();
  return Math.min(Math.max(at + 2 * intervalMillis - now, 1), intervalMillis);
}
