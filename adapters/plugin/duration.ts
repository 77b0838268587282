import { type Duration, duration } from "../../core/values/rules.ts";
import { parseArgument } from "../client/arguments.ts";

/**
 * Converts a duration as Consul's configuration has it into milliseconds. A number is taken as
 * milliseconds.
 *
 * @throws {ConsulError} With the code "invalid" if the value is negative or not a duration.
 * @example
 * parseDuration("1m30s"); // 90000
 */
export function parseDuration(value: Duration): number {
  return parseArgument(duration, value, typeof value === "string" ? `The duration "${value}"` : "A duration");
}
