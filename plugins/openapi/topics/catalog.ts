/** Nodes and services of a datacenter, their health, and their network coordinates. */

import { serviceNodeShape } from "../../../core/state/catalog/model/record-variants.ts";
import { gatewayServiceShape } from "../../../core/state/connect/gateways.ts";
import { schemaOfShape } from "../derived.ts";
import {
  blockingQuery,
  cached,
  catalogHealthReadTrait,
  dc,
  emptyOkResponses,
  filter,
  jsonResponse,
  near,
  noAclRequiredNote,
  nodeMeta,
  type Operation,
  type OperationGroup,
  type OperationTrait,
  queryParameter,
  requestBodySpec,
  trueResponses,
} from "../operation.ts";
import {
  check,
  checkServiceNodeSchema,
  checkStatus,
  coordinate,
  maybeTime,
  namedRecordSchema,
  node,
  nodeFieldDescriptions,
  service,
} from "../records.ts";
import { boolean, fieldsOfType, list, map, namedSchema, object, orNull, raftIndexFields, string, strings } from "../schema.ts";

const names = {
  service: "The name of the service.",
  node: "The name of the node.",
  gateway: "The name of the gateway's service.",
  state: "`passing`, `warning`, `critical` or `any`.",
};

export const instancesAclNote = "Shows what the token may read: `node:read` for each node, and `service:read` for each service.";
const visibleNodes = "Shows the nodes with `node:read`.";
export const gatewayAclNote = "`service:read` for the gateway, and for each service that is shown.";

const selection: readonly OperationTrait[] = [catalogHealthReadTrait, filter, near, nodeMeta];
const merging = queryParameter("merge-central-config", boolean, "Shows proxies with their central defaults. It needs no value.");
const ofInstances = [
  queryParameter("tag", strings, "Keeps the instances that have all these tags."),
  ...selection,
  merging,
  cached,
];

const catalogInstance = namedRecordSchema("CatalogInstance", "An instance and its node in one object.", serviceNodeShape, {
  ...nodeFieldDescriptions,
  ServiceAddress: "If it is empty, use `Address`.",
});

function catalogInstances(summary: string): Operation {
  return {
    summary,
    acl: instancesAclNote,
    uses: ofInstances,
    responses: { 200: jsonResponse(list(catalogInstance), "The instances, whatever their health.") },
  };
}

export const catalogTopic: OperationGroup = {
  name: "Catalog",
  description:
    "The servers keep the nodes and services of their datacenter. Write here only for a node without an agent, because an agent restores its own registrations.",
  names,
  operations: {
    "GET /v1/catalog/services": {
      summary: "List services",
      acl: "Shows the services with `service:read`.",
      uses: [catalogHealthReadTrait, filter, nodeMeta, cached],
      responses: { 200: jsonResponse(map(strings), "The tags of each service, by its name.") },
    },
    "GET /v1/catalog/service/{service}": catalogInstances("List the instances of a service"),
    "GET /v1/catalog/connect/{service}": catalogInstances("List the mesh endpoints of a service"),
    "GET /v1/catalog/nodes": {
      summary: "List nodes",
      acl: visibleNodes,
      uses: selection,
      responses: { 200: jsonResponse(list(node), "The nodes.") },
    },
    "GET /v1/catalog/node/{node}": {
      summary: "Read a node with a map of its services",
      acl: instancesAclNote,
      uses: [catalogHealthReadTrait, filter],
      responses: { 200: jsonResponse(orNull(object({ Node: node, Services: map(service) })), "Null if there is no such node.") },
    },
    "GET /v1/catalog/node-services/{node}": {
      summary: "Read a node with a list of its services",
      acl: instancesAclNote,
      uses: [catalogHealthReadTrait, filter, merging],
      responses: {
        200: jsonResponse(
          object({ Node: orNull(node), Services: orNull(list(service)) }),
          "Both fields are null if there is no such node.",
        ),
      },
    },
    "GET /v1/catalog/gateway-services/{gateway}": {
      summary: "List the services of a gateway",
      acl: gatewayAclNote,
      uses: [catalogHealthReadTrait],
      responses: {
        200: jsonResponse(
          list(namedSchema("GatewayService", "A service behind a gateway.", schemaOfShape(gatewayServiceShape, raftIndexFields))),
          "The services of the gateway.",
        ),
      },
    },
    "GET /v1/catalog/datacenters": {
      summary: "List datacenters",
      acl: noAclRequiredNote,
      uses: [cached],
      responses: { 200: jsonResponse(strings, "The names of the known datacenters.") },
    },
    "PUT /v1/catalog/register": {
      summary: "Register in the catalog",
      description: "Adds or updates a node, and optionally one instance and some checks. No agent runs these checks.",
      acl: "`node:write` to change the node or its checks, and `service:write` for a service or its checks.",
      body: requestBodySpec("Registration", {
        Datacenter: "The default is that of the agent. The parameter `dc` has no effect.",
        Node: "Required. The name of the node.",
        SkipNodeUpdate: "Leaves the node as it is, if it exists.",
        "Service.Service": "The name of the service.",
      }),
      responses: trueResponses,
    },
    "PUT /v1/catalog/deregister": {
      summary: "Deregister from the catalog",
      description: "Removes an instance or a check. If the body names neither, removes the node with all that it has.",
      acl: "`node:write` for the node. For an instance or one of its checks, `service:write` is enough.",
      body: requestBodySpec("Deregistration", { Node: "Required. The name of the node." }),
      responses: {
        ...trueResponses,
        404: "The body has the name of a service or check instead of its ID, or the ID of a node instead of its name.",
        409: "The instance or check was removed, but its node's running agent has it and will register it again, or could not say whether it has it.",
      },
    },
  },
};

