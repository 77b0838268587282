/** Questions about the rights of a token: Consul's authorize, and our own explain and suggest. */
import { resources } from "../../../core/acl/access.ts";
import { noSuchAccessor, permissionOf, permissionsOf } from "../../../core/acl/questions.ts";
import type { AclQuestion } from "../../../core/api/acl-admin.ts";
import { readJson } from "../../../core/go/json.ts";
import { decode, slice, string, struct } from "../../../core/go/json-decode.ts";
import { failedWith, messageOf } from "../../../core/types/errors.ts";
import { callerOf } from "../access.ts";
import { decodeOrRefuse, jsonBodyBytesMax, list, text } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpRequest, Method, Route } from "../extension.ts";
import { isPretty, readDatacenter, writeOptions } from "../query.ts";
import { jsonReply, Refusal } from "../reply.ts";
import { whenAclsOn } from "./acl.ts";
import { badRequest } from "./acl-json.ts";

const questions = slice(struct("structs.ACLAuthorizationRequest", { Resource: string, Segment: string, Access: string }));

export function aclExplainRoutes(context: ApiContext): readonly Route[] {
  const route = (
    method: Method,
    path: string,
    answer: (context: ApiContext, request: HttpRequest) => Promise<object>,
  ): Route => ({
    path,
    methods: [method],
    needs: "inside",
    handle: async (request) => jsonReply(JSON.stringify(await answer(context, request)), isPretty(request, context.agent)),
  });
  return whenAclsOn(context, [
    route("GET", "/v1/acl/explain", explain),
    route("GET", "/v1/acl/suggest", suggest),
    route("POST", "/v1/internal/acl/authorize", authorize),
  ]);
}

function explain(context: ApiContext, request: HttpRequest): Promise<object> {
  const { query } = request;
  const question = { Resource: query.get("resource"), Access: query.get("access"), Segment: query.get("segment") };
  const hint = `. The resource is one of ${resources.join(", ")}; the access is read or write, for keys also list or write-prefix`;
  const permission = orBadRequest(() => permissionOf(question), hint);
  return ask(context, request, { kind: "explain", accessor: query.get("accessor"), permission });
}

async function suggest(context: ApiContext, request: HttpRequest): Promise<object> {
  const accessor = request.query.get("accessor") || (await callerOf(context.agent, request)).accessor;
  return ask(context, request, { kind: "suggest", accessor, denied: [] });
}

/** The agent answers for its own datacenter, so this also works with its recovery token. */
async function authorize(context: ApiContext, request: HttpRequest): Promise<object> {
  const { agent } = context;
  const body = await request.body(jsonBodyBytesMax);
  const rows = list(decodeOrRefuse(() => decode(questions, readJson(body), { unknownFields: "refuse" })));
  const asked = rows.map((row) => ({
    Resource: text(row["Resource"]),
    Segment: text(row["Segment"]),
    Access: text(row["Access"]),
  }));
  const permissions = orBadRequest(() => permissionsOf(asked));
  const caller = readDatacenter(request, agent) === undefined ? await callerOf(agent, request) : undefined;
  const allowed = caller
    ? permissions.map((permission) => caller.access.decide(permission).isAllowed)
    : await ask(context, request, { kind: "authorize", permissions });
  return asked.map((question, at) => ({ ...question, Segment: question.Segment || undefined, Allow: allowed[at] === true }));
}

/** An error of a server reaches other agents as a text without its code. */
function ask<Question extends AclQuestion>({ agent }: ApiContext, request: HttpRequest, question: Question) {
  return agent.aclAdmin.perform(question, writeOptions(request, agent)).catch((error: unknown) => {
    if (messageOf(error).endsWith(noSuchAccessor)) throw new Refusal(404, noSuchAccessor);
    if (failedWith(error, "unknown-method")) throw new Refusal(501, `Only servers that run Proconsul can ${question.kind}`);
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
