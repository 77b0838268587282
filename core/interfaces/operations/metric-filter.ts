/** Which metrics the block `telemetry` lets through. */
import type { TelemetryConfig } from "../../config/config.ts";

/** The rules of `prefix_filter`. As in Consul, `rpc.server.call` is blocked by default. */
export function metricPrefixRules(telemetry: TelemetryConfig): { readonly allowed: string[]; readonly blocked: string[] } {
  const prefixes = (sign: string): string[] =>
    telemetry.prefixFilter.filter((rule) => rule.startsWith(sign)).map((rule) => rule.slice(1));
  const allowed = prefixes("+");
  const blocked = prefixes("-");
  const serverCall = serverCallMetricName(telemetry);
  if (!allowed.includes(serverCall) && !blocked.includes(serverCall)) blocked.push(serverCall);
  return { allowed, blocked };
}

/** The full name of the metric `rpc.server.call`. */
export function serverCallMetricName({ metricsPrefix }: TelemetryConfig): string {
  return metricsPrefix === "" ? "rpc.server.call" : `${metricsPrefix}.rpc.server.call`;
}
