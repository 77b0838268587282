/**
 * Writes records as JSON in the form of Consul: with its names and its order of fields. An
 * empty field is left out, written as empty or written as null, as Consul does it. All functions
 * return compact JSON.
 */
import type { TxnResult } from "../../core/catalog/model/commands.ts";
import type { CoordinateEntry } from "../../core/catalog/model/queries.ts";
import type {
  CheckedInstance,
  CheckFields,
  CheckRecord,
  Indexed,
  KvRecord,
  Locality,
  NodeInfo,
  NodeRecord,
  ServiceAddress,
  ServiceFields,
  ServiceInstance,
  ServicePort,
  ServiceRecord,
  SessionRecord,
  Weights,
} from "../../core/catalog/model/records.ts";
import type { Coordinate } from "../../core/types/coordinate.ts";
import { isEmpty, type Json, type JsonObject, type StringMap } from "../../core/types/json.ts";
import type { Member } from "../../core/api/cluster.ts";
import { unreachable } from "../../core/types/errors.ts";
import {
  jsonArray,
  jsonBytes,
  jsonMap,
  jsonString,
  jsonStringMap,
  jsonStrings,
  jsonValue,
  listParts,
} from "../../core/go/json-write.ts";
import { localityJson, proxyJson } from "./registration/proxy.ts";

/**
 * How an empty list is written: most replies have `[]`, and transactions and the UI have `null`.
 */
export type EmptyLists = "empty" | "null";

const indexes = (record: Indexed): string => `"CreateIndex":${record.createIndex},"ModifyIndex":${record.modifyIndex}}`;
const mapOrNull = (map: StringMap | undefined): string => (map === undefined ? "null" : jsonStringMap(map));
const listOr = (items: readonly string[], empty: EmptyLists): string =>
  items.length === 0 && empty === "null" ? "null" : jsonStrings(items);
const weights = (value: Weights): string => `{"Passing":${value.passing},"Warning":${value.warning}}`;
const address = (value: ServiceAddress): string => `{"Address":${jsonString(value.address)},"Port":${value.port}}`;
const addresses = (name: string, value: Readonly<Record<string, ServiceAddress>> | undefined): string =>
  value === undefined || Object.keys(value).length === 0 ? "" : `"${name}":${jsonMap(value, address)},`;
const locality = (value: Locality | undefined): string => (value === undefined ? "" : `"Locality":${localityJson(value)},`);
const socket = (path: string | undefined): string => (path === undefined ? "" : `"SocketPath":${jsonString(path)},`);
const native = (value: boolean): string => (value ? '{"Native":true}' : "{}");

export function kvJson(record: KvRecord, value: "value" | "no value" = "value"): string {
  const session = record.session === undefined || record.session === "" ? "" : `"Session":${jsonString(record.session)},`;
  const content = value === "value" ? jsonBytes(record.value) : "null";
  return `{"LockIndex":${record.lockIndex},"Key":${jsonString(record.key)},"Flags":${record.flags},"Value":${content},${session}${indexes(record)}`;
}

function nodeHead(record: Pick<NodeRecord, "id" | "node" | "address">): string {
  return `{"ID":${jsonString(record.id)},"Node":${jsonString(record.node)},"Address":${jsonString(record.address)},`;
}

export function nodeJson(record: NodeRecord): string {
  return `${nodeHead(record)}"Datacenter":${jsonString(record.datacenter)},"TaggedAddresses":${mapOrNull(record.taggedAddresses)},"Meta":${mapOrNull(record.meta)},${locality(record.locality)}${indexes(record)}`;
}

/** Writes a service and its node in one object, for /v1/catalog/service. */
export function serviceNodeJson({ node, service }: ServiceInstance): string {
  return (
    `${nodeHead(node)}"Datacenter":${jsonString(node.datacenter)},"TaggedAddresses":${mapOrNull(node.taggedAddresses)},` +
    `"NodeMeta":${mapOrNull(node.meta)},"ServiceKind":${jsonString(service.kind)},"ServiceID":${jsonString(service.id)},` +
    `"ServiceName":${jsonString(service.service)},"ServiceTags":${jsonStrings(service.tags)},"ServiceAddress":${jsonString(service.address)},` +
    `${addresses("ServiceTaggedAddresses", service.taggedAddresses)}"ServiceWeights":${weights(service.weights)},` +
    `"ServiceMeta":${jsonStringMap(service.meta ?? {})},"ServicePort":${service.port},${portsJson("ServicePorts", service.ports)}` +
    `"ServiceSocketPath":${jsonString(service.socketPath ?? "")},"ServiceEnableTagOverride":${service.enableTagOverride},` +
    `"ServiceProxy":${proxyJson(service.proxy)},"ServiceConnect":${native(service.connectNative)},"ServiceLocality":${localityJson(service.locality)},${indexes(service)}`
  );
}

