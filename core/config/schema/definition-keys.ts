/**
 * The keys of a service and of a check in a configuration file, as rows like those in keys.ts.
 * `aliases` are the older CamelCase spellings that Consul still accepts, in lower case.
 * `ignored` are keys that have no effect, most of them of later releases: a value gets a
 * warning.
 */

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
  { key: "proxy.destination_service_name", type: "string" },
  { key: "proxy.destination_service_id", type: "string" },
  { key: "proxy.local_service_address", type: "string" },
  { key: "proxy.local_service_port", type: "int" },
  { key: "proxy.config", type: "object" },
  { key: "proxy.upstreams[].destination_type", type: "string" },
  { key: "proxy.upstreams[].destination_namespace", type: "string" },
  { key: "proxy.upstreams[].destination_name", type: "string" },
  { key: "proxy.upstreams[].datacenter", type: "string" },
  { key: "proxy.upstreams[].local_bind_address", type: "string" },
  { key: "proxy.upstreams[].local_bind_port", type: "int" },
  { key: "proxy.upstreams[].config", type: "object" },
  { key: "proxy.upstreams[].mesh_gateway.mode", type: "string" },
  { key: "proxy.mesh_gateway.mode", type: "string" },
  { key: "proxy.expose.checks", type: "bool" },
  { key: "proxy.expose.port", type: "int", ignored: true },
  { key: "proxy.expose.paths[].path", type: "string" },
  { key: "proxy.expose.paths[].local_path_port", type: "int" },
  { key: "proxy.expose.paths[].listener_port", type: "int" },
  { key: "proxy.expose.paths[].protocol", type: "string" },
  { key: "connect.native", type: "bool" },
  { key: "connect.sidecar_service", type: "service" },
  { key: "locality.region", type: "string", ignored: true },
  { key: "locality.zone", type: "string", ignored: true },
  { key: "namespace", type: "string", ignored: true },
  { key: "partition", type: "string", ignored: true },
  { key: "ports[].name", type: "string" },
  { key: "ports[].port", type: "int" },
  { key: "ports[].default", type: "bool" },
  { key: "socket_path", type: "string", ignored: true },
  { key: "proxy.access_logs", type: "object", ignored: true },
  { key: "proxy.envoy_extensions", type: "objects", ignored: true },
  { key: "proxy.local_service_socket_path", type: "string", ignored: true },
  { key: "proxy.mode", type: "string", ignored: true },
  { key: "proxy.mutual_tls_mode", type: "string", ignored: true },
  { key: "proxy.transparent_proxy.dialed_directly", type: "bool", ignored: true },
  { key: "proxy.transparent_proxy.outbound_listener_port", type: "int", ignored: true },
  { key: "proxy.upstreams[].destination_partition", type: "string", ignored: true },
  { key: "proxy.upstreams[].destination_peer", type: "string", ignored: true },
  { key: "proxy.upstreams[].local_bind_socket_mode", type: "string", ignored: true },
  { key: "proxy.upstreams[].local_bind_socket_path", type: "string", ignored: true },
];
