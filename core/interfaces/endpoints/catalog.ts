/** Catalog.…: nodes and services as they were registered. */

import { compareAsUtf8 } from "../../base/bytes.ts";
import { rejected } from "../../base/errors/errors.ts";
import { sameName } from "../../base/text/names.ts";
import { catalogCheckType } from "../../config/definitions/check-kind.ts";
import type { Fields } from "../../formats/codec/fields.ts";
import { type Encodable, encodeListInSteps } from "../../formats/codec/msgpack.ts";
import { shapeVariant } from "../../formats/schema/table.ts";
import type { CommandResult, DeregisterCommand, RegisterCommand } from "../../state/catalog/model/commands.ts";
import { hasNamedPorts } from "../../state/catalog/model/ports.ts";
import type { FilterAndSortOptions, ResultItemOf } from "../../state/catalog/model/queries.ts";
import { registrationShape } from "../../state/catalog/model/record-tables.ts";
import type { CheckFields, LeaderTime, NodeRecord, ServiceRecord } from "../../state/catalog/model/records.ts";
import { idKey, idPrefixKey } from "../../state/catalog/model/uuid.ts";
import type { ClusterApi } from "../api/cluster.ts";
import {
  type Call,
  doneResult,
  type HandlerContext,
  type NamedHandler,
  readCall,
  writeCall,
  writeCommandForRpc,
} from "./dispatch/method.ts";
import { listOrNilUnlessFiltered, listResultCodec, type ReadMethod, readHandler, readHandlers } from "./dispatch/read-method.ts";
import {
  decodeFilter,
  decodeMergeCentralConfig,
  decodeSelection,
  decodeServiceSelection,
  encodeMergeCentralConfig,
  encodeSelection,
  encodeServiceSelection,
} from "./dispatch/selection.ts";
import { wireReader, wireWriter } from "./wire/record-codec.ts";
import {
  decodeCheck,
  decodeInstance,
  decodeNode,
  decodeService,
  decodeServiceRecord,
  encodeCheckFields,
  encodeInstance,
  encodeNode,
  encodeService,
  encodeServiceSinceConsul122,
  requireNoPeer,
  withoutIndexes,
} from "./wire/records.ts";
import { decodeServiceTagsMap, encodeServiceTagsEntry, finishServiceList } from "./wire/service-list.ts";
import { recordKinds, requireKnownFields } from "./wire/unknown-fields.ts";
import { decodeTextList, listOrNil, optionalStructField, type Struct, structsField } from "./wire/values.ts";

export function catalogHandlers(served: HandlerContext, cluster: ClusterApi): readonly NamedHandler[] {
  const byService = readHandler(served, serviceInstances);
  const byAddress = readHandler(served, instancesByAddress);
  return [
    ...readHandlers(served, serviceNames, nodeServiceList),
    ["Catalog.ServiceNodes", (args, call) => (args.text("ServiceAddress") === "" ? byService : byAddress)(args, call)],
    [
      "Catalog.Register",
      async (args, call) => {
        await writeCommandForRpc(served, decodeRegister(requireNoPeer(args), served.store.now()), args, call);
        return {};
      },
    ],
    [
      "Catalog.Deregister",
      async (args, call) => {
        await writeCommandForRpc(served, decodeDeregister(requireNoPeer(args), served.store.now()), args, call);
        return {};
      },
    ],
    ["Catalog.ListDatacenters", async () => [...cluster.datacenters()]],
  ];
}

/** Requests all datacenters, nearest first. */
export const datacentersCall: Call<readonly string[]> = readCall("Catalog.ListDatacenters", {}, decodeTextList);

// ---- Nodes

export const nodes: ReadMethod<"nodes"> = {
  method: "Catalog.ListNodes",
  kind: "nodes",
  encode: (query, datacenter) => ({ ...encodeSelection(query, datacenter), ...(query.onePerDomain && { OnePerDomain: true }) }),
  decode: (fields, datacenter) => ({
    kind: "nodes",
    ...decodeSelection(fields, datacenter),
    ...(fields.flag("OnePerDomain") && { onePerDomain: true }),
  }),
  ...listResultCodec("Nodes", encodeNode, decodeNode),
};

