/**
 * Questions about a token's permissions: Consul's authorize, and our own explain and suggest.
 */
import { readJson, resources } from "../../../core/agent/internal.ts";
import { hasErrorCode, messageOf } from "../../../core/plugin/mod.ts";
import {
  callerOf,
  decodeAs,
  decodeOrRefuse,
  HttpError,
  type HttpRequest,
  isPretty,
  jsonBodyBytesMax,
  jsonReply,
  list,
  type Method,
  readDatacenter,
  type Route,
  slice,
  string,
  struct,
  textOf,
} from "../../http/internal.ts";
import { noSuchAccessor, permissionOf, permissionsOf } from "../questions.ts";
import type { AclQuestion } from "../requests.ts";
import { perform, type RouteContext } from "./calls.ts";
import { badRequest } from "./json.ts";

const questions = slice(struct("structs.ACLAuthorizationRequest", { Resource: string, Segment: string, Access: string }));

export function aclExplainRoutes(context: RouteContext): readonly Route[] {
  const route = (
    method: Method,
    path: string,
    answer: (context: RouteContext, request: HttpRequest) => Promise<object>,
  ): Route => ({
    path,
    methods: [method],
    needs: "inside",
    handle: async (request) => jsonReply(JSON.stringify(await answer(context, request)), isPretty(request, context.agent)),
  });
  return [
    route("GET", "/v1/acl/explain", explain),
    route("GET", "/v1/acl/suggest", suggest),
    { ...route("POST", "/v1/internal/acl/authorize", authorize), body: questions },
  ];
}

function explain(context: RouteContext, request: HttpRequest): Promise<object> {
  const { query } = request;
  const question = { Resource: query.get("resource"), Access: query.get("access"), Segment: query.get("segment") };
  const hint = `. The resource is one of ${resources.join(", ")}; the access is read or write, for keys also list or write-prefix`;
  const permission = orBadRequest(() => permissionOf(question), hint);
  return ask(context, request, { kind: "explain", accessor: query.get("accessor"), permission });
}

async function suggest(context: RouteContext, request: HttpRequest): Promise<object> {
  const accessor = request.query.get("accessor") || (await callerOf(context.agent, request)).accessor;
  return ask(context, request, { kind: "suggest", accessor, denied: [] });
}

/** The agent answers for its own datacenter, so this also works with its recovery token. */
async function authorize(context: RouteContext, request: HttpRequest): Promise<object> {
  const { agent } = context;
  const body = await request.body(jsonBodyBytesMax);
  const rows = list(decodeOrRefuse(() => decodeAs(questions, readJson(body), { unknownFields: "refuse" })));
  const asked = rows.map((row) => ({
    Resource: textOf(row["Resource"]),
    Segment: textOf(row["Segment"]),
    Access: textOf(row["Access"]),
  }));
  const permissions = orBadRequest(() => permissionsOf(asked));
  const caller = readDatacenter(request, agent) === undefined ? await callerOf(agent, request) : undefined;
  const allowed = caller
    ? permissions.map((permission) => caller.authorizer.decide(permission).isAllowed)
    : await ask(context, request, { kind: "authorize", permissions });
  return asked.map((question, at) => ({ ...question, Segment: question.Segment || undefined, Allow: allowed[at] === true }));
}

/** An error of a server reaches other agents as a text without its code. */
function ask<Question extends AclQuestion>(context: RouteContext, request: HttpRequest, question: Question) {
  return perform(context, request, question).catch((error: unknown) => {
    if (messageOf(error).endsWith(noSuchAccessor)) throw new HttpError(404, noSuchAccessor);
    if (hasErrorCode(error, "unknown-method")) throw new HttpError(501, `Only servers that run Proconsul can ${question.kind}`);
    throw error;
  });
}

function orBadRequest<Value>(read: () => Value, hint = ""): Value {
  try {
    return read();
  } catch (error) {
    throw badRequest(`${messageOf(error)}${hint}`);
  }
}
