/** /v1/query: prepared queries. execute-route.ts executes and explains them. */

import { unsupportedQueryTargetFields } from "../../core/config/definitions/unsupported-fields.ts";
import { type DecodedFields, safeInt } from "../../core/formats/go/json-decode.ts";
import { jsonArray, jsonInInsertionOrder } from "../../core/formats/go/json-write.ts";
import { jsonWriter } from "../../core/formats/schema/write-json.ts";
import {
  applyPreparedQuery,
  preparedQueryLookup,
  requirePreparedQuery,
} from "../../core/interfaces/operations/prepared-queries.ts";
import { AgentError } from "../../core/interfaces/plugin/mod.ts";
import { preparedQueryFromJson, preparedQueryShape } from "../../core/state/catalog/model/prepared-query-fields.ts";
import { callerOf } from "../http/access.ts";
import { readBody } from "../http/bodies.ts";
import { type ApiContext, serveShared } from "../http/context.ts";
import { logError } from "../http/log.ts";
import { isPretty, parseWriteOptions, readParameters } from "../http/query.ts";
import { goTypeOfTable } from "../http/registration/go-types.ts";
import { checkAllowedMethod, emptyReply, errorReply, jsonBody, jsonReply } from "../http/reply.ts";
import type { HttpReply, HttpRequest, Route } from "../http/route.ts";
import { buildRenderedReply, errorMetaHeaders } from "../http/shared.ts";
import { execute, explain, type PreparedQueryRouteContext, parseExecuteRequest } from "./execute-route.ts";

const queryJson = jsonWriter(preparedQueryShape);
const queryBody = goTypeOfTable(preparedQueryShape, {
  scalars: { int: safeInt },
  unsupported: {
    "structs.ServiceQuery": unsupportedQueryTargetFields,
    "structs.QueryFailoverTarget": unsupportedQueryTargetFields,
  },
});

export function queryRoutes(context: PreparedQueryRouteContext): readonly Route[] {
  return [
    {
      path: "/v1/query",
      methods: ["GET", "POST"],
      body: queryBody,
      needs: "store",
      handle: (request) => (request.method === "GET" ? list : create)(context, request),
    },
    { path: "/v1/query/", methods: [], body: queryBody, needs: "store", handle: (request) => aboutOne(context, request) },
  ];
}

/** The methods depend on the end of the path. */
async function aboutOne(context: PreparedQueryRouteContext, request: HttpRequest): Promise<HttpReply> {
  const { method, rest } = request;
  const act = rest.endsWith("/execute") ? execute : rest.endsWith("/explain") ? explain : undefined;
  const rejection = checkAllowedMethod(method, act === undefined ? ["GET", "PUT", "DELETE"] : ["GET"]);
  if (rejection !== undefined) return rejection;
  if (method !== "GET") {
    const fields = method === "PUT" ? await readQuery(request) : {};
    await change(context, request, method === "PUT" ? "update" : "delete", { ...fields, ID: rest });
    return emptyReply();
  }
  const reply = act === undefined ? get(context, request) : act(context, request, parseExecuteRequest(request));
  return reply.catch((error) => {
    if (!(error instanceof AgentError)) throw error;
    if (error.code === "not-found") return errorReply(error);
    logError(context, request, error);
    return errorReply(error, errorMetaHeaders);
  });
}

function list(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  return serveShared<"preparedQueries">(context, request, {
    parameters: readParameters(request, context.agent),
    query: { kind: "preparedQueries" },
    showConsistency: true,
    errorsCarryIndex: true,
    list: { write: queryJson },
  });
}

async function get(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  return serveShared<"preparedQuery">(context, request, {
    parameters: readParameters(request, context.agent),
    query: preparedQueryLookup(request.rest),
    showConsistency: true,
    errorsCarryIndex: false,
    render: (result, meta, pretty, consistency) =>
      buildRenderedReply(200, jsonBody(jsonArray([requirePreparedQuery(result)], queryJson), pretty), meta, consistency),
  });
}

async function create(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const id = await change(context, request, "create", await readQuery(request));
  return jsonReply(jsonInInsertionOrder({ ID: id }), isPretty(request, context.agent));
}

async function change(context: ApiContext, request: HttpRequest, operation: string, fields: DecodedFields): Promise<string> {
  const { agent, crypto } = context;
  const query = preparedQueryFromJson(fields);
  const where = parseWriteOptions(request, agent);

  // The server checks the token too, but only after this agent has compiled the template. Another
  // datacenter may have tokens that are unknown here.
  if (query.template.type !== "" && where.datacenter === undefined)
    agent.acl.demand(await callerOf(agent, request), { resource: "query", action: "write", name: query.name });

  return applyPreparedQuery({ store: agent.store, crypto }, operation, query, where);
}

function readQuery(request: HttpRequest): Promise<DecodedFields> {
  return readBody(request, queryBody, { unknownFields: "refuse" });
}
