import type { EpochMillis, Millis } from "../base/types/ids.ts";

/** The severity of a log message, from the lowest to the highest. */
export type LogLevel = "trace" | "debug" | "info" | "warn" | "error";

/** Writes lines in Consul's log format, and drops those below the configured level. */
export interface Logger {
  /** `fields` are added to the message as `key=value`, quoted where needed, in the given order. */
  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Whether messages at this level are logged. Use it to skip building expensive fields. */
  enabled(level: LogLevel): boolean;
  /** A logger whose name is this one's, a dot, and `name`: "agent" becomes "agent.server". */
  child(name: string): Logger;
}

/** Streams log lines to subscribers, for `consul monitor`. */
export interface LogMonitor {
  /**
   * Calls `take` with each line at `level` or above, without its line break. The level of the
   * agent's own log does not matter. Returns a function that unsubscribes. `take` must not throw,
   * and must not log.
   */
  follow(options: { readonly level: LogLevel; readonly json: boolean }, take: (line: string) => void): () => void;
}

/** The labels of a measurement, by name, such as `{ method: "GET" }`. */
export type MetricLabels = Readonly<Record<string, string>>;

/**
 * Records the agent's metrics, under Consul's names without the prefix ("raft.apply"). Look up each
 * series once and keep it, so that recording a value costs only an addition. Times are in
 * milliseconds. Put user-supplied text in labels, never in names, to keep the number of names
 * bounded. An idle series may be dropped, and reappears with its next value.
 */
export interface Metrics {
  counter(name: string, labels?: MetricLabels): Counter;
  /**
   * Returns a gauge. Its `remove` deletes the series immediately, until it is set again. Some sinks
   * cannot delete a series, and keep `finalValue` instead. Pass 0 only if that is true and raises
   * no alert. Default: NaN.
   */
  gauge(name: string, labels?: MetricLabels): { set(value: number): void; remove?(finalValue?: number): void };
  sample(name: string, labels?: MetricLabels): Sample;
  /** Changes how series are named and filtered. Undefined if the implementation has no settings. */
  configure?(settings: MetricsSettings): void;
}

/**
 * Metrics that can be read in the process itself, for `/v1/agent/metrics`. Each list is sorted by
 * name, and then by labels. A series has the same `labels` object for as long as it exists.
 */
export interface ReadableMetrics extends Metrics {
  /** The last complete interval. Before there is one, the current interval. */
  snapshot(): MetricsSnapshot;
  /** Everything since the start, for Prometheus. Undefined if the configuration disables that. */
  totals(): MetricsTotals | undefined;
}

export interface MetricsSnapshot {
  /** When the interval began. */
  readonly at: EpochMillis;
  readonly intervalMillis: Millis;
  /** The gauges that were set in the interval. */
  readonly gauges: readonly MetricGauge[];
  readonly counters: readonly MetricAggregate[];
  readonly samples: readonly MetricAggregate[];
}

export interface MetricsTotals {
  readonly gauges: readonly MetricGauge[];
  readonly counters: readonly MetricAggregate[];
  /** `quantiles` are the median, the 90th and the 99th percentile of the latest values. */
  readonly samples: readonly (MetricAggregate & { readonly quantiles: readonly number[] })[];
}

/** It is the same object in each reading, until its name or value changes. */
export interface MetricGauge {
  readonly name: string;
  readonly labels: MetricLabels;
  /** A 32-bit floating-point number. */
  readonly value: number;
}

/** Aggregates the values recorded by a counter or sample. `count` is the number of values. */
export interface MetricAggregate {
  readonly name: string;
  readonly labels: MetricLabels;
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly max: number;
  readonly sumOfSquares: number;
  /** The monotonic time of the last value. */
  readonly touchedAt: Millis;
}

export interface Counter {
  add(amount: number): void;
}

export interface Sample {
  /** Records a value. Pass the monotonic time as `now` if you have it, to save a clock read. */
  observe(value: number, now?: Millis): void;
}

/** The block `telemetry` of Consul 1.8's configuration. */
export interface MetricsSettings {
  /** The prefix of every metric name, joined to it with a dot. */
  readonly prefix: string;
  /** Inserted between the prefix and the name of each gauge. If undefined, nothing is inserted. */
  readonly hostname: string | undefined;
  /**
   * Whether to keep names that match no prefix in these lists. For other names, the longest
   * matching prefix decides.
   */
  readonly filterDefault: boolean;
  readonly allowed: readonly string[];
  readonly blocked: readonly string[];
  /**
   * How long a series that is no longer updated is still exported to Prometheus. 0 disables the
   * Prometheus export.
   */
  readonly prometheusRetention: Millis;
  /** Called with each value that passes the filters, and with its full name. Must not throw. */
  readonly tap?: MetricListener;
}

/**
 * Receives one measurement: the increment of a counter, the value of a gauge, or a sample. Times
 * are in milliseconds. "ended" says that a gauge was removed, and has its final value. It is called
 * synchronously, and must not throw.
 */
export type MetricListener = (
  kind: "counter" | "gauge" | "sample" | "ended",
  name: string,
  labels: MetricLabels,
  value: number,
) => void;

const unheard: Counter & Sample & { set(value: number): void } = { add() {}, observe() {}, set() {} };

/** Metrics that record nothing. */
export const noMetrics: Metrics = { counter: () => unheard, gauge: () => unheard, sample: () => unheard };

/** For a measurement that Consul reports under two names. */
export function bothSamples(first: Sample, second: Sample): Sample {
  return {
    observe(value, now) {
      first.observe(value, now);
      second.observe(value, now);
    },
  };
}

/** Like {@link bothSamples}. */
export function bothCounters(first: Counter, second: Counter): Counter {
  return {
    add(amount) {
      first.add(amount);
      second.add(amount);
    },
  };
}
