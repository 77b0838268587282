/** /v1/catalog/: nodes and services, and registering them without an agent. */

import { compareAsUtf8 } from "../../../core/base/bytes.ts";
import { rejected } from "../../../core/base/errors/errors.ts";
import { catalogCheckType } from "../../../core/config/definitions/check-kind.ts";
import type { DecodedFields } from "../../../core/formats/go/json-decode.ts";
import {
  flattened,
  type JsonField,
  type JsonTextParts,
  jsonArray,
  jsonObject,
  jsonObjectParts,
  jsonStrings,
  longField,
} from "../../../core/formats/go/json-write.ts";
import { formatMultiError } from "../../../core/formats/go/text.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { emitEmpty, uint } from "../../../core/formats/schema/schema.ts";
import { shapeVariant } from "../../../core/formats/schema/table.ts";
import type { WriteOptions } from "../../../core/interfaces/api/store.ts";
import { memoizeByRow } from "../../../core/state/catalog/model/memoize-by-row.ts";
import type { QueryResults, ResultItemOf } from "../../../core/state/catalog/model/queries.ts";
import { registrationShape } from "../../../core/state/catalog/model/record-tables.ts";
import type { ServiceInstance, ServiceRecord } from "../../../core/state/catalog/model/records.ts";
import { validateRepeatedNames } from "../../../core/state/catalog/model/validate-service.ts";
import { stringifyByShape } from "../../../core/state/connect/entry-json.ts";
import { gatewayServiceShape } from "../../../core/state/connect/gateways.ts";
import { validateMeshPorts } from "../../../core/state/connect/proxy-rules.ts";
import {
  asString,
  asStruct,
  asStructList,
  deregisterRequestGoType,
  readBody,
  readCheckFields,
  readServiceFields,
  registerRequestGoType,
} from "../bodies.ts";
import { cacheControlOf, cacheHeaders } from "../cache.ts";
import { type ApiContext, serveShared } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import {
  isPretty,
  type ReadParameters,
  readNodeMeta,
  readParameters,
  readParametersRefusingNs,
  readToken,
  refuseNamespace,
} from "../query.ts";
import { booleanReply, jsonBody, jsonReply } from "../reply.ts";
import { nodeJson, nodeServiceJson, serviceNodeJson } from "../shapes.ts";
import { buildRenderedReply } from "../shared.ts";
import { DeregistrationGuard } from "./deregistration.ts";
import {
  catalogHealthServeOptions,
  parseFilterNearAndNodeMeta,
  readInstanceSelection,
  readMergeCentralConfig,
  requirePathSuffix,
} from "./selection.ts";
import { addressTranslationFor } from "./translate.ts";

export function catalogRoutes(context: ApiContext): readonly Route[] {
  const guard = new DeregistrationGuard(context);
  const { agent } = context;
  const discovery = (request: HttpRequest): ReadParameters => readParametersRefusingNs(request, agent, "discovery");
  return [
    {
      path: "/v1/catalog/register",
      methods: ["PUT"],
      body: registerRequestGoType,
      handle: (request) => register(context, request),
    },
    {
      path: "/v1/catalog/deregister",
      methods: ["PUT"],
      body: deregisterRequestGoType,
      handle: (request) => deregister(context, request, guard),
    },
    {
      path: "/v1/catalog/datacenters",
      needs: "open",
      methods: ["GET"],
      async handle(request) {
        const load = async () => (await agent.cluster.currentDatacenters?.()) ?? agent.cluster.datacenters();
        const isCached = request.query.flag("cached") && readParameters(request, agent).cached;
        if (!isCached) return jsonReply(jsonStrings(await load()), isPretty(request, agent));
        const found = await agent.cache.fetch("datacenters", cacheControlOf(request), load);
        return jsonReply(jsonStrings(found.value), isPretty(request, agent), 200, cacheHeaders(found));
      },
    },
    // This is the only read of the catalog that accepts a namespace, because nodes do not belong to
    // one.
    {
      path: "/v1/catalog/nodes",
      methods: ["GET"],
      handle: (request) => nodes(context, request, readParameters(request, agent, "discovery")),
    },
    { path: "/v1/catalog/services", methods: ["GET"], handle: (request) => services(context, request, discovery(request)) },
    { path: "/v1/catalog/service/", methods: ["GET"], handle: (request) => instances(context, request, discovery(request), "") },
    {
      path: "/v1/catalog/connect/",
      methods: ["GET"],
      handle: (request) => instances(context, request, discovery(request), "connect"),
    },
    {
      path: "/v1/catalog/gateway-services/",
      methods: ["GET"],
      handle: (request) => gatewayServices(context, request, discovery(request)),
    },
    { path: "/v1/catalog/node/", methods: ["GET"], handle: (request) => node(context, request, discovery(request), "map") },
    {
      path: "/v1/catalog/node-services/",
      methods: ["GET"],
      handle: (request) => node(context, request, discovery(request), "list"),
    },
  ];
}

