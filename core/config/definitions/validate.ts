/**
 * Checks whether the values of a definition make sense together. Each function returns Consul's
 * error text, or undefined if there is no problem.
 */

import { isDeeperThan } from "../../base/objects/json.ts";
import { ipFamilyOf } from "../../formats/go/ip.ts";
import { formatMultiError } from "../../formats/go/text.ts";
import { validateServicePorts } from "../../state/catalog/model/ports.ts";
import type { Weights } from "../../state/catalog/model/records.ts";
import { validateLocality, validateMetadata, validateRepeatedNames } from "../../state/catalog/model/validate-service.ts";
import { validateMeshPorts, validateProxy } from "../../state/connect/proxy-rules.ts";
import { checkKind, reservedCheckTypes, shadowedCheckKinds } from "./check-kind.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";
import { sidecarOf } from "./sidecar.ts";

/** Reports only the first violation, so the rules stand in Consul's order. */
export function validateServiceDefinition(service: ServiceDefinition): string | undefined {
  if (service.name === "") return "Missing service name";
  if (isAnyAddress(service.address)) return "Invalid service address";
  const weights = service.weights === undefined ? undefined : validateWeights(service.weights);
  if (weights !== undefined) return `Invalid Weights: ${weights}`;
  const meta = validateMetadata(service.meta);
  if (meta !== undefined) return `Invalid Service Meta: ${meta}`;
  const error = validateServiceFields(service);
  if (error !== undefined) return error;
  const sidecarMeta = validateMetadata(service.sidecar?.meta);
  if (sidecarMeta !== undefined) return `Invalid SidecarService: ${sidecarMeta}`;
  const sidecarError = validateSidecar(service);
  if (sidecarError !== undefined) return `Failed Validation: ${sidecarError}`;
  return [
    ...service.checks.map((check) => validateServiceCheck(check, "check")),
    ...(service.sidecar?.checks ?? []).map((check) => validateServiceCheck(check, "check in sidecar_service")),
  ].find((error) => error !== undefined);
}

/**
 * Says why the servers would refuse the service. An agent syncs in the background, so it must find
 * that out before it accepts a definition.
 */
function validateForCatalog(service: ServiceDefinition): string | undefined {
  return isAnyAddress(service.address) ? "Invalid service address" : validateServiceFields(service);
}

/** The rules of the catalog, except for the one about the service's address. */
export function validateServiceFields(service: ServiceDefinition): string | undefined {
  const ports = validateServicePorts(service.port, service.ports);
  if (ports !== undefined) return ports;
  const names = validateRepeatedNames(service.checks.length, [service.id, service.name]);
  if (names !== undefined) return names;
  const violations = [...validateLocality(service.locality), ...validateProxy(service), ...validateMeshPorts(service)];
  return violations.length > 0 ? formatMultiError(violations) : undefined;
}

/** Stands for the port that the agent will assign. No rule depends on its value. */
const assignedPort = 1;

/** Like {@link validateForCatalog}, for the service's sidecar with its defaults. */
export function validateSidecar(service: ServiceDefinition): string | undefined {
  const sidecar = sidecarOf(service, () => assignedPort);
  return sidecar && validateForCatalog(sidecar);
}

/** Like Consul, this leaves out `wan_ipv6`. */
const familyByAddressTag = { lan_ipv4: "ipv4", wan_ipv4: "ipv4", lan_ipv6: "ipv6" };

/** Checks that each tagged address is of the family that its tag names. */
export function validateTaggedAddresses({ taggedAddresses = {} }: ServiceDefinition): string | undefined {
  for (const [tag, family] of Object.entries(familyByAddressTag)) {
    const given = taggedAddresses[tag];
    if (given !== undefined && ipFamilyOf(given.address) !== family)
      return `Service tagged address "${tag}" must be a valid ${family} address`;
  }
  return undefined;
}

/** Checks a definition from /v1/agent/check/register. */
export function validateCheckDefinition(check: CheckDefinition): string | undefined {
  if (check.name === "") return "Missing check name";
  if (!isStatus(check.status)) return "Bad check status";
  const error = validateCheckType(check);
  return error === undefined ? undefined : `Invalid check: ${error}`;
}

