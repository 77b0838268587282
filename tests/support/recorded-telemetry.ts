import type { Logger, LogLevel, Metrics } from "../../core/ports/telemetry.ts";

/** A logger that keeps each line of the given levels as "level message". */
export function recordedLog(...levels: readonly LogLevel[]): { readonly logger: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const logger: Logger = {
    log(level, message) {
      if (levels.includes(level)) lines.push(`${level} ${message}`);
    },
    enabled: (level) => levels.includes(level),
    child: () => logger,
  };
  return { logger, lines };
}

/** Metrics that keep every value, by the name of its metric. */
export function recordedMetrics(): { readonly metrics: Metrics; readonly values: Record<string, number[]> } {
  const values: Record<string, number[]> = {};
  function metric(name: string) {
    function record(value: number): void {
      values[name] = [...(values[name] ?? []), value];
    }
    return { add: record, set: record, observe: record };
  }
  return { metrics: { counter: metric, gauge: metric, sample: metric }, values };
}
