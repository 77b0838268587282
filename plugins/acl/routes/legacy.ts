/** The ACL API from before Consul 1.4. routes.ts has its routes, and loads this on demand. */

import type { LogIndex } from "../../../core/base/types/ids.ts";
import { jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { inTurns, messageOf, text, utf8 } from "../../../core/interfaces/plugin/mod.ts";
import { unknownTokenError } from "../../../core/state/acl/denial.ts";
import { legacyTokenShape } from "../../../core/state/acl/reply-shapes.ts";
import { withoutIndexes } from "../../../core/state/catalog/model/index-columns.ts";
import { jsonBodyBytesMax } from "../../http/bodies.ts";
import { isPretty, readParameters } from "../../http/query.ts";
import { goTypeOfTable } from "../../http/registration/go-types.ts";
import { HttpError, jsonHeaders, textReply } from "../../http/reply.ts";
import type { HttpReply, HttpRequest } from "../../http/route.ts";
import { encodeJsonListInSteps } from "../../http/shared.ts";
import { translateRules } from "../../shared/legacy-acl-rules.ts";
import { type LegacyDraft, toLegacyTokens } from "../legacy.ts";
import type { AclResultsByRequestKind } from "../requests.ts";
import { aclJsonReply, blockingOptionsField, headersAtIndex, performAclRequest, type RouteContext } from "./calls.ts";
import { badRequest, decodeBody } from "./json.ts";
import { aclReadParameters } from "./reads.ts";

const body = goTypeOfTable(legacyTokenShape);
const readLegacyDraft = jsonReader(withoutIndexes(legacyTokenShape));
const legacyTokenJson = jsonWriter(legacyTokenShape);

export const legacyRouteHandlers = {
  create: async (context, request) => put(context, request, await draftOf(request)),

  async update(context, request) {
    const draft = await draftOf(request);
    if (draft.secret === "") throw new HttpError(400, "ACL ID must be set");
    return put(context, request, draft);
  },

  async "destroy/"(context, request) {
    await performAclRequest(context, request, { kind: "legacyDelete", secret: secretIn(request) });
    return aclJsonReply(context, request, "true");
  },

  "info/": async (context, request) => listReply(context, request, await named(context, request)),

  async "clone/"(context, request) {
    const { tokens, index } = await named(context, request);
    const [original] = tokens;
    if (original === undefined) return withIndex(textReply(403, "Permission denied"), index);
    return withIndex(await put(context, request, { ...original, secret: "" }), index);
  },

  async list(context, request) {
    const { agent } = context;
    const { options, blocking } = readParameters(request, agent);
    return listReply(
      context,
      request,
      await context.admin.perform({ kind: "legacyList", ...blockingOptionsField(context, blocking) }, options),
    );
  },

  "rules/translate": async (context, request) => translated(context, text(await request.body(jsonBodyBytesMax))),

  async "rules/translate/"(context, request) {
    if (request.rest === "") throw badRequest("Missing token ID");
    const { options } = aclReadParameters(context, request, "tokens");
    const { meta, result } = await context.agent.store.read<"aclToken">({ kind: "aclToken", id: request.rest }, options);
    if (result === undefined) throw unknownTokenError();
    if (!result.legacy?.rules) throw new HttpError(500, "The specified token does not have any rules set");
    return withIndex(await translated(context, result.legacy.rules), meta.index);
  },
} satisfies Record<string, (context: RouteContext, request: HttpRequest) => Promise<HttpReply>>;

async function draftOf(request: HttpRequest): Promise<LegacyDraft> {
  const given = await request.body(jsonBodyBytesMax);
  const draft = readLegacyDraft(decodeBody(given.length === 0 ? utf8("{}") : given, body, "Request decode failed"));
  return { ...draft, type: draft.type || "client" };
}

async function put(context: RouteContext, request: HttpRequest, draft: LegacyDraft): Promise<HttpReply> {
  const secret = await performAclRequest(context, request, { kind: "legacyPut", ...draft });
  return aclJsonReply(context, request, jsonInInsertionOrder({ ID: secret }));
}

function withIndex(response: HttpReply, index: LogIndex): HttpReply {
  return { ...response, headers: [...response.headers, ...headersAtIndex(index)] };
}

function secretIn({ rest }: HttpRequest): string {
  if (rest === "") throw new HttpError(400, "Missing ACL");
  return rest;
}

/** Needs no permission, because the path has the token's secret. */
async function named(context: RouteContext, request: HttpRequest): Promise<AclResultsByRequestKind["legacyList"]> {
  const { options, blocking } = readParameters(request, context.agent);
  const aclRequest = { kind: "self", ...blockingOptionsField(context, blocking) } as const;
  const { token, index } = await context.admin.perform(aclRequest, { ...options, token: secretIn(request) });
  return { tokens: toLegacyTokens([token]), index };
}

async function listReply(
  { agent, clock }: RouteContext,
  request: HttpRequest,
  { tokens, index }: AclResultsByRequestKind["legacyList"],
) {
  const body = await inTurns(clock, encodeJsonListInSteps(tokens, { write: legacyTokenJson }, isPretty(request, agent)));
  return { status: 200, headers: [...jsonHeaders, ...headersAtIndex(index)], body };
}

async function translated({ clock }: RouteContext, rules: string): Promise<HttpReply> {
  try {
    return textReply(200, await inTurns(clock, translateRules(rules)));
  } catch (error) {
    throw badRequest(messageOf(error));
  }
}
