/**
 * The records of the catalog as Consul's structs. Encoders write the fields that came after 1.8
 * only if they are set. Decoders accept what Go accepts: a missing or nil field is zero, and
 * unknown fields are ignored. Decoders throw `Malformed`.
 *
 * Nodes, services and checks fill long lists. Their encoders name the fields in the order of the
 * wire, so that nothing has to be sorted.
 */
import { rejected } from "../../types/errors.ts";
import { defaultPort } from "../../catalog/model/ports.ts";
import { Fields } from "../../codec/fields.ts";
import { type Encodable, Float } from "../../codec/msgpack.ts";
import type { CoordinateEntry } from "../../catalog/model/queries.ts";
import type {
  CheckedInstance,
  CheckFields,
  CheckRecord,
  Indexed,
  KvRecord,
  Locality,
  NodeRecord,
  ServiceAddress,
  ServiceFields,
  ServiceInstance,
  ServicePort,
  ServiceRecord,
  SessionRecord,
  Weights,
} from "../../catalog/model/records.ts";
import type { Coordinate } from "../../types/coordinate.ts";
import type { JsonObject } from "../../types/json.ts";
import { emptyBytes } from "../../types/bytes.ts";
import { decodeDefinition, encodeDefinition } from "./check-definition.ts";
import { decodeProxy, encodeProxy } from "./proxy.ts";
import {
  encodeMap,
  exactText,
  filled,
  listOrNil,
  millisField,
  nanoseconds,
  pointer,
  stringMapField,
  type Struct,
  structs,
} from "./values.ts";

/** The indexes of a record that a client sends. The catalog has not applied it yet. */
const unapplied: Indexed = { createIndex: 0, modifyIndex: 0 };

function encodeIndexed({ createIndex, modifyIndex }: Indexed): Struct {
  return { CreateIndex: createIndex, ModifyIndex: modifyIndex };
}

export function decodeIndexed(fields: Fields): Indexed {
  return { createIndex: fields.unsigned("CreateIndex"), modifyIndex: fields.unsigned("ModifyIndex") };
}

/** Removes the indexes from a record that a client sent. */
export function withoutIndexes<Record extends Indexed>(record: Record): Omit<Record, keyof Indexed> {
  const { createIndex: _create, modifyIndex: _modify, ...fields } = record;
  return fields;
}

export function encodeLocality(locality: Locality | undefined, name = "Locality"): Struct | undefined {
  return locality && { [name]: { Region: locality.region, Zone: locality.zone } };
}

export function decodeLocality(fields: Fields, name = "Locality"): { readonly locality: Locality } | undefined {
  const given = pointer(fields, name);
  return given && { locality: { region: given.text("Region"), zone: given.text("Zone") } };
}

function decodeSocketPath(fields: Fields, name: string): { readonly socketPath: string } | undefined {
  const socketPath = fields.text(name);
  return socketPath === "" ? undefined : { socketPath };
}

/** Throws `rejected` if a request or a row is about a peer. It must not count as a local one. */
export function requireLocal(fields: Fields): Fields {
  const other = ["PeerName", "SamenessGroup"].find((name) => fields.text(name) !== "");
  if (other !== undefined) throw rejected(`Cluster peerings are not supported by this server: leave out ${other}`);
  return fields;
}

/** Returns the field that names a namespace or a partition other than the default one. */
export function enterpriseField(fields: Fields): string | undefined {
  return ["Namespace", "Partition"].find((name) => (fields.text(name) || "default") !== "default");
}

// ---- structs.Node

export function encodeNode(node: NodeRecord): Struct {
  return {
    Address: node.address,
    CreateIndex: node.createIndex,
    Datacenter: node.datacenter,
    ID: node.id,
    Meta: encodeMap(node.meta),
    ModifyIndex: node.modifyIndex,
    Node: node.node,
    TaggedAddresses: encodeMap(node.taggedAddresses),
    ...encodeLocality(node.locality),
  };
}

export function decodeNode(fields: Fields): NodeRecord {
  return {
    id: fields.text("ID"),
    node: fields.text("Node"),
    address: fields.text("Address"),
    datacenter: fields.text("Datacenter"),
    taggedAddresses: stringMapField(fields, "TaggedAddresses"),
    meta: stringMapField(fields, "Meta"),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
    ...decodeLocality(fields),
  };
}

