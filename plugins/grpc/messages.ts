/** Consul's gRPC messages, as far as they are used here. Fields for peering are left out. */
import type { MessageDescriptor, ProtoFieldType } from "./protobuf.ts";

const strings: ProtoFieldType = { list: "string" };
const stringMap: ProtoFieldType = { map: "string" };
const raftIndex = ["RaftIndex", { embedded: { 1: ["CreateIndex", "uint64"], 2: ["ModifyIndex", "uint64"] } }] as const;
/** Always empty outside Consul Enterprise, but a Consul agent crashes on a service without it. */
const enterpriseMeta = ["EnterpriseMeta", { required: {} }] as const;
const locality = ["Locality", { optional: { 1: ["Region", "string"], 2: ["Zone", "string"] } }] as const;
const meshGateway = ["MeshGateway", { required: { 1: ["Mode", "string"] } }] as const;

const node: MessageDescriptor = {
  1: ["ID", "string"],
  2: ["Node", "string"],
  3: ["Address", "string"],
  4: ["Datacenter", "string"],
  5: ["TaggedAddresses", stringMap],
  6: ["Meta", stringMap],
  7: raftIndex,
  10: locality,
};

const upstream: MessageDescriptor = {
  1: ["DestinationType", "string"],
  2: ["DestinationNamespace", "string"],
  3: ["DestinationName", "string"],
  4: ["Datacenter", "string"],
  5: ["LocalBindAddress", "string"],
  6: ["LocalBindPort", "int32"],
  7: ["Config", "object"],
  8: meshGateway,
  9: ["CentrallyConfigured", "bool"],
  10: ["LocalBindSocketPath", "string"],
  11: ["LocalBindSocketMode", "string"],
  12: ["DestinationPartition", "string"],
  13: ["DestinationPeer", "string"],
};

const exposedPath: MessageDescriptor = {
  1: ["ListenerPort", "int32"],
  2: ["Path", "string"],
  3: ["LocalPathPort", "int32"],
  4: ["Protocol", "string"],
  5: ["ParsedFromCheck", "bool"],
};

const envoyExtension: MessageDescriptor = {
  1: ["Name", "string"],
  2: ["Required", "bool"],
  3: ["Arguments", "object"],
  4: ["ConsulVersion", "string"],
  5: ["EnvoyVersion", "string"],
};

const accessLogs: MessageDescriptor = {
  1: ["Enabled", "bool"],
  2: ["DisableListenerLogs", "bool"],
  3: ["Type", "string"],
  4: ["Path", "string"],
  5: ["JSONFormat", "string"],
  6: ["TextFormat", "string"],
};

const proxy: MessageDescriptor = {
  1: ["DestinationServiceName", "string"],
  2: ["DestinationServiceID", "string"],
  3: ["LocalServiceAddress", "string"],
  4: ["LocalServicePort", "int32"],
  5: ["Config", "object"],
  6: ["Upstreams", { list: { required: upstream } }],
  7: meshGateway,
  8: ["Expose", { required: { 1: ["Checks", "bool"], 2: ["Paths", { list: { required: exposedPath } }] } }],
  9: ["Mode", "string"],
  10: ["TransparentProxy", { required: { 1: ["OutboundListenerPort", "int32"], 2: ["DialedDirectly", "bool"] } }],
  11: ["LocalServiceSocketPath", "string"],
  12: ["EnvoyExtensions", { list: { required: envoyExtension } }],
  13: ["AccessLogs", { required: accessLogs }],
};

const service: MessageDescriptor = {
  1: ["Kind", "string"],
  2: ["ID", "string"],
  3: ["Service", "string"],
  4: ["Tags", strings],
  5: ["Address", "string"],
  6: ["Meta", stringMap],
  7: ["Port", "int32"],
  8: ["Weights", { required: { 1: ["Passing", "int32"], 2: ["Warning", "int32"] } }],
  9: ["EnableTagOverride", "bool"],
  11: ["Proxy", { required: proxy }],
  12: ["Connect", { required: { 1: ["Native", "bool"] } }],
  13: ["LocallyRegisteredAsSidecar", "bool"],
  14: raftIndex,
  15: ["TaggedAddresses", { map: { required: { 1: ["Address", "string"], 2: ["Port", "int32"] } } }],
  16: enterpriseMeta,
  17: ["SocketPath", "string"],
  19: locality,
  20: ["Ports", { list: { required: { 1: ["Port", "int32"], 2: ["Name", "string"], 3: ["Default", "bool"] } } }],
};

