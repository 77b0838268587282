/** The names of log levels, as Consul takes them in any case. */
import type { LogLevel } from "../ports/telemetry.ts";

const levels: ReadonlyMap<string, LogLevel> = new Map([
  ["TRACE", "trace"],
  ["DEBUG", "debug"],
  ["INFO", "info"],
  ["WARN", "warn"],
  ["ERR", "error"],
  ["ERROR", "error"],
]);

export function parseLogLevel(name: string): LogLevel | undefined {
  return levels.get(name.toUpperCase());
}

/** Consul's text for an unknown name. */
export function invalidLogLevelMessage(name: string): string {
  return `Invalid log level: ${name}. Valid log levels are: [${[...levels.keys()].join(" ")}]`;
}
