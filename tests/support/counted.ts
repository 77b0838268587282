/** Metrics that remember which series were requested, and how often each of them got a value. */
import type { MetricLabels, Metrics } from "../../core/ports/telemetry.ts";

export class CountedMetrics implements Metrics {
  /**
   * For each requested series, how often it got a value. A key consists of the kind, the name and
   * the names of the labels: "Counters raft.apply ".
   */
  readonly told = new Map<string, number>();

  counter(name: string, labels?: MetricLabels): { add(): void } {
    return { add: this.#series("Counters", name, labels) };
  }

  gauge(name: string, labels?: MetricLabels): { set(): void } {
    return { set: this.#series("Gauges", name, labels) };
  }

  sample(name: string, labels?: MetricLabels): { observe(): void } {
    return { observe: this.#series("Samples", name, labels) };
  }

  #series(kind: string, name: string, labels: MetricLabels = {}): () => void {
    const shown = `${kind} ${name} ${Object.keys(labels).sort().join(",")}`;
    this.told.set(shown, this.told.get(shown) ?? 0);
    return () => this.told.set(shown, (this.told.get(shown) ?? 0) + 1);
  }
}
