import type { EpochMillis, Millis } from "../types/ids.ts";

export type LogLevel = "trace" | "debug" | "info" | "warn" | "error";

/** Writes lines in Consul's log format, and drops those below the configured level. */
export interface Logger {
  /** `fields` are added to the message as `key=value`, quoted where needed, in the given order. */
  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void;
  enabled(level: LogLevel): boolean;
  /** A logger whose name is this one's, a dot, and `name`: "agent" becomes "agent.server". */
  child(name: string): Logger;
}

/** Lets others read the log while it is being written (`consul monitor`). */
export interface LogMonitor {
  /**
   * Calls `take` with each line at `level` or above, without its line break. The level of the
   * agent's own log does not matter. Ends when the returned function is called. `take` must not
   * throw, and must not log.
   */
  follow(options: { readonly level: LogLevel; readonly json: boolean }, take: (line: string) => void): () => void;
}

/** The labels of a measurement, by name, such as `{ method: "GET" }`. */
export type MetricLabels = Readonly<Record<string, string>>;

/**
 * Numbers about the agent, under Consul's names without their prefix ("raft.apply"). Get each
 * series once and keep it, so that a number costs only an addition. Times are in milliseconds. Text
 * that users choose belongs in a label; in a name it would make the number of names unbounded. A
 * series that has not been used for a while may be forgotten, and comes back with its next number.
 */
export interface Metrics {
  counter(name: string, labels?: MetricLabels): Counter;
  /** `remove` ends the series at once, until it is set again. */
  gauge(name: string, labels?: MetricLabels): { set(value: number): void; remove?(): void };
  sample(name: string, labels?: MetricLabels): Sample;
  /**
   * Sets how series are named and which are kept, from now on. Left out where nothing can be set.
   */
  configure?(settings: MetricsSettings): void;
}

/** Metrics that can be read in the process itself, for `/v1/agent/metrics`. */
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

export interface MetricGauge {
  readonly name: string;
  readonly labels: MetricLabels;
  /** A 32-bit floating-point number. */
  readonly value: number;
}

/** Sums up the numbers that a counter or a sample was given. `count` is how many there were. */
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
  /**
   * `now` is the monotonic time, if the caller has just read it. The clock is then not read again.
   */
  observe(value: number, now?: Millis): void;
}

/** The block `telemetry` of Consul 1.8's configuration. */
export interface MetricsSettings {
  /** Put before every name, with a dot between them. */
  readonly prefix: string;
  /** Put between the prefix and the name of a gauge; undefined for nothing. */
  readonly hostname: string | undefined;
  /**
   * Whether to keep names that match no prefix in these lists. For other names, the longest
   * matching prefix decides.
   */
  readonly filterDefault: boolean;
  readonly allowed: readonly string[];
  readonly blocked: readonly string[];
  /**
   * How long Prometheus still gets a series that is no longer updated. With 0, Prometheus gets
   * nothing.
   */
  readonly prometheusRetention: Millis;
  /** Called with each number that is kept, and with its full name. Must not throw. */
  readonly tap?: MetricListener;
}

/**
 * Receives one measurement: the increment of a counter, the value of a gauge, or a sample. Times
 * are in milliseconds. It is called synchronously, and must not throw.
 */
export type MetricListener = (kind: "counter" | "gauge" | "sample", name: string, labels: MetricLabels, value: number) => void;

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
