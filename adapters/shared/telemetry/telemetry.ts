/**
 * The agent's telemetry, kept in memory: log lines in Consul's format, and metrics over intervals.
 *
 *   Logger.child("server").log(…) ──▶ level? ──▶ line (plain or JSON) ──▶ gate until the banner is out ──▶ sink
 *   Metrics.counter(…).add(1)     ──▶ sum of this 10 s interval and of all time ──▶ MetricsReader.snapshot()
 *
 * A message always becomes exactly one line, whatever a peer put into a field. Lines leave in the
 * order in which they were logged. The number of series and the number of waiting lines are
 * limited.
 */
import type { Clock } from "../../../core/ports/clock.ts";
import { createLogger, type LoggerOptions, type RootLogger } from "./logger.ts";
import { createMetrics, type MetricsReader } from "./metrics.ts";

export type { LogSink, RootLogger } from "./logger.ts";
export type { MetricsReader } from "./metrics.ts";

export interface Telemetry {
  readonly logger: RootLogger;
  readonly metrics: MetricsReader;
}

export function createTelemetry(
  options: Omit<LoggerOptions, "clock"> & { readonly clock: Pick<Clock, "wall" | "zone" | "monotonic"> },
): Telemetry {
  return { logger: createLogger(options), metrics: createMetrics(options.clock) };
}
