/**
 * Builds a whole definition from the few fields that differ from the defaults, for code that writes
 * definitions.
 */
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";
import { readCheckDefinition, readServiceDefinition } from "./tables.ts";

const emptyCheck = readCheckDefinition({});
const emptyService: ServiceDefinition = { ...readServiceDefinition({}), checks: [], sidecar: undefined };

export function checkDefinition(fields: Partial<CheckDefinition>): CheckDefinition {
  return { ...emptyCheck, ...fields };
}

export function serviceDefinition(fields: Partial<ServiceDefinition>): ServiceDefinition {
  return { ...emptyService, ...fields };
}
