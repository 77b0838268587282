/**
 * Builds a whole definition from the few fields that differ from the defaults, for code that writes
 * definitions.
 */
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";
import { readCheckDefinition, readServiceDefinition } from "./tables.ts";

const emptyCheck = readCheckDefinition({});
const emptyService: ServiceDefinition = { ...readServiceDefinition({}), checks: [], sidecar: undefined };

/**
 * Completes a check for `agent.local` with defaults, and validates nothing. Durations are in
 * milliseconds.
 */
export function checkDefinition(fields: Partial<CheckDefinition>): CheckDefinition {
  return { ...emptyCheck, ...fields };
}

/** Completes a service for `agent.local` with defaults, and validates nothing. */
export function serviceDefinition(fields: Partial<ServiceDefinition>): ServiceDefinition {
  return { ...emptyService, ...fields };
}
