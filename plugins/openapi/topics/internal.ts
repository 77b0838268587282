/** The reads of the web UI, and routes for features that this agent does not have. */
import { blocking, filter, json, noAcl, type Operation, query, type Topic } from "../operation.ts";
import { check, nodeNotes, recordFields, service } from "../records.ts";
import { anything, boolean, each, type Fields, integer, list, named, object, oneOf, orNull, string, strings } from "../schema.ts";
import { toReadGateway, visibleInstances } from "./catalog.ts";
import { nodeInfoHead } from "../../../core/catalog/model/record-variants.ts";

const nodeInfo = named(
  "NodeDetails",
  "A node with its services and checks.",
  object({ ...recordFields(nodeInfoHead, nodeNotes), Services: orNull(list(service)), Checks: orNull(list(check)) }),
);

const summaryFields: Fields = {
  ...each("Kind? Name", string),
  ...each("Tags Nodes ExternalSources", orNull(strings)),
  "ProxyFor?": strings,
  ...each("InstanceCount ChecksPassing ChecksWarning ChecksCritical", integer),
  GatewayConfig: object({ "Addresses?": strings }),
};
/** Consul 1.8 lacks these. */
const laterFields: Fields = { "Datacenter?": string, ...each("TransparentProxy? ConnectNative? ConnectedWithProxy?", boolean) };
const summaries = json(
  orNull(list(named("ServiceSummary", "The sum of the instances of a service.", object({ ...summaryFields, ...laterFields })))),
  "The services.",
);

const neighbour = named(
  "RelatedService",
  "A service that calls another one, or is called by it.",
  object({
    ...summaryFields,
    ...each("Datacenter Source", string),
    ...each("TransparentProxy ConnectNative", boolean),
    Intention: object({ ...each("DefaultAllow Allowed HasPermissions HasExact", boolean), ExternalSource: string }),
  }),
);

const topology = object({
  Protocol: string,
  ...each("TransparentProxy FilteredByACLs", boolean),
  ...each("Upstreams Downstreams", list(neighbour)),
});
const tally = named(
  "StatusCounts",
  "Counts by status.",
  object({ "Name?": string, ...each("Total Passing Warning Critical", integer) }),
);
const page = { acl: visibleInstances, uses: [blocking] };

export const uiTopic: Topic = {
  name: "Summaries for the web UI",
  description:
    "These reads sum up the catalog for user interfaces. Consul calls them internal, so prefer the catalog and health routes.",
  names: { node: "The name of the node.", gateway: "The name of the gateway's service.", service: "The name of the service." },
  operations: {
    "GET /v1/internal/ui/nodes": {
      ...page,
      summary: "List nodes in detail",
      uses: [filter, blocking],
      answers: { 200: json(list(nodeInfo), "The nodes.") },
    },
    "GET /v1/internal/ui/node/{node}": {
      ...page,
      summary: "Read a node in detail",
      answers: { 200: json(nodeInfo, "The node."), 404: "There is no such node." },
    },
    "GET /v1/internal/ui/services": {
      ...page,
      summary: "Sum up all services",
      uses: [filter, blocking],
      answers: { 200: summaries },
    },
    "GET /v1/internal/ui/gateway-services-nodes/{gateway}": {
      ...page,
      summary: "Sum up the services of a gateway",
      acl: toReadGateway,
      answers: { 200: summaries },
    },
    "GET /v1/internal/ui/catalog-overview": {
      ...page,
      summary: "Count nodes, instances and checks by status",
      answers: { 200: json(object(each("Nodes Services Checks", orNull(list(tally)))), "The counts.") },
    },
    "GET /v1/internal/ui/service-topology/{service}": {
      summary: "Read the topology of a service",
      acl: `\`service:read\` for the service. ${visibleInstances}`,
      uses: [
        query("kind", oneOf("", "ingress-gateway"), "The kind of the service. It is empty for an ordinary one.", "required"),
        blocking,
      ],
      answers: { 200: json(topology, "The services, with the decisions of their intentions.") },
    },
  },
};

function empty(summary: string): Operation {
  return {
    summary,
    acl: noAcl,
    uses: [blocking],
    answers: { 200: json({ ...list(anything), maxItems: 0 }, "Always an empty list.") },
  };
}

function refused(summary: string): Operation {
  return { summary, acl: noAcl, answers: { 501: "Always, because federation through mesh gateways is not supported." } };
}

export const compatibilityTopic: Topic = {
  name: "Unsupported features",
  description:
    "Proconsul has neither cluster peering nor federation states. These routes exist because clients of Consul call them.",
  names: { datacenter: "The name of a datacenter." },
  operations: {
    "GET /v1/peerings": { ...empty("List peerings"), acl: "`peering:read`" },
    "GET /v1/exported-services": empty("List exported services"),
    "GET /v1/imported-services": empty("List imported services"),
    "GET /v1/internal/federation-states": refused("List federation states"),
    "GET /v1/internal/federation-states/mesh-gateways": refused("List the mesh gateways of all datacenters"),
    "GET /v1/internal/federation-state/{datacenter}": refused("Read a federation state"),
  },
};
