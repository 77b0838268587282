/** The types of warnings about the metrics servers. */
import type { WarningType } from "../../core/plugin/mod.ts";

export const metricsSinkFailing: WarningType = {
  code: "metrics-sink-failing",
  severity: "warning",
  summary: "The agent cannot send its metrics to statsd, DogStatsD or statsite, so they are lost.",
  remedy: "Make sure that the metrics server runs, and that its address in the block telemetry is right.",
};
