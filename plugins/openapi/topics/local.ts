/** The services and checks of one agent, and the same operations through another agent. */
import {
  dc,
  decoded,
  done,
  type Feature,
  filter,
  filtered,
  header,
  json,
  type Operation,
  query,
  type Topic,
  wait,
} from "../operation.ts";
import { check, maybeTime, namedRecord, serviceNotes, status } from "../records.ts";
import { boolean, each, either, integer, list, map, named, object, oneOf, orNull, string } from "../schema.ts";
import { agentService as agentServiceShape } from "../../../core/catalog/model/record-variants.ts";

const agentService = namedRecord(
  "AgentService",
  "An instance of a service, as its own agent has it.",
  agentServiceShape,
  serviceNotes,
);

const serviceHealth = named(
  "ServiceHealth",
  "An instance with the worst status among its checks and those of its node.",
  object({
    AggregatedStatus: oneOf("passing", "warning", "critical", "maintenance"),
    Service: orNull(agentService),
    Checks: orNull(list(check)),
  }),
);

const runs = named(
  "CheckRuns",
  "The recent runs of a check, and its schedule.",
  object({
    CheckID: string,
    Status: status,
    Since: [maybeTime, "The time at which the check got this status."],
    FailuresInARow: integer,
    ...each("LastRun NextRun", maybeTime),
    "Output?": string,
    Definition: object({ ...each("Type Target Method Interval Timeout TTL", string), FailuresBeforeCritical: integer }),
  }),
);

const names = {
  id: "The ID of the instance.",
  service: "The name of the service.",
  check: "The ID of the check.",
  node: "The name of the node whose agent carries out the request.",
};

const maintenance: readonly Feature[] = [
  query("enable", boolean, "Begins or ends the maintenance.", "required"),
  query("reason", string, "A text for the notes of the check."),
];

const noService = { 404: "The agent has no such instance." };
const noCheck = { 404: "The agent has no such check." };
const toWriteService = "`service:write` for the service.";
const toWriteNode = "`node:write` for the agent's node.";
const forCheck = (action: string) =>
  `\`service:${action}\` for a check of a service, or \`node:${action}\` for a check of the node.`;
const visibleChecks = "Shows the checks of services with `service:read`, and those of the node with `node:read`.";

const checkNotes = {
  Name: "Required for a check that is registered on its own.",
  Status: "The status before the first result. The default is `critical`.",
  Args: "A command to run. The agent must have `enable_script_checks`.",
  HTTP: "A URL to request. 2xx passes, 429 warns, and all else is critical.",
  TCP: "A `host:port` to connect to.",
  GRPC: "A `host:port`, or `host:port/service`, to ask by gRPC's health protocol.",
  Interval: "The time between two runs.",
  TTL: "Makes a check that the application updates. It becomes critical after this time without an update.",
  AliasService: "Makes a check that copies the health of the instance with this ID.",
  DeregisterCriticalServiceAfter: "Removes the instance after the check has been critical for this long.",
};

function localHealth(summary: string, schema: typeof string, missing: typeof string): Operation {
  const answer = (description: string, body = schema) => json(body, description, { "text/plain": string });
  return {
    summary,
    description: "The status code tells the health, so a load balancer can use this as its check.",
    acl: "`service:read` for the service.",
    uses: [query("format", oneOf("text"), "Answers with the status as plain text."), reason],
    answers: {
      200: answer("All checks pass."),
      404: answer("The agent has no such instance.", missing),
      429: answer("The worst status is `warning`."),
      503: answer("A check is critical, or the instance or the node is in maintenance."),
    },
  };
}

const reason = header("X-Consul-Reason", string, "The status of the service, or the reason why it was not found.");

export const serviceTopic: Topic = {
  name: "Services of an agent",
  description: "An application registers with the agent on its machine. The agent keeps the catalog up to date.",
  names,
  operations: {
    "PUT /v1/agent/service/register": {
      summary: "Register a service",
      description: "Adds an instance with its checks, or replaces the one with the same ID.",
      acl: "`service:write` for the service, for one that it replaces, for its sidecar, and for the destination of a proxy. Replacing a check of the node also needs `node:write`.",
      uses: [query("replace-existing-checks", boolean, "Removes the checks of the instance that the body does not have.")],
      body: decoded("ServiceDefinition", {
        Kind: "Empty for an ordinary service, or `connect-proxy`, or a kind of gateway.",
        ID: "Unique at this agent. The default is the name.",
        Name: "Required. Clients find the service by this name.",
        Address: "If it is empty, clients use the address of the node.",
        Token: "Ignored, except in a sidecar. The agent keeps the token of the request.",
        EnableTagOverride: "Keeps tags that others change in the catalog.",
        "Connect.SidecarService": "Also registers a proxy for this instance.",
        ...Object.fromEntries(Object.entries(checkNotes).map(([name, note]) => [`Check.${name}`, note])),
      }),
      answers: done,
    },
    "PUT /v1/agent/service/deregister/{id}": {
      summary: "Deregister a service",
      description: "Removes an instance with its checks and its sidecar.",
      acl: toWriteService,
      answers: { ...done, 404: "The agent has no such instance. Without ACLs, that is no error." },
    },
    "GET /v1/agent/services": {
      summary: "List the services of the agent",
      acl: "Shows the services with `service:read`.",
      uses: [filter, filtered],
      answers: { 200: json(map(agentService), "The instances by their IDs.") },
    },
    "GET /v1/agent/service/{id}": {
      summary: "Read a service of the agent",
      acl: "`service:read` for the service.",
      uses: [
        query("hash", string, "Waits until the `ContentHash` of the instance differs from this one."),
        wait,
        header("X-Consul-Contenthash", string, "The hash of the instance. Pass it as `hash` to wait for a change."),
      ],
      answers: { 200: json(agentService, "The instance."), ...noService },
    },
    "GET /v1/agent/health/service/id/{id}": localHealth(
      "Read the health of a local instance",
      serviceHealth,
      either(serviceHealth, string),
    ),
    "GET /v1/agent/health/service/name/{service}": localHealth(
      "Read the health of a local service",
      list(serviceHealth),
      list(serviceHealth),
    ),
    "PUT /v1/agent/service/maintenance/{id}": {
      summary: "Set the maintenance mode of a service",
      description: "In maintenance, the instance has a critical check, so DNS leaves it out.",
      acl: toWriteService,
      uses: maintenance,
      answers: { ...done, ...noService },
    },
    "PUT /v1/agent/maintenance": {
      summary: "Set the maintenance mode of the node",
      description: "In maintenance, the node has a critical check, so DNS leaves out all its instances.",
      acl: toWriteNode,
      uses: maintenance,
      answers: done,
    },
  },
};

