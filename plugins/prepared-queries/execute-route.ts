/** /v1/query/NAME/execute and /explain. Neither blocks, and both repeat their meta in the body. */

import { rejected } from "../../core/base/errors/errors.ts";
import { formatIp, parseUnmappedIp } from "../../core/formats/go/ip.ts";
import { jsonObjectPieces } from "../../core/formats/go/json-write.ts";
import { atoi } from "../../core/formats/go/numbers.ts";
import { list, text } from "../../core/formats/schema/schema.ts";
import { defineRecord, embedded, field } from "../../core/formats/schema/table.ts";
import { jsonPartsWriter, jsonWriter } from "../../core/formats/schema/write-json.ts";
import type { CacheMeta } from "../../core/interfaces/api/cache.ts";
import type { Consistency, ReadMeta, ReadOptions } from "../../core/interfaces/api/store.ts";
import { executionTailShape, explanationShape } from "../../core/interfaces/endpoints/wire/query-results.ts";
import {
  type ExecuteRequest,
  type ExecuteResponse,
  executionCacheKey,
  type QueryExecutor,
  requirePreparedQuery,
} from "../../core/interfaces/operations/prepared-queries.ts";
import { inTurns, parseBool, parseSocketIp } from "../../core/interfaces/plugin/mod.ts";
import type { CheckServiceNode } from "../../core/state/catalog/model/records.ts";
import { cacheControlOf, cacheHeaders } from "../http/cache.ts";
import type { ApiContext } from "../http/context.ts";
import { isPretty, type ReadParameters, readParameters } from "../http/query.ts";
import { jsonHeaders, jsonReply } from "../http/reply.ts";
import type { HttpReply, HttpRequest } from "../http/route.ts";
import { addressTranslationFor } from "../http/routes/translate.ts";
import { instanceWithNullsShape } from "../http/shapes.ts";
import { concatInTurns, effectiveConsistency, metaHeaders } from "../http/shared.ts";

/** Every agent can decode a limit up to this one. */
const limitMax = 2 ** 31 - 1;

const executionJsonParts = jsonPartsWriter(
  defineRecord("", {
    service: field("Service", text),
    instances: field("Nodes", list<CheckServiceNode>(instanceWithNullsShape)),
    tail: embedded(executionTailShape),
  }),
);
const explanationJson = jsonWriter(explanationShape);

export interface PreparedQueryRouteContext extends ApiContext {
  readonly executor: QueryExecutor;
}

interface Provenance {
  readonly meta: ReadMeta;
  readonly consistency: Consistency;
  readonly cached?: CacheMeta;
}

export async function execute(
  context: PreparedQueryRouteContext,
  request: HttpRequest,
  execution: ExecuteRequest,
): Promise<HttpReply> {
  const { agent, clock } = context;
  const found = await executed(context, request, execution);
  const { service, instances, datacenter } = found.result;
  const seen = addressTranslationFor(agent, { options: { datacenter } });
  const tail = { result: found.result, meta: bodyMetaOf(found) };
  const parts = executionJsonParts({ service, instances: instances.map(seen.instance), tail });
  const pieces = await inTurns(clock, jsonObjectPieces(parts, isPretty(request, agent)));
  return { status: 200, headers: [...jsonHeaders, ...headersOf(found)], body: await inTurns(clock, concatInTurns(pieces)) };
}

async function executed(
  { agent, executor }: PreparedQueryRouteContext,
  request: HttpRequest,
  execution: ExecuteRequest,
): Promise<ExecuteResponse & Provenance> {
  const parameters = readParameters(request, agent);
  if (!parameters.cached) return freshEnough(parameters, (options) => executor.execute(execution, options));
  const { cancel: _, ...options } = parameters.options;
  const cacheOptions = { ...cacheControlOf(request), token: options.token, source: options.source, mayUseOtherToken: true };
  const load = () => executor.execute(execution, { ...options, consistency: "stale" });
  const { value, ...cached } = await agent.cache.fetch(executionCacheKey(execution, options), cacheOptions, load);
  return { ...value, consistency: options.consistency, cached };
}

export async function explain({ agent }: ApiContext, request: HttpRequest, { idOrName }: ExecuteRequest): Promise<HttpReply> {
  const found = await freshEnough(readParameters(request, agent), (options) =>
    agent.store.read<"preparedLookup">({ kind: "preparedLookup", idOrName }, options),
  );
  const json = explanationJson({ query: requirePreparedQuery(found.result), meta: bodyMetaOf(found) });
  return jsonReply(json, isPretty(request, agent), 200, headersOf(found));
}

/** Throws `rejected`. */
export function parseExecuteRequest(request: HttpRequest): ExecuteRequest {
  const { query, rest, from } = request;
  const limit = atoi(query.get("limit") || "0");
  const connect = parseBool(query.get("connect") || "false");
  if ("error" in limit) throw rejected(`Bad limit: ${limit.error}`);
  if ("error" in connect) throw rejected(`Error parsing 'connect' value: ${connect.error}`);
  // The header can be forged, but it decides nothing that `near` could not.
  const ip = parseUnmappedIp(request.header("x-forwarded-for")?.split(",")[0]?.trim() ?? "") ?? parseSocketIp(from.host);
  return {
    idOrName: rest.slice(0, rest.lastIndexOf("/")),
    limit: Math.max(0, Math.min(Number(limit.value), limitMax)),
    connect: connect.value,
    near: query.get("near"),
    sourceIp: (ip && formatIp(ip)) ?? "",
  };
}

/** Asks the leader if a stale answer is older than `max_stale`. */
async function freshEnough<Found extends Pick<Provenance, "meta">>(
  { options, consistency, maxStale }: ReadParameters,
  read: (options: ReadOptions) => Promise<Found>,
): Promise<Found & Provenance> {
  const found = await read(options);
  if (maxStale === 0 || found.meta.lastContact <= maxStale) return { ...found, consistency };
  return { ...(await read({ ...options, consistency: "default" })), consistency: "default" };
}

function bodyMetaOf({ meta, consistency }: Provenance) {
  return {
    index: 0,
    lastContact: Math.round(meta.lastContact * 1e6),
    knownLeader: meta.knownLeader,
    consistency: effectiveConsistency(consistency),
    isFiltered: meta.isFiltered === true,
  };
}

function headersOf({ meta, consistency, cached }: Provenance): readonly string[] {
  return [
    "X-Consul-Effective-Consistency",
    effectiveConsistency(consistency),
    ...metaHeaders({ ...meta, index: 1 }),
    ...(cached ? cacheHeaders(cached) : []),
  ];
}