/** Reads the services of one node, as a map by their IDs. */
export const nodeServices: ReadMethod<"nodeServices"> = {
  method: "Catalog.NodeServices",
  kind: "nodeServices",
  encode: ({ node }) => ({ Node: node }),
  decode: (fields) => ({ kind: "nodeServices", node: requiredNode(fields), ...decodeFilter(fields) }),
  encodeResult: (result) => ({
    NodeServices:
      result === undefined
        ? null
        : {
            Node: encodeNode(result.node),
            Services: new Map(result.services.map((service) => [service.id, encodeService(service)])),
          },
  }),
  decodeResult(fields, query) {
    const found = fields.fields("NodeServices");
    const node = decodeRequestedNode(found, query.node);
    if (node === undefined) return undefined;
    const byId = found.fields("Services");
    return { node, services: [...byId.names()].sort(compareAsUtf8).map((id) => decodeServiceRecord(byId.fields(id), node.node)) };
  },
  *encodeLong({ node, services: onNode }) {
    const encodeItem = (service: ServiceRecord): Encodable => [service.id, encodeService(service)];
    const { list } = yield* encodeListInSteps(onNode, { encodeItem, isMap: true });
    return { NodeServices: { Node: encodeNode(node), Services: list } };
  },
};

/** Reads the services of one node, as a list. Only this method can merge central defaults. */
export const nodeServiceList: ReadMethod<"nodeServices"> = {
  ...nodeServices,
  method: "Catalog.NodeServiceList",
  encode: (query) => ({ Node: query.node, ...encodeMergeCentralConfig(query) }),
  decode: (fields, datacenter) => ({ ...nodeServices.decode(fields, datacenter), ...decodeMergeCentralConfig(fields) }),
  encodeResult: (result, query) => ({
    NodeServices: {
      Node: result === undefined ? null : encodeNode(result.node),
      Services: listOrNilUnlessFiltered((result?.services ?? []).map(encodeService), query),
    },
  }),
  decodeResult(fields, query) {
    const found = fields.fields("NodeServices");
    const node = decodeRequestedNode(found, query.node);
    if (node === undefined) return undefined;
    return { node, services: structsField(found, "Services").map((service) => decodeServiceRecord(service, node.node)) };
  },
  *encodeLong({ node, services: onNode }) {
    const { list } = yield* encodeListInSteps(onNode, { encodeItem: encodeService });
    return { NodeServices: { Node: encodeNode(node), Services: list } };
  },
};

/** For a missing name such as "db2", Consul's servers return a node with the ID "db…". */
function decodeRequestedNode(found: Fields, requested: string): NodeRecord | undefined {
  if (found.value("Node") === null) return undefined;
  const node = decodeNode(found.fields("Node"));
  if (sameName(node.node, requested)) return node;
  const prefix = idPrefixKey(requested);
  return prefix !== undefined && idKey(node.id).startsWith(prefix) ? node : undefined;
}

function requiredNode(fields: Fields): string {
  const node = fields.text("Node");
  if (node === "") throw rejected("Must provide node");
  return node;
}

// ---- Services

export const services: ReadMethod<"services"> = {
  method: "Catalog.ListServices",
  kind: "services",
  encode: (query, datacenter) => encodeSelection(query, datacenter),
  decode: (fields, datacenter) => ({ kind: "services", ...decodeNodeMeta(fields, datacenter), ...decodeFilter(fields) }),
  encodeResult: (found) => ({ Services: new Map(found.map(({ service, tags }) => [service, tags])) }),
  decodeResult: (fields) => finishServiceList(decodeServiceTagsMap(fields.value("Services"))),
  list: {
    field: "Services",
    isMap: true,
    encodeItem: encodeServiceTagsEntry,
    decodeItem: (entry) => decodeServiceTagsMap(entry)[0] as ResultItemOf<"services">,
    // Go's maps have no order.
    arrange: () => finishServiceList,
  },
};

/** Reads the names of the services without their tags. Consul has this method since 1.8. */
const serviceNames: ReadMethod<"services"> = {
  ...services,
  method: "Catalog.ServiceList",
  ...listResultCodec(
    "Services",
    ({ service }: ResultItemOf<"services">) => ({ Name: service }),
    (entry): ResultItemOf<"services"> => ({ service: entry.text("Name"), tags: [] }),
  ),
};

function decodeNodeMeta(fields: Fields, datacenter: string): Pick<FilterAndSortOptions, "nodeMeta"> {
  const { nodeMeta } = decodeSelection(fields, datacenter);
  return nodeMeta === undefined ? {} : { nodeMeta };
}

// ---- Instances of a service

