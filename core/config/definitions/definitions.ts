/**
 * A service or a check as a person defines it, in a configuration file or in the body of
 * /v1/agent/service/register or /v1/agent/check/register.
 *
 *   JSON body           ── plugins/http ────────────────┐
 *   configuration file  ── core/config/definitions-from-file.ts ──┴─▶ definition ── validate.ts ──▶ registered by core/agent/local
 *
 * Durations are in milliseconds. Defaults that depend on the agent are not filled in yet.
 */

import type { CheckDefinition, ServiceDefinition } from "./tables.ts";

export type { CheckDefinition, ServiceDefinition };

/** The checks of a service and of its sidecar. */
export function allChecksOf({ checks, sidecar }: ServiceDefinition): readonly CheckDefinition[] {
  return [...checks, ...(sidecar?.checks ?? [])];
}

/** A check without an ID of its own gets `service:ID`, or `service:ID:N` if there are several. */
export function checkIdsOf({ id, name, checks }: ServiceDefinition): readonly string[] {
  const isNumbered = checks.length > 1;
  return checks.map((check, index) => check.id || defaultCheckId(id || name, isNumbered ? index + 1 : undefined));
}

export function defaultCheckId(serviceId: string, number?: number): string {
  return number === undefined ? `service:${serviceId}` : `service:${serviceId}:${number}`;
}
