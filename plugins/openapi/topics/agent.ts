/** The agent itself: its members, its life cycle, and its diagnostics. */
import {
  decoded,
  done,
  filter,
  filtered,
  flag,
  json,
  jsonType,
  noAcl,
  type Operation,
  type Operations,
  query,
  type Topic,
  text,
} from "../operation.ts";
import { coordinate, maybeTime } from "../records.ts";
import {
  boolean,
  each,
  either,
  freeForm,
  int64,
  integer,
  list,
  map,
  named,
  number,
  object,
  oneOf,
  orNull,
  string,
  stringMap,
  strings,
  time,
} from "../schema.ts";

const member = named(
  "Member",
  "An agent in a gossip pool.",
  object({
    ...each("Name Addr", string),
    Port: integer,
    Tags: stringMap,
    Status: [integer, "1 is alive, 2 leaving, 3 left and 4 failed."],
    ...each("ProtocolMin ProtocolMax ProtocolCur DelegateMin DelegateMax DelegateCur", integer),
  }),
);

const self = object({
  Config: object({
    ...each("Datacenter PrimaryDatacenter? NodeName NodeID Revision Version BuildDate?", string),
    Server: boolean,
  }),
  DebugConfig: [freeForm, "The configuration in effect, without secrets."],
  Coord: orNull(coordinate),
  Member: member,
  Stats: map(stringMap),
  Meta: stringMap,
});

const toRead = "`agent:read` for the agent's node.";
const toWrite = "`agent:write` for the agent's node.";
const wan = query("wan", oneOf("true"), "Selects the WAN pool. Any value but an empty one does that, even `false`.");

export const agentTopic: Topic = {
  name: "Agent",
  description: "These routes concern the agent that gets the request.",
  names: {
    address: "The address of a member, as `host` or `host:port`.",
    node: "The name of the member.",
    kind: "`default`, `agent`, `agent_recovery`, `replication`, `config_file_service_registration` or `dns`.",
  },
  operations: {
    "GET /v1/agent/self": {
      summary: "Read the configuration and state of the agent",
      acl: toRead,
      answers: { 200: json(self, "The agent.") },
    },
    "GET /v1/agent/version": {
      summary: "Read the version",
      acl: noAcl,
      answers: {
        200: json(object(each("SHA BuildDate HumanVersion FIPS", string)), "The version of Consul that the agent reports."),
      },
    },
    "GET /v1/agent/members": {
      summary: "List members",
      acl: "Shows the members with `node:read`.",
      uses: [wan, filter, filtered],
      answers: { 200: json(orNull(list(member)), "The members as this agent sees them. Null if it is not in the pool.") },
    },
    "PUT /v1/agent/join/{address}": { summary: "Join a cluster", acl: toWrite, uses: [wan], answers: done },
    "PUT /v1/agent/leave": {
      summary: "Leave the cluster and stop",
      acl: toWrite,
      uses: [query("force", flag, "Leaves even if the cluster cannot continue without this server.")],
      answers: done,
    },
    "PUT /v1/agent/force-leave/{node}": {
      summary: "Mark a failed member as left",
      acl: "`operator:write`.",
      uses: [query("prune", flag, "Also removes it from the list of members."), query("wan", flag, "Acts only in the WAN pool.")],
      answers: done,
    },
    "PUT /v1/agent/reload": { summary: "Reload the configuration", acl: toWrite, answers: done },
    "PUT /v1/agent/token/{kind}": {
      summary: "Set a token of the agent",
      acl: toWrite,
      body: decoded("AgentToken", { Token: "The secret of the token." }),
      answers: { ...done, 404: "There is no such kind of token." },
    },
    "GET /v1/openapi.json": {
      summary: "Read the OpenAPI document",
      acl: noAcl,
      answers: { 200: json(freeForm, "An OpenAPI 3.1 document of the routes that this agent has, with those of its plugins.") },
    },
  },
};

const sample = named(
  "MetricSummary",
  "The values of a counter or a timer in one interval.",
  object({ Name: string, Count: integer, ...each("Rate Sum Min Max Mean Stddev", number), Labels: stringMap }),
);

const metrics = named(
  "MetricInterval",
  "The metrics of the last complete interval.",
  object({
    Timestamp: string,
    Gauges: list(object({ Name: string, Value: number, Labels: stringMap })),
    Points: list(freeForm),
    ...each("Counters Samples", list(sample)),
  }),
);