export const serviceInstances: ReadMethod<"serviceInstances"> = {
  method: "Catalog.ServiceNodes",
  kind: "serviceInstances",
  encode: encodeServiceSelection,
  decode: (fields, datacenter) => ({ kind: "serviceInstances", ...decodeServiceSelection(fields, datacenter) }),
  ...listResultCodec("ServiceNodes", encodeInstance, decodeInstance),
};

/**
 * Reads the instances at an IP address. It is the method above with `ServiceAddress` set. The
 * response has no nodes, because no method of Consul finds nodes by address.
 */
export const instancesByAddress: ReadMethod<"byAddress"> = {
  method: "Catalog.ServiceNodes",
  kind: "byAddress",
  encode: ({ address }, datacenter) => ({
    ...encodeServiceSelection({ service: "" }, datacenter),
    ServiceAddress: address,
  }),
  decode: (fields) => ({ kind: "byAddress", address: fields.text("ServiceAddress") }),
  encodeResult: ({ services: found }) => ({ ServiceNodes: listOrNil(found.map(encodeInstance)) }),
  decodeResult: (fields) => ({ nodes: [], services: structsField(fields, "ServiceNodes").map(decodeInstance) }),
};

// ---- Catalog.Register

export function registerCall(command: RegisterCommand): Call<CommandResult> {
  const { service } = command;
  const call = writeCall("Catalog.Register", encodeRegister(command), () => doneResult);
  if (service === undefined || !hasNamedPorts(service)) return call;
  return { ...call, since: { version: "1.22.0", args: { Service: encodeServiceSinceConsul122(service) } } };
}

/** The datacenter is among the options of the call. */
const writeRegistration = wireWriter(shapeVariant(registrationShape, { Datacenter: null }));
const readRegistration = wireReader(registrationShape);

function encodeRegister(command: RegisterCommand): Struct {
  const { service } = command;
  return {
    ...writeRegistration(command),
    Service: service === undefined ? null : encodeService(service),
    Check: null,
    Checks: command.checks.length === 0 ? null : command.checks.map((check) => encodeCheckFields(check)),
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

/** Throws `Malformed`. */
export function decodeRegister(fields: Fields, now: LeaderTime): RegisterCommand {
  const service = optionalStructField(fields, "Service");
  const one = optionalStructField(fields, "Check");
  const checks = [...structsField(fields, "Checks"), ...(one === undefined ? [] : [one])];
  return {
    kind: "register",
    ...readRegistration(requireKnownFields(recordKinds.registrations, fields)),
    service:
      service === undefined
        ? undefined
        : withoutIndexes(decodeService(requireKnownFields(recordKinds.services, requireNoPeer(service)))),
    checks: checks.map(decodeRegisteredCheck),
    now,
  };
}

/**
 * Ignores the name and the tags of the check's service, because the catalog fills them in. A check
 * without a type gets the type that its definition shows.
 */
function decodeRegisteredCheck(fields: Fields): CheckFields & { readonly node?: string } {
  const {
    node,
    serviceName: _name,
    serviceTags: _tags,
    ...check
  } = withoutIndexes(decodeCheck(requireKnownFields(recordKinds.checks, requireNoPeer(fields))));
  const type = check.type === "" ? catalogCheckType(check.definition) : check.type;
  return { ...check, type, ...(node === "" ? {} : { node }) };
}

// ---- Catalog.Deregister

/** Consul's agents do not say why they deregister, so only `Orderly` rules out a failure. */
export function deregisterCall(command: DeregisterCommand): Call<CommandResult> {
  const { node, serviceId = "", checkId = "", recordsOutage, cause, outageOf } = command;
  const additions = {
    ...(!recordsOutage && { Orderly: true }),
    ...(cause && { Cause: cause }),
    ...(outageOf !== undefined && { OutageOf: outageOf }),
  };
  return writeCall("Catalog.Deregister", { Node: node, ServiceID: serviceId, CheckID: checkId, ...additions }, () => doneResult);
}

/** Throws `Malformed`. */
export function decodeDeregister(fields: Fields, now: LeaderTime): DeregisterCommand {
  return {
    kind: "deregister",
    node: fields.text("Node"),
    serviceId: fields.text("ServiceID") || undefined,
    checkId: fields.text("CheckID") || undefined,
    recordsOutage: !fields.flag("Orderly"),
    cause: (["reaped", "unknown"] as const).find((cause) => cause === fields.text("Cause")),
    ...(fields.has("OutageOf") && { outageOf: fields.text("OutageOf") }),
    now,
  };
}
