/** Raft, autopilot, gossip keys, snapshots and join codes. */

import { shapeVariant } from "../../../core/formats/schema/table.ts";
import { autopilotShape } from "../../../core/state/catalog/model/autopilot-shape.ts";
import {
  autopilotStateShape,
  clusterHealthJsonShape,
  diskShape,
  keyringResponseShape,
  raftConfigurationShape,
  serverHealthJsonShape,
  serverStateShape,
} from "../../../core/state/catalog/model/operator-shapes.ts";
import { usageReplyShape } from "../../http/routes/usage.ts";
import {
  binarySchema,
  consistencyHeader,
  dc,
  emptyOkResponses,
  indexAndWaitTrait,
  indexHeader,
  jsonResponse,
  leaderHeaders,
  noAclRequiredNote,
  type Operation,
  type OperationGroup,
  queryParameter,
  requestBodySpec,
  serverReadParameters,
  stale,
  textResponse,
} from "../operation.ts";
import { describeFields, namedRecordSchema, recordSchema } from "../records.ts";
import {
  boolean,
  duration,
  fieldsOfType,
  integer,
  list,
  map,
  object,
  orNull,
  string,
  stringMap,
  strings,
  uint64,
} from "../schema.ts";

describeFields(diskShape, {
  NeededBytes: "If a majority has less free space than it needs, writes that add data are refused.",
  ReclaimableBytes: "The size of the snapshots besides the newest one.",
  UsedBytes: "The size of the log and the snapshots.",
});

const serverNotes = {
  Disk: "The file system of the server's data directory. Only Proconsul has it.",
  WriteFailure: "Why the server cannot write to its disk. Only Proconsul has it.",
};
describeFields(serverHealthJsonShape, serverNotes);
describeFields(serverStateShape, { ...serverNotes, Meta: stringMap });

const verdictNotes = { FailureTolerance: "The number of servers that may fail without an outage." };
const health = namedRecordSchema(
  "ClusterHealth",
  "The health of the servers, as the leader judges it.",
  clusterHealthJsonShape,
  verdictNotes,
);

const keyring = recordSchema(shapeVariant(keyringResponseShape, { Error: null }), {
  Keys: [map(integer), "The number of members that have each key."],
  PrimaryKeys: [map(integer), "The number of members that encrypt with each key."],
});

const joinCode = object({ ...fieldsOfType("ID Status", string), ...fieldsOfType("SecondsLeft Uses", integer), UsedBy: strings });

const toRead = "`operator:read`.";
const toWrite = "`operator:write`.";
const toArchive = "`acl:write`, because a snapshot holds the secrets of all tokens.";
const relayFactor = queryParameter(
  "relay-factor",
  integer,
  "Makes each member also send its answer through so many others, from 0 to 5.",
);

function changeKey(summary: string): Operation {
  const body = requestBodySpec("GossipKey", { Key: "The key in Base64.", Token: "Ignored.", LocalOnly: "Ignored." });
  return { summary, acl: "`keyring:write`.", uses: [relayFactor], body, responses: emptyOkResponses };
}

