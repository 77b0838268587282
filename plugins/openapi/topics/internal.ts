/** The reads of the web UI, and routes for features that this agent does not have. */

import { nodeInfoNodeShape } from "../../../core/state/catalog/model/record-variants.ts";
import {
  blockingQuery,
  filter,
  jsonResponse,
  noAclRequiredNote,
  type Operation,
  type OperationGroup,
  queryParameter,
} from "../operation.ts";
import { check, nodeFieldDescriptions, recordFields, service } from "../records.ts";
import {
  anything,
  boolean,
  type Fields,
  fieldsOfType,
  integer,
  list,
  namedSchema,
  object,
  orNull,
  string,
  stringEnum,
  strings,
} from "../schema.ts";
import { gatewayAclNote, instancesAclNote } from "./catalog.ts";

const nodeInfo = namedSchema(
  "NodeDetails",
  "A node with its services and checks.",
  object({
    ...recordFields(nodeInfoNodeShape, nodeFieldDescriptions),
    Services: orNull(list(service)),
    Checks: orNull(list(check)),
  }),
);

const summaryFields: Fields = {
  ...fieldsOfType("Kind? Name", string),
  ...fieldsOfType("Tags Nodes ExternalSources", orNull(strings)),
  "ProxyFor?": strings,
  ...fieldsOfType("InstanceCount ChecksPassing ChecksWarning ChecksCritical", integer),
  GatewayConfig: object({ "Addresses?": strings }),
};
/** Consul 1.8 lacks these. */
const newerFields: Fields = {
  "Datacenter?": string,
  ...fieldsOfType("TransparentProxy? ConnectNative? ConnectedWithProxy?", boolean),
};
const summaries = jsonResponse(
  orNull(
    list(namedSchema("ServiceSummary", "The sum of the instances of a service.", object({ ...summaryFields, ...newerFields }))),
  ),
  "The services.",
);

const neighbour = namedSchema(
  "RelatedService",
  "A service that calls another one, or is called by it.",
  object({
    ...summaryFields,
    ...fieldsOfType("Datacenter Source", string),
    ...fieldsOfType("TransparentProxy ConnectNative", boolean),
    Intention: object({ ...fieldsOfType("DefaultAllow Allowed HasPermissions HasExact", boolean), ExternalSource: string }),
  }),
);

const topology = object({
  Protocol: string,
  ...fieldsOfType("TransparentProxy FilteredByACLs", boolean),
  ...fieldsOfType("Upstreams Downstreams", list(neighbour)),
});
const tally = namedSchema(
  "StatusCounts",
  "Counts by status.",
  object({ "Name?": string, ...fieldsOfType("Total Passing Warning Critical", integer) }),
);
const page = { acl: instancesAclNote, uses: [blockingQuery] };

export const uiTopic: OperationGroup = {
  name: "Summaries for the web UI",
  description:
    "These reads sum up the catalog for user interfaces. Consul calls them internal, so prefer the catalog and health routes.",
  names: { node: "The name of the node.", gateway: "The name of the gateway's service.", service: "The name of the service." },
  operations: {
    "GET /v1/internal/ui/nodes": {
      ...page,
      summary: "List nodes in detail",
      uses: [filter, blockingQuery],
      responses: { 200: jsonResponse(list(nodeInfo), "The nodes.") },
    },
    "GET /v1/internal/ui/node/{node}": {
      ...page,
      summary: "Read a node in detail",
      responses: { 200: jsonResponse(nodeInfo, "The node."), 404: "There is no such node." },
    },
    "GET /v1/internal/ui/services": {
      ...page,
      summary: "Sum up all services",
      uses: [filter, blockingQuery],
      responses: { 200: summaries },
    },
    "GET /v1/internal/ui/gateway-services-nodes/{gateway}": {
      ...page,
      summary: "Sum up the services of a gateway",
      acl: gatewayAclNote,
      responses: { 200: summaries },
    },
    "GET /v1/internal/ui/catalog-overview": {
      ...page,
      summary: "Count nodes, instances and checks by status",
      responses: { 200: jsonResponse(object(fieldsOfType("Nodes Services Checks", orNull(list(tally)))), "The counts.") },
    },
    "GET /v1/internal/ui/service-topology/{service}": {
      summary: "Read the topology of a service",
      acl: `\`service:read\` for the service. ${instancesAclNote}`,
      uses: [
        queryParameter(
          "kind",
          stringEnum("", "ingress-gateway"),
          "The kind of the service. It is empty for an ordinary one.",
          "required",
        ),
        blockingQuery,
      ],
      responses: { 200: jsonResponse(topology, "The services, with the decisions of their intentions.") },
    },
  },
};

function empty(summary: string): Operation {
  return {
    summary,
    acl: noAclRequiredNote,
    uses: [blockingQuery],
    responses: { 200: jsonResponse({ ...list(anything), maxItems: 0 }, "Always an empty list.") },
  };
}

function refused(summary: string, feature = "federation through mesh gateways", status = 501): Operation {
  return {
    summary,
    acl: noAclRequiredNote,
    responses: { [status]: `Always, because Proconsul does not support ${feature}.` },
  };
}

export const unsupportedFeaturesTopic: OperationGroup = {
  name: "Unsupported features",
  description:
    "Proconsul has no cluster peering, federation states or feature gates. These routes exist because clients of Consul call them.",
  names: {
    datacenter: "The name of a datacenter.",
    name: "The name of a feature gate, a gateway or a peering.",
    path: "A path at the provider of metrics.",
    resource: "The kind and the name of a resource.",
  },
  operations: {
    "GET /v1/peerings": { ...empty("List peerings"), acl: "`peering:read`" },
    "GET /v1/exported-services": empty("List exported services"),
    "GET /v1/imported-services": empty("List imported services"),
    "GET /v1/internal/federation-states": refused("List federation states"),
    "GET /v1/internal/federation-states/mesh-gateways": refused("List the mesh gateways of all datacenters"),
    "GET /v1/internal/federation-state/{datacenter}": refused("Read a federation state"),
    "GET /v1/internal/rpc/methods": refused("List the RPC methods", "the rate-limit entries of Consul Enterprise"),
    "PUT /v1/internal/service-virtual-ip": refused("Assign virtual IPs", "transparent proxies"),
    "GET /v1/internal/ui/exported-services": refused("Summarize exported services", "cluster peering"),
    "GET /v1/internal/ui/gateway-intentions/{name}": refused("List the intentions of a gateway", "gateways"),
    "GET /v1/internal/ui/metrics-proxy/{path}": refused("Read the metrics of Envoy", "Envoy"),
    "GET /v1/peering/{name}": refused("Read a peering", "cluster peering", 404),
    "DELETE /v1/peering/{name}": refused("Delete a peering", "cluster peering", 404),
    "POST /v1/peering/establish": refused("Establish a peering", "cluster peering"),
    "POST /v1/peering/token": refused("Create a peering token", "cluster peering"),
    "GET /api/multicluster/v2/{resource}": refused("Read an export of the v2 API", "cluster peering"),
    "PUT /api/multicluster/v2/{resource}": refused("Write an export of the v2 API", "cluster peering"),
    "DELETE /api/multicluster/v2/{resource}": refused("Delete an export of the v2 API", "cluster peering"),
    "GET /v1/operator/features": refused("List feature gates", "feature gates"),
    "GET /v1/operator/feature/{name}": refused("Read a feature gate", "feature gates"),
    "PUT /v1/operator/feature/{name}": refused("Set a feature gate", "feature gates"),
    "GET /v1/operator/utilization": refused("Create a utilization report", "the licence reports of Consul Enterprise"),
  },
};
