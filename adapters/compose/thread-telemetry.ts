/**
 * Carries the log and the metrics of a thread to the main thread, which replays them into its own.
 * So formats, filters, quantiles and collectors treat all threads alike.
 *
 *   thread   log(…), add(1), observe(2.5) ──► batch ──link──► main: log(…), add(1), observe(2.5)
 *                  ▲─────────────── the lowest level that any destination wants ──┘
 *
 * A gauge is the sum of all threads that live. If the main thread does not keep up, whole batches
 * are dropped, and its log says how much is missing.
 */
import type { Clock, Timer } from "../../core/ports/clock.ts";
import type { Labels, Logger, LogLevel, Metrics } from "../../core/ports/telemetry.ts";
import { type Link, topic } from "../../core/threads/link.ts";
import type { Millis } from "../../core/types/ids.ts";
import { type LogRecord, plainFields } from "../shared/log-lines.ts";
import { NamedLogger, type RootLogger, ranks } from "../shared/logger.ts";
import type { MetricsReader } from "../shared/metrics.ts";

const numbersPerBatchMax = 4096;
const linesPerBatchMax = 256;
/** Most batches that the main thread has not confirmed yet. */
const batchesUnderWayMax = 64;
const batchAgeMax: Millis = 100;

interface SeriesName {
  readonly kind: "counter" | "gauge" | "sample";
  readonly name: string;
  readonly labels: Labels;
}

type Line = Omit<LogRecord, "at" | "zone">;

interface Batch {
  /** Each batch names its series, so neither side remembers labels that clients have chosen. */
  readonly series: readonly SeriesName[];
  /** Pairs of a position in `series` and a value. */
  readonly numbers: Float64Array;
  readonly lines: readonly Line[];
  /** Numbers and lines that were dropped since the previous batch. */
  readonly dropped: number;
}

const batchTopic = topic<Batch>("telemetry.batch");
const levelTopic = topic<LogLevel>("telemetry.level");
const collectTopic = topic<undefined>("telemetry.collect");

/** The thread's side. Call it in the turn that makes the link. */
export function telemetryOver(link: Link, clock: Clock): { logger: Logger; metrics: Metrics } {
  const outbox = new Outbox(link, clock);
  let wanted = ranks.info;
  link.serve(levelTopic, (level) => {
    wanted = ranks[level];
  });
  link.serve(collectTopic, () => outbox.send());
  const log = (level: LogLevel, module: string, message: string, fields: Line["fields"]): void => {
    if (ranks[level] >= wanted) outbox.addLine({ level, module, message, fields: plainFields(fields) });
  };
  return {
    logger: new NamedLogger({ log, enabled: (rank) => rank >= wanted }, ""),
    metrics: {
      counter: (name, labels = {}) => ({ add: outbox.recorder({ kind: "counter", name, labels }) }),
      gauge: (name, labels = {}) => ({ set: outbox.recorder({ kind: "gauge", name, labels }) }),
      sample: (name, labels = {}) => ({ observe: outbox.recorder({ kind: "sample", name, labels }) }),
    },
  };
}

/**
 * The main thread's side. `collect` resolves when all that the thread has recorded so far is
 * replayed, or when the thread has ended. A busy thread delays it.
 */
export function receiveTelemetry(
  link: Link,
  { logger, metrics }: { readonly logger: RootLogger; readonly metrics: MetricsReader },
): { collect(): Promise<void> } {
  const gauges = metrics.gaugeShares();
  const replayerOf = ({ kind, name, labels }: SeriesName): ((value: number) => void) => {
    if (kind === "gauge") return (value) => gauges.set(name, labels, value);
    return kind === "counter" ? metrics.counter(name, labels).add : metrics.sample(name, labels).observe;
  };
  link.serve(batchTopic, ({ series, numbers, lines, dropped }) => {
    const replayers = series.map(replayerOf);
    for (let at = 0; at < numbers.length; at += 2) replayers[numbers[at] as number]?.(numbers[at + 1] as number);
    for (const { level, module, message, fields } of lines) logger.child(module).log(level, message, fields);
    if (dropped > 0)
      logger.child("agent.threads").log("warn", "The main thread was too busy for a replica's log and metrics", { dropped });
  });
  const unwatch = logger.watchLevel((level) => link.tell(levelTopic, level));
  link.closed.addEventListener("abort", () => {
    unwatch();
    gauges.withdraw();
  });
  return { collect: () => link.call(collectTopic, undefined).catch(() => {}) };
}

/** Fills batches and sends them. */
class Outbox {
  readonly #link: Link;
  readonly #clock: Clock;
  readonly #numbers = new Float64Array(2 * numbersPerBatchMax);
  #filled = 0;
  #series: SeriesName[] = [];
  #lines: Line[] = [];
  #dropped = 0;
  #underWay = 0;
  #timer: Timer | undefined;

  constructor(link: Link, clock: Clock) {
    this.#link = link;
    this.#clock = clock;
  }

  recorder(series: SeriesName): (value: number) => void {
    let position = 0;
    return (value) => {
      if (this.#series[position] !== series) {
        position = this.#series.push(series) - 1;
        this.#timer ??= this.#clock.after(batchAgeMax, () => this.send());
      }
      this.#numbers[this.#filled++] = position;
      this.#numbers[this.#filled++] = value;
      if (this.#filled === this.#numbers.length) this.send();
    };
  }

  /** A line waits only for the batches before it, because the main thread stamps its time. */
  addLine(line: Line): void {
    if (this.#lines.push(line) === linesPerBatchMax || this.#underWay === 0) this.send();
  }

  send(): void {
    if (this.#underWay === batchesUnderWayMax) this.#dropped += this.#filled / 2 + this.#lines.length;
    else {
      const numbers = this.#numbers.slice(0, this.#filled);
      this.#underWay++;
      this.#link.call(batchTopic, { series: this.#series, numbers, lines: this.#lines, dropped: this.#dropped }).then(
        () => this.#settled(),
        () => this.#settled(),
      );
      this.#dropped = 0;
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#filled = 0;
    this.#series = [];
    this.#lines = [];
  }

  #settled(): void {
    this.#underWay--;
    if (this.#lines.length > 0 || this.#dropped > 0) this.send();
  }
}
