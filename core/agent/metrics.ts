/** Gauges of the agent's version, memory and role, sampled once a second as in Consul 1.8. */

import type { Millis } from "../base/types/ids.ts";
import type { AgentConfig } from "../config/config.ts";
import { metricPrefixRules } from "../interfaces/operations/metric-filter.ts";
import type { Clock, Host, MetricListener, Metrics, MetricsSettings, Timer } from "../ports/mod.ts";
import { proconsulVersion } from "../version.ts";

const interval: Millis = 1000;

export interface AgentMetricsOptions {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly host: Host | undefined;
  /** The release of Consul that the agent reports. */
  readonly version: string;
  /** Called each time, to measure everything else. */
  readonly onSample: () => void;
}

export class AgentMetrics {
  readonly #options: AgentMetricsOptions;
  readonly #allocated: { set(value: number): void };
  readonly #system: { set(value: number): void };
  readonly #version: { set(value: number): void };
  #timer: Timer | undefined;

  constructor(options: AgentMetricsOptions) {
    this.#options = options;
    this.#allocated = options.metrics.gauge("runtime.alloc_bytes");
    this.#system = options.metrics.gauge("runtime.sys_bytes");
    // Consul's gauge has only the first two labels.
    this.#version = options.metrics.gauge("version", { version: options.version, pre_release: "", proconsul: proconsulVersion });
  }

  start(): void {
    this.#emit();
    this.#timer = this.#options.clock.after(interval, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #emit(): void {
    const { host, onSample } = this.#options;
    if (host !== undefined) {
      const { heapUsedBytes, residentBytes } = host.memory();
      this.#allocated.set(heapUsedBytes);
      this.#system.set(residentBytes);
    }
    this.#version.set(1);
    onSample();
  }
}

/** Gauges carry the machine's name, unless the configuration switches that off. */
export function metricsSettings(
  telemetry: AgentConfig["telemetry"],
  { host, sinks }: { readonly host: Pick<Host, "hostname"> | undefined; readonly sinks: readonly MetricListener[] },
): MetricsSettings {
  const { metricsPrefix, disableHostname, filterDefault, prometheusRetentionTime } = telemetry;
  const tap: MetricListener = (kind, name, labels, value) => {
    for (const sink of sinks) sink(kind, name, labels, value);
  };
  return {
    prefix: metricsPrefix,
    hostname: disableHostname ? undefined : host?.hostname(),
    filterDefault,
    ...metricPrefixRules(telemetry),
    prometheusRetention: prometheusRetentionTime,
    ...(sinks.length > 0 && { tap }),
  };
}
