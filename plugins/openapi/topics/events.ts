/** User events, and the stream of changes. */
import {
  bytes,
  dc,
  filtered,
  flag,
  header,
  indexHeader,
  json,
  leaderHeaders,
  query,
  reading,
  type Topic,
  wait,
  waiting,
} from "../operation.ts";
import { check, keyFields, maybeTime, node, serviceFields, session } from "../records.ts";
import {
  base64,
  boolean,
  each,
  either,
  int64,
  integer,
  list,
  named,
  object,
  oneOf,
  orNull,
  string,
  strings,
  time,
} from "../schema.ts";

const event = named(
  "UserEvent",
  "An event that gossip carries to the agents.",
  object({
    ...each("ID Name", string),
    Payload: orNull(base64),
    ...each("NodeFilter ServiceFilter TagFilter", string),
    Version: integer,
    LTime: [int64, "The Lamport time of the event."],
  }),
);

const record = named(
  "ChangedRecord",
  "The record of a change, or null.",
  either(
    node,
    named("ChangedService", "An instance with the name of its node.", object({ Node: string, ...serviceFields })),
    check,
    session,
    named("ChangedKey", "A key, whose value may be left out.", object({ ...keyFields, "ValueOmitted?": boolean })),
    named("DeletedTree", "All keys with this prefix were deleted.", object({ Prefix: string })),
    named("NewLeader", "A server has become the leader.", object({ Node: string, Term: int64 })),
    { type: "null" },
  ),
);

const kinds = ["node", "service", "check", "output", "session", "key", "tree", "leader", "reset", "ready"];

const change = named(
  "Change",
  "One change of the replicated state.",
  object({
    ID: [string, "Pass it as `after` to continue after this change."],
    Index: int64,
    Time: maybeTime,
    Kind: oneOf(...kinds),
    "State?": [boolean, "The item is a current record, and not a change."],
    ...each("Before After", record),
  }),
);

export const eventTopic: Topic = {
  name: "Events and changes",
  description: "User events travel by gossip, and may be lost. Changes come from the servers, in order and without gaps.",
  names: { name: "The name of the event." },
  operations: {
    "PUT /v1/event/fire/{name}": {
      summary: "Fire an event",
      description: "The body is the payload. The whole event must fit into one gossip message.",
      acl: "`event:write` for the name.",
      uses: [
        query("node", string, "A regular expression for the nodes that get the event."),
        query("service", string, "A regular expression for a service that they must have."),
        query("tag", string, "A regular expression for a tag of that service."),
        dc,
      ],
      body: { content: { "application/octet-stream": bytes }, isOptional: true },
      answers: { 200: json(event, "The event.") },
    },
    "GET /v1/event/list": {
      summary: "List recent events",
      description: "The index of this answer is a hash. It does not grow, so compare it only for equality.",
      acl: "Shows the events with `event:read`.",
      uses: [query("name", string, "Keeps the events with this name."), waiting, filtered],
      answers: { 200: json(list(event), "The latest events that reached this agent, oldest first.") },
    },
    "GET /v1/changes": {
      summary: "Read or follow changes",
      description:
        "A reader gets every change once, or a `reset` if the servers have forgotten some. Consul does not have this route.",
      acl: "Shows the records with `key:read`, `node:read`, `service:read` or `session:read`.",
      uses: [
        query("after", string, "The ID of a change, an index, `now`, or `state` to begin with all current records."),
        query("index", string, "Like `after`, but waits if there is no change yet."),
        query(
          "stream",
          flag,
          "Answers with server-sent events, as does `Accept: text/event-stream`. `Last-Event-ID` resumes them.",
        ),
        query("kind", strings, "Selects kinds of changes, such as `key` or `check`."),
        query("prefix", string, "Selects the keys with this prefix."),
        query("service", string, "Selects the changes of a service."),
        query("node", string, "Selects the changes of a node."),
        query("last", integer, "Without `after`, begins with so many of the newest changes."),
        query("values", boolean, "`false` leaves out the values of keys."),
        query("state", boolean, "`false` leaves out the current records after a reset."),
        ...[reading, wait, indexHeader, leaderHeaders, filtered],
        header("X-Consul-Changes-Since", time, "The time back to which the server remembers changes."),
        header("X-Consul-Permissions", string, "In a blocking query: a digest of the token's rules, or `changed`."),
      ],
      answers: {
        200: json(list(change), "The changes. In a stream, the data of each event is one change.", {
          "text/event-stream": string,
        }),
      },
    },
  },
};