function nodes(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const selection = parseFilterNearAndNodeMeta(context, request, parameters);
  const seen = addressTranslationFor(context.agent, parameters);
  return serveShared<"nodes">(context, request, {
    query: { kind: "nodes", ...selection },
    parameters,
    ...catalogHealthServeOptions,
    list: { write: (node) => nodeJson(seen.node(node)) },
  });
}

function services(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const nodeMeta = readNodeMeta(request);
  return serveShared<"services">(context, request, {
    query: { kind: "services", filter: parameters.filter, ...(nodeMeta === undefined ? {} : { nodeMeta }) },
    parameters,
    ...catalogHealthServeOptions,
    cacheable: true,
    list: { write: serviceTagsJson, nameOf: ({ service }) => service },
  });
}

const serviceTagsJson = memoizeByRow(({ tags }: ResultItemOf<"services">) => flattened(jsonStrings(tags)));

function instances(
  context: ApiContext,
  request: HttpRequest,
  parameters: ReadParameters,
  through: "" | "connect",
): Promise<HttpReply> {
  const wanted = readInstanceSelection(context, request, parameters, through);
  const seen = addressTranslationFor(context.agent, parameters);
  return serveShared<"serviceInstances">(context, request, {
    query: { kind: "serviceInstances", ...wanted },
    parameters,
    ...catalogHealthServeOptions,
    cacheable: true,
    list: { write: (instance: ServiceInstance) => serviceNodeJson(seen.instance(instance)) },
  });
}

function gatewayServices(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  return serveShared<"gatewayServices">(context, request, {
    query: { kind: "gatewayServices", gateway: requirePathSuffix(request, "Missing gateway name") },
    parameters,
    ...catalogHealthServeOptions,
    render: (links, meta, pretty, consistency) =>
      buildRenderedReply(200, jsonBody(jsonArray(links, linkJson), pretty), meta, consistency),
    list: { write: linkJson },
  });
}

const linkShape = shapeVariant(gatewayServiceShape, { CreateIndex: emitEmpty(uint), ModifyIndex: emitEmpty(uint) });

function linkJson({ link, createIndex, modifyIndex }: ResultItemOf<"gatewayServices">): string {
  return stringifyByShape(linkShape, { ...link, CreateIndex: createIndex, ModifyIndex: modifyIndex });
}

function node(context: ApiContext, request: HttpRequest, parameters: ReadParameters, layout: "map" | "list"): Promise<HttpReply> {
  const name = requirePathSuffix(request, "Missing node name");
  const { filter } = parameters;
  const seen = addressTranslationFor(context.agent, parameters);
  const parts = (result: NodeServices): JsonTextParts => {
    const shown = result.services.map(seen.service);
    const Services = layout === "map" ? serviceMap(shown) : serviceList(shown, filter !== "");
    return jsonObjectParts(Object.entries({ Node: nodeJson(seen.node(result.node)), Services }));
  };
  return serveShared<"nodeServices">(context, request, {
    query: { kind: "nodeServices", node: name, filter, ...(layout === "list" && readMergeCentralConfig(request)) },
    parameters,
    ...catalogHealthServeOptions,
    render(result, meta, pretty, consistency) {
      const json = result === undefined ? absent[layout] : [...parts(result)].join("");
      return buildRenderedReply(200, jsonBody(json, pretty), meta, consistency);
    },
    parts,
  });
}

