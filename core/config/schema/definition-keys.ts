/**
 * The keys of a service and of a check in a configuration file, as rows like those in keys.ts.
 * `aliases` are the older CamelCase spellings that Consul still accepts, in lower case.
 * `ignored` are keys that have no effect, most of them of later releases: a value gets a
 * warning.
 */
import { type FieldShape, proxyShape, snakeCase } from "../../connect/proxy-shape.ts";

export type DefinitionKeyType =
  | "string"
  | "bool"
  | "int"
  | "duration"
  | "strings"
  | "map"
  | "object"
  | "objects"
  /** A map of lists of strings. */
  | "listMap"
  | "check"
  | "checks"
  | "service";

export interface DefinitionKeyRow {
  /** Dotted. `name[]` is a list of objects, and `*` stands for any name. */
  readonly key: string;
  readonly type: DefinitionKeyType;
  readonly aliases?: readonly string[];
  readonly ignored?: true;
}

export const checkKeys: readonly DefinitionKeyRow[] = [
  { key: "id", type: "string" },
  { key: "name", type: "string" },
  { key: "notes", type: "string" },
  { key: "service_id", type: "string", aliases: ["serviceid"] },
  { key: "token", type: "string" },
  { key: "status", type: "string" },
  { key: "args", type: "strings", aliases: ["scriptargs"] },
  { key: "http", type: "string" },
  { key: "header", type: "listMap" },
  { key: "method", type: "string" },
  { key: "body", type: "string" },
  { key: "output_max_size", type: "int" },
  { key: "tcp", type: "string" },
  { key: "interval", type: "duration" },
  { key: "docker_container_id", type: "string", aliases: ["dockercontainerid"] },
  { key: "shell", type: "string" },
  { key: "grpc", type: "string" },
  { key: "grpc_use_tls", type: "bool" },
  { key: "tls_skip_verify", type: "bool", aliases: ["tlsskipverify"] },
  { key: "alias_node", type: "string" },
  { key: "alias_service", type: "string" },
  { key: "timeout", type: "duration" },
  { key: "ttl", type: "duration" },
  { key: "success_before_passing", type: "int" },
  { key: "failures_before_critical", type: "int" },
  { key: "deregister_critical_service_after", type: "duration", aliases: ["deregistercriticalserviceafter"] },
  { key: "udp", type: "string" },
  { key: "h2ping", type: "string" },
  { key: "os_service", type: "string" },
  { key: "disable_redirects", type: "bool" },
  { key: "failures_before_warning", type: "int" },
  { key: "h2ping_use_tls", type: "bool" },
  { key: "namespace", type: "string", ignored: true },
  { key: "partition", type: "string", ignored: true },
  { key: "tcp_use_tls", type: "bool" },
  { key: "tls_server_name", type: "string" },
];

export const serviceKeys: readonly DefinitionKeyRow[] = [
  { key: "kind", type: "string" },
  { key: "id", type: "string" },
  { key: "name", type: "string" },
  { key: "tags", type: "strings" },
  { key: "address", type: "string" },
  { key: "tagged_addresses.*.address", type: "string" },
  { key: "tagged_addresses.*.port", type: "int" },
  { key: "meta", type: "map" },
  { key: "port", type: "int" },
  { key: "check", type: "check" },
  { key: "checks", type: "checks" },
  { key: "token", type: "string" },
  { key: "weights.passing", type: "int" },
  { key: "weights.warning", type: "int" },
  { key: "enable_tag_override", type: "bool" },
  ...keysOf("proxy", proxyShape),
  { key: "proxy.expose.port", type: "int", ignored: true },
  { key: "connect.native", type: "bool" },
  { key: "connect.sidecar_service", type: "service" },
  { key: "locality.region", type: "string" },
  { key: "locality.zone", type: "string" },
  { key: "namespace", type: "string", ignored: true },
  { key: "partition", type: "string", ignored: true },
  { key: "ports[].name", type: "string" },
  { key: "ports[].port", type: "int" },
  { key: "ports[].default", type: "bool" },
  { key: "socket_path", type: "string" },
];

function keysOf(key: string, shape: FieldShape): DefinitionKeyRow[] {
  if (typeof shape === "string")
    return [{ key, type: ({ text: "string", integer: "int", flag: "bool", free: "object" } as const)[shape] }];
  if (Array.isArray(shape)) return keysOf(`${key}[]`, shape[0]);
  // Only agents set these two.
  const settable = Object.entries(shape).filter(([name]) => name !== "ParsedFromCheck" && name !== "CentrallyConfigured");
  return settable.flatMap(([name, inner]) => keysOf(`${key}.${snakeCase(name)}`, inner));
}
