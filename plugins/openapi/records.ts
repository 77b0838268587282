/** The records that the answers of several topics have. plugins/http/shapes.ts writes them. */
import {
  base64,
  boolean,
  duration,
  each,
  type Fields,
  freeForm,
  indexes,
  int64,
  integer,
  list,
  map,
  named,
  number,
  object,
  oneOf,
  orNull,
  string,
  stringMap,
  strings,
  time,
  uint64,
} from "./schema.ts";

export const nodeHead: Fields = {
  ID: [string, "A UUID, or empty."],
  Node: [string, "The name of the node."],
  Address: string,
  TaggedAddresses: [orNull(stringMap), "Further addresses, such as `lan` and `wan`."],
};

export const locality = named("Locality", "Where a node or an instance runs.", object(each("Region Zone", string)));

export const node = named(
  "Node",
  "A machine in the catalog.",
  object({ ...nodeHead, Datacenter: string, Meta: orNull(stringMap), "Locality?": locality, ...indexes }),
);

const meshGateway = object({ "Mode?": string });

const upstream = object({
  ...each("DestinationType? DestinationNamespace? DestinationName? Datacenter? LocalBindAddress?", string),
  ...each("DestinationPartition? DestinationPeer? LocalBindSocketPath? LocalBindSocketMode?", string),
  "LocalBindPort?": integer,
  "CentrallyConfigured?": boolean,
  "Config?": orNull(freeForm),
  MeshGateway: meshGateway,
});

const exposedPath = object({
  ...each("ListenerPort? LocalPathPort?", integer),
  ...each("Path? Protocol?", string),
  "ParsedFromCheck?": boolean,
});

export const proxy = named(
  "Proxy",
  "The settings of a service that is a proxy or a gateway.",
  object({
    ...each("DestinationServiceName? DestinationServiceID? LocalServiceAddress?", string),
    "LocalServicePort?": integer,
    "Config?": freeForm,
    "Upstreams?": list(upstream),
    MeshGateway: meshGateway,
    Expose: object({ "Checks?": boolean, "Paths?": list(exposedPath) }),
    ...each("LocalServiceSocketPath? Mode? MutualTLSMode?", string),
    "TransparentProxy?": object({ "OutboundListenerPort?": integer, "DialedDirectly?": boolean }),
    "AccessLogs?": object({
      ...each("Enabled? DisableListenerLogs?", boolean),
      ...each("Type? Path? JSONFormat? TextFormat?", string),
    }),
    "EnvoyExtensions?": list(
      object({ ...each("Name ConsulVersion EnvoyVersion", string), Required: boolean, Arguments: orNull(freeForm) }),
    ),
  }),
);

export const connect = object({ "Native?": boolean });
export const weights = named(
  "Weights",
  "The weight of an instance in SRV records, by its status.",
  object(each("Passing Warning", integer)),
);
export const addresses = map(
  named("ServiceAddress", "A further address of an instance.", object({ Address: string, Port: integer })),
);
export const ports = list(
  named("ServicePort", "A named port of an instance.", object({ Name: string, Port: integer, Default: boolean })),
);

export const serviceHead: Fields = {
  "Kind?": [string, "`connect-proxy` or a kind of gateway. Absent for an ordinary service."],
  ID: [string, "Unique on its node."],
  Service: [string, "The name of the service."],
  Tags: orNull(strings),
  Address: [string, "If it is empty, use the address of the node."],
  "TaggedAddresses?": addresses,
  Meta: orNull(stringMap),
  "Port?": integer,
  "Ports?": ports,
  "SocketPath?": [string, "The Unix socket of the service, instead of an address and a port."],
  "Locality?": locality,
  Weights: weights,
  EnableTagOverride: boolean,
};

export const serviceFields: Fields = {
  ...serviceHead,
  Proxy: proxy,
  Connect: connect,
  "PeerName?": [string, "Always empty."],
  ...indexes,
};
export const service = named("Service", "An instance of a service in the catalog.", object(serviceFields));

const definition = object({
  ...each("Interval? Timeout? DeregisterCriticalServiceAfter?", duration),
  ...each("HTTP? Method? Body? TCP? UDP? GRPC? H2PING? TLSServerName? OSService?", string),
  ...each("DockerContainerID? Shell? AliasNode? AliasService? SessionName?", string),
  ...each("TLSSkipVerify? GRPCUseTLS? TCPUseTLS? H2PingUseTLS? DisableRedirects?", boolean),
  "Header?": orNull(map(strings)),
  "ScriptArgs?": strings,
  "OutputMaxSize?": integer,
  "TTL?": [int64, "Nanoseconds."],
});

export const status = [string, "`passing`, `warning` or `critical`."] as const;

export const check = named(
  "Check",
  "A health check with its latest result.",
  object({
    ...each("Node CheckID Name", string),
    Status: status,
    ...each("Notes Output", string),
    ServiceID: [string, "Empty for a check of the node."],
    ServiceName: string,
    ServiceTags: orNull(strings),
    Type: [string, "Such as `http`, `tcp` or `ttl`."],
    ...each("Interval? Timeout?", string),
    "ExposedPort?": integer,
    Definition: definition,
    ...indexes,
  }),
);

export const instance = named(
  "CheckedInstance",
  "An instance with its node, and with the checks of both.",
  object({ Node: node, Service: service, Checks: orNull(list(check)) }),
);

export const keyFields: Fields = {
  Key: string,
  Value: [orNull(base64), "Null if the value is empty."],
  Flags: [uint64, "A number that the writer chose."],
  "Session?": [string, "The session that holds the lock."],
  LockIndex: [int64, "Counts how often the lock was acquired."],
  ...indexes,
};
export const key = named("KeyValue", "A key with its value.", object(keyFields));

export const session = named(
  "Session",
  "A session, which can hold locks.",
  object({
    ...each("ID Name Node", string),
    LockDelay: [int64, "Nanoseconds."],
    Behavior: oneOf("release", "delete"),
    TTL: string,
    NodeChecks: orNull(strings),
    ServiceChecks: orNull(list(object(each("ID Namespace", string)))),
    "Checks?": strings,
    ...indexes,
  }),
);

export const coordinate = named(
  "Coordinate",
  "A network coordinate. Distances are in seconds.",
  object({ Vec: list(number), ...each("Error Adjustment Height", number) }),
);

export const created = named("Identifier", "The ID of a record that was written.", object({ ID: string }));

/** Some answers repeat their headers in the body. */
export const readMeta: Fields = {
  Index: int64,
  LastContact: int64,
  KnownLeader: boolean,
  ConsistencyLevel: string,
  ...each("NotModified? ResultsFilteredByACLs?", boolean),
  "Backend?": integer,
};

export const maybeTime = orNull(time);