const throughMesh = "`service:read` for the service. The instances are filtered as those of a service are.";

function checkedInstances(summary: string, acl = instancesAclNote): Operation {
  return {
    summary,
    acl,
    uses: [queryParameter("passing", boolean, "Keeps the instances whose checks all pass. It needs no value."), ...ofInstances],
    responses: { 200: jsonResponse(list(checkServiceNodeSchema), "The instances. The list is empty for an unknown service.") },
  };
}

function checks(summary: string, uses = selection): Operation {
  return { summary, acl: instancesAclNote, uses, responses: { 200: jsonResponse(list(check), "The checks.") } };
}

const since = object({ ...fieldsOfType("Node CheckID ServiceID ServiceName", string), Status: checkStatus, Since: maybeTime });

export const healthTopic: OperationGroup = {
  name: "Health",
  description:
    "These reads join the catalog with the results of checks. To list only the healthy instances of a service, use `/v1/health/service/{service}?passing`. Without `passing`, failing instances are listed too.",
  names,
  operations: {
    "GET /v1/health/service/{service}": checkedInstances("List instances with their health"),
    "GET /v1/health/connect/{service}": checkedInstances("List mesh endpoints with their health", throughMesh),
    "GET /v1/health/ingress/{service}": checkedInstances("List the ingress gateways of a service", throughMesh),
    "GET /v1/health/checks/{service}": checks("List the checks of a service"),
    "GET /v1/health/node/{node}": checks("List the checks of a node", [catalogHealthReadTrait, filter]),
    "GET /v1/health/state/{state}": checks("List the checks with a status"),
    "GET /v1/health/since": {
      summary: "List since when checks have had their status",
      acl: instancesAclNote,
      uses: [
        queryParameter("node", string, "Selects the checks of a node."),
        queryParameter("service", string, "Selects the checks of a service."),
        catalogHealthReadTrait,
      ],
      responses: { 200: jsonResponse(list(since), "The checks. `Since` is null if the time is unknown.") },
    },
    "GET /v1/health/outages": {
      summary: "List the services that failed and were removed",
      acl: "Shows the services with `service:read`.",
      uses: [catalogHealthReadTrait],
      responses: { 200: jsonResponse(list(object({ Service: string, Since: maybeTime })), "`Since` is when each failed.") },
    },
    "DELETE /v1/health/outage/{service}": {
      summary: "Dismiss the outage of a removed service",
      acl: "`service:write` for the service.",
      uses: [dc],
      responses: trueResponses,
    },
  },
};

const coordinates = list(
  namedSchema(
    "NodeCoordinate",
    "The coordinate of a node.",
    object({ ...fieldsOfType("Node Segment", string), Coord: coordinate }),
  ),
);
const segment = queryParameter("segment", string, "Keeps the coordinates of this network segment.");

export const coordinateTopic: OperationGroup = {
  name: "Network coordinates",
  description:
    "The distance between two coordinates estimates the round-trip time between their nodes. With `disable_coordinates`, these routes answer 401.",
  names,
  operations: {
    "GET /v1/coordinate/nodes": {
      summary: "List the coordinates of nodes",
      acl: visibleNodes,
      uses: [segment, blockingQuery],
      responses: { 200: jsonResponse(coordinates, "The coordinates.") },
    },
    "GET /v1/coordinate/node/{node}": {
      summary: "Read the coordinate of a node",
      acl: "`node:read` for the node.",
      uses: [segment, blockingQuery],
      responses: { 200: jsonResponse(coordinates, "One item for each segment."), 404: "The node has no coordinate." },
    },
    "GET /v1/coordinate/datacenters": {
      summary: "List the coordinates of WAN servers",
      acl: noAclRequiredNote,
      responses: {
        200: jsonResponse(
          list(object({ ...fieldsOfType("Datacenter AreaID", string), Coordinates: coordinates })),
          "The servers by datacenter.",
        ),
      },
    },
    "PUT /v1/coordinate/update": {
      summary: "Set the coordinate of a node",
      acl: "`node:write` for the node.",
      uses: [dc],
      body: requestBodySpec("CoordinateUpdate", { "Coord.Vec": "Eight numbers." }),
      responses: emptyOkResponses,
    },
  },
};
