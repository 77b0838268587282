/**
 * One table for each of node, service, check and session. JSON, msgpack, equality, filters, the
 * check of snapshots and OpenAPI all follow from these. record-variants.ts has their other forms.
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
  pointer,
  rare,
  type Shape,
  type ShapeOf,
  struct,
  tested,
  text,
  time,
  uint,
  uint64,
  undefinedIfEmpty,
  unfilterable,
} from "../../../formats/schema/schema.ts";
import { type Columns, defineRecord, field, internalColumn, omit, omitEmpty, table } from "../../../formats/schema/table.ts";
import { isRecord } from "../../../formats/schema/validate.ts";
import { proxyShape } from "../../connect/proxy-shape.ts";
import { indexColumns } from "./index-columns.ts";
import type {
  CheckFields,
  CheckRecord,
  Locality,
  NodeRecord,
  ServiceAddress,
  ServiceFields,
  ServicePort,
  ServiceRecord,
  SessionRecord,
  Weights,
} from "./records.ts";

/** Free-form data, which is `map[string]interface{}` in Go. */
export const freeForm: ShapeOf<JsonObject> = { kind: "map", of: anything, storedAs: tested("an object", isRecord) };

/** Marks a property as always present on catalog rows, so that they share one hidden class. */
const common = (shape: Shape): Shape => ({ ...shape, isRare: false });
const texts = list(text);
const textMap = pointer(map(text));

export const localityShape = table<Locality>("structs.Locality", { region: field("Region", text), zone: field("Zone", text) });
const locality = omitEmpty("Locality", addedAfterConsul18(unfilterable(pointer(localityShape))));

export const nodeRecordShape = table<NodeRecord>("api.Node", {
  id: field("ID", text),
  node: field("Node", text),
  address: field("Address", text),
  datacenter: field("Datacenter", text),
  taggedAddresses: field("TaggedAddresses", textMap),
  meta: field("Meta", textMap),
  locality,
  ...indexColumns,
});

export const serviceAddressShape = table<ServiceAddress>("structs.ServiceAddress", {
  address: field("Address", text),
  port: field("Port", int),
});
export const servicePortShape = table<ServicePort>("structs.ServicePort", {
  name: field("Name", text),
  port: field("Port", int),
  isDefault: field("Default", flag),
});
export const weightsShape = table<Weights>("structs.Weights", { passing: field("Passing", int), warning: field("Warning", int) });

/** If one of the weights is invalid, both get their defaults. */
const validWeights = (given: Weights): Weights => (given.passing < 1 || given.warning < 0 ? { passing: 1, warning: 1 } : given);

/** Our records keep only the flag. */
const connect: Shape = {
  ...struct({ Native: flag, SidecarService: unfilterable(anything) }),
  get: (service: ServiceFields) => ({ Native: service.connectNative }),
  finish: (given: JsonObject) => given["Native"] === true,
  test: (value) => typeof value === "boolean",
};

export const serviceColumns: Columns<ServiceFields> = {
  kind: omitEmpty("Kind", text),
  id: field("ID", text),
  service: field("Service", text),
  tags: field("Tags", texts),
  address: field("Address", text),
  taggedAddresses: omitEmpty("TaggedAddresses", pointer(map(serviceAddressShape))),
  meta: field("Meta", textMap),
  port: omitEmpty("Port", int),
  ports: omitEmpty("Ports", common(addedAfterConsul18(list(servicePortShape)))),
  socketPath: omitEmpty("SocketPath", addedAfterConsul18(text)),
  weights: field("Weights", { ...weightsShape, finish: validWeights }),
  enableTagOverride: field("EnableTagOverride", flag),
  locality,
  proxy: field("Proxy", undefinedIfEmpty({ ...proxyShape, test: isRecord })),
  connectNative: field("Connect", connect),
};

export const serviceFieldsShape = table<ServiceFields>("structs.NodeService", serviceColumns);
export const serviceRecordShape = table<ServiceRecord>("structs.NodeService", {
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

const checkColumns: Columns<CheckRecord> = {
  node: field("Node", text),
  checkId: field("CheckID", text),
  name: field("Name", text),
  status: field("Status", text),
  notes: field("Notes", text),
  output: field("Output", text),
  serviceId: field("ServiceID", text),
  serviceName: field("ServiceName", text),
  serviceTags: field("ServiceTags", texts),
  type: field("Type", text),
  interval: field("Interval", common(addedAfterConsul18(text))),
  timeout: field("Timeout", common(addedAfterConsul18(text))),
  exposedPort: field("ExposedPort", common(addedAfterConsul18(int))),
  definition: field("Definition", unfilterable({ ...healthDefinitionShape, test: isRecord })),
  since: internalColumn(undefinedIfEmpty(time)),
  ...indexColumns,
};

export const checkRecordShape = table<CheckRecord>("structs.HealthCheck", checkColumns);
export const checkFieldsShape = table<CheckFields>(
  "structs.HealthCheck",
  omit(checkColumns, "node", "serviceName", "serviceTags", "since", "createIndex", "modifyIndex"),
);

type ServiceCheck = NonNullable<SessionRecord["serviceChecks"]>[number];
const serviceCheck = table<ServiceCheck>("structs.ServiceCheck", { id: field("ID", text), namespace: field("Namespace", text) });

export const sessionRecordShape = table<SessionRecord>("structs.Session", {
  id: field("ID", text),
  name: field("Name", text),
  node: field("Node", text),
  lockDelay: field("LockDelay", millis),
  behavior: field("Behavior", { ...choice("release delete"), finish: (given: string) => given || "release" }),
  ttl: field("TTL", text),
  nodeChecks: field("NodeChecks", texts),
  serviceChecks: field("ServiceChecks", pointer(list(serviceCheck))),
  checks: omitEmpty("Checks", undefinedIfEmpty(pointer(texts))),
  isEnding: internalColumn(undefinedIfEmpty(flag)),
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

const float: Shape = { kind: "float32" };

export const coordinateShape = table<Coordinate>("coordinate.Coordinate", {
  vec: field("Vec", list(float)),
  error: field("Error", float),
  adjustment: field("Adjustment", float),
  height: field("Height", float),
});

export const coordinateEntryShape = defineRecord("structs.Coordinate", {
  node: field("Node", text),
  segment: field("Segment", text),
  coordinate: field("Coord", coordinateShape),
});
