/** The extension point for types of health checks. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { CheckStatus } from "../../state/catalog/model/records.ts";
import type { ExtensionPoint } from "./plugin.ts";

/** The agent owns this point. It schedules the checks, and applies their thresholds. */
export const checkTypes: ExtensionPoint<InternalCheckType> = { name: "check-types" };

export interface InternalCheckType {
  /** The `type` of its checks. "docker" and "os_service" are selected by Consul's keys instead. */
  readonly name: string;
  /** Lets callers of the HTTP API register such checks without `allow_remote_check_types`. */
  readonly allowRemoteRegistration?: boolean;
  /** Resolves with undefined if the check can run. Never rejects, and ends in bounded time. */
  validate?(definition: CheckDefinition): Promise<CheckProblem | undefined>;
  /**
   * Runs a check once. Never rejects, and keeps the limits. It is also called for a persisted
   * check that `validate` has refused.
   */
  run(definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome>;
  /** Called when a check has been removed or replaced. Never throws. */
  onRemoved?(definition: CheckDefinition): void;
}

/** Why a check cannot run. */
export interface CheckProblem {
  /** "invalid" blames the definition, and "unavailable" a plugin that is missing or has failed. */
  readonly kind: "invalid" | "unavailable";
  /** Goes to the log and the catalog, so it must not quote the check's settings. */
  readonly message: string;
}

export interface RunLimits {
  readonly timeout: Millis;
  readonly outputBytesMax: number;
  readonly cancel: Cancel;
  /** Called whenever the run has to wait, because the system is out of resources. */
  readonly onResourceWait?: (() => void) | undefined;
  /** Reports the outcome of a run that has timed out, but goes on. The next run waits for it. */
  readonly onOverdue?: (outcome: CheckOutcome) => void;
}

export interface CheckOutcome {
  readonly status: CheckStatus;
  readonly output: string;
  /**
   * True if the outcome takes effect at once. Thresholds are for what a service answered, not for a
   * script that could not start or end.
   */
  readonly certain: boolean;
  /**
   * Set if this machine had no file descriptor or memory to spare for the check, or if its plugin
   * is not running. That says nothing about the service, so it counts only after it has happened
   * ten times in a row.
   */
  readonly isExcused?: boolean;
}
