/**
 * Turns a definition, as a person wrote it, into the catalog's record, with the defaults of Consul
 * 1.8. Also decides which definitions this agent refuses.
 */

import { type AgentError, rejected } from "../../base/errors/errors.ts";
import { sameName } from "../../base/text/names.ts";
import type { JsonObject } from "../../base/types/json.ts";
import type { AgentConfig } from "../../config/config.ts";
import { reportedCheckType } from "../../config/definitions/check-kind.ts";
import { type CheckDefinition, checkIdsOf, type ServiceDefinition } from "../../config/definitions/definitions.ts";
import { sidecarOf } from "../../config/definitions/sidecar.ts";
import { formatDuration } from "../../formats/go/duration.ts";
import { ipFamilyOf } from "../../formats/go/ip.ts";
import { omit } from "../../formats/schema/table.ts";
import type { LocalService } from "../../interfaces/api/local.ts";
import { defaultPort } from "../../state/catalog/model/ports.ts";
import { serviceColumns } from "../../state/catalog/model/record-tables.ts";
import type { CheckFields, ServiceAddress, ServiceFields } from "../../state/catalog/model/records.ts";

/** The properties that a record takes from its definition. The token is not among them. */
type SharedKey = Exclude<keyof ServiceFields, "service" | "ports">;
const sharedProperties = Object.entries(omit(serviceColumns, "service", "ports")).map(
  ([key, [, shape]]) => [key as SharedKey, shape] as const,
);

export function serviceFields(definition: ServiceDefinition): ServiceFields {
  const { name, ports } = definition;
  const cached: Record<string, unknown> = {};
  for (const [key, shape] of sharedProperties) if (definition[key] || !shape.isRare) cached[key] = definition[key];
  return Object.assign(cached as Pick<ServiceDefinition, SharedKey>, {
    id: definition.id || name,
    service: name,
    taggedAddresses: withIpAddresses(definition),
    port: definition.port || defaultPort(ports),
    ...(ports.length > 0 && { ports }),
    weights: definition.weights ?? { passing: 1, warning: 1 },
    proxy: withUpstreamTypes(definition.proxy),
  });
}

/** Returns the record of a check before its first run. */
export function initialCheckFields(definition: CheckDefinition): CheckFields {
  return {
    checkId: definition.id,
    name: definition.name === "" ? definition.id : definition.name,
    status: definition.status === "" ? "critical" : definition.status,
    notes: definition.notes,
    output: "",
    serviceId: definition.serviceId,
    type: reportedCheckType(definition),
    interval: definition.interval > 0 ? formatDuration(definition.interval) : undefined,
    timeout: definition.timeout > 0 ? formatDuration(definition.timeout) : undefined,
    definition: {},
  };
}

/** Returns the checks in a service's definition, with the IDs and names that Consul derives. */
export function checksOf(definition: ServiceDefinition, fields: ServiceFields): readonly CheckDefinition[] {
  const ids = checkIdsOf(definition);
  return definition.checks.map((check, at) => ({
    ...check,
    id: ids[at] as string,
    name: check.name !== "" ? check.name : `Service '${fields.service}' check`,
    serviceId: fields.id,
    token: check.token === "" ? definition.token : check.token,
  }));
}

/** Throws `rejected` for a script that the configuration does not allow. */
export function requireScriptAllowed(check: CheckDefinition, from: "remote" | "file" | "persisted", config: AgentConfig): void {
  if (check.args.length === 0) return;
  const { enableScriptChecks, enableLocalScriptChecks } = config;
  if (from === "file" && !enableLocalScriptChecks && !enableScriptChecks) {
    throw rejected(
      "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true",
    );
  }
  if (from !== "file" && !enableScriptChecks) {
    throw rejected("Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true");
  }
}

/** Sets the type of each upstream that has none to "service". */
function withUpstreamTypes(proxy: JsonObject | undefined): JsonObject | undefined {
  const upstreams = proxy?.["Upstreams"];
  if (proxy === undefined || !Array.isArray(upstreams)) return proxy;
  const typed = (upstreams as readonly JsonObject[]).map((upstream) => ({
    ...upstream,
    DestinationType: upstream["DestinationType"] || "service",
  }));
  return { ...proxy, Upstreams: typed };
}

/**
 * Adds lan_ipv4 and wan_ipv4 (or _ipv6), as Consul does, if the address is an IP and they are
 * missing.
 */
function withIpAddresses(definition: ServiceDefinition): Readonly<Record<string, ServiceAddress>> | undefined {
  const given = definition.taggedAddresses ?? {};
  const family = ipFamilyOf(definition.address);
  if (family === undefined) return definition.taggedAddresses;
  const own: ServiceAddress = { address: definition.address, port: definition.port || defaultPort(definition.ports) };
  const all: Record<string, ServiceAddress> = { ...given };
  for (const name of [`lan_${family}`, `wan_${family}`]) all[name] ??= own;
  return Object.fromEntries(Object.entries(all).sort(([left], [right]) => (left < right ? -1 : 1)));
}

export interface SidecarPortUsage {
  readonly services: ReadonlyMap<string, Pick<LocalService, "service">>;
  /** The ports that sidecars had before a reload, by ID. Only those that the files still define. */
  readonly earlier: ReadonlyMap<string, number>;
  /** The port of the sidecar's own service, which may not be registered yet. */
  readonly servicePort: number;
}

/**
 * Chooses the port of a sidecar that names none.
 *
 * A sidecar keeps its port, because its proxy listens there. A new one gets the lowest port that no
 * service has. Throws `rejected` with Consul's text.
 */
export function sidecarPort(id: string, holders: SidecarPortUsage, { sidecarMin, sidecarMax }: AgentConfig["ports"]): number {
  if (sidecarMin < 1 || sidecarMax < 1) throw noPort("auto-assignment disabled in config");
  const { services, earlier, servicePort } = holders;
  const taken = new Set([servicePort]);
  for (const { service } of services.values()) if (!sameName(service.id, id)) taken.add(service.port);
  const own = services.get(id)?.service.port ?? earlier.get(id) ?? 0;
  if (own >= sidecarMin && own <= sidecarMax && !taken.has(own)) return own;
  for (const port of earlier.values()) taken.add(port);
  for (let port = sidecarMin; port <= sidecarMax; port++) if (!taken.has(port)) return port;
  throw noPort(`none left in the configured range [${sidecarMin}, ${sidecarMax}]`);
}

function noPort(reason: string): AgentError {
  const message = `Bad request: Invalid SidecarService: no port provided for sidecar_service and ${reason}`;
  return rejected(message);
}

/** The checks with a `type` in the configuration files, with the IDs that they will have. */
export function pluginChecksInFiles({ services, checks }: Pick<AgentConfig, "services" | "checks">): readonly CheckDefinition[] {
  // The port of a sidecar has no effect on the IDs.
  const sidecars = services.flatMap((service) => sidecarOf(service, () => 0) ?? []);
  const ofServices = [...services, ...sidecars].flatMap((service) => checksOf(service, serviceFields(service)));
  const standalone = checks.map((check) => ({ ...check, id: check.id || check.name }));
  return [...ofServices, ...standalone].filter((check) => check.type);
}
