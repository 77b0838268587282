/**
 * The health of checks, instances and services. The files of this folder take the JSON of the HTTP
 * API and return data. They know no browser, clock or language, so any client can share them.
 */
import { parseDuration } from "../../../core/go/duration.ts";

/** The state of a check, and of the instance or node that it belongs to. */
export type CheckState = "crit" | "warn" | "starting" | "maint" | "ok";
/** A service with critical instances is "down" without a healthy one, and otherwise "degraded". */
export type ServiceState = "down" | "degraded" | Exclude<CheckState, "crit">;

/** The fields of a check in /v1/health that decide its state. */
export interface CheckStatus {
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
  /** Empty if no agent runs the check. */
  readonly Type?: string;
  /** Consul 1.8 leaves it out. */
  readonly Interval?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

/** Reads one of Go's durations. Anything else is 0. */
export function parseDurationMillis(duration = ""): number {
  const parsed = parseDuration(duration);
  return parsed.kind === "duration" ? parsed.millis : 0;
}

const isMaintenance = ({ CheckID }: CheckStatus): boolean =>
  CheckID === "_node_maintenance" || CheckID.startsWith("_service_maintenance:");

/**
 * An agent registers a check as critical and without output. A result can look the same, such as
 * that of a silent script, so the record must also be unchanged since its creation.
 */
export function awaitsFirstResult(check: CheckStatus): boolean {
  const { Status, Output, Type, CreateIndex, ModifyIndex } = check;
  return Status === "critical" && Output === "" && Boolean(Type) && CreateIndex === ModifyIndex && !isMaintenance(check);
}

const firstResultDelayMax = 60_000;

/**
 * The milliseconds for which a check may be starting. A limit is needed because Consul holds back a
 * first result that is critical for minutes, and `discard_check_output` hides it for good.
 */
export const startingTimeMax = ({ Interval }: CheckStatus): number => parseDurationMillis(Interval) + firstResultDelayMax;

/** `waited` is the time in milliseconds for which the check is known to have had no result. */
export function checkState(check: CheckStatus, waited = 0): CheckState {
  if (isMaintenance(check)) return "maint";
  if (check.Status === "passing") return "ok";
  if (check.Status === "warning") return "warn";
  return awaitsFirstResult(check) && waited < startingTimeMax(check) ? "starting" : "crit";
}

/**
 * Maintenance hides failures, because somebody is already at work on them. Starting hides a
 * warning, because DNS leaves out an instance until all its checks have a result.
 */
const precedence = ["maint", "crit", "starting", "warn"] as const;

/** Takes the states of the instance's own checks and those of its node. */
export const instanceState = (checks: readonly CheckState[]): CheckState =>
  precedence.find((state) => checks.includes(state)) ?? "ok";

/** `count` gives the number of the service's instances in a state. DNS returns those that warn. */
export function serviceState(count: (state: CheckState) => number): ServiceState {
  if (count("crit") > 0) return count("ok") + count("warn") > 0 ? "degraded" : "down";
  return (["warn", "starting", "maint"] as const).find((state) => count(state) > 0) ?? "ok";
}