export function nodeServiceJson(record: ServiceRecord, empty: EmptyLists = "empty"): string {
  const kind = record.kind === "" ? "" : `"Kind":${jsonString(record.kind)},`;
  return (
    `{${kind}"ID":${jsonString(record.id)},"Service":${jsonString(record.service)},"Tags":${listOr(record.tags, empty)},` +
    `"Address":${jsonString(record.address)},${addresses("TaggedAddresses", record.taggedAddresses)}"Meta":${mapOrNull(record.meta)},` +
    `${record.port === 0 ? "" : `"Port":${record.port},`}${portsJson("Ports", record.ports)}${socket(record.socketPath)}` +
    `"Weights":${weights(record.weights)},"EnableTagOverride":${record.enableTagOverride},${locality(record.locality)}` +
    `"Proxy":${proxyJson(record.proxy)},"Connect":${native(record.connectNative)},"PeerName":"",${indexes(record)}`
  );
}

/** Only services with named ports have this field. */
function portsJson(name: string, ports: readonly ServicePort[] | undefined): string {
  if (ports === undefined) return "";
  const items = ports.map((port) => `{"Name":${jsonString(port.name)},"Port":${port.port},"Default":${port.isDefault}}`);
  return `"${name}":[${items.join(",")}],`;
}

export function checkJson(record: CheckRecord, empty: EmptyLists = "empty"): string {
  return `${checkHead(record, record.node, record.serviceName, listOr(record.serviceTags, empty))}${checkKind(record)}"Definition":${definitionJson(record.definition)},${indexes(record)}`;
}

/** Writes the type of a check, and how it is run. */
export function checkKind({ type, interval = "", timeout = "", exposedPort = 0 }: CheckFields): string {
  return `"Type":${jsonString(type)},"Interval":${jsonString(interval)},"Timeout":${jsonString(timeout)},"ExposedPort":${exposedPort},`;
}

export function checkHead(check: CheckFields, node: string, serviceName: string, serviceTags: string): string {
  return (
    `{"Node":${jsonString(node)},"CheckID":${jsonString(check.checkId)},"Name":${jsonString(check.name)},"Status":${jsonString(check.status)},` +
    `"Notes":${jsonString(check.notes)},"Output":${jsonString(check.output)},"ServiceID":${jsonString(check.serviceId)},` +
    `"ServiceName":${jsonString(serviceName)},"ServiceTags":${serviceTags},`
  );
}

/** Writes an instance with its node and its checks, for /v1/health/service. */
/** The result may be kept, so it is joined: a concatenation would hold on to all its parts. */
export function checkedInstanceJson({ node, service, checks }: CheckedInstance): string {
  return [
    '{"Node":',
    nodeJson(node),
    ',"Service":',
    nodeServiceJson(service),
    ',"Checks":',
    jsonArray(checks, plainCheck),
    "}",
  ].join("");
}

const plainCheck = (check: CheckRecord): string => checkJson(check);

export function nodeInfoJson(info: NodeInfo): string {
  return [...nodeInfoParts(info)].join("");
}

/** One node may have thousands of services. */
export function* nodeInfoParts({ node, services, checks }: NodeInfo): Generator<string, void, undefined> {
  const head = `${nodeHead(node)}"TaggedAddresses":${mapOrNull(node.taggedAddresses)},"Meta":${mapOrNull(node.meta)},"Services":[`;
  const listed = yield* listParts(head, services, (service) => nodeServiceJson(service, "null"));
  yield `${yield* listParts(`${listed}],"Checks":[`, checks, (check) => checkJson(check, "null"))}]}`;
}

