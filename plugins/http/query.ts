/**
 * Reads the parameters that most endpoints have: consistency, blocking, datacenter and namespace.
 * The first error is the only one that a client sees, so they are read in Consul's order.
 */

import type { Millis } from "../../core/base/types/ids.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { parseDuration } from "../../core/formats/go/duration.ts";
import { parseBool, parseUint64 } from "../../core/formats/go/numbers.ts";
import { goQuote } from "../../core/formats/go/text.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import type { BlockingOptions, Consistency, ReadOptions, WriteOptions } from "../../core/interfaces/api/store.ts";
import { cacheControlOf } from "./cache.ts";
import { HttpError } from "./reply.ts";
import { callerIpOf, type HttpRequest } from "./route.ts";
import { isPrintable } from "./target.ts";
import { readToken } from "./token.ts";

export { headerToken, readToken } from "./token.ts";

type ReadScope = "discovery" | "changes" | "other";

export interface ReadParameters {
  readonly options: ReadOptions;
  readonly consistency: Consistency;
  readonly blocking: BlockingOptions | undefined;
  /** Whether a cached answer will do, and `http_config.use_cache` allows one. */
  readonly cached: boolean;
  readonly filter: string;
  /** If a stale answer is older than this, the leader is asked instead. 0 allows any age. */
  readonly maxStale: Millis;
}

/**
 * Throws {@link HttpError}. The scope "discovery" is for catalog and health reads, to which
 * `discovery_max_stale` applies. In the scope "changes", the route reads `index` as a cursor.
 */
export function readParameters(request: HttpRequest, agent: AgentApi, scope: ReadScope = "other"): ReadParameters {
  const { query } = request;
  const { consistency, cached, maxStale } = readConsistency(request, agent, scope);
  // Only cached reads use this header, but Consul refuses an invalid one everywhere.
  cacheControlOf(request);
  const datacenter = readDatacenter(request, agent);
  const token = readToken(request);
  return {
    options: {
      consistency,
      cancel: request.cancel,
      source: callerIpOf(request),
      ...(datacenter === undefined ? {} : { datacenter }),
      ...(token === undefined ? {} : { token }),
    },
    consistency,
    blocking: scope === "changes" ? undefined : readBlocking(request),
    cached: cached && agent.config.http.useCache,
    filter: query.get("filter"),
    maxStale,
  };
}

/** Like {@link readParameters}, for the routes that refuse a namespace. */
export function readParametersRefusingNs(request: HttpRequest, agent: AgentApi, scope?: "discovery"): ReadParameters {
  const parameters = readParameters(request, agent, scope);
  refuseNamespace(request);
  return parameters;
}

export function readConsistency(request: HttpRequest, agent: AgentApi, scope: ReadScope) {
  const { query } = request;
  let stale = query.flag("stale");
  const consistent = query.flag("consistent");
  const cached = query.flag("cached");
  let maxStale = 0;
  let hasExplicitConsistency = stale || consistent || cached || query.flag("leader");
  const bound = query.get("max_stale");
  if (bound !== "") {
    const duration = parseDuration(bound);
    if (duration.kind === "invalid") throw new HttpError(400, `Invalid max_stale value ${goQuote(bound)}`);
    if (duration.millis > 0) {
      maxStale = duration.millis;
      stale = true;
      hasExplicitConsistency = true;
    }
  }
  if (!hasExplicitConsistency && scope === "discovery" && agent.config.discoveryMaxStale > 0) {
    maxStale = agent.config.discoveryMaxStale;
    stale = true;
  }
  if (stale && consistent) throw new HttpError(400, "Cannot specify ?stale with ?consistent, conflicting semantics.");
  if (cached && consistent) throw new HttpError(400, "Cannot specify ?cached with ?consistent, conflicting semantics.");
  const consistency: Consistency = stale ? "stale" : consistent ? "consistent" : "default";
  return { consistency, cached, maxStale };
}

function readBlocking(request: HttpRequest): BlockingOptions | undefined {
  const { query } = request;
  const wait = parseWait(query.get("wait"));
  const index = query.get("index");
  if (index === "") return undefined;
  const parsed = parseUint64(index, 10);
  if ("error" in parsed) throw new HttpError(400, "Invalid index");
  const minIndex = Number(parsed.value);
  return minIndex === 0 ? undefined : { minIndex, wait, cancel: request.cancel, source: callerIpOf(request) };
}

/** Returns milliseconds. A missing or negative wait is 0, which stands for the default. */
export function parseWait(wait: string): Millis {
  if (wait === "") return 0;
  const duration = parseDuration(wait);
  if (duration.kind === "invalid") throw new HttpError(400, "Invalid wait time");
  return Math.max(0, duration.millis);
}