export const operatorTopic: OperationGroup = {
  name: "Cluster operations",
  description: "These routes inspect and change the servers, the gossip keys, snapshots and join codes.",
  names: { id: "The ID of the join code." },
  operations: {
    "GET /v1/status/leader": {
      summary: "Read the address of the leader",
      acl: noAclRequiredNote,
      uses: [dc],
      responses: { 200: jsonResponse(string, "Its `ip:port`, or an empty string if there is no leader.") },
    },
    "GET /v1/status/peers": {
      summary: "List the addresses of the Raft peers",
      acl: noAclRequiredNote,
      uses: [dc],
      responses: { 200: jsonResponse(strings, "Each as `ip:port`.") },
    },
    "GET /v1/status/ready": {
      summary: "Check that this agent can serve",
      description: "It is in contact with a leader and has caught up. A server is also a voter or a read replica, and can write.",
      acl: noAclRequiredNote,
      responses: { 200: textResponse("The text `ok`."), 503: "The reason why the agent is not ready." },
    },
    "GET /v1/status/live": {
      summary: "Check that this agent responds",
      description: "The result does not depend on other agents.",
      acl: noAclRequiredNote,
      responses: { 200: textResponse("The text `ok`.") },
    },
    "GET /v1/operator/raft/configuration": {
      summary: "Read the Raft configuration",
      acl: toRead,
      uses: [serverReadParameters],
      responses: { 200: jsonResponse(recordSchema(raftConfigurationShape), "The servers.") },
    },
    "DELETE /v1/operator/raft/peer": {
      summary: "Remove a Raft peer",
      acl: toWrite,
      uses: [
        queryParameter("id", string, "The ID of the server. Give either this or `address`."),
        queryParameter("address", string, "Its `ip:port`."),
        dc,
      ],
      responses: emptyOkResponses,
    },
    "POST /v1/operator/raft/transfer-leader": {
      summary: "Transfer the leadership",
      acl: toWrite,
      uses: [queryParameter("id", string, "The ID of the next leader. Without it, the leader chooses."), dc],
      responses: { 200: jsonResponse(object({ Success: boolean }), "The leadership was transferred.") },
    },
    "GET /v1/operator/autopilot/configuration": {
      summary: "Read the settings of autopilot",
      acl: toRead,
      uses: [serverReadParameters],
      responses: { 200: jsonResponse(recordSchema(autopilotShape), "The settings.") },
    },
    "PUT /v1/operator/autopilot/configuration": {
      summary: "Replace the settings of autopilot",
      description: "A field that the body lacks gets the default of its `autopilot` key in the configuration.",
      acl: toWrite,
      uses: [queryParameter("cas", uint64, "Changes the settings only if this is their `ModifyIndex`."), dc],
      body: requestBodySpec("AutopilotSettings"),
      responses: { 200: jsonResponse(boolean, "`false` if `cas` did not match.") },
    },
    "GET /v1/operator/autopilot/health": {
      summary: "Read the health of the servers",
      acl: toRead,
      uses: [dc],
      responses: {
        200: jsonResponse(health, "All servers are healthy."),
        429: "A server is not healthy. The body is the same JSON, but declared as plain text.",
      },
    },
    "GET /v1/operator/autopilot/state": {
      summary: "Read the state of autopilot",
      acl: toRead,
      uses: [dc],
      responses: { 200: jsonResponse(recordSchema(autopilotStateShape, verdictNotes), "The servers by their IDs.") },
    },
    "GET /v1/operator/usage": {
      summary: "Count nodes and services",
      acl: toRead,
      uses: [
        queryParameter("global", boolean, "Counts in all datacenters that answer."),
        serverReadParameters,
        indexAndWaitTrait,
        leaderHeaders,
        consistencyHeader,
      ],
      responses: { 200: jsonResponse(recordSchema(usageReplyShape), "The counts by datacenter.") },
    },
    "GET /v1/operator/keyring": {
      summary: "List gossip keys",
      acl: "`keyring:read`.",
      uses: [queryParameter("local-only", boolean, "Asks only the LAN pool of this datacenter."), relayFactor],
      responses: { 200: jsonResponse(list(keyring), "One item for each gossip pool.") },
    },
    "POST /v1/operator/keyring": changeKey("Install a gossip key"),
    "PUT /v1/operator/keyring": changeKey("Make a gossip key the primary one"),
    "DELETE /v1/operator/keyring": changeKey("Remove a gossip key"),
    "GET /v1/snapshot": {
      summary: "Save a snapshot",
      acl: toArchive,
      uses: [dc, stale, indexHeader, leaderHeaders],
      responses: {
        200: {
          description: "The state of the datacenter, as a compressed tar archive.",
          content: { "application/x-gzip": binarySchema },
        },
      },
    },
    "PUT /v1/snapshot": {
      summary: "Restore a snapshot",
      description: "Replaces the whole state of the datacenter.",
      acl: toArchive,
      uses: [queryParameter("partial", boolean, "Skips the parts of the snapshot that Proconsul does not support."), dc],
      body: { content: { "application/octet-stream": binarySchema } },
      responses: emptyOkResponses,
    },
    "GET /v1/operator/snapshot-schedule": {
      summary: "Read the state of scheduled snapshots",
      description:
        "The leader answers. `LastSuccess` is null before the first good snapshot, and `LastError` is empty after a success.",
      acl: toRead,
      uses: [dc],
      responses: {
        200: jsonResponse(
          object({
            Enabled: boolean,
            IntervalSeconds: integer,
            LastSuccess: orNull(object({ Name: string, AgeSeconds: integer })),
            LastError: string,
          }),
          "The schedule, and its last good snapshot.",
        ),
      },
    },
    "PUT /v1/operator/invites": {
      summary: "Create a join code",
      description: "With `acl.issue_agent_tokens` the code brings a token, so the caller also needs `acl:write`.",
      acl: "`operator:write` and `keyring:read`.",
      uses: [
        queryParameter("ttl", duration, "The time until the code expires. The default is `1h`, and the maximum `720h`."),
        queryParameter("uses", integer, "The number of agents that may use it. The default is 1, and the maximum 1000."),
      ],
      responses: {
        200: jsonResponse(
          object({ ...fieldsOfType("ID Code", string), Encrypted: boolean }),
          "The code. It cannot be read again.",
        ),
      },
    },
    "GET /v1/operator/invites": {
      summary: "List join codes",
      acl: toRead,
      responses: { 200: jsonResponse(list(joinCode), "The codes, without their secrets.") },
    },
    "DELETE /v1/operator/invites/{id}": {
      summary: "Revoke a join code",
      acl: toWrite,
      responses: { ...emptyOkResponses, 404: "There is no such code." },
    },
  },
};
