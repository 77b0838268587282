/**
 * Metrics in memory. For `/v1/agent/metrics` they are summed up over intervals of 10 s, which begin
 * at full tens of seconds of the clock, as in go-metrics. For Prometheus they are summed up since
 * the start.
 *
 *   counter.add, sample.observe ──► Series: this interval, the last, all      gauge.set ──► GaugeCell: the value set last
 *                                        └───────── snapshot(), totals() ─────────┘
 *
 * There is no timer. An interval ends at the first call after its time is over, and each series
 * notices that when it is next used. The number of series is limited. When half of that is reached,
 * or without Prometheus, series that clients name are removed if they were not used for a while.
 */

import { OrderedMap } from "../../../../core/base/structures/ordered-map.ts";
import type { EpochMillis, Millis } from "../../../../core/base/types/ids.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type {
  Counter,
  MetricLabels,
  MetricListener,
  MetricsSettings,
  MetricsSnapshot,
  MetricsTotals,
  ReadableMetrics,
  Sample,
} from "../../../../core/ports/telemetry.ts";
import { defaultMetricsSettings, MetricNamingAndFilter } from "./metric-names.ts";
import { CounterOrSampleSeries, GaugeCell } from "./metric-series.ts";

export interface MetricsReader extends ReadableMetrics {
  configure(settings: MetricsSettings): void;
  snapshot(): Snapshot;
}

interface Snapshot extends MetricsSnapshot {
  /** How many series were refused because there was no room. */
  readonly seriesDropped: number;
}

/** The same as in Consul's go-metrics. */
const intervalMillis: Millis = 10_000;

/**
 * Most counters and samples, each a name with labels. Clients may be able to choose the value of a
 * label, and must not fill the memory with that.
 */
const seriesMax = 10_000;
/** Gauges count alone, so that a client's labels displace none. Those of services can be 60,000. */
const gaugesMax = 65_536;
/** From this number on, unused series are looked for, at most once per interval. */
const seriesCrowded = seriesMax / 2;
/** A series that clients name may be removed if it was not used for this long. */
const silentAfter: Millis = 3 * intervalMillis;
const quantileRanks = [0.5, 0.9, 0.99];

export function createMetrics(clock: Pick<Clock, "wall" | "monotonic">): MetricsReader {
  return new MemoryMetrics(clock);
}