// ---- structs.NodeService

/**
 * A service without tags gets nil instead of an empty list. Agents register such a service with
 * nil, and later compare the catalog with what they sent.
 */
export function encodeService(service: ServiceFields & Partial<Indexed>): Struct {
  return {
    Address: service.address,
    Connect: { Native: service.connectNative, SidecarService: null },
    CreateIndex: service.createIndex ?? 0,
    EnableTagOverride: service.enableTagOverride,
    ID: service.id,
    Kind: service.kind,
    LocallyRegisteredAsSidecar: false,
    Meta: encodeMap(service.meta),
    ModifyIndex: service.modifyIndex ?? 0,
    Port: service.port,
    Proxy: encodeProxy(service.proxy),
    Service: service.service,
    TaggedAddresses: encodeAddresses(service.taggedAddresses),
    Tags: listOrNil(service.tags),
    Weights: { Passing: service.weights.passing, Warning: service.weights.warning },
    ...encodePorts("Ports", service.ports),
    ...(service.socketPath && { SocketPath: service.socketPath }),
    ...encodeLocality(service.locality),
  };
}

export function decodeService(fields: Fields): ServiceFields & Indexed {
  const { node: _node, ...service } = decodeServiceRecord(fields, "");
  return service;
}

export function decodeServiceRecord(fields: Fields, node: string): ServiceRecord {
  const ports = decodePorts(fields, "Ports");
  return {
    node,
    kind: fields.text("Kind"),
    id: fields.text("ID"),
    service: fields.text("Service"),
    tags: fields.texts("Tags"),
    address: fields.text("Address"),
    taggedAddresses: decodeAddresses(fields, "TaggedAddresses"),
    meta: stringMapField(fields, "Meta"),
    port: fields.int64("Port") || defaultPort(ports),
    ports,
    weights: decodeWeights(pointer(fields, "Weights")),
    enableTagOverride: fields.flag("EnableTagOverride"),
    proxy: decodeProxy(fields.fields("Proxy")),
    connectNative: fields.fields("Connect").flag("Native"),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
    ...decodeSocketPath(fields, "SocketPath"),
    ...decodeLocality(fields),
  };
}

/** Agents of Consul 1.8 do not know this field, so it is sent only if it is set. */
function encodePorts(name: string, ports: readonly ServicePort[] | undefined): Struct | undefined {
  return ports && { [name]: ports.map((port) => ({ Name: port.name, Port: port.port, Default: port.isDefault })) };
}

function decodePorts(fields: Fields, name: string): readonly ServicePort[] | undefined {
  if (!fields.has(name)) return undefined;
  const ports = fields.list(name).map((value) => {
    const port = new Fields(value);
    return { name: port.text("Name"), port: port.int64("Port"), isDefault: port.flag("Default") };
  });
  return ports.length === 0 ? undefined : ports;
}

function encodeAddresses(addresses: Readonly<Record<string, ServiceAddress>> | undefined): Encodable {
  if (addresses === undefined) return null;
  return new Map(Object.entries(addresses).map(([name, { address, port }]) => [name, { Address: address, Port: port }]));
}

function decodeAddresses(fields: Fields, name: string): Readonly<Record<string, ServiceAddress>> | undefined {
  const map = pointer(fields, name);
  if (map === undefined) return undefined;
  const entries = [...map.names()].map((key): [string, ServiceAddress] => {
    const entry = map.fields(key);
    return [key, { address: entry.text("Address"), port: entry.int64("Port") }];
  });
  return Object.fromEntries(entries);
}

/** If one of the weights is invalid, both get their defaults. */
function decodeWeights(fields: Fields | undefined): Weights {
  const passing = fields?.int64("Passing") ?? 0;
  const warning = fields?.int64("Warning") ?? 0;
  return passing < 1 || warning < 0 ? { passing: 1, warning: 1 } : { passing, warning };
}

// ---- structs.ServiceNode: an instance with its node's fields beside its own