const checkDefinition: MessageDescriptor = {
  1: ["HTTP", "string"],
  2: ["TLSSkipVerify", "bool"],
  3: ["Header", { map: { wrapped: strings } }],
  4: ["Method", "string"],
  5: ["TCP", "string"],
  6: ["Interval", "duration"],
  7: ["Timeout", "duration"],
  8: ["DeregisterCriticalServiceAfter", "duration"],
  9: ["OutputMaxSize", "uint64"],
  10: ["ScriptArgs", strings],
  11: ["DockerContainerID", "string"],
  12: ["Shell", "string"],
  13: ["GRPC", "string"],
  14: ["GRPCUseTLS", "bool"],
  15: ["AliasNode", "string"],
  16: ["AliasService", "string"],
  17: ["TTL", "duration"],
  18: ["Body", "string"],
  19: ["TLSServerName", "string"],
  20: ["H2PING", "string"],
  21: ["H2PingUseTLS", "bool"],
  22: ["DisableRedirects", "bool"],
  23: ["UDP", "string"],
  24: ["OSService", "string"],
  25: ["TCPUseTLS", "bool"],
  26: ["SessionName", "string"],
};

const check: MessageDescriptor = {
  1: ["Node", "string"],
  2: ["CheckID", "string"],
  3: ["Name", "string"],
  4: ["Status", "string"],
  5: ["Notes", "string"],
  6: ["Output", "string"],
  7: ["ServiceID", "string"],
  8: ["ServiceName", "string"],
  9: ["ServiceTags", strings],
  10: ["Definition", { required: checkDefinition }],
  11: raftIndex,
  12: ["Type", "string"],
  13: enterpriseMeta,
  14: ["ExposedPort", "int32"],
  15: ["Interval", "string"],
  16: ["Timeout", "string"],
};

const checkServiceNode: MessageDescriptor = {
  1: ["Node", { required: node }],
  2: ["Service", { required: service }],
  3: ["Checks", { list: { required: check } }],
};

/** The payload of an event. */
export const serviceHealthDescriptor: MessageDescriptor = {
  1: ["Op", "int32"],
  2: ["CheckServiceNode", { required: checkServiceNode }],
};
export const healthEventOpCodes = { register: 0, deregister: 1 } as const;

/** An event's parts are encoded separately, so that many events can share them. */
export const eventDescriptor: MessageDescriptor = {
  1: ["Index", "uint64"],
  2: ["EndOfSnapshot", "bool"],
  3: ["NewSnapshotToFollow", "bool"],
  4: ["EventBatch", { wrapped: { list: "encoded" } }],
  10: ["ServiceHealth", "encoded"],
};

export const subscribeRequest: MessageDescriptor = {
  1: ["Topic", "int32"],
  2: ["Key", "string"],
  3: ["Token", "string"],
  4: ["Index", "uint64"],
  5: ["Datacenter", "string"],
  6: ["Namespace", "string"],
  7: ["Partition", "string"],
  8: ["PeerName", "string"],
  9: ["WildcardSubject", "bool"],
  // This field replaces the fields of the same names, which agents before 1.13 send.
  10: [
    "NamedSubject",
    { embedded: { 1: ["Key", "string"], 2: ["Namespace", "string"], 3: ["Partition", "string"], 4: ["PeerName", "string"] } },
  ],
};
export const subscribeTopicCodes = { health: 1, mesh: 2 } as const;

export const transferLeaderRequest: MessageDescriptor = { 1: ["ID", "string"] };
export const transferLeaderResponse: MessageDescriptor = { 1: ["Success", "bool"] };

/** The name is that of a service or of a peering. */
export const peeringRequest: MessageDescriptor = { 1: ["Name", "string"] };
/** Agents before 1.16 read the index from the trust bundle responses, not from a header. */
export const trustBundleResponse: MessageDescriptor = { 1: ["Index", "uint64"] };