function setTtl(to: string): Operation {
  return {
    summary: `Mark a TTL check as ${to}`,
    acl: forCheck("write"),
    uses: [query("note", string, "The output of the check.")],
    answers: { ...done, ...noCheck },
  };
}

export const checkTopic: Topic = {
  name: "Checks of an agent",
  description: "An agent runs the health checks of its node and of its services, and reports their results.",
  names,
  operations: {
    "PUT /v1/agent/check/register": {
      summary: "Register a check",
      acl: `${forCheck("write")} The same holds for a check that it replaces.`,
      body: decoded("CheckDefinition", {
        ...checkNotes,
        ID: "Unique at this agent. The default is the name.",
        ServiceID: "The instance to which the check belongs. Without it, the check belongs to the node.",
      }),
      answers: done,
    },
    "PUT /v1/agent/check/deregister/{check}": {
      summary: "Deregister a check",
      acl: forCheck("write"),
      answers: { ...done, ...noCheck },
    },
    "GET /v1/agent/checks": {
      summary: "List the checks of the agent",
      acl: visibleChecks,
      uses: [filter, filtered],
      answers: { 200: json(map(check), "The checks by their IDs.") },
    },
    "PUT /v1/agent/check/pass/{check}": setTtl("passing"),
    "PUT /v1/agent/check/warn/{check}": setTtl("warning"),
    "PUT /v1/agent/check/fail/{check}": setTtl("critical"),
    "PUT /v1/agent/check/update/{check}": {
      summary: "Update a TTL check",
      acl: forCheck("write"),
      body: decoded("CheckUpdate", { Status: oneOf("passing", "warning", "critical") }),
      answers: { ...done, ...noCheck },
    },
    "GET /v1/agent/check/runs": {
      summary: "List the runs of all checks",
      acl: visibleChecks,
      answers: { 200: json(map(runs), "The runs by the IDs of the checks.") },
    },
    "GET /v1/agent/check/runs/{check}": {
      summary: "Read the runs of a check",
      acl: forCheck("read"),
      answers: { 200: json(runs, "The runs."), ...noCheck },
    },
    "PUT /v1/agent/check/run/{check}": {
      summary: "Run a check now",
      description: "Waits for the result. A TTL check cannot be run.",
      acl: forCheck("write"),
      answers: { 200: json(runs, "The runs, with the new one."), ...noCheck },
    },
  },
};

const repaired = json(object({ At: oneOf("agent", "catalog") }), "The place at which the change was made.");

function atNode(summary: string, acl: string, answer = repaired, uses: readonly Feature[] = []): Operation {
  return { summary, acl, uses: [...uses, dc], answers: { 200: answer, 404: "There is no such agent, instance or check." } };
}

export const repairTopic: Topic = {
  name: "Requests for another agent",
  description: "Any agent passes these requests on to the agent that owns a service or a check. Consul does not have them.",
  names,
  operations: {
    "GET /v1/agent/on/{node}/check/runs/{check}": atNode(
      "Read the runs of a check on a node",
      forCheck("read"),
      json(runs, "The runs."),
    ),
    "PUT /v1/agent/on/{node}/check/run/{check}": atNode("Run a check on a node", forCheck("write"), json(runs, "The runs.")),
    "PUT /v1/agent/on/{node}/service/deregister/{id}": {
      ...atNode("Deregister a service on a node", toWriteService),
      description: "If no live agent has the instance, it is removed from the catalog.",
    },
    "PUT /v1/agent/on/{node}/service/maintenance/{id}": atNode(
      "Set service maintenance on a node",
      toWriteService,
      repaired,
      maintenance,
    ),
    "PUT /v1/agent/on/{node}/maintenance": atNode(
      "Set the maintenance mode of another node",
      "`node:write` for the node.",
      repaired,
      maintenance,
    ),
  },
};
