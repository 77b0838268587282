/** The form in which topics describe operations, and the parameters and headers that they share. */
import type { JsonObject } from "../../core/plugin/mod.ts";
import type { Method } from "../http/internal.ts";
import { boolean, component, duration, type Field, oneOf, pointerTo, type Schema, string, strings, uint64 } from "./schema.ts";

export interface Topic {
  readonly name: string;
  readonly description: string;
  /** The descriptions of the parameters in its paths. */
  readonly names: Readonly<Record<string, string>>;
  /** An operation belongs to the route whose path is the text before the first "{". */
  readonly operations: Operations;
}

export type Operations = Readonly<Record<`${Method} /${string}`, Operation>>;

export interface Operation {
  /** Unique, because it is a heading in the reference. */
  readonly summary: string;
  readonly description?: string;
  /** Sentences that name each permission as in `service:read`. */
  readonly acl: string;
  readonly uses?: readonly Feature[];
  readonly body?: DecodedBody | { readonly content: Content; readonly isOptional?: true };
  /** By status. A text stands for an empty body, or from 400 on for an error message. */
  readonly answers: Readonly<Record<number, string | Answer>>;
  readonly deprecated?: true;
}

/** Schemas by media type. */
export type Content = Readonly<Record<string, Schema>>;

export interface Answer {
  readonly description: string;
  readonly content: Content;
}

/** A body whose fields are those of the route's `body`. */
export interface DecodedBody {
  readonly name: string;
  /** By the path of a field, such as "Check.TTL": its description, or a schema that replaces it. */
  readonly notes: Readonly<Record<string, string | Field>>;
  readonly isOptional?: true;
}

/** Parameters of the request, and the headers of the answers that come with them. */
export interface Feature {
  readonly parameters?: readonly JsonObject[];
  readonly headers?: Readonly<Record<string, JsonObject>>;
}

export const jsonType = "application/json";
export const bytes: Schema = { type: "string", format: "binary" };

export function json(schema: Schema, description: string, others: Content = {}): Answer {
  return { description, content: { [jsonType]: schema, ...others } };
}

export function text(description: string): Answer {
  return { description, content: { "text/plain": string } };
}

export function decoded(name: string, notes: DecodedBody["notes"] = {}): DecodedBody {
  return { name, notes };
}

export const done = { 200: "Done." };
export const alwaysTrue = { 200: json(boolean, "Always `true`.") };
export const noAcl = "None.";

/** The agent looks only at whether such a parameter is present, so `false` must not be sent. */
export const flag: Schema = { type: "boolean", const: true };

export function query(name: string, schema: Schema, description: string, need?: "required"): Feature {
  return { parameters: [{ name, in: "query", description, ...(need && { required: true }), schema }] };
}

export function header(name: string, schema: Schema, description: string): Feature {
  return { headers: { [name]: component(pointerTo("headers", name), { description, schema }) } };
}

function shared(name: string, schema: Schema, description: string, place = "query"): Feature {
  return { parameters: [component(pointerTo("parameters", name), { name, in: place, description, schema })] };
}

export function all(...features: readonly Feature[]): Required<Feature> {
  return {
    parameters: features.flatMap(({ parameters = [] }) => parameters),
    headers: Object.assign({}, ...features.map(({ headers }) => headers)),
  };
}

export const pretty = shared("pretty", flag, "Indents the JSON. A dev agent always does.");
export const dc = shared("dc", string, "The datacenter to ask. The default is that of the agent.");
export const stale = shared("stale", flag, "Lets any server answer, even without a leader. The answer may be out of date.");
export const wait = shared("wait", duration, "The longest time for which a blocking query waits, such as `30s`.");
export const filter = shared("filter", string, 'Keeps the items that match an expression, such as `Meta.env == "prod"`.');
export const near = shared(
  "near",
  string,
  "Sorts by the estimated round-trip time from this node. `_agent` is the agent itself.",
);
export const nodeMeta = shared(
  "node-meta",
  strings,
  "Keeps the nodes with this metadata, as `key:value`. All given pairs must match.",
);

export const indexHeader = header("X-Consul-Index", uint64, "The index of the answer. Pass it as `index` to wait for a change.");
export const filtered = header(
  "X-Consul-Results-Filtered-By-Acls",
  boolean,
  "Present if ACLs hid items from a request with a token.",
);
export const leaderHeaders = all(
  header("X-Consul-Knownleader", boolean, "Whether the server that answered knows a leader."),
  header(
    "X-Consul-Query-Backend",
    string,
    "`streaming` if a client agent has answered from a materialized view, or else `blocking-query`.",
  ),
  header("X-Consul-Lastcontact", uint64, "The milliseconds since that server last heard from the leader."),
);
export const effective = header(
  "X-Consul-Effective-Consistency",
  oneOf("leader", "stale", "consistent"),
  "The mode of the read.",
);
export const cacheHeaders = all(
  header("X-Cache", oneOf("HIT", "MISS"), "Whether the answer came from the agent's cache."),
  header("Age", uint64, "After a hit, the seconds for which the answer may have been out of date."),
);

/** A read at the servers. */
export const reading = all(
  dc,
  stale,
  shared("consistent", flag, "Makes the leader confirm with a majority that it still leads."),
);

export const waiting = all(
  shared("index", uint64, "Makes a blocking query, which waits for a change after this `X-Consul-Index`."),
  wait,
  indexHeader,
);

export const maxStale = shared("max_stale", duration, "Like `stale`, but asks the leader if the answer is older than this.");

/** A read at the servers that can wait for a change. */
export const blocking = all(reading, waiting, leaderHeaders, filtered);

/** A read of the catalog or of health. */
export const discovery = all(blocking, maxStale, effective);

export const cached = all(
  shared("cached", flag, "Allows an answer from the agent's cache. It cannot be combined with `consistent`."),
  shared("Cache-Control", string, "With `cached`: `max-age`, `stale-if-error` or `must-revalidate`.", "header"),
  cacheHeaders,
);

export const cas = query("cas", uint64, "Changes the record only if this is its `ModifyIndex`. 0 stands for a missing record.");
