/** The `ContentHash` of a service: the hash of the struct into which Go would read our reply. */
import type { ServiceFields } from "../../../core/catalog/model/records.ts";
import { formatHash, type Hash, hashInt, hashJson, hashList, hashMap, hashString } from "../../../core/go/hash-structure.ts";
import { isObject, type Json, type JsonObject } from "../../../core/types/json.ts";
import { agentServiceJson } from "../shapes.ts";

/** Many requests may wait for one service, and each change at the agent wakes them all. */
const known = new WeakMap<ServiceFields, string>();

/** Returns up to sixteen hexadecimal digits, the same as Consul 1.21. */
export function contentHash(fields: ServiceFields): string {
  const hash = known.get(fields) ?? formatHash(agentService(JSON.parse(agentServiceJson(fields))));
  known.set(fields, hash);
  return hash;
}

/** Hashes a value of one Go type. An absent value is the type's zero. */
type Type = (value: Json | undefined) => Hash;

const membersOf = (value: Json | undefined): JsonObject => (isObject(value) ? value : {});
const string: Type = (value) => hashJson(value ?? "");
const bool: Type = (value) => hashJson(value ?? false);
const int: Type = (value) => hashInt(Number(value ?? 0));
const anything: Type = (value) => hashJson(value ?? null);

function pointer(to: Type): Type {
  return (value) => (value === undefined ? anything(value) : to(value));
}

function list(item: Type): Type {
  return (value) => hashList(Array.isArray(value) ? value.map(item) : []);
}

function map(item: Type): Type {
  return (value) => hashMap(Object.entries(membersOf(value)).map(([key, member]) => [key, item(member)]));
}

/** Other fields, such as `Ports`, count only where they are present. */
function struct(name: string, fields: Readonly<Record<string, Type>>): Type {
  return (value) => {
    const members = membersOf(value);
    const hashes = Object.keys({ ...fields, ...members }).map((key) => [key, (fields[key] ?? anything)(members[key])] as const);
    return hashMap(hashes, hashString(name));
  };
}

const meshGateway = struct("MeshGatewayConfig", { Mode: string });
const exposePath = struct("ExposePath", {
  ListenerPort: int,
  Path: string,
  LocalPathPort: int,
  Protocol: string,
  ParsedFromCheck: bool,
});
const upstream = struct("Upstream", {
  DestinationType: string,
  DestinationPartition: string,
  DestinationNamespace: string,
  DestinationPeer: string,
  DestinationName: string,
  Datacenter: string,
  LocalBindAddress: string,
  LocalBindPort: int,
  LocalBindSocketPath: string,
  LocalBindSocketMode: string,
  Config: map(anything),
  MeshGateway: meshGateway,
  CentrallyConfigured: bool,
});
const envoyExtension = struct("EnvoyExtension", {
  Name: string,
  Required: bool,
  Arguments: map(anything),
  ConsulVersion: string,
  EnvoyVersion: string,
});
const accessLogs = struct("AccessLogsConfig", {
  Enabled: bool,
  DisableListenerLogs: bool,
  Type: string,
  Path: string,
  JSONFormat: string,
  TextFormat: string,
});
const proxy = struct("AgentServiceConnectProxyConfig", {
  EnvoyExtensions: list(envoyExtension),
  DestinationServiceName: string,
  DestinationServiceID: string,
  LocalServiceAddress: string,
  LocalServicePort: int,
  LocalServiceSocketPath: string,
  Mode: string,
  TransparentProxy: pointer(struct("TransparentProxyConfig", { OutboundListenerPort: int, DialedDirectly: bool })),
  Config: map(anything),
  Upstreams: list(upstream),
  MeshGateway: meshGateway,
  Expose: struct("ExposeConfig", { Checks: bool, Paths: list(exposePath) }),
  AccessLogs: pointer(accessLogs),
});
const agentService = struct("AgentService", {
  Kind: string,
  ID: string,
  Service: string,
  Tags: list(string),
  Meta: map(string),
  Port: int,
  Address: string,
  SocketPath: string,
  TaggedAddresses: map(struct("ServiceAddress", { Address: string, Port: int })),
  Weights: struct("AgentWeights", { Passing: int, Warning: int }),
  EnableTagOverride: bool,
  CreateIndex: int,
  ModifyIndex: int,
  ContentHash: string,
  Proxy: pointer(proxy),
  Connect: pointer(struct("AgentServiceConnect", { Native: bool, SidecarService: anything })),
  PeerName: string,
});
