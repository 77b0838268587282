/** The selectors that filter expressions can use for each kind of result, under Consul's names. */
import { type FieldShape, proxyShape, type Shape } from "../../connect/proxy-shape.ts";
import { type Intention, precedenceOf } from "../../connect/intentions.ts";
import type {
  CheckRecord,
  CheckedInstance,
  NodeInfo,
  NodeRecord,
  ServiceAddress,
  ServiceFields,
  ServiceInstance,
  ServicePort,
  Weights,
} from "../model/records.ts";
import { isObject, type JsonObject, type StringMap } from "../../types/json.ts";

/**
 * A part of `Parent` that can be selected. Its own parts are in `fields` or, for a map with any
 * keys, in `element`.
 */
export type Field<Parent> =
  | { readonly kind: "text"; get(parent: Parent): string }
  | { readonly kind: "integer"; get(parent: Parent): number }
  | { readonly kind: "flag"; get(parent: Parent): boolean }
  | { readonly kind: "texts"; get(parent: Parent): readonly string[] }
  | {
      readonly kind: "map";
      get(parent: Parent): Readonly<Record<string, unknown>> | undefined;
      readonly element: Field<never>;
      /** Makes `matches` false for a missing key. In Consul it is true. */
      readonly matchesNeedsKey?: true;
    }
  | { readonly kind: "record"; get(parent: Parent): unknown; readonly fields: FieldTable<never> }
  | { readonly kind: "records"; get(parent: Parent): readonly unknown[]; readonly fields: FieldTable<never> };

export type FieldTable<Row> = Readonly<Record<string, Field<Row>>>;

function text<Parent>(get: (parent: Parent) => string): Field<Parent> {
  return { kind: "text", get };
}
function integer<Parent>(get: (parent: Parent) => number): Field<Parent> {
  return { kind: "integer", get };
}
function flag<Parent>(get: (parent: Parent) => boolean): Field<Parent> {
  return { kind: "flag", get };
}
function texts<Parent>(get: (parent: Parent) => readonly string[]): Field<Parent> {
  return { kind: "texts", get };
}
function textMap<Parent>(get: (parent: Parent) => StringMap | undefined): Field<Parent> {
  return { kind: "map", get, element: text((value: string) => value) };
}
function record<Parent, Value>(get: (parent: Parent) => Value, fields: FieldTable<Value>): Field<Parent> {
  return { kind: "record", get, fields };
}
function records<Parent, Item>(get: (parent: Parent) => readonly Item[], fields: FieldTable<Item>): Field<Parent> {
  return { kind: "records", get, fields };
}

const whole = <Value>(value: Value): Value => value;

const addressFields: FieldTable<ServiceAddress> = {
  Address: text((address) => address.address),
  Port: integer((address) => address.port),
};
function addresses<Parent>(get: (parent: Parent) => Readonly<Record<string, ServiceAddress>> | undefined): Field<Parent> {
  return { kind: "map", get, element: record(whole<ServiceAddress>, addressFields) };
}
const portFields: FieldTable<ServicePort> = {
  Name: text((port) => port.name),
  Port: integer((port) => port.port),
  Default: flag((port) => port.isDefault),
};
const weightFields: FieldTable<Weights> = {
  Passing: integer((weights) => weights.passing),
  Warning: integer((weights) => weights.warning),
};
const connectFields: FieldTable<ServiceFields> = { Native: flag((service) => service.connectNative) };

/** For a record that is stored as JSON. A field that is missing there counts as zero. */
function shapeFields(shape: Shape): FieldTable<JsonObject> {
  const selectable = Object.entries(shape).filter(([, inner]) => inner !== "free");
  return Object.fromEntries(selectable.map(([key, inner]) => [key, shapeField(key, inner)]));
}

function shapeField(key: string, shape: FieldShape): Field<JsonObject> {
  if (Array.isArray(shape))
    return records((object) => (Array.isArray(object[key]) ? object[key].filter(isObject) : []), shapeFields(shape[0]));
  if (typeof shape !== "string") return record((object) => (isObject(object[key]) ? object[key] : {}), shapeFields(shape));
  if (shape === "text") return text((object) => (typeof object[key] === "string" ? object[key] : ""));
  return shape === "flag" ? flag((object) => object[key] === true) : integer((object) => Number(object[key] ?? 0));
}

const proxyFields = shapeFields(proxyShape);
/** All rows are local ones. */
const peerName = text(() => "");

/** For catalog/nodes, and for `Node` of a checked instance. */
export const nodeFields: FieldTable<NodeRecord> = {
  ID: text((node) => node.id),
  Node: text((node) => node.node),
  Address: text((node) => node.address),
  Datacenter: text((node) => node.datacenter),
  TaggedAddresses: textMap((node) => node.taggedAddresses),
  Meta: textMap((node) => node.meta),
  PeerName: peerName,
};

