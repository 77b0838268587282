/**
 * Writes records as JSON in the form of Consul: with its names and its order of fields. An
 * empty field is left out, written as empty or written as null, as Consul does it. All functions
 * return compact JSON.
 */

import {
  bytes,
  computed,
  int,
  list,
  map,
  nullIfEmpty,
  type Shape,
  struct,
  text,
  uint,
} from "../../core/formats/schema/schema.ts";
import { embedded, field, type RecordShape, shapeVariant, table, withNullLists } from "../../core/formats/schema/table.ts";
import { jsonPartsWriter, jsonWriter } from "../../core/formats/schema/write-json.ts";
import type { Member } from "../../core/interfaces/api/cluster.ts";
import type { UserEvent } from "../../core/interfaces/api/events.ts";
import type { TxnResult } from "../../core/state/catalog/model/commands.ts";
import {
  checkRecordShape,
  coordinateEntryShape,
  coordinateShape,
  kvRecordShape,
  nodeRecordShape,
  sessionRecordShape,
} from "../../core/state/catalog/model/record-tables.ts";
import {
  apiAgentServiceShape,
  catalogServiceShape,
  nodeInfoNodeShape,
  serviceNodeShape,
} from "../../core/state/catalog/model/record-variants.ts";
import type { CheckServiceNode, NodeInfo, ServiceFields } from "../../core/state/catalog/model/records.ts";

export const kvJson = jsonWriter(kvRecordShape);
export const nodeJson = jsonWriter(nodeRecordShape);
export const sessionJson = jsonWriter(sessionRecordShape);
/** Writes a service and its node in one object, for /v1/catalog/service. */
export const serviceNodeJson = jsonWriter(serviceNodeShape);

export const nodeServiceJson = jsonWriter(catalogServiceShape);
export const checkJson = jsonWriter(checkRecordShape);

/** Transactions, prepared queries and the UI's routes have null for an empty list. */
const serviceWithNulls = withNullLists(catalogServiceShape);
const checkWithNulls = withNullLists(checkRecordShape);

const instanceShape = table<CheckServiceNode>("structs.CheckServiceNode", {
  node: field("Node", nodeRecordShape),
  service: field("Service", catalogServiceShape),
  checks: field("Checks", list(checkRecordShape)),
});
export const checkServiceNodeJson = jsonWriter(instanceShape);
export const instanceWithNullsShape = shapeVariant(instanceShape, {
  Service: serviceWithNulls,
  Checks: nullIfEmpty(list(checkWithNulls)),
});

/** One node may have thousands of services. */
export const nodeInfoJsonParts = jsonPartsWriter(
  table<NodeInfo>("structs.NodeInfo", {
    node: embedded(nodeInfoNodeShape),
    services: field("Services", list(serviceWithNulls)),
    checks: field("Checks", list(checkWithNulls)),
  }),
);

export const coordinateJson = jsonWriter(coordinateShape);
export const coordinateEntryJson = jsonWriter(coordinateEntryShape);

const resultOn = (on: TxnResult["on"], shape: Shape) => computed(shape, (result: TxnResult) => result.on === on && result.record);

export const txnResultShape: RecordShape<TxnResult> = struct({
  KV: resultOn("kv", kvRecordShape),
  Node: resultOn("node", nodeRecordShape),
  Service: resultOn("service", serviceWithNulls),
  Check: resultOn("check", checkWithNulls),
});
export const txnResultJson = jsonWriter(txnResultShape);

/** Serf's numbers for the status of a member. */
const serfMemberStatusCodes = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;

export const memberShape = table<Member>("serf.Member", {
  name: field("Name", text),
  address: field("Addr", text),
  port: field("Port", int),
  tags: field("Tags", map(text)),
  status: field("Status", { ...int, get: (member: Member) => serfMemberStatusCodes[member.status] }),
  protocolMin: field("ProtocolMin", int),
  protocolMax: field("ProtocolMax", int),
  protocolCur: field("ProtocolCur", int),
  delegateMin: field("DelegateMin", int),
  delegateMax: field("DelegateMax", int),
  delegateCur: field("DelegateCur", int),
});
export const memberJson = jsonWriter(memberShape);

export const eventShape = table<UserEvent>("structs.UserEvent", {
  id: field("ID", text),
  name: field("Name", text),
  payload: field("Payload", bytes),
  nodeFilter: field("NodeFilter", text),
  serviceFilter: field("ServiceFilter", text),
  tagFilter: field("TagFilter", text),
  version: field("Version", int),
  time: field("LTime", uint),
});
export const eventJson = jsonWriter(eventShape);

const writeAgentService = jsonWriter(apiAgentServiceShape);

/** Writes a service as its own agent shows it. An option that is "" is left out. */
export function agentServiceJson(service: ServiceFields, { datacenter = "", contentHash = "" } = {}): string {
  return writeAgentService({ Datacenter: datacenter, ContentHash: contentHash, ...service });
}