const accusation = named(
  "Accusation",
  "A claim that a member has failed, and its outcome.",
  object({
    Node: string,
    Incarnation: integer,
    Time: time,
    By: string,
    Grounds: object({
      Kind: [oneOf("probe", "gossip", "exchange"), "Only a probe of this agent has the other fields."],
      "Sent?": time,
      ...each("DirectMillis? TotalMillis? HealthScore?", integer),
      "Indirect?": list(object({ Via: string, Answer: oneOf("nack", "silence", "unasked") })),
      "TCP?": oneOf("failed", "silence", "unasked"),
    }),
    Confirmations: list(object({ By: string, Time: time })),
    Outcome: oneOf("open", "refuted", "dead", "left"),
    ...each("Settled Returned", maybeTime),
    SettledBy: orNull(string),
  }),
);

const evidence = object({
  HealthScore: [integer, "0 if this agent is healthy."],
  Accusations: list(accusation),
  Stalls: [list(object({ Time: time, LateMillis: integer })), "The pauses of this agent's process."],
  "Discovered?": [
    list(object({ Provider: string, Time: maybeTime, Addresses: strings, Error: string })),
    "The latest results of auto-join.",
  ],
});

const host = object({
  ...each("Memory Host Disk", orNull(freeForm)),
  CPU: orNull(list(freeForm)),
  CollectionTime: [int64, "Nanoseconds since 1970."],
  Errors: orNull(list(either(string, freeForm))),
});

/** The same profiles are served below two paths. */
function profiles(prefix: `/${string}/`, where: string): Operations {
  const common: Pick<Operation, "acl"> = { acl: "`operator:read`. Without ACLs, the agent must have `enable_debug`." };
  return {
    [`GET ${prefix}`]: {
      ...common,
      summary: `List profiles${where}`,
      answers: { 200: json(strings, "The names of the profiles.") },
    },
    [`GET ${prefix}{profile}`]: {
      ...common,
      summary: `Record a profile${where}`,
      uses: [query("seconds", number, "The time to record, at most 300. The default is 30 for `profile`, and otherwise 1.")],
      answers: {
        200: json(either(freeForm, list({})), "The profile as JSON, and not in the format of pprof."),
        404: "There is no such profile.",
        409: "Another request is recording this profile.",
      },
    },
  };
}

export const diagnosticsTopic: Topic = {
  name: "Diagnostics",
  description: "Metrics, logs and profiles of the agent that gets the request.",
  names: { profile: "`profile` for the CPU, `heap`, `trace` or `goroutine`." },
  operations: {
    "GET /v1/agent/metrics": {
      summary: "Read metrics",
      acl: toRead,
      uses: [query("format", oneOf("prometheus"), "Answers in the text format of Prometheus.")],
      answers: {
        200: json(metrics, "The metrics.", { "text/plain": string }),
        415: "The format of Prometheus needs `telemetry.prometheus_retention_time`.",
      },
    },
    "GET /v1/agent/metrics/stream": {
      summary: "Follow metrics",
      acl: toRead,
      answers: {
        200: { description: "An endless stream, with one line of JSON for each interval.", content: { [jsonType]: metrics } },
      },
    },
    "GET /v1/agent/monitor": {
      summary: "Follow the log",
      acl: toRead,
      uses: [
        query("loglevel", string, "`trace`, `debug`, `info`, `warn` or `error`. The default is `info`."),
        query("logjson", flag, "Writes each line as JSON."),
      ],
      answers: { 200: text("An endless stream of lines. A client that reads too slowly misses some.") },
    },
    "GET /v1/agent/evidence": {
      summary: "Read why members were declared failed",
      acl: `${toRead} It shows only the members whose nodes the token may read.`,
      uses: [query("node", string, "Selects one member."), wan],
      answers: { 200: json(evidence, "The recent accusations, oldest first.") },
    },
    "GET /v1/agent/host": {
      summary: "Read facts about the machine",
      acl: "`operator:read`.",
      answers: { 200: json(host, "Its memory, processors, system and root file system.") },
    },
    ...profiles("/v1/agent/debug/", ""),
    ...profiles("/debug/pprof/", " at the path of pprof"),
  },
};
