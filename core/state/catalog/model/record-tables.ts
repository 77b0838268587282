/**
 * One table for each of node, service, check, session and key. Their types, JSON, msgpack,
 * equality, filters, the check of snapshots and OpenAPI follow from these. record-variants.ts has
 * their other forms.
 */

import type { Coordinate } from "../../../base/types/coordinate.ts";
import type { JsonObject } from "../../../base/types/json.ts";
import { millisOfNanoseconds } from "../../../formats/go/duration.ts";
import {
  addedAfterConsul18,
  anything,
  bytes,
  choice,
  duration,
  flag,
  int,
  list,
  map,
  millis,
  neverNil,
  omissible,
  pointer,
  rare,
  type ShapeOf,
  struct,
  text,
  time,
  uint,
  uint64,
  undefinedIfEmpty,
  unfilterable,
  type ValueOf,
} from "../../../formats/schema/schema.ts";
import { defineRecord, field, internalColumn, omit, omitEmpty, table } from "../../../formats/schema/table.ts";
import { isRecord } from "../../../formats/schema/validate.ts";
import { proxyShape } from "../../connect/proxy-shape.ts";
import { indexColumns } from "./index-columns.ts";

const texts = list(text);
const textMap = pointer(map(text));

export const localityShape = defineRecord("structs.Locality", { region: field("Region", text), zone: field("Zone", text) });
const locality = omitEmpty("Locality", addedAfterConsul18(unfilterable(pointer(localityShape))));

export const nodeRecordShape = defineRecord("api.Node", {
  /** A UUID; "" for an external node that was registered without one. */
  id: field("ID", text),
  node: field("Node", text),
  address: field("Address", text),
  datacenter: field("Datacenter", text),
  taggedAddresses: field("TaggedAddresses", textMap),
  meta: field("Meta", textMap),
  locality,
  ...indexColumns,
});

/** The fields of a registration besides its service and its checks. */
export const registrationShape = defineRecord(
  "structs.RegisterRequest",
  {
    node: field("Node", text),
    id: field("ID", text),
    address: field("Address", text),
    datacenter: field("Datacenter", text),
    taggedAddresses: field("TaggedAddresses", textMap),
    nodeMeta: field("NodeMeta", textMap),
    locality,
    /** Leaves an existing node's address, tagged addresses and meta as they are. */
    skipNodeUpdate: field("SkipNodeUpdate", flag),
  },
  "Datacenter ID ...",
);

export const serviceAddressShape = defineRecord("structs.ServiceAddress", {
  address: field("Address", text),
  port: field("Port", int),
});
export const servicePortShape = defineRecord("structs.ServicePort", {
  name: field("Name", text),
  port: field("Port", int),
  isDefault: field("Default", flag),
});
export const weightsShape = defineRecord("structs.Weights", { passing: field("Passing", int), warning: field("Warning", int) });

/** If one of the weights is invalid, both get their defaults. */
const validWeights = (given: ValueOf<typeof weightsShape>) =>
  given.passing < 1 || given.warning < 0 ? { passing: 1, warning: 1 } : given;

/** Our records keep only the flag. */
const connect: ShapeOf<boolean> = {
  ...struct({ Native: flag, SidecarService: unfilterable(anything) }),
  get: (service: { readonly connectNative: boolean }) => ({ Native: service.connectNative }),
  finish: (given: JsonObject) => given["Native"] === true,
  test: (value) => typeof value === "boolean",
};

const proxy: ShapeOf<JsonObject> = { ...proxyShape, test: isRecord };

export const serviceColumns = {
  /** "" for an ordinary service, or a role in the service mesh, such as "connect-proxy". */
  kind: omitEmpty("Kind", text),
  /** Identifies the instance. It is unique on its node, but not across the datacenter. */
  id: field("ID", text),
  /** The name under which clients look up the service. All its instances share it. */
  service: field("Service", text),
  /** Free-form labels by which DNS and HTTP queries can filter instances. */
  tags: field("Tags", texts),
  /** An IP address or a host name. If it is "", clients use the node's address. */
  address: field("Address", text),
  /** Further addresses with their ports, by a tag such as "lan" or "wan". */
  taggedAddresses: omitEmpty("TaggedAddresses", pointer(map(serviceAddressShape))),
  /** Free-form key-value pairs, which filter expressions can match. */
  meta: field("Meta", textMap),
  /** The default port if there are several. */
  port: omitEmpty("Port", int),
  /** Set if the service has ports with names. */
  ports: omitEmpty("Ports", omissible(addedAfterConsul18(list(servicePortShape)))),
  /** Set if the service listens on a Unix socket. */
  socketPath: omitEmpty("SocketPath", addedAfterConsul18(undefinedIfEmpty(text))),
  /** The weights in DNS SRV records while the instance is passing, and while it has a warning. */
  weights: field("Weights", { ...weightsShape, finish: validWeights }),
  /**
   * If true, the agent keeps tags that were changed in the catalog instead of restoring its own.
   */
  enableTagOverride: field("EnableTagOverride", flag),
  /** The region and zone in which the instance runs. */
  locality,
  /**
   * Consul's Proxy object under Consul's key names, defaults filled in; undefined for a typical
   * service.
   */
  proxy: field("Proxy", undefinedIfEmpty(proxy)),
  /** True if the service handles the mesh's mutual TLS itself, without a sidecar proxy. */
  connectNative: field("Connect", connect),
};

