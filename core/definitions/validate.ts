/**
 * Checks whether the values of a definition make sense together. Each function returns Consul's
 * error text, or undefined if there is no problem.
 */
import { portsFault } from "../catalog/model/ports.ts";
import type { Weights } from "../catalog/model/records.ts";
import { proxyProblems } from "../connect/proxy-rules.ts";
import type { StringMap } from "../types/json.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";
import { errorList } from "../go/text.ts";

/** Reports only the first violation, so the rules stand in Consul's order. */
export function validateServiceDefinition(service: ServiceDefinition): string | undefined {
  if (service.name === "") return "Missing service name";
  if (isAnyAddress(service.address)) return "Invalid service address";
  const weights = service.weights === undefined ? undefined : weightsProblem(service.weights);
  if (weights !== undefined) return `Invalid Weights: ${weights}`;
  const meta = metadataProblem(service.meta ?? {}, false);
  if (meta !== undefined) return `Invalid Service Meta: ${meta}`;
  const ports = portsFault(service.port, service.ports);
  if (ports !== undefined) return ports;
  const rules = proxyProblems(service);
  if (rules.length > 0) return errorList(rules);
  const sidecarMeta = metadataProblem(service.sidecar?.meta ?? {}, false);
  if (sidecarMeta !== undefined) return `Invalid SidecarService: ${sidecarMeta}`;
  return (
    service.checks.reduce<string | undefined>((found, check) => found ?? serviceCheckProblem(check), undefined) ??
    (service.sidecar?.checks ?? []).reduce<string | undefined>((found, check) => found ?? sidecarCheckProblem(check), undefined)
  );
}

/** Checks a definition from /v1/agent/check/register. */
export function validateCheckDefinition(check: CheckDefinition): string | undefined {
  if (check.name === "") return "Missing check name";
  if (!isStatus(check.status)) return "Bad check status";
  const problem = checkTypeProblem(check);
  return problem === undefined ? undefined : `Invalid check: ${problem}`;
}

/**
 * Checks whether the fields of a check form one of the known kinds (script, HTTP, TCP, gRPC, TTL,
 * alias). Callers add to the text whether the check stands alone or belongs to a service.
 */
export function checkTypeProblem(check: CheckDefinition): string | undefined {
  const { args, http, tcp, grpc, udp, h2ping, osService } = check;
  const byInterval = args.length > 0 || [http, tcp, grpc, udp, h2ping, osService].some((target) => target !== "");
  const alias = check.aliasNode !== "" || check.aliasService !== "";
  if (![check.interval, check.ttl, check.timeout, check.deregisterCriticalServiceAfter].every(Number.isFinite))
    return "Durations must be numbers of milliseconds";
  if (check.interval > 0 && check.ttl > 0) return "Interval and TTL cannot both be specified";
  if (byInterval && check.interval <= 0)
    return [udp, h2ping, osService].every((target) => target === "")
      ? "Interval must be > 0 for Script, HTTP, or TCP checks"
      : "Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks";
  if (alias && byInterval) return "Interval cannot be set for Alias checks";
  if (alias && check.ttl > 0) return "TTL must be not be set for Alias checks";
  if (!byInterval && !alias && check.ttl <= 0) return "TTL must be > 0 for TTL checks";
  if (check.outputMaxSize < 0) return "MaxOutputMaxSize must be positive";
  if (check.failuresBeforeWarning > check.failuresBeforeCritical)
    return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical";
  return undefined;
}

const metadataPairsMax = 64;
const metadataKeyBytesMax = 128;
const metadataValueBytesMax = 512;
const encoder = new TextEncoder();

/**
 * Checks the metadata of a node or a service. Keys that begin with "consul-" are reserved for
 * Consul, and allowed only with `reservedAllowed`.
 */
export function metadataProblem(meta: StringMap, reservedAllowed: boolean): string | undefined {
  const pairs = Object.entries(meta);
  if (pairs.length > metadataPairsMax) return `Node metadata cannot contain more than ${metadataPairsMax} key/value pairs`;
  for (const [key, value] of pairs) {
    const problem = pairProblem(key, value, reservedAllowed);
    if (problem !== undefined) return `Couldn't load metadata pair ('${key}', '${value}'): ${problem}`;
  }
  return undefined;
}

function pairProblem(key: string, value: string, reservedAllowed: boolean): string | undefined {
  if (key === "") return "Key cannot be blank";
  if (!/^[a-zA-Z0-9_-]+$/.test(key)) return "Key contains invalid characters";
  if (encoder.encode(key).length > metadataKeyBytesMax) return `Key is too long (limit: ${metadataKeyBytesMax} characters)`;
  if (key.startsWith("consul-") && !reservedAllowed) return "Key prefix 'consul-' is reserved for internal use";
  if (encoder.encode(value).length > metadataValueBytesMax)
    return `Value is too long (limit: ${metadataValueBytesMax} characters)`;
  return undefined;
}

const weightMax = 65535;

export function weightsProblem(weights: Weights): string | undefined {
  if (weights.passing < 1) return "Passing must be greater than 0";
  if (weights.warning < 0) return "Warning must be greater or equal than 0";
  if (weights.passing > weightMax || weights.warning > weightMax) return `DNS Weight must be between 0 and ${weightMax}`;
  return undefined;
}

function serviceCheckProblem(check: CheckDefinition): string | undefined {
  const problem = checkTypeProblem(check);
  if (problem !== undefined) return `Invalid check: ${problem}`;
  return isStatus(check.status) ? undefined : "Status for checks must 'passing', 'warning', 'critical'";
}

function sidecarCheckProblem(check: CheckDefinition): string | undefined {
  const problem = checkTypeProblem(check);
  if (problem !== undefined) return `Invalid check in sidecar_service: ${problem}`;
  return isStatus(check.status) ? undefined : "Status for checks must 'passing', 'warning', 'critical'";
}

function isStatus(status: string): boolean {
  return status === "" || status === "passing" || status === "warning" || status === "critical";
}

/** Addresses that mean "all interfaces", and so cannot be the address of a service. */
function isAnyAddress(address: string): boolean {
  return address === "0.0.0.0" || address === "::" || address === "[::]";
}