/**
 * Checks whether the fields of a check form one of the known kinds (script, HTTP, TCP, gRPC, TTL,
 * alias). Callers add to the text whether the check stands alone or belongs to a service.
 */
export function validateCheckType(check: CheckDefinition): string | undefined {
  const { args, http, tcp, grpc, udp, h2ping, osService } = check;
  const byInterval = args.length > 0 || [http, tcp, grpc, udp, h2ping, osService].some((target) => target !== "");
  const alias = check.aliasNode !== "" || check.aliasService !== "";
  if (![check.interval, check.ttl, check.timeout, check.deregisterCriticalServiceAfter].every(Number.isFinite))
    return "Durations must be numbers of milliseconds";
  const hasBuiltInKind = byInterval || alias || check.ttl > 0 || check.dockerContainerId !== "";
  const pluginError = validatePluginFields(check, hasBuiltInKind);
  if (pluginError !== undefined) return pluginError;
  if (check.interval > 0 && check.ttl > 0) return "Interval and TTL cannot both be specified";
  if (byInterval && check.interval <= 0)
    return [udp, h2ping, osService].every((target) => target === "")
      ? "Interval must be > 0 for Script, HTTP, or TCP checks"
      : "Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks";
  if (alias && byInterval) return "Interval cannot be set for Alias checks";
  if (alias && check.ttl > 0) return "TTL must be not be set for Alias checks";
  if (!byInterval && !alias && !check.type && check.ttl <= 0) return "TTL must be > 0 for TTL checks";
  if (check.outputMaxSize < 0) return "MaxOutputMaxSize must be positive";
  if (check.failuresBeforeWarning > check.failuresBeforeCritical)
    return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical";

  const [ignored] = shadowedCheckKinds(check);
  if (ignored !== undefined)
    return `A check cannot have both the kinds ${checkKind(check)} and ${ignored}, because only the first would run. Define a check for each`;
  return undefined;
}

const settingsDepthMax = 32;
const settingsLengthMax = 65_536;

function validatePluginFields({ type, settings, interval }: CheckDefinition, hasBuiltInKind: boolean): string | undefined {
  if (!type) return settings === undefined ? undefined : "Settings need a Type, which names the check type of a plugin";
  if (hasBuiltInKind)
    return "Type names the check type of a plugin, and cannot be combined with HTTP, TCP, TTL or another kind of check";

  const isTooLarge = isDeeperThan(settingsDepthMax, settings) || JSON.stringify(settings ?? {}).length > settingsLengthMax;
  if (isTooLarge)
    return `Settings may have at most ${settingsLengthMax} characters as JSON, and ${settingsDepthMax} levels of nesting`;

  const nameError = validateCheckTypeName(type);
  if (nameError !== undefined) return `Type ${nameError}`;
  return interval > 0 ? undefined : `Interval must be > 0 for checks of type "${type}"`;
}

/** The text continues a sentence whose subject is the name's field. */
export function validateCheckTypeName(name: string): string | undefined {
  if (reservedCheckTypes.includes(name)) return `cannot be "${name}", which is built in and not the type of a plugin`;
  if (/^[a-z][a-z0-9_-]{0,63}$/.test(name)) return undefined;
  return 'must begin with a letter, and have at most 64 lower-case letters, digits, "-" and "_"';
}

const weightMax = 65535;

export function validateWeights(weights: Weights): string | undefined {
  if (weights.passing < 1) return "Passing must be greater than 0";
  if (weights.warning < 0) return "Warning must be greater or equal than 0";
  if (weights.passing > weightMax || weights.warning > weightMax) return `DNS Weight must be between 0 and ${weightMax}`;
  return undefined;
}

function validateServiceCheck(check: CheckDefinition, named: string): string | undefined {
  const error = validateCheckType(check);
  if (error !== undefined) return `Invalid ${named}: ${error}`;
  return isStatus(check.status) ? undefined : "Status for checks must 'passing', 'warning', 'critical'";
}

function isStatus(status: string): boolean {
  return status === "" || status === "passing" || status === "warning" || status === "critical";
}

/** Addresses that mean "all interfaces", and so cannot be the address of a service. */
function isAnyAddress(address: string): boolean {
  return address === "0.0.0.0" || address === "::" || address === "[::]";
}
