/** /v1/internal/ui/: the lists that the web UI shows. */

import { emptyBytes } from "../../../core/base/bytes.ts";
import { type JsonTextParts, jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { Steps } from "../../../core/scheduling/limits/steps.ts";
import type { InstanceBehindGateway } from "../../../core/state/catalog/model/connect-records.ts";
import type { CheckServiceNode } from "../../../core/state/catalog/model/records.ts";
import { type ApiContext, serveShared } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { type ReadParameters, readParametersRefusingNs } from "../query.ts";
import { HttpError, jsonBody } from "../reply.ts";
import { nodeInfoJsonParts } from "../shapes.ts";
import {
  buildRenderedReply,
  type IncrementalRenderer,
  renderListReply,
  renderObjectReply,
  shortAndLongRenderers,
  withoutIndexHeaders,
} from "../shared.ts";
import { catalogOverview } from "./catalog-overview.ts";
import { requirePathSuffix } from "./selection.ts";
import { gatewaySummaries, type Summary, summarizeServices, summaryFields } from "./service-summary.ts";
import { readTopologyInput, serviceTopology } from "./service-topology.ts";

type Page = (context: ApiContext, request: HttpRequest, parameters: ReadParameters) => Promise<HttpReply>;

export function internalUiRoutes(context: ApiContext): readonly Route[] {
  const route = (path: string, page: Page): Route => ({
    path,
    methods: ["GET"],
    handle: (request) => page(context, request, readParametersRefusingNs(request, context.agent)),
  });
  return [
    route("/v1/internal/ui/nodes", nodes),
    route("/v1/internal/ui/node/", node),
    route("/v1/internal/ui/services", services),
    route("/v1/internal/ui/gateway-services-nodes/", gatewayServices),
    route("/v1/internal/ui/catalog-overview", overview),
    route("/v1/internal/ui/service-topology/", topology),
  ];
}

const commonOptions = { showConsistency: false, errorsCarryIndex: true, staleWithoutLeader: true } as const;

function nodes(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const { filter } = parameters;
  return serveShared<"nodeDump">(context, request, {
    ...commonOptions,
    query: { kind: "nodeDump", filter },
    parameters,
    list: { write: nodeInfoJsonParts },
  });
}

function node(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const name = requirePathSuffix(request, "Missing node name");
  return serveShared<"nodeInfo">(context, request, {
    ...commonOptions,
    query: { kind: "nodeInfo", node: name },
    parameters,
    render: (found, meta, pretty) =>
      found === undefined
        ? withoutIndexHeaders(buildRenderedReply(404, emptyBytes, meta, undefined, []))
        : buildRenderedReply(200, jsonBody([...nodeInfoJsonParts(found)].join(""), pretty), meta, undefined),
    parts: nodeInfoJsonParts,
  });
}

function services(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const { filter } = parameters;
  return serveShared<"serviceDump">(context, request, {
    ...commonOptions,
    query: { kind: "serviceDump", filter },
    parameters,
    ...shortAndLongRenderers<CheckServiceNode>((found, meta, pretty) =>
      renderListReply(summarizeServices(found), meta, serviceList, { pretty, consistency: undefined }),
    ),
  });
}

function gatewayServices(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const { config } = context.agent;
  const datacenter = parameters.options.datacenter ?? config.datacenter;
  const zones = [config.domain, config.altDomain]
    .filter((domain) => domain !== "")
    .map((domain) => `ingress.${datacenter}.${domain}`);
  return serveShared<"gatewayDump">(context, request, {
    ...commonOptions,
    query: { kind: "gatewayDump", gateway: requirePathSuffix(request, "Missing gateway name") },
    parameters,
    ...shortAndLongRenderers<InstanceBehindGateway>((found, meta, pretty) =>
      renderListReply(gatewaySummaries(found, zones), meta, summaryList, { pretty, consistency: undefined }),
    ),
  });
}

const summaryList = { write: (summary: Summary): string => jsonInInsertionOrder(summaryFields(summary)) };
const serviceList = {
  write: (summary: Summary): string =>
    jsonInInsertionOrder({ ...summaryFields(summary), ConnectedWithProxy: summary.isTransparent !== undefined }),
};

function overview(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  return serveShared<"nodeDump">(context, request, {
    ...commonOptions,
    query: { kind: "nodeDump" },
    parameters,
    ...shortAndLongRenderers(asObject(catalogOverview)),
  });
}

async function topology(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const name = requirePathSuffix(request, "Missing service name");
  if (!request.query.has("kind")) throw new HttpError(400, "Missing service kind");
  const kind = request.query.get("kind");
  if (kind !== "" && kind !== "ingress-gateway") throw new HttpError(400, `Unsupported service kind ${goQuote(kind)}`);
  const { config, store } = context.agent;
  const centre = await readTopologyInput(store, config, name, parameters.options);
  return serveShared<"serviceDump">(context, request, {
    ...commonOptions,
    query: { kind: "serviceDump" },
    layout: centre.key,
    parameters,
    ...shortAndLongRenderers(asObject<CheckServiceNode>((found) => serviceTopology(found, centre))),
  });
}

function asObject<Item>(sumUp: (items: Iterable<Item | undefined>) => Steps<JsonTextParts>): IncrementalRenderer<Item> {
  return function* (items, meta, pretty) {
    return yield* renderObjectReply([yield* sumUp(items)], meta, (parts) => parts, { pretty, consistency: undefined });
  };
}