export const serviceFieldsShape = defineRecord("structs.NodeService", serviceColumns);
export const serviceRecordShape = defineRecord("structs.NodeService", {
  /** The node's name. */
  node: internalColumn(text),
  ...serviceColumns,
  ...indexColumns,
});

/** The `Definition` of a check in the catalog. */
export const healthDefinitionShape = struct({
  Interval: duration,
  OutputMaxSize: uint,
  Timeout: duration,
  DeregisterCriticalServiceAfter: duration,
  HTTP: text,
  TLSSkipVerify: flag,
  Header: map(pointer(texts)),
  Method: text,
  Body: text,
  TCP: text,
  ScriptArgs: texts,
  DockerContainerID: text,
  Shell: text,
  GRPC: text,
  GRPCUseTLS: flag,
  AliasNode: text,
  AliasService: text,
  // Consul's JSON has this duration in nanoseconds. It must stay within Go's 64 bits.
  TTL: { ...int, finish: (given: number) => Math.round(millisOfNanoseconds(given) * 1e6) },
  TLSServerName: addedAfterConsul18(text),
  DisableRedirects: addedAfterConsul18(flag),
  TCPUseTLS: addedAfterConsul18(flag),
  UDP: addedAfterConsul18(text),
  H2PING: addedAfterConsul18(text),
  H2PingUseTLS: addedAfterConsul18(flag),
  OSService: addedAfterConsul18(text),
  SessionName: addedAfterConsul18(text),
});

const checkColumns = {
  node: field("Node", text),
  checkId: field("CheckID", text),
  name: field("Name", text),
  /** "passing", "warning" or "critical". A registration may bring any other text. */
  status: field("Status", text),
  notes: field("Notes", text),
  output: field("Output", text),
  /** "" for a check of the node. */
  serviceId: field("ServiceID", text),
  /** The catalog copies these two fields from the service. */
  serviceName: field("ServiceName", text),
  serviceTags: field("ServiceTags", texts),
  /** "http", "tcp", "ttl", "script", "alias", "maintenance", "". */
  type: field("Type", text),
  /** How often its agent runs the check, and how long a run may last: "10s". For readers only. */
  interval: field("Interval", omissible(addedAfterConsul18(text))),
  timeout: field("Timeout", omissible(addedAfterConsul18(text))),
  /** The port at which a proxy shows the check to its agent. */
  exposedPort: field("ExposedPort", omissible(addedAfterConsul18(int))),
  /** Consul's Definition object; `{}` for checks that an agent registered. */
  definition: field("Definition", unfilterable<JsonObject>({ ...healthDefinitionShape, test: isRecord })),
  /**
   * When the check took its status. Unknown if it came from a snapshot without such times. Client
   * agents get it only through the query `checksSince`, because Consul's replies lack it.
   */
  since: internalColumn(omissible(undefinedIfEmpty(time))),
  ...indexColumns,
};

export const checkRecordShape = defineRecord("structs.HealthCheck", checkColumns);
export const checkFieldsShape = defineRecord(
  "structs.HealthCheck",
  omit(checkColumns, "node", "serviceName", "serviceTags", "since", "createIndex", "modifyIndex"),
);

const serviceCheck = defineRecord("structs.ServiceCheck", { id: field("ID", text), namespace: field("Namespace", text) });

export const sessionRecordShape = defineRecord("structs.Session", {
  id: field("ID", text),
  name: field("Name", text),
  node: field("Node", text),
  lockDelay: field("LockDelay", millis),
  behavior: field("Behavior", {
    ...choice<"release" | "delete">("release delete"),
    finish: (given: string) => given || "release",
  }),
  /** As given ("10s"); "" for none. */
  ttl: field("TTL", text),
  nodeChecks: field("NodeChecks", texts),
  serviceChecks: field("ServiceChecks", pointer(list(serviceCheck))),
  /** The older form of these fields, when it was used. */
  checks: omitEmpty("Checks", undefinedIfEmpty(pointer(texts))),
  /** Its locks are being released. It takes no others, and cannot be renewed. */
  isEnding: internalColumn(rare(flag)),
  ...indexColumns,
});

export const kvRecordShape = defineRecord("structs.DirEntry", {
  lockIndex: field("LockIndex", uint),
  key: field("Key", text),
  /** Up to 2^64 - 1. A value beyond 2^53 is a bigint. */
  flags: field("Flags", uint64),
  value: field("Value", bytes),
  /** The session that holds the lock; undefined when the key is unlocked. */
  session: omitEmpty("Session", undefinedIfEmpty(text)),
  ...indexColumns,
  /** When it was written. 0 or absent if unknown: Consul's wire and archives have no such field. */
  time: internalColumn(rare(time)),
  /** The description of the token that wrote it, or else its accessor. Absent without ACLs. */
  author: internalColumn(rare(text)),
});

const float: ShapeOf<number> = { kind: "float32" };

export const coordinateShape = table<Coordinate>("coordinate.Coordinate", {
  vec: field("Vec", neverNil(list(float))),
  error: field("Error", float),
  adjustment: field("Adjustment", float),
  height: field("Height", float),
});

export const coordinateEntryShape = defineRecord("structs.Coordinate", {
  node: field("Node", text),
  segment: field("Segment", text),
  coordinate: field("Coord", coordinateShape),
});