class MemoryMetrics implements MetricsReader {
  readonly #clock: Pick<Clock, "wall" | "monotonic">;
  readonly #counters = new OrderedMap<CounterOrSampleSeries>();
  readonly #samples = new OrderedMap<CounterOrSampleSeries>();
  readonly #gauges = new OrderedMap<GaugeCell>();
  #names = new MetricNamingAndFilter(defaultMetricsSettings);
  #showsPrometheus = false;
  #tap: MetricListener | undefined;
  #seriesDropped = 0;
  /** Counts the intervals, including those in which nothing happened. */
  #epoch = 0;
  #epochAt: Millis;
  #epochWall: EpochMillis;
  /** When the previous interval began. Undefined during the first one. */
  #last: EpochMillis | undefined;
  #sweptAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "wall" | "monotonic">) {
    this.#clock = clock;
    const wall = clock.wall();
    this.#epochWall = begun(wall);
    this.#epochAt = clock.monotonic() - (wall - this.#epochWall);
  }

  configure(settings: MetricsSettings): void {
    const names = new MetricNamingAndFilter(settings);
    for (const cell of this.#gauges.values()) if (!names.keeps(names.fullGauge(cell.name))) this.#end(cell, Number.NaN);

    this.#names = names;
    this.#tap = settings.tap;
    this.#showsPrometheus = settings.prometheusRetention > 0;
    for (const table of [this.#counters, this.#samples, this.#gauges]) for (const series of table.values()) this.#name(series);
  }

  /** Applies the configured prefix and filter. */
  #name(series: CounterOrSampleSeries | GaugeCell): void {
    series.fullName = series instanceof GaugeCell ? this.#names.fullGauge(series.name) : this.#names.full(series.name);
    series.kept = this.#names.keeps(series.fullName);
  }

  counter(name: string, labels: MetricLabels = {}): Counter {
    const table = this.#counters;
    let series = this.#series(table, name, labels);
    return {
      add: (amount) => {
        if (!series.attached) series = this.#again(table, series);
        this.#observe("counter", series, amount);
      },
    };
  }

  sample(name: string, labels: MetricLabels = {}): Sample {
    const table = this.#samples;
    let series = this.#series(table, name, labels);
    return {
      observe: (value, now) => {
        if (!series.attached) series = this.#again(table, series);
        this.#observe("sample", series, value, now);
      },
    };
  }

  gauge(name: string, labels: MetricLabels = {}): { set(value: number): void; remove(finalValue?: number): void } {
    let cell = this.#cell(name, labels);
    return {
      set: (value) => {
        if (!cell.attached) cell = this.#again(this.#gauges, cell);
        if (!cell.kept || !cell.attached) return;
        const now = this.#clock.monotonic();
        if (now - this.#epochAt >= intervalMillis) this.#turn(now);
        cell.set(Math.fround(value), this.#epoch, now);
        if (this.#tap !== undefined) this.#tap("gauge", cell.fullName, labels, value);
      },
      remove: (finalValue = Number.NaN) => {
        if (cell.attached) this.#gauges.delete(cell.key);
        cell.attached = false;
        this.#end(cell, finalValue);
      },
    };
  }

  #end(cell: GaugeCell, finalValue: number): void {
    if (cell.kept && cell.isSet) this.#tap?.("ended", cell.fullName, cell.labels, finalValue);
    cell.isSet = false;
  }

  snapshot(): Snapshot {
    this.#turn(this.#clock.monotonic());
    const epoch = this.#last === undefined ? this.#epoch : this.#epoch - 1;
    return {
      at: this.#last ?? this.#epochWall,
      intervalMillis,
      counters: readingsDuring(this.#counters, epoch),
      samples: readingsDuring(this.#samples, epoch),
      gauges: readingsDuring(this.#gauges, epoch),
      seriesDropped: this.#seriesDropped,
    };
  }

  totals(): MetricsTotals | undefined {
    const retention = this.#names.settings.prometheusRetention;
    if (retention <= 0) return undefined;
    const now = this.#clock.monotonic();
    const shown = (series: CounterOrSampleSeries): boolean =>
      series.kept && !series.isEmpty && now - series.touchedAt <= retention;
    return {
      gauges: this.#gauges
        .valuesOf("")
        .filter((cell) => cell.kept && cell.isSet && now - cell.touchedAt <= retention)
        .map((cell) => cell.latest()),
      counters: this.#counters
        .valuesOf("")
        .filter(shown)
        .map((series) => series.total()),
      samples: this.#samples
        .valuesOf("")
        .filter(shown)
        .map((series) => ({ ...series.total(), quantiles: series.quantiles(quantileRanks, now) })),
    };
  }

  #observe(kind: "counter" | "sample", series: CounterOrSampleSeries, value: number, known?: Millis): void {
    if (!series.kept || !series.attached) return;
    const now = known ?? this.#clock.monotonic();
    if (now - this.#epochAt >= intervalMillis) this.#turn(now);
    // go-metrics has numbers of 32 bits.
    series.add(Math.fround(value), this.#epoch, now, kind === "sample" && this.#showsPrometheus);
    if (this.#tap !== undefined) this.#tap(kind, series.fullName, series.labels, value);
  }

  /**
   * Begins a new interval when its time has come. Intervals follow the wall clock. If that was set
   * in the meantime, an interval may be shorter, but never longer.
   */
  #turn(now: Millis): void {
    const passed = Math.floor((now - this.#epochAt) / intervalMillis);
    if (passed < 1) return;
    this.#epoch += passed;
    this.#last = this.#epochWall + (passed - 1) * intervalMillis;
    const wall = this.#clock.wall();
    this.#epochWall = begun(wall);
    this.#epochAt = now - (wall - this.#epochWall);
  }

  #series(table: OrderedMap<CounterOrSampleSeries>, name: string, labels: MetricLabels): CounterOrSampleSeries {
    const key = keyOf(name, labels);
    return table.get(key) ?? this.#attach(table, new CounterOrSampleSeries(key, name, labels));
  }

  #cell(name: string, labels: MetricLabels): GaugeCell {
    const key = keyOf(name, labels);
    return this.#gauges.get(key) ?? this.#attach(this.#gauges, new GaugeCell(key, name, labels));
  }

  /** If there is no room, the series stays detached and counts nothing. */
  #attach<Kept extends CounterOrSampleSeries | GaugeCell>(table: OrderedMap<Kept>, series: Kept): Kept {
    // Only Prometheus shows a series that has been silent.
    if (this.#size >= seriesCrowded || !this.#showsPrometheus) this.#sweep();
    if (this.#isFull(table)) {
      this.#seriesDropped++;
      return series;
    }
    this.#name(series);
    series.attached = true;
    table.set(series.key, series);
    return series;
  }

  /** Attaches a series that was removed, or that had found no room. */
  #again<Kept extends CounterOrSampleSeries | GaugeCell>(table: OrderedMap<Kept>, series: Kept): Kept {
    const known = table.get(series.key);
    if (known !== undefined) return known;
    if (this.#size >= seriesCrowded) this.#sweep();
    if (this.#isFull(table)) return series;
    this.#name(series);
    series.attached = true;
    table.set(series.key, series);
    return series;
  }

  #isFull(table: Pick<OrderedMap<unknown>, "size">): boolean {
    return table === this.#gauges ? table.size >= gaugesMax : this.#size >= seriesMax;
  }

  get #size(): number {
    return this.#counters.size + this.#samples.size;
  }

  #sweep(): void {
    const now = this.#clock.monotonic();
    if (now - this.#sweptAt < intervalMillis) return;
    this.#sweptAt = now;
    for (const table of [this.#counters, this.#samples, this.#gauges] as const) {
      for (const series of table.valuesOf("")) {
        if (now - series.touchedAt <= silentAfter || !isNamedByClients(series)) continue;
        series.attached = false;
        table.delete(series.key);
      }
    }
  }
}

function readingsDuring<Reading>(
  table: OrderedMap<{ readonly kept: boolean; during(epoch: number): Reading | undefined }>,
  epoch: number,
): Reading[] {
  const found: Reading[] = [];
  for (const series of table.valuesOf("")) {
    const reading = series.kept ? series.during(epoch) : undefined;
    if (reading !== undefined) found.push(reading);
  }
  return found;
}

/** The code fixes the values of these labels, so their series are few. */
const fixedLabels: ReadonlySet<string> = new Set(["method", "network", "node_state", "path"]);

/** Clients choose the values of other labels, and the names of user events. */
function isNamedByClients({ name, labels }: CounterOrSampleSeries | GaugeCell): boolean {
  return Object.keys(labels).some((label) => !fixedLabels.has(label)) || name.startsWith("serf.events.");
}

/** The beginning of the interval that contains this moment. */
function begun(wall: EpochMillis): EpochMillis {
  return Math.floor(wall / intervalMillis) * intervalMillis;
}

/** Keys sort as in go-metrics, which puts a semicolon between a name and its labels. */
function keyOf(name: string, labels: MetricLabels): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}\0${value}`);
  return pairs.length === 0 ? name : `${name};\0${pairs.sort().join("\0")}`;
}
