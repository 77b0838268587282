/**
 * The fields of Consul's Proxy object, in its order. Requests, configuration files, the wire,
 * filters and replies all follow this one description. Records leave out the empty fields.
 */
import { isObject, type Json, type JsonObject, withoutEmpty } from "../types/json.ts";

export interface Shape {
  readonly [field: string]: FieldShape;
}
/** "free" is an object with any content. `[shape]` is a list of structs. */
export type FieldShape = "text" | "integer" | "flag" | "free" | Shape | [Shape];

const meshGateway: Shape = { Mode: "text" };

export const upstreamShape: Shape = {
  DestinationType: "text",
  DestinationNamespace: "text",
  DestinationPartition: "text",
  DestinationPeer: "text",
  DestinationName: "text",
  Datacenter: "text",
  LocalBindAddress: "text",
  LocalBindPort: "integer",
  LocalBindSocketPath: "text",
  LocalBindSocketMode: "text",
  Config: "free",
  MeshGateway: meshGateway,
  CentrallyConfigured: "flag",
};

export const proxyShape: Shape = {
  EnvoyExtensions: [{ Name: "text", Required: "flag", Arguments: "free", ConsulVersion: "text", EnvoyVersion: "text" }],
  DestinationServiceName: "text",
  DestinationServiceID: "text",
  LocalServiceAddress: "text",
  LocalServicePort: "integer",
  LocalServiceSocketPath: "text",
  Mode: "text",
  Config: "free",
  Upstreams: [upstreamShape],
  MeshGateway: meshGateway,
  Expose: {
    Checks: "flag",
    Paths: [{ ListenerPort: "integer", Path: "text", LocalPathPort: "integer", Protocol: "text", ParsedFromCheck: "flag" }],
  },
  TransparentProxy: { OutboundListenerPort: "integer", DialedDirectly: "flag" },
  MutualTLSMode: "text",
  AccessLogs: {
    Enabled: "flag",
    DisableListenerLogs: "flag",
    Type: "text",
    Path: "text",
    JSONFormat: "text",
    TextFormat: "text",
  },
};

/** "MutualTLSMode" becomes "mutual_tls_mode". */
export function snakeCase(field: string): string {
  return field.replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").toLowerCase();
}

/**
 * Makes the record of a Proxy object whose types are checked. A field may be in snake_case.
 * Undefined if no field is set, as for every ordinary service.
 */
export function proxyRecord(given: unknown): JsonObject | undefined {
  const proxy = given === undefined ? {} : recordOf(proxyShape, given as Json);
  return Object.keys(proxy).length === 0 ? undefined : proxy;
}

function recordOf(shape: Shape, given: Json): JsonObject {
  const fields = isObject(given) ? given : {};
  const entries = Object.entries(shape).map(([name, inner]) => {
    const value = fields[name] || fields[snakeCase(name)] || null;
    if (typeof inner === "string" || value === null) return [name, value];
    if (!Array.isArray(inner)) return [name, recordOf(inner, value)];
    return [name, (value as readonly Json[]).filter((item) => item !== null).map((item) => recordOf(inner[0], item))];
  });
  return withoutEmpty(Object.fromEntries(entries));
}