/**
 * Returns undefined for the agent's own datacenter. Consul accepts the long name since 1.16. Before
 * that it ignored it, and the wrong datacenter answered. The audit log records this datacenter, so
 * a route that calls this must use the result.
 */
export function readDatacenter(request: HttpRequest, agent: AgentApi): string | undefined {
  const datacenter = request.query.get("dc") || request.query.get("datacenter");
  if (request.audit !== undefined) request.audit.datacenter = datacenter;
  return datacenter === "" || datacenter === agent.config.datacenter ? undefined : datacenter;
}

/** Reads the datacenter and the token of a write. */
export function parseWriteOptions(request: HttpRequest, agent: AgentApi): WriteOptions {
  const datacenter = readDatacenter(request, agent);
  const token = readToken(request);
  return {
    cancel: request.cancel,
    source: callerIpOf(request),
    ...(datacenter === undefined ? {} : { datacenter }),
    ...(token === undefined ? {} : { token }),
    ...(request.audit && { audit: request.audit }),
  };
}

/** Parameters and headers that name a part of the catalog which cannot exist here. */
const otherParts: readonly {
  readonly header?: string;
  readonly parameters: readonly string[];
  readonly why: string;
}[] = [
  {
    header: "X-Consul-Namespace",
    parameters: ["ns", "namespace"],
    why: "Namespaces are a Consul Enterprise feature",
  },
  {
    header: "X-Consul-Partition",
    parameters: ["partition", "ap"],
    why: "Partitions are a Consul Enterprise feature",
  },
  { parameters: ["peer"], why: "Cluster peerings are not supported by this agent" },
  { parameters: ["sg", "sameness-group"], why: "Sameness groups are a Consul Enterprise feature" },
];

/**
 * Throws {@link HttpError} if the request is about another namespace or partition than the only
 * one, which is called "default", or about a peer.
 */
export function refuseNamespace(request: HttpRequest): void {
  for (const { header, parameters, why } of otherParts) {
    if (header !== undefined && !isDefault(request.header(header.toLowerCase())))
      throw new HttpError(400, `Bad request: Invalid header: "${header}" - ${why}`);
    if (request.query.size === 0) continue;
    for (const parameter of parameters)
      if (!isDefault(request.query.get(parameter)))
        throw new HttpError(400, `Bad request: Invalid query parameter: "${parameter}" - ${why}`);
  }
}

function isDefault(name: string | undefined): boolean {
  return name === undefined || name === "" || name === "default";
}

/** As in Consul, `wan` needs a value: clients send an empty one for the LAN pool. */
export function readPool({ query }: HttpRequest): "lan" | "wan" {
  return query.get("wan") !== "" && query.flag("wan") ? "wan" : "lan";
}

/** True if JSON for this request should be indented: with `?pretty`, and in dev mode. */
export function isPretty(request: HttpRequest, agent: AgentApi): boolean {
  return agent.config.devMode || request.query.flag("pretty");
}

/**
 * Reads `node-meta=key:value`, which may be repeated. Without ":" the value is empty. Returns
 * undefined if the parameter is missing.
 */
export function readNodeMeta(request: HttpRequest): Readonly<Record<string, string>> | undefined {
  const given = request.query.all("node-meta");
  if (given.length === 0) return undefined;
  const pairs: Record<string, string> = Object.create(null) as Record<string, string>;
  for (const pair of given) {
    const colon = pair.indexOf(":");
    pairs[colon < 0 ? pair : pair.slice(0, colon)] = colon < 0 ? "" : pair.slice(colon + 1);
  }
  return pairs;
}

/**
 * Reads `near=node`. "_agent" stands for the agent that answers. Returns undefined if the parameter
 * is missing.
 */
export function readNear(request: HttpRequest, agent: AgentApi): string | undefined {
  const near = request.query.get("near");
  if (near === "") return undefined;
  return near === "_agent" ? agent.config.nodeName : near;
}

/**
 * For routes that create the name in their path. Consul's filter covers all paths, so that a name
 * from a JSON body can be neither read nor removed there.
 */
export function refuseUnprintableName({ rest }: HttpRequest, { http }: AgentConfig): void {
  if (!http.unprintableCharFilter || isPrintable(rest)) return;
  const remedy = "Remove it, or set disable_http_unprintable_char_filter.";
  throw new HttpError(400, `The name ${goQuote(rest)} has an unprintable character. ${remedy}`);
}

export function parseEnableParameter(request: HttpRequest): boolean {
  const { query } = request;
  if (!query.has("enable")) throw new HttpError(400, "Missing value for enable");
  const enable = parseBool(query.get("enable"));
  if ("error" in enable) throw new HttpError(400, `Invalid value for enable: ${goQuote(query.get("enable"))}`);
  return enable.value;
}
