/** /v1/kv/: the key-value store. */

import { type Bytes, emptyBytes } from "../../../core/base/bytes.ts";
import { AgentError, hasErrorCode, messageOf } from "../../../core/base/errors/errors.ts";
import { jsonArray, jsonString, jsonStrings } from "../../../core/formats/go/json-write.ts";
import { parseUint64 } from "../../../core/formats/go/numbers.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { KvOp } from "../../../core/state/catalog/model/commands.ts";
import { isDeletion } from "../../../core/state/catalog/tables/kv-history.ts";
import { kvVersionJson, kvVersionOrGapJson } from "../change-shapes.ts";
import { type ApiContext, serveShared } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { logTooLarge } from "../log.ts";
import { isPretty, parseWriteOptions, type ReadParameters, readParametersRefusingNs, refuseUnprintableName } from "../query.ts";
import type { QueryValues } from "../query-string.ts";
import { booleanReply, HttpError, jsonBody } from "../reply.ts";
import { kvJson } from "../shapes.ts";
import { buildRenderedReply } from "../shared.ts";
import { refuseNewRestrictedKeys } from "./kv-names.ts";
import { requirePathSuffix } from "./selection.ts";

export function kvRoutes(context: ApiContext): readonly Route[] {
  return [
    {
      path: "/v1/kv/",
      methods: ["GET", "PUT", "DELETE"],
      handle(request) {
        const parameters = readParametersRefusingNs(request, context.agent);
        if (request.method === "PUT") return put(context, request);
        if (request.method === "DELETE") return remove(context, request);
        if (request.query.flag("history") || request.query.has("version")) return history(context, request, parameters);
        if (request.query.flag("keys")) return keys(context, request, parameters);
        return request.query.flag("recurse") ? list(context, request, parameters) : get(context, request, parameters);
      },
    },
  ];
}

const missingKey = "Missing key name";
const kvRead = { showConsistency: false, errorsCarryIndex: false, dependsOnlyOnTarget: true } as const;
const rawHeaders = ["Content-Type", "text/plain", "X-Content-Type-Options", "nosniff", "Content-Security-Policy", "sandbox"];

function get(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const key = requirePathSuffix(request, missingKey);
  const raw = request.query.flag("raw");
  return serveShared<"kvGet">(context, request, {
    query: { kind: "kvGet", key },
    layout: raw ? "raw" : "",
    parameters,
    ...kvRead,
    render(record, meta, pretty) {
      if (record === undefined) return buildRenderedReply(404, emptyBytes, meta, undefined, []);
      if (raw) return buildRenderedReply(200, record.value, meta, undefined, rawHeaders);
      return buildRenderedReply(200, jsonBody(jsonArray([record], kvJson), pretty), meta, undefined);
    },
  });
}

/** Serves all retained versions of a key, or the one selected by `version`. */
function history(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const { query } = request;
  refuseConflicts(query, [true, query.flag("keys")]);
  refuseConflicts(query, [query.flag("recurse"), query.has("version")]);
  const version = query.has("version") ? versionOf(query.get("version")) : undefined;
  const raw = query.flag("raw");
  if (raw && version === undefined) throw new HttpError(400, "Only one version can be raw. Name it with ?version=.");
  if (query.flag("recurse")) return treeHistory(context, request, parameters);
  return serveShared<"kvHistory">(context, request, {
    query: { kind: "kvHistory", key: requirePathSuffix(request, missingKey), version },
    layout: raw ? "raw" : "",
    parameters,
    ...kvRead,
    render(versions, meta, pretty) {
      const [newest] = versions;
      if (newest === undefined || (raw && isDeletion(newest))) return buildRenderedReply(404, emptyBytes, meta, undefined, []);
      if (raw) return buildRenderedReply(200, newest.value, meta, undefined, rawHeaders);
      return buildRenderedReply(200, jsonBody(jsonArray(versions, kvVersionJson), pretty), meta, undefined);
    },
    ...(version === undefined && { list: { write: kvVersionJson } }),
  });
}

function treeHistory(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  return serveShared<"kvTreeHistory">(context, request, {
    query: { kind: "kvTreeHistory", prefix: request.rest },
    parameters,
    ...kvRead,
    render: (items, meta, pretty) =>
      buildRenderedReply(200, jsonBody(jsonArray(items, kvVersionOrGapJson), pretty), meta, undefined),
    list: { write: kvVersionOrGapJson },
  });
}

function versionOf(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new HttpError(400, `Invalid version ${goQuote(text)}: expected one of the numbers that ?history lists`);
}

