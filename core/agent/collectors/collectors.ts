/**
 * Sends each metric to the collectors that the configuration names, in the forms of go-metrics.
 *
 *   Metrics ──tap──► lines.ts ──100 ms, 1,400 bytes──┬─► statsd.ts     UDP, also for DogStatsD
 *                                                    └─► statsite.ts   TCP
 *
 * Numbers that cannot be sent are lost, because they are not worth the memory to keep them.
 */
import type { AgentConfig } from "../../config/config.ts";
import type { Logger, MetricTap, Runtime } from "../../ports/mod.ts";
import { StatsdSink } from "./statsd.ts";
import { StatsiteSink } from "./statsite.ts";

export interface Sink {
  readonly tap: MetricTap;
  /** Never rejects, and does not wait for the collector. */
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** One sink for each collector, if the runtime can reach them. */
export function createSinks(runtime: Runtime, telemetry: AgentConfig["telemetry"], logger: Logger): readonly Sink[] {
  const { clock, datagrams, streams, host } = runtime;
  const { statsdAddress, statsiteAddress, dogstatsdAddress, dogstatsdTags: tags } = telemetry;
  const udp = datagrams && { clock, datagrams, logger, ...(streams?.resolve && { resolve: streams.resolve }) };
  return [
    udp && statsdAddress && new StatsdSink({ ...udp, to: statsdAddress }),
    udp && dogstatsdAddress && new StatsdSink({ ...udp, to: dogstatsdAddress, tags, hostname: host?.hostname() ?? "" }),
    streams && statsiteAddress && new StatsiteSink({ clock, streams, logger, to: statsiteAddress }),
  ].filter((sink) => sink !== undefined);
}

/** Feeds all sinks. Undefined if there is none. */
export function tapOf(sinks: readonly Sink[]): MetricTap | undefined {
  if (sinks.length === 0) return undefined;
  return (kind, name, labels, value) => {
    for (const sink of sinks) sink.tap(kind, name, labels, value);
  };
}