export function encodeInstance({ node, service }: ServiceInstance): Struct {
  const addresses = Object.keys(service.taggedAddresses ?? {}).length === 0 ? undefined : service.taggedAddresses;
  return {
    ID: node.id,
    Node: node.node,
    Address: node.address,
    Datacenter: node.datacenter,
    TaggedAddresses: encodeMap(node.taggedAddresses),
    NodeMeta: encodeMap(node.meta),
    ServiceKind: service.kind,
    ServiceID: service.id,
    ServiceName: service.service,
    ServiceTags: service.tags,
    ServiceAddress: service.address,
    ServiceTaggedAddresses: encodeAddresses(addresses),
    ServiceWeights: { Passing: service.weights.passing, Warning: service.weights.warning },
    ServiceMeta: encodeMap(service.meta ?? {}),
    ServicePort: service.port,
    ...encodePorts("ServicePorts", service.ports),
    ...(service.socketPath && { ServiceSocketPath: service.socketPath }),
    ...encodeLocality(service.locality, "ServiceLocality"),
    ServiceEnableTagOverride: service.enableTagOverride,
    ServiceProxy: encodeProxy(service.proxy),
    ServiceConnect: { Native: service.connectNative, SidecarService: null },
    ...encodeIndexed(service),
  };
}

/** The indexes of the node are 0, because the struct does not have them. */
export function decodeInstance(fields: Fields): ServiceInstance {
  const node: NodeRecord = {
    id: fields.text("ID"),
    node: fields.text("Node"),
    address: fields.text("Address"),
    datacenter: fields.text("Datacenter"),
    taggedAddresses: stringMapField(fields, "TaggedAddresses"),
    meta: stringMapField(fields, "NodeMeta"),
    ...unapplied,
  };
  const service: ServiceRecord = {
    node: node.node,
    kind: fields.text("ServiceKind"),
    id: fields.text("ServiceID"),
    service: fields.text("ServiceName"),
    tags: fields.texts("ServiceTags"),
    address: fields.text("ServiceAddress"),
    taggedAddresses: decodeAddresses(fields, "ServiceTaggedAddresses"),
    meta: stringMapField(fields, "ServiceMeta"),
    port: fields.int64("ServicePort"),
    ports: decodePorts(fields, "ServicePorts"),
    ...decodeSocketPath(fields, "ServiceSocketPath"),
    ...decodeLocality(fields, "ServiceLocality"),
    weights: decodeWeights(pointer(fields, "ServiceWeights")),
    enableTagOverride: fields.flag("ServiceEnableTagOverride"),
    proxy: decodeProxy(fields.fields("ServiceProxy")),
    connectNative: fields.fields("ServiceConnect").flag("Native"),
    ...decodeIndexed(fields),
  };
  return { node, service };
}

// ---- structs.HealthCheck

/** Most checks have no definition. Its 18 empty fields would be two fifths of their bytes. */
function definitionOf(definition: JsonObject): Encodable {
  for (const _ in definition) return encodeDefinition(definition);
  return {};
}

/** Encodes a check of a registration. Without `node`, the check belongs to the registered node. */
export function encodeCheckFields(check: CheckFields & { readonly node?: string }): Struct {
  return encodeCheck({ serviceName: "", serviceTags: [], ...unapplied, ...check, node: check.node ?? "" });
}

export function encodeCheck(check: CheckRecord): Struct {
  return {
    CheckID: check.checkId,
    CreateIndex: check.createIndex,
    Definition: definitionOf(check.definition),
    ModifyIndex: check.modifyIndex,
    Name: check.name,
    Node: check.node,
    Notes: check.notes,
    Output: check.output,
    ServiceID: check.serviceId,
    ServiceName: check.serviceName,
    ServiceTags: listOrNil(check.serviceTags),
    Status: check.status,
    Type: check.type,
    // Structs of Consul 1.8 do not have these three.
    ...(check.interval !== undefined && { Interval: check.interval }),
    ...(check.timeout !== undefined && { Timeout: check.timeout }),
    ...(check.exposedPort !== undefined && { ExposedPort: check.exposedPort }),
  };
}

