/**
 * The values of one metric with certain labels: sums for this interval, for the last one and since
 * the start, and the latest values themselves.
 */

import type { Millis } from "../../../../core/base/types/ids.ts";
import type { MetricAggregate, MetricGauge, MetricLabels } from "../../../../core/ports/telemetry.ts";

/** Quantiles are computed from this many values at most, the latest ones. */
const recentMax = 256;
/** Quantiles only use values up to this age, like the summaries that Consul gives to Prometheus. */
const recentAge: Millis = 10_000;

/** A counter or a sample. */
export class CounterOrSampleSeries {
  readonly key: string;
  readonly name: string;
  readonly labels: MetricLabels;
  /** With the configured prefix. */
  fullName = "";
  /** False if the filter blocks this metric. */
  kept = false;
  /** True while the series is in its table. Otherwise nobody sees it. */
  attached = false;
  #epoch = 0;
  #current = new Sum();
  #lastEpoch = -1;
  #last = new Sum();
  #lastTouchedAt: Millis = 0;
  readonly #total = new Sum();
  #recent: Recent | undefined;
  touchedAt: Millis = 0;

  constructor(key: string, name: string, labels: MetricLabels) {
    this.key = key;
    this.name = name;
    this.labels = labels;
  }

  add(value: number, epoch: number, now: Millis, recent: boolean): void {
    if (epoch !== this.#epoch) this.#turn(epoch);
    this.touchedAt = now;
    this.#current.add(value);
    this.#total.add(value);
    if (!recent) return;
    this.#recent ??= new Recent();
    this.#recent.add(value, now);
  }

  /** Undefined if nothing happened in that interval, or if it is too long ago. */
  during(epoch: number): MetricAggregate | undefined {
    if (epoch === this.#epoch && this.#current.count > 0) return this.#aggregate(this.#current, this.touchedAt);
    return epoch === this.#lastEpoch ? this.#aggregate(this.#last, this.#lastTouchedAt) : undefined;
  }

  get isEmpty(): boolean {
    return this.#total.count === 0;
  }

  total(): MetricAggregate {
    return this.#aggregate(this.#total, this.touchedAt);
  }

  /**
   * Quantiles of the values of the last 10 s, of which at most 256 are used. NaN if there are none.
   */
  quantiles(ranks: readonly number[], now: Millis): readonly number[] {
    return this.#recent?.quantiles(ranks, now) ?? ranks.map(() => Number.NaN);
  }

  /** Begins a new interval. The two sums change places, so that nothing is allocated. */
  #turn(epoch: number): void {
    if (this.#current.count > 0) {
      const last = this.#last;
      this.#last = this.#current;
      this.#lastEpoch = this.#epoch;
      this.#lastTouchedAt = this.touchedAt;
      this.#current = last;
      last.clear();
    }
    this.#epoch = epoch;
  }

  #aggregate({ count, sum, min, max, sumOfSquares }: Sum, touchedAt: Millis): MetricAggregate {
    return { name: this.fullName, labels: this.labels, count, sum, min, max, sumOfSquares, touchedAt };
  }
}

export class GaugeCell {
  readonly key: string;
  readonly name: string;
  readonly labels: MetricLabels;
  fullName = "";
  kept = false;
  attached = false;
  /** Whether the gauge has been set, and not removed since. */
  isSet = false;
  touchedAt: Millis = 0;
  #epoch = -1;
  #value = 0;
  #lastEpoch = -1;
  #last = 0;
  #shown: MetricGauge | undefined;

  constructor(key: string, name: string, labels: MetricLabels) {
    this.key = key;
    this.name = name;
    this.labels = labels;
  }

  set(value: number, epoch: number, now: Millis): void {
    if (epoch !== this.#epoch) {
      this.#last = this.#value;
      this.#lastEpoch = this.#epoch;
      this.#epoch = epoch;
    }
    this.#value = value;
    this.isSet = true;
    this.touchedAt = now;
  }

  latest(): MetricGauge {
    return this.#show(this.#value);
  }

  during(epoch: number): MetricGauge | undefined {
    if (epoch === this.#epoch) return this.#show(this.#value);
    return epoch === this.#lastEpoch ? this.#show(this.#last) : undefined;
  }

  /** Returns the same object while nothing changes, so that readers can keep its text. */
  #show(value: number): MetricGauge {
    if (this.#shown?.value !== value || this.#shown.name !== this.fullName)
      this.#shown = { name: this.fullName, labels: this.labels, value };
    return this.#shown;
  }
}

class Sum {
  count = 0;
  sum = 0;
  min = Infinity;
  max = -Infinity;
  sumOfSquares = 0;

  add(value: number): void {
    this.count++;
    this.sum += value;
    this.sumOfSquares += value * value;
    if (value < this.min) this.min = value;
    if (value > this.max) this.max = value;
  }

  clear(): void {
    this.count = 0;
    this.sum = 0;
    this.min = Infinity;
    this.max = -Infinity;
    this.sumOfSquares = 0;
  }
}

const sortBuffer = new Float32Array(recentMax);

/** A ring buffer of values and their times. */
class Recent {
  readonly #values = new Float32Array(recentMax);
  readonly #times = new Float64Array(recentMax).fill(Number.NEGATIVE_INFINITY);
  #next = 0;

  add(value: number, now: Millis): void {
    this.#values[this.#next] = value;
    this.#times[this.#next] = now;
    this.#next = (this.#next + 1) % recentMax;
  }

  quantiles(ranks: readonly number[], now: Millis): readonly number[] {
    let count = 0;
    for (; count < recentMax; count++) {
      const at = (this.#next + recentMax - 1 - count) % recentMax;
      if (now - (this.#times[at] as number) > recentAge) break;
      sortBuffer[count] = this.#values[at] as number;
    }

    const values = sortBuffer.subarray(0, count).sort();
    return ranks.map((rank) => values[Math.max(0, Math.ceil(rank * count) - 1)] ?? Number.NaN);
  }
}