function list(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  return serveShared<"kvList">(context, request, {
    query: { kind: "kvList", prefix: request.rest },
    parameters,
    ...kvRead,
    render(records, meta, pretty) {
      if (records.length === 0) return buildRenderedReply(404, emptyBytes, meta, undefined, []);
      return buildRenderedReply(200, jsonBody(jsonArray(records, kvJson), pretty), meta, undefined);
    },
    list: { write: kvJson },
  });
}

function keys(context: ApiContext, request: HttpRequest, parameters: ReadParameters): Promise<HttpReply> {
  const { query } = request;
  // Consul once misspelled this parameter, and old clients still send it that way.
  const separator = query.has("separator") ? query.get("separator") : query.get("seperator");
  const prefix = request.rest;
  return serveShared<"kvKeys">(context, request, {
    query: { kind: "kvKeys", prefix, separator },
    parameters,
    ...kvRead,
    render(found, meta, pretty) {
      // Listing the root never returns 404, even if there are no keys.
      if (found.length === 0 && prefix !== "") return buildRenderedReply(404, emptyBytes, meta, undefined, []);
      return buildRenderedReply(200, jsonBody(jsonStrings(found), pretty), meta, undefined);
    },
    list: { write: jsonString },
  });
}

async function put(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { config } = context.agent;
  const key = requirePathSuffix(request, missingKey);
  refuseUnprintableName(request, config);
  refuseConflicts(request.query, [request.query.has("cas"), request.query.has("acquire"), request.query.has("release")]);
  const change = kvChange(request.query);

  let value: Bytes;
  try {
    value = await request.body(config.limits.kvMaxValueSize);
  } catch (error) {
    if (!hasErrorCode(error, "too-large")) throw error;
    logTooLarge(context, request, "limits.kv_max_value_size");
    throw new HttpError(413, `${messageOf(error)} See https://www.consul.io/docs/agent/options.html#kv_max_value_size.`);
  }
  return await applyKv(context, request, kvOp(key, change, value));
}

/** The parameters of a PUT. */
type KvChange =
  | { readonly op: "set"; readonly flags: number | bigint }
  | { readonly op: "cas"; readonly flags: number | bigint; readonly index: number }
  | { readonly op: "acquire" | "release"; readonly flags: number | bigint; readonly session: string };

function kvChange(query: QueryValues): KvChange {
  const flags = query.has("flags") ? uint64(query.get("flags")) : 0;
  if (query.has("cas")) return { op: "cas", flags, index: Number(uint64(query.get("cas"))) };
  if (query.has("acquire")) return { op: "acquire", flags, session: query.get("acquire") };
  if (query.has("release")) return { op: "release", flags, session: query.get("release") };
  return { op: "set", flags };
}

function kvOp(key: string, change: KvChange, value: Bytes): KvOp {
  switch (change.op) {
    case "set":
      return { op: "set", key, value, flags: change.flags };
    case "cas":
      return { op: "cas", key, value, flags: change.flags, index: change.index };
    default:
      return { op: change.op, key, value, flags: change.flags, session: change.session };
  }
}

function remove(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { query } = request;
  refuseConflicts(query, [query.flag("recurse"), query.has("cas")]);
  if (query.flag("recurse")) return applyKv(context, request, { op: "deleteTree", prefix: request.rest });
  const key = requirePathSuffix(request, missingKey);
  if (query.has("cas")) return applyKv(context, request, { op: "deleteCas", key, index: Number(uint64(query.get("cas"))) });
  return applyKv(context, request, { op: "delete", key });
}

/**
 * Applies an operation, and responds with whether it took effect. Only a conditional operation can
 * fail to.
 */
async function applyKv(context: ApiContext, request: HttpRequest, op: KvOp): Promise<HttpReply> {
  const { agent } = context;
  const command = { kind: "kv", op, now: agent.store.now() } as const;
  await refuseNewRestrictedKeys(context, request, command);

  const result = await agent.store.write(command, parseWriteOptions(request, agent));
  if (result.kind === "rejected") throw new AgentError("rejected", { message: result.message });
  const isUnconditional = op.op === "set" || op.op === "delete" || op.op === "deleteTree";
  return booleanReply(isUnconditional || (result.kind === "conditional" && result.isApplied), isPretty(request, agent));
}

function refuseConflicts(query: QueryValues, areGiven: readonly boolean[]): void {
  if (areGiven.filter(Boolean).length > 1) throw new HttpError(400, `Conflicting flags: ${query.encode()}`);
}

function uint64(text: string): number | bigint {
  const parsed = parseUint64(text, 10);
  if ("error" in parsed) throw new AgentError("rejected", { message: parsed.error });
  return parsed.value;
}
