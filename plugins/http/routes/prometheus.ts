/**
 * /v1/agent/metrics?format=prometheus: the text format 0.0.4, with the names and types of Consul's
 * Prometheus sink.
 */

import { flattened, sortByBytes } from "../../../core/formats/go/json-write.ts";
import type { ProcessUsage } from "../../../core/ports/own-process.ts";
import type { MetricAggregate, MetricGauge, MetricLabels, MetricsTotals } from "../../../core/ports/telemetry.ts";
import { type Steps, visitAll } from "../../../core/scheduling/limits/steps.ts";
import type { GaugeFilter } from "./metrics.ts";

export const prometheusContentType = "text/plain; version=0.0.4; charset=utf-8";

const quantileNames = ["0.5", "0.9", "0.99"];

type MetricType = "counter" | "gauge" | "summary";

interface Series {
  readonly type: MetricType;
  readonly name: string;
  readonly labels: string;
  /** Its lines. */
  readonly text: string;
}

interface Family {
  readonly type: MetricType;
  /** The key is the text of the labels. */
  readonly texts: Map<string, string>;
}

/** A leader has several gauges for each service, and few of them change between two scrapes. */
const seriesOfGauges = new WeakMap<MetricGauge, Series>();

/**
 * Sorts the metrics by name. If two metrics get the same name but have different types, only the
 * first is written.
 */
export function* prometheusText({ gauges, counters, samples }: MetricsTotals, shows: GaugeFilter = () => true): Steps<string> {
  const families = new Map<string, Family>();
  const add = ({ type, name, labels, text }: Series): void => {
    const family = families.get(name);
    if (family === undefined) families.set(name, { type, texts: new Map().set(labels, text) });
    else if (family.type === type) family.texts.set(labels, text);
  };

  yield* visitAll(gauges, (gauge) => {
    if (shows(gauge)) add(seriesOfGauges.getOrInsertComputed(gauge, gaugeSeries));
  });
  yield* visitAll(counters, (counter) => add(counterSeries(counter)));
  yield* visitAll(samples, (sample) => add(summarySeries(sample)));

  let text = "";
  for (const name of [...families.keys()].sort()) {
    const { type, texts } = families.get(name) as Family;
    text += familyHeader(name, type) + [...texts.values()].join("");
    yield;
  }
  return text;
}

function gaugeSeries(gauge: MetricGauge): Series {
  const { name, labels } = seriesIdOf(gauge);
  return { type: "gauge", name, labels, text: flattened(line(name, labels, gauge.value)) };
}

function counterSeries(counter: MetricAggregate): Series {
  const { name, labels } = seriesIdOf(counter);
  return { type: "counter", name, labels, text: line(name, labels, counter.sum) };
}

function summarySeries(sample: MetricsTotals["samples"][number]): Series {
  const { name, labels } = seriesIdOf(sample);
  const { quantiles, sum, count } = sample;
  const opening = labels === "" ? "{" : `${labels.slice(0, -1)},`;
  const ranks = quantileNames.map((quantile, at) => line(name, `${opening}quantile="${quantile}"}`, quantiles[at] ?? Number.NaN));
  const text = `${ranks.join("")}${line(`${name}_sum`, labels, sum)}${name}_count${labels} ${count}\n`;
  return { type: "summary", name, labels, text };
}

/** The labels of each series are escaped and sorted only once. */
const labelTexts = new WeakMap<MetricLabels, string>();

function seriesIdOf({ name, labels }: MetricGauge | MetricAggregate): Pick<Series, "name" | "labels"> {
  return { name: flatten(name), labels: labelTexts.getOrInsertComputed(labels, labelText) };
}

/** Prometheus' library for Go reports this for a limit that is not set. */
const unlimited = 2 ** 64;

/** The standard metrics of a process. As in Consul, no prefix and no filter applies to them. */
export function processMetricsText(usage: ProcessUsage): string {
  const metrics: readonly (readonly [name: string, type: MetricType, value: number | undefined])[] = [
    ["process_cpu_seconds_total", "counter", usage.cpuSeconds],
    ["process_max_fds", "gauge", usage.descriptorsMax],
    ["process_network_receive_bytes_total", "counter", usage.receivedBytes],
    ["process_network_transmit_bytes_total", "counter", usage.sentBytes],
    ["process_open_fds", "gauge", usage.descriptors],
    ["process_resident_memory_bytes", "gauge", usage.residentBytes],
    ["process_start_time_seconds", "gauge", usage.startedAt / 1000],
    ["process_virtual_memory_bytes", "gauge", usage.virtualBytes],
    ["process_virtual_memory_max_bytes", "gauge", usage.virtualBytesMax],
  ];
  let text = "";
  for (const [name, type, value] of metrics)
    if (value !== undefined) text += familyHeader(name, type) + line(name, "", Math.min(value, unlimited));
  return text;
}

function familyHeader(name: string, type: MetricType): string {
  return `# HELP ${name} ${name}\n# TYPE ${name} ${type}\n`;
}

function line(name: string, labels: string, value: number): string {
  return `${name}${labels} ${goFloat(value)}\n`;
}

/**
 * Replaces all characters except letters, digits, "_" and ":", because Prometheus allows no others.
 */
function flatten(name: string): string {
  const flat = name.replace(/[^a-zA-Z0-9_:]/g, "_");
  return /^[0-9]/.test(flat) ? `_${flat}` : flat;
}

function labelText(labels: MetricLabels): string {
  const names = Object.keys(labels);
  sortByBytes(names);
  const texts = names.map((name) => `${flatten(name)}="${escaped(labels[name] ?? "")}"`);
  return texts.length === 0 ? "" : `{${texts.join(",")}}`;
}

function escaped(value: string): string {
  return value.replace(/\\/g, "\\\\").replace(/\n/g, "\\n").replace(/"/g, '\\"');
}

/**
 * Formats a number as Go does with 'g' and the fewest digits: with an exponent of at least two
 * digits from 1e+06 on, and below 0.0001.
 */
function goFloat(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  const size = Math.abs(value);
  if (size === 0 || (size >= 1e-4 && size < 1e6)) return String(value);
  return value.toExponential().replace(/(?<=e[+-])\d$/, "0$&");
}