export function decodeCheck(fields: Fields): CheckRecord {
  return {
    node: fields.text("Node"),
    checkId: fields.text("CheckID"),
    name: fields.text("Name"),
    status: fields.text("Status"),
    notes: fields.text("Notes"),
    output: fields.text("Output"),
    serviceId: fields.text("ServiceID"),
    serviceName: fields.text("ServiceName"),
    serviceTags: fields.texts("ServiceTags"),
    type: fields.text("Type"),
    interval: fields.text("Interval") || undefined,
    timeout: fields.text("Timeout") || undefined,
    exposedPort: fields.int64("ExposedPort") || undefined,
    definition: decodeDefinition(fields.fields("Definition")),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

// ---- structs.CheckServiceNode

export function encodeCheckedInstance({ node, service, checks }: CheckedInstance): Struct {
  return { Checks: listOrNil(checks.map(encodeCheck)), Node: encodeNode(node), Service: encodeService(service) };
}

export function decodeCheckedInstance(fields: Fields): CheckedInstance {
  const node = decodeNode(fields.fields("Node"));
  const service = decodeServiceRecord(fields.fields("Service"), node.node);
  return { node, service, checks: structs(fields, "Checks").map(decodeCheck) };
}

// ---- structs.DirEntry

export function encodeKv(record: KvRecord): Struct {
  return {
    Key: record.key,
    Value: filled(record.value),
    Flags: record.flags,
    LockIndex: record.lockIndex,
    Session: record.session ?? "",
    ...encodeIndexed(record),
  };
}

export function decodeKv(fields: Fields): KvRecord {
  return {
    key: exactText(fields, "Key"),
    value: fields.bytes("Value") ?? emptyBytes,
    flags: fields.uint64("Flags"),
    lockIndex: fields.unsigned("LockIndex"),
    session: fields.text("Session") || undefined,
    ...decodeIndexed(fields),
    time: 0,
  };
}

// ---- structs.Session

export function encodeSession(session: Omit<SessionRecord, keyof Indexed> & Partial<Indexed>): Struct {
  return {
    ID: session.id,
    Name: session.name,
    Node: session.node,
    LockDelay: nanoseconds(session.lockDelay),
    Behavior: session.behavior,
    TTL: session.ttl,
    NodeChecks: listOrNil(session.nodeChecks),
    ServiceChecks: session.serviceChecks?.map(({ id, namespace }) => ({ ID: id, Namespace: namespace })) ?? null,
    Checks: session.checks ?? null,
    ...encodeIndexed({ ...unapplied, ...session }),
  };
}

/** Does not check `behavior`. The server does that before it creates a session. */
export function decodeSession(fields: Fields): SessionRecord {
  const checks = fields.texts("Checks");
  return {
    id: fields.text("ID"),
    name: fields.text("Name"),
    node: fields.text("Node"),
    lockDelay: millisField(fields, "LockDelay"),
    behavior: (fields.text("Behavior") || "release") as SessionRecord["behavior"],
    ttl: fields.text("TTL"),
    nodeChecks: fields.texts("NodeChecks"),
    serviceChecks: fields.value("ServiceChecks") === null ? undefined : structs(fields, "ServiceChecks").map(decodeServiceCheck),
    checks: checks.length === 0 ? undefined : checks,
    ...decodeIndexed(fields),
  };
}

function decodeServiceCheck(fields: Fields): { readonly id: string; readonly namespace: string } {
  return { id: fields.text("ID"), namespace: fields.text("Namespace") };
}

// ---- coordinate.Coordinate, structs.Coordinate

export function encodeCoordinate({ vec, error, adjustment, height }: Coordinate): Struct {
  return {
    Vec: vec.map((part) => new Float(part)),
    Error: new Float(error),
    Adjustment: new Float(adjustment),
    Height: new Float(height),
  };
}

export function decodeCoordinate(fields: Fields): Coordinate {
  return {
    vec: fields.list("Vec").map((part) => (typeof part === "number" ? part : Number.NaN)),
    error: fields.float("Error"),
    adjustment: fields.float("Adjustment"),
    height: fields.float("Height"),
  };
}

export function encodeCoordinateEntry({ node, segment, coordinate }: CoordinateEntry): Struct {
  return { Node: node, Segment: segment, Coord: encodeCoordinate(coordinate) };
}

export function decodeCoordinateEntry(fields: Fields): CoordinateEntry {
  return { node: fields.text("Node"), segment: fields.text("Segment"), coordinate: decodeCoordinate(fields.fields("Coord")) };
}