/** A node with its services as a map by their IDs, for /v1/catalog/node. */
export function* nodeMapParts(node: NodeRecord, services: readonly ServiceRecord[]): Generator<string, void, undefined> {
  const write = (service: ServiceRecord): string => `${jsonString(service.id)}:${nodeServiceJson(service)}`;
  yield `${yield* listParts(`{"Node":${nodeJson(node)},"Services":{`, services, write)}}}`;
}

/** A node with its services as a list, for /v1/catalog/node-services. */
export function* nodeListParts(node: NodeRecord, services: readonly ServiceRecord[]): Generator<string, void, undefined> {
  yield `${yield* listParts(`{"Node":${nodeJson(node)},"Services":[`, services, (service) => nodeServiceJson(service))}]}`;
}

export function sessionJson(record: SessionRecord): string {
  const serviceChecks =
    record.serviceChecks === undefined
      ? "null"
      : jsonArray(record.serviceChecks, (check) => `{"ID":${jsonString(check.id)},"Namespace":${jsonString(check.namespace)}}`);
  const checks = record.checks === undefined || record.checks.length === 0 ? "" : `"Checks":${jsonStrings(record.checks)},`;
  return (
    `{"ID":${jsonString(record.id)},"Name":${jsonString(record.name)},"Node":${jsonString(record.node)},"LockDelay":${nanoseconds(record.lockDelay)},` +
    `"Behavior":${jsonString(record.behavior)},"TTL":${jsonString(record.ttl)},"NodeChecks":${jsonStrings(record.nodeChecks)},` +
    `"ServiceChecks":${serviceChecks},${checks}${indexes(record)}`
  );
}

/** Writes a duration as Go writes an int64 of nanoseconds. */
function nanoseconds(millis: number): string {
  return Number.isSafeInteger(millis) ? (millis === 0 ? "0" : `${millis}000000`) : String(BigInt(Math.round(millis * 1e6)));
}

export function coordinateJson(value: Coordinate): string {
  return `{"Vec":${jsonArray(value.vec, String)},"Error":${value.error},"Adjustment":${value.adjustment},"Height":${value.height}}`;
}

export function coordinateEntryJson(entry: CoordinateEntry): string {
  return `{"Node":${jsonString(entry.node)},"Segment":${jsonString(entry.segment)},"Coord":${coordinateJson(entry.coordinate)}}`;
}

export function txnResultJson(result: TxnResult): string {
  switch (result.on) {
    case "kv":
      return `{"KV":${kvJson(result.record)}}`;
    case "node":
      return `{"Node":${nodeJson(result.record)}}`;
    case "service":
      return `{"Service":${nodeServiceJson(result.record, "null")}}`;
    case "check":
      return `{"Check":${checkJson(result.record, "null")}}`;
    default:
      return unreachable(result);
  }
}

/** Serf's numbers for the status of a member. */
export const memberStatus = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;

export function memberJson(member: Member): string {
  return (
    `{"Name":${jsonString(member.name)},"Addr":${jsonString(member.address)},"Port":${member.port},"Tags":${jsonStringMap(member.tags)},` +
    `"Status":${memberStatus[member.status]},"ProtocolMin":${member.protocolMin},"ProtocolMax":${member.protocolMax},"ProtocolCur":${member.protocolCur},` +
    `"DelegateMin":${member.delegateMin},"DelegateMax":${member.delegateMax},"DelegateCur":${member.delegateCur}}`
  );
}

/** Writes a service as its own agent shows it. An option that is "" is left out. */
export function agentServiceJson(service: ServiceFields, { datacenter = "", contentHash = "" } = {}): string {
  const where = `${datacenter && `,"Datacenter":${jsonString(datacenter)}`}${service.locality ? `,"Locality":${localityJson(service.locality)}` : ""}`;
  const kind = service.kind === "" ? "" : `"Kind":${jsonString(service.kind)},`;
  const hash = contentHash === "" ? "" : `,"ContentHash":${jsonString(contentHash)}`;
  const proxy = service.kind === "" ? "" : `,"Proxy":${proxyJson(service.proxy, "agent")}`;
  const connect = service.connectNative ? ',"Connect":{"Native":true}' : "";
  return (
    `{${kind}"ID":${jsonString(service.id)},"Service":${jsonString(service.service)},"Tags":${jsonStrings(service.tags)},` +
    `"Meta":${jsonStringMap(service.meta ?? {})},"Port":${service.port},${portsJson("Ports", service.ports)}"Address":${jsonString(service.address)},` +
    `${socket(service.socketPath)}${addresses("TaggedAddresses", service.taggedAddresses)}"Weights":${weights(service.weights)},"EnableTagOverride":${service.enableTagOverride}${hash}${proxy}${connect}${where}}`
  );
}

const definitionOrder: readonly string[] = [
  "Interval",
  "OutputMaxSize",
  "Timeout",
  "DeregisterCriticalServiceAfter",
  "HTTP",
  "TLSSkipVerify",
  "Header",
  "Method",
  "Body",
  "TCP",
  "ScriptArgs",
  "DockerContainerID",
  "Shell",
  "GRPC",
  "GRPCUseTLS",
  "AliasNode",
  "AliasService",
  "TTL",
  "TLSServerName",
  "DisableRedirects",
  "TCPUseTLS",
  "UDP",
  "H2PING",
  "H2PingUseTLS",
  "OSService",
  "SessionName",
];

function definitionJson(definition: JsonObject): string {
  for (const _ in definition) {
    const given = definitionOrder.filter((name) => !isEmpty(definition[name] ?? null));
    return `{${given.map((name) => `"${name}":${jsonValue(definition[name] as Json)}`).join(",")}}`;
  }
  return "{}";
}