type NodeServices = NonNullable<QueryResults["nodeServices"]>;
const absent = { map: "null", list: jsonObject({ Node: "null", Services: "null" }) } as const;

function serviceMap(services: readonly ServiceRecord[]): JsonField {
  // Go writes the keys of a map in byte order. The services are ordered by their IDs without case.
  const sorted = services.toSorted((left, right) => compareAsUtf8(left.id, right.id));
  return longField(sorted, { write: nodeServiceJson, nameOf: ({ id }) => id });
}

/** Consul answers with null if the node has no services, and with [] if the filter matches none. */
function serviceList(services: readonly ServiceRecord[], isFiltered: boolean): JsonField {
  return services.length === 0 && !isFiltered ? "null" : longField(services, { write: nodeServiceJson });
}

const readRegistration = jsonReader(registrationShape);

async function register(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  refuseNamespace(request);
  const body = await readBody(request, registerRequestGoType, { unknownFields: "refuse" });
  const { agent } = context;
  const registration = readRegistration(body);
  const given = asStruct(body["Service"]);
  const service = given && readServiceFields(given);
  const errors = service === undefined ? [] : validateMeshPorts(service);
  if (errors.length > 0) throw rejected(formatMultiError(errors));
  const one = asStruct(body["Check"]);
  const checks = [...asStructList(body["Checks"]), ...(one === undefined ? [] : [one])];
  // A client agent would write the node's name into each check that it sends to a server.
  const excess = validateRepeatedNames(checks.length, [registration.node]);
  if (excess !== undefined) throw rejected(excess);
  const result = await agent.store.write(
    {
      kind: "register",
      ...registration,
      datacenter: registration.datacenter || agent.config.datacenter,
      service,
      checks: checks.map(registeredCheck),
      now: agent.store.now(),
    },
    target(context, request, body),
  );
  if (result.kind === "rejected") throw rejected(result.message);
  return booleanReply(true, isPretty(request, agent));
}

function registeredCheck(given: DecodedFields) {
  const check = readCheckFields(given);
  const node = asString(given["Node"]);
  return {
    ...check,
    type: check.type === "" ? catalogCheckType(check.definition) : check.type,
    ...(node === "" ? {} : { node }),
  };
}

async function deregister(context: ApiContext, request: HttpRequest, guard: DeregistrationGuard): Promise<HttpReply> {
  refuseNamespace(request);
  const body = await readBody(request, deregisterRequestGoType, { unknownFields: "refuse" });
  const { agent } = context;
  const removal = {
    kind: "deregister",
    node: asString(body["Node"]),
    serviceId: asString(body["ServiceID"]) || undefined,
    checkId: asString(body["CheckID"]) || undefined,
    recordsOutage: !body["ServiceID"],
  } as const;
  const where = target(context, request, body);

  const ignored = body["Datacenter"] ? "" : request.query.get("datacenter") || request.query.get("dc");
  if (ignored !== "" && ignored !== agent.config.datacenter)
    await guard.checkIgnoredDatacenter(removal, { ...where, datacenter: ignored });

  await guard.deregisterInCatalog(removal, where, async () => {
    const result = await agent.store.write({ ...removal, now: agent.store.now() }, where);
    if (result.kind === "rejected") throw rejected(result.message);
  });
  return booleanReply(true, isPretty(request, agent));
}

/** The datacenter comes only from the body. Consul 1.8 ignores `?dc` here. */
function target(context: ApiContext, request: HttpRequest, body: DecodedFields): WriteOptions {
  const datacenter = asString(body["Datacenter"]);
  const token = readToken(request);
  const { cancel, audit } = request;
  const here = { cancel, ...(token !== undefined && { token }), ...(audit && { audit }) };
  return datacenter === "" || datacenter === context.agent.config.datacenter ? here : { ...here, datacenter };
}
