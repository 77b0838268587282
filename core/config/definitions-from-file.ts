/** Turns services and checks that were decoded from a configuration file into definitions. */

import type { Millis } from "../base/types/ids.ts";
import type { JsonObject } from "../base/types/json.ts";
import { parseDuration } from "../formats/go/duration.ts";
import { goQuote } from "../formats/go/text.ts";
import { shapeVariant } from "../formats/schema/table.ts";
import type { Locality } from "../state/catalog/model/records.ts";
import { validateMetadata } from "../state/catalog/model/validate-service.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";
import { checkDefinitionTable, durationFields, readCheckDefinition, readServiceDefinition } from "./definitions/tables.ts";
import { validateWeights } from "./definitions/validate.ts";
import type { Setting, Settings } from "./schema/decode.ts";

/**
 * Adds errors to `errors`, in Consul's words. If there are any, the caller must not use the
 * definition.
 */
export function serviceFromFile(service: Settings, errors: string[]): ServiceDefinition {
  const locality = localityOf(text(service, "locality.region"), text(service, "locality.zone"));
  // The names of addresses may have dots, so they are no paths.
  const addresses = service.get("tagged_addresses") as ReadonlyMap<string, Settings> | undefined;
  const tagged = addresses && Object.fromEntries(Array.from(addresses, ([tag, address]) => [tag, nested(address)]));
  const given = readServiceDefinition({ ...nested(service), tagged_addresses: tagged, locality });
  const { name, meta } = given;
  const kind = knownKinds.has(given.kind) ? given.kind : "";
  // Consul starts with this one reserved key. validate.ts warns that our servers refuse it.
  const isFederationGateway = kind === "mesh-gateway" && meta?.["consul-wan-federation"] !== undefined;
  const metaError = validateMetadata(meta, isFederationGateway);
  if (metaError !== undefined) errors.push(`invalid meta for service ${name}: ${metaError}`);

  const weights = { passing: number(service, "weights.passing", 1), warning: number(service, "weights.warning", 1) };
  const weightsError = validateWeights(weights);
  if (weightsError !== undefined) errors.push(`Invalid weight definition for service ${name}: ${weightsError}`);

  if (given.socketPath && (given.address !== "" || given.port !== 0))
    errors.push(`service ${name} has a socket_path, and also an address or a port. Remove one of them`);

  const checks = ((service.get("checks") ?? []) as readonly Settings[]).map((check) => checkFromFile(check, errors));
  const single = service.get("check") as Settings | undefined;
  if (single !== undefined) checks.push(checkFromFile(single, errors));

  return {
    ...given,
    kind,
    weights,
    checks,
    sidecar: sidecar(service.get("connect.sidecar_service") as Settings | undefined, errors),
  };
}

export function localityOf(region: string, zone: string): Locality | undefined {
  return region === "" && zone === "" ? undefined : { region, zone };
}

/** Like {@link serviceFromFile}, for a check. */
export function checkFromFile(check: Settings, errors: string[]): CheckDefinition {
  const id = text(check, "id");
  const duration = (key: string): Millis => {
    const given = check.get(key);
    if (given === undefined) return 0;
    const parsed = parseDuration(given as string);
    if (parsed.kind === "duration") return parsed.millis;
    errors.push(`check[${id}].${key}: invalid duration: ${goQuote(given as string)}: ${parsed.error}`);
    return 0;
  };
  const definition = readCheckDefinition({ script_args: check.get("args"), ...Object.fromEntries(check) });
  for (const { key, alias } of durations) definition[key] = duration(alias);
  definition.h2pingUseTls = definition.h2ping !== "" && check.get("h2ping_use_tls") !== false;
  if (definition.type) definition.isLocal = true;
  return definition;
}

/** In the order in which Consul reports their errors. */
const durations = durationFields(shapeVariant(checkDefinitionTable, {}, "Interval Timeout ..."));

/** Any other kind in a file counts as a typical service, as in Consul. */
const knownKinds: ReadonlySet<string> = new Set([
  "connect-proxy",
  "mesh-gateway",
  "terminating-gateway",
  "ingress-gateway",
  "api-gateway",
]);

function text(settings: Settings, key: string): string {
  return (settings.get(key) ?? "") as string;
}

function number(settings: Settings, key: string, fallback: number): number {
  return (settings.get(key) ?? fallback) as number;
}

function sidecar(given: Settings | undefined, errors: string[]): ServiceDefinition | undefined {
  if (given === undefined) return undefined;
  const definition = serviceFromFile(given, errors);
  if (definition.id !== "") errors.push("sidecar_service can't specify an ID");
  if (definition.sidecar !== undefined) errors.push("sidecar_service can't have a nested sidecar_service");
  return definition;
}

/** Turns dotted keys back into nested objects. Free-form values stay as they are. */
function nested(settings: Settings): JsonObject {
  const out: Record<string, unknown> = {};
  for (const [key, value] of settings) {
    const path = key.split(".");
    let at = out;
    for (const part of path.slice(0, -1)) {
      at[part] ??= {};
      at = at[part] as Record<string, unknown>;
    }
    at[path[path.length - 1] as string] = Array.isArray(value)
      ? value.map((element: Setting) => (element instanceof Map ? nested(element) : element))
      : value;
  }
  return out as JsonObject;
}
