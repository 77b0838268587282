/** /v1/agent/metrics, for runtimes whose metrics can be read. */

import { emptyBytes, utf8 } from "../../../core/base/bytes.ts";
import type { EpochMillis } from "../../../core/base/types/ids.ts";
import { flattened, jsonObject, jsonString, jsonStringMap } from "../../../core/formats/go/json-write.ts";
import type { Timer } from "../../../core/ports/clock.ts";
import type { MetricAggregate, MetricGauge, Metrics, ReadableMetrics } from "../../../core/ports/telemetry.ts";
import { type Steps, visitAll } from "../../../core/scheduling/limits/steps.ts";
import { inTurns } from "../../../core/scheduling/limits/turns.ts";
import { callerOf } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest } from "../extension.ts";
import { notSupported } from "./unsupported.ts";

export function isReadableMetrics(metrics: Metrics): metrics is ReadableMetrics {
  return typeof (metrics as Partial<ReadableMetrics>).snapshot === "function";
}

export type GaugeFilter = (gauge: MetricGauge) => boolean;

/** The permission to read an agent does not reveal the health of a service. */
export async function gaugeFilterOf({ agent }: ApiContext, request: HttpRequest): Promise<GaugeFilter> {
  const { authorizer } = await callerOf(agent, request);
  if (authorizer.allowsAll("service", "read")) return () => true;
  return ({ labels: { service_name: name } }) => name === undefined || authorizer.allows("service", "read", name);
}

/** Writes the last complete interval in the form of go-metrics. */
export function* metricsJson(metrics: ReadableMetrics, shows: GaugeFilter = () => true): Steps<string> {
  const { at, intervalMillis, gauges, counters, samples } = metrics.snapshot();
  const aggregate = (value: MetricAggregate): string => aggregateJson(value, intervalMillis / 1000);
  return jsonObject({
    Timestamp: jsonString(timestamp(at)),
    Gauges: yield* listJson(gauges, (gauge) => (shows(gauge) ? gaugeTexts.getOrInsertComputed(gauge, gaugeJson) : undefined)),
    Points: "[]",
    Counters: yield* listJson(counters, aggregate),
    Samples: yield* listJson(samples, aggregate),
  });
}

/** Leaves out the items for which `write` returns undefined. */
function* listJson<Item>(items: readonly Item[], write: (item: Item) => string | undefined): Steps<string> {
  const texts: string[] = [];
  yield* visitAll(items, (item) => {
    const text = write(item);
    if (text !== undefined) texts.push(text);
  });
  return `[${texts.join(",")}]`;
}

/** A leader has several gauges for each service, and few of them change between two readings. */
const gaugeTexts = new WeakMap<MetricGauge, string>();

function gaugeJson({ name, labels, value }: MetricGauge): string {
  return flattened(jsonObject({ Name: jsonString(name), Value: shortest(value), Labels: jsonStringMap(labels) }));
}

function aggregateJson({ name, labels, count, sum, min, max, sumOfSquares }: MetricAggregate, seconds: number): string {
  const mean = count === 0 ? 0 : sum / count;
  const variance = count < 2 ? 0 : (count * sumOfSquares - sum * sum) / (count * (count - 1));
  return jsonObject({
    Name: jsonString(name),
    Count: String(count),
    Rate: finite(sum / seconds),
    Sum: finite(sum),
    Min: finite(min),
    Max: finite(max),
    Mean: finite(mean),
    Stddev: finite(Math.sqrt(Math.max(0, variance))),
    Labels: jsonStringMap(labels),
  });
}

const finite = (value: number): string => (Number.isFinite(value) ? String(value) : "0");

/** Writes a 32-bit number with as few digits as distinguish it from its neighbours. */
function shortest(value: number): string {
  if (!Number.isFinite(value) || Number.isInteger(value)) return finite(value);
  for (let digits = 1; digits < 9; digits++) {
    const text = value.toPrecision(digits);
    if (Math.fround(Number(text)) === value) return String(Number(text));
  }
  return String(Number(value.toPrecision(9)));
}

/** For example "2006-01-02 15:04:05 +0000 UTC". */
function timestamp(at: EpochMillis): string {
  return `${new Date(Math.round(at / 1000) * 1000).toISOString().slice(0, 19).replace("T", " ")} +0000 UTC`;
}

/**
 * Streams the metrics of each interval as soon as it is over, as one JSON object in each line. A
 * client that does not read misses intervals, so nothing piles up for it.
 */
export function streamMetrics({ clock, metrics }: ApiContext, request: HttpRequest, shows?: GaugeFilter): HttpReply {
  if (!isReadableMetrics(metrics)) throw notSupported(`${request.path} on this runtime`);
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
        else controller.enqueue(utf8(`${await inTurns(clock, metricsJson(metrics, shows))}\n`));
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
