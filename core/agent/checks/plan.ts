/**
 * Derives from a check's definition whether it can run here, how often, and its output limit.
 */

import type { Millis } from "../../base/types/ids.ts";
import { checkKind } from "../../config/definitions/check-kind.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";

export type CheckPlan =
  | (PlanHead & { readonly kind: "ttl"; readonly ttl: Millis })
  | (PlanHead &
      Repeated & { readonly kind: "http" | "tcp" | "grpc" | "udp" | "h2ping" | "os_service" | "docker" | "script" | "plugin" })
  | (PlanHead & { readonly kind: "alias" });

interface PlanHead {
  readonly id: string;
  /** "" for a check of the node. */
  readonly serviceId: string;
  /**
   * The service is removed when this check has been critical for longer than this. Infinity: never.
   */
  readonly reapAfter: Millis;
}

interface Repeated {
  readonly interval: Millis;
  readonly timeout: Millis;
  /** How many results in a row it takes to leave the status critical, or to enter it. */
  readonly successesNeeded: number;
  readonly failuresNeeded: number;
  /** After this many failures in a row, the status is "warning". */
  readonly failuresForWarning: number;
}

/** Shorter intervals are raised to this (Consul 1.8, checks.MinInterval). */
export const intervalMin: Millis = 1000;
const reapAfterMin: Millis = 60_000;
const networkTimeout: Millis = 10_000;
const programTimeout: Millis = 30_000;

/**
 * Returns undefined for a definition without a trigger. The status of such a check is only set
 * externally.
 */
export function planCheck(definition: CheckDefinition): CheckPlan | undefined {
  const { id, serviceId, timeout } = definition;
  const after = definition.deregisterCriticalServiceAfter;
  const reapAfter = after > 0 && serviceId !== "" ? Math.max(after, reapAfterMin) : Number.POSITIVE_INFINITY;
  const head: PlanHead = { id, serviceId, reapAfter };
  const kind = checkKind(definition);
  switch (kind) {
    case "ttl":
      return { ...head, kind, ttl: definition.ttl };
    case "alias":
      return { ...head, kind };
    case "http":
    case "tcp":
    case "grpc":
    case "udp":
    case "h2ping":
    case "os_service":
    case "docker":
    case "script":
    case "plugin":
      return {
        ...head,
        kind,
        interval: Math.max(definition.interval, intervalMin),
        timeout: timeout > 0 ? timeout : kind === "script" || kind === "docker" ? programTimeout : networkTimeout,
        successesNeeded: definition.successBeforePassing,
        failuresNeeded: definition.failuresBeforeCritical,
        failuresForWarning: definition.failuresBeforeWarning || definition.failuresBeforeCritical,
      };
    default:
      return undefined;
  }
}

/**
 * Returns how many bytes of output a check keeps: its own limit or the agent's, whichever is lower.
 */
export function outputLimit(definition: CheckDefinition, agentMax: number): number {
  return definition.outputMaxSize > 0 ? Math.min(definition.outputMaxSize, agentMax) : agentMax;
}