/**
 * For catalog/node, catalog/node-services and agent/services, and for `Service` of a checked
 * instance.
 */
export const serviceFields: FieldTable<ServiceFields> = {
  Kind: text((service) => service.kind),
  ID: text((service) => service.id),
  Service: text((service) => service.service),
  Tags: texts((service) => service.tags),
  Address: text((service) => service.address),
  TaggedAddresses: addresses((service) => service.taggedAddresses),
  Meta: textMap((service) => service.meta),
  Port: integer((service) => service.port),
  Ports: records((service) => service.ports ?? [], portFields),
  SocketPath: text((service) => service.socketPath ?? ""),
  PeerName: peerName,
  Weights: record((service) => service.weights, weightFields),
  EnableTagOverride: flag((service) => service.enableTagOverride),
  Proxy: record((service) => service.proxy ?? {}, proxyFields),
  Connect: record(whole<ServiceFields>, connectFields),
};

/**
 * For health/node, health/checks, health/state and agent/checks, and for `Checks` of a checked
 * instance.
 */
export const checkFields: FieldTable<Omit<CheckRecord, "createIndex" | "modifyIndex">> = {
  Node: text((check) => check.node),
  CheckID: text((check) => check.checkId),
  Name: text((check) => check.name),
  Status: text((check) => check.status),
  Notes: text((check) => check.notes),
  Output: text((check) => check.output),
  ServiceID: text((check) => check.serviceId),
  ServiceName: text((check) => check.serviceName),
  ServiceTags: texts((check) => check.serviceTags),
  Type: text((check) => check.type),
  Interval: text((check) => check.interval ?? ""),
  Timeout: text((check) => check.timeout ?? ""),
  ExposedPort: integer((check) => check.exposedPort ?? 0),
  PeerName: peerName,
};

/** For catalog/service and catalog/connect. */
export const instanceFields: FieldTable<ServiceInstance> = {
  ID: text((instance) => instance.node.id),
  Node: text((instance) => instance.service.node),
  Address: text((instance) => instance.node.address),
  Datacenter: text((instance) => instance.node.datacenter),
  TaggedAddresses: textMap((instance) => instance.node.taggedAddresses),
  NodeMeta: textMap((instance) => instance.node.meta),
  ServiceKind: text((instance) => instance.service.kind),
  ServiceID: text((instance) => instance.service.id),
  ServiceName: text((instance) => instance.service.service),
  ServiceTags: texts((instance) => instance.service.tags),
  ServiceAddress: text((instance) => instance.service.address),
  ServiceTaggedAddresses: addresses((instance) => instance.service.taggedAddresses),
  ServiceWeights: record((instance) => instance.service.weights, weightFields),
  ServiceMeta: textMap((instance) => instance.service.meta),
  ServicePort: integer((instance) => instance.service.port),
  ServicePorts: records((instance) => instance.service.ports ?? [], portFields),
  ServiceSocketPath: text((instance) => instance.service.socketPath ?? ""),
  PeerName: peerName,
  ServiceEnableTagOverride: flag((instance) => instance.service.enableTagOverride),
  ServiceProxy: record((instance) => instance.service.proxy ?? {}, proxyFields),
  ServiceConnect: record((instance) => instance.service, connectFields),
};

/** For health/service, health/connect, health/ingress and internal/ui/services. */
export const checkedInstanceFields: FieldTable<CheckedInstance> = {
  Node: record((instance) => instance.node, nodeFields),
  Service: record((instance) => instance.service, serviceFields),
  Checks: records((instance) => instance.checks, checkFields),
};

/** internal/ui/nodes. */
export const nodeInfoFields: FieldTable<NodeInfo> = {
  ID: text((info) => info.node.id),
  Node: text((info) => info.node.node),
  Address: text((info) => info.node.address),
  TaggedAddresses: textMap((info) => info.node.taggedAddresses),
  Meta: textMap((info) => info.node.meta),
  PeerName: peerName,
  Services: records((info) => info.services, serviceFields),
  Checks: records((info) => info.checks, checkFields),
};

export const intentionFields: FieldTable<Intention> = {
  ID: text(({ id }) => id),
  Description: text(({ description }) => description),
  SourceNS: text(({ source }) => source.namespace),
  SourceName: text(({ source }) => source.name),
  DestinationNS: text(({ destination }) => destination.namespace),
  DestinationName: text(({ destination }) => destination.name),
  SourceType: text(() => "consul"),
  SourcePeer: text(({ source }) => source.remote?.Peer ?? ""),
  Action: text(({ action, permissions }) => (permissions.length > 0 ? "" : action)),
  DefaultAddr: text(({ defaultAddress }) => defaultAddress),
  DefaultPort: integer(({ defaultPort }) => defaultPort),
  Meta: textMap(({ meta }) => meta),
  Precedence: integer(precedenceOf),
};
