/** /v1/connect/intentions: by ID as in Consul 1.8, and by names (`exact`) as in later versions. */

import { compareAsUtf8 } from "../../../core/base/bytes.ts";
import { rejected } from "../../../core/base/errors/errors.ts";
import { defaultIntentionAction } from "../../../core/config/acl.ts";
import { jsonInInsertionOrder, jsonObjectParts, longField } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import {
  checkSourceType,
  deleteNotFoundError,
  intentionDelete,
  intentionNotFoundText,
  intentionPut,
  validateIntentionId,
} from "../../../core/interfaces/operations/intentions.ts";
import { type AgentError, messageOf } from "../../../core/interfaces/plugin/mod.ts";
import { collectInSteps } from "../../../core/scheduling/limits/steps.ts";
import type { Command, CommandResult } from "../../../core/state/catalog/model/commands.ts";
import { type IntentionRecord, requireVisible } from "../../../core/state/catalog/model/connect-records.ts";
import { checkMatchNameLimit } from "../../../core/state/catalog/query/intentions.ts";
import type { IntentionDraft } from "../../../core/state/connect/intention-rules.ts";
import { type IntentionEnd, type IntentionEnds, parseEnd, sameEnds } from "../../../core/state/connect/intentions.ts";
import { type ApiContext, serveShared } from "../../http/context.ts";
import { isPretty, parseWriteOptions, readParameters, refuseNamespace } from "../../http/query.ts";
import { booleanReply, HttpError, jsonReply } from "../../http/reply.ts";
import type { HttpReply, HttpRequest, Method, Route } from "../../http/route.ts";
import { renderObjectReply, shortAndLongRenderers } from "../../http/shared.ts";
import { serversTooOldError, sharedReadOptions } from "./config.ts";
import { intentionBodyGoType, intentionJson, readIntentionBody } from "./intention-json.ts";

type Handler = (context: ApiContext, request: HttpRequest) => Promise<HttpReply>;

export function intentionRoutes(context: ApiContext): readonly Route[] {
  const route = (suffix: string, handlers: Readonly<Record<string, Handler>>): Route => ({
    path: `/v1/connect/intentions${suffix}`,
    methods: Object.keys(handlers) as Method[],
    needs: "store",
    body: intentionBodyGoType,
    handle(request) {
      refuseNamespace(request);
      return (handlers[request.method] as Handler)(context, request);
    },
  });
  return [
    route("", { GET: list, POST: put }),
    route("/match", { GET: match }),
    route("/check", { GET: check }),
    route("/exact", { GET: getExact, PUT: putExact, DELETE: deleteExact }),
    route("/", { GET: get, PUT: put, DELETE: remove }),
  ];
}

function list(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  return serveShared<"intentions">(context, request, {
    ...sharedReadOptions(context, request),
    errorsCarryIndex: true,
    query: { kind: "intentions", filter: request.query.get("filter") },
    list: { write: intentionJson },
  });
}

function match(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const side = required(request, "by");
  if (side !== "source" && side !== "destination") throw rejected("'by' parameter must be one of 'source' or 'destination'");
  const names = [...new Set(request.query.all("name"))].sort(compareAsUtf8);
  if (names.length === 0) throw notSet("name");
  checkMatchNameLimit(names.length);
  const listed = (rows: readonly IntentionRecord[]) => (rows.length === 0 ? "null" : longField(rows, { write: intentionJson }));
  const parts = (lists: readonly (readonly IntentionRecord[])[]) =>
    jsonObjectParts(lists.map((rows, at) => [names[at] ?? "", listed(rows)]));
  return serveShared<"intentionMatch">(context, request, {
    ...sharedReadOptions(context, request),
    query: { kind: "intentionMatch", side, ends: names.map((name) => endFrom("name", name)) },
    layout: JSON.stringify(names),
    showConsistency: true,
    cacheable: true,
    ...shortAndLongRenderers<readonly IntentionRecord[]>(function* (lists, meta, pretty, consistency) {
      return yield* renderObjectReply([yield* collectInSteps(lists)], meta, parts, { pretty, consistency });
    }),
  });
}

async function check({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options } = readParameters(request, agent);
  const query = {
    kind: "intentionCheck",
    ...endsFrom(request),
    defaultAction: defaultIntentionAction(agent.config.acl),
  } as const;
  if (request.query.has("source-type")) checkSourceType(request.query.get("source-type"));
  const { result } = await agent.store.read<"intentionCheck">(query, options);
  return jsonReply(jsonInInsertionOrder({ Allowed: result }), isPretty(request, agent));
}

// ---- By ID

async function get(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const error = validateIntentionId(request.rest);
  if (error !== undefined) throw new HttpError(400, `Bad request: ${error}`);
  return shown(context, request, find(context, request, { id: request.rest }));
}

async function find({ agent }: ApiContext, request: HttpRequest, key: { readonly id: string; readonly between?: IntentionEnds }) {
  const { options } = readParameters(request, agent);
  const found = await agent.store.read<"intention">({ kind: "intention", ...key }, options).catch((error) => {
    if (messageOf(error).endsWith(intentionNotFoundText)) return undefined;
    throw error;
  });
  return requireVisible(found?.result);
}

async function shown(
  { agent }: ApiContext,
  request: HttpRequest,
  found: Promise<IntentionRecord | undefined>,
): Promise<HttpReply> {
  const row = await found;
  if (row === undefined) throw new HttpError(404, intentionNotFoundText);
  return jsonReply(intentionJson(row), isPretty(request, agent));
}

async function put(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const command = putById(context, await readIntentionBody(request), request.method === "PUT" ? request.rest : undefined);
  const result = await write(context, request, command);
  const id = result.kind === "stored" ? result.id : "";
  return jsonReply(jsonInInsertionOrder({ ID: id }), isPretty(request, context.agent));
}

function putById(context: ApiContext, draft: IntentionDraft, id: string | undefined): Command {
  return id === undefined ? intentionPut(context, "create", draft) : intentionPut(context, "update", { ...draft, id });
}

async function remove(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const result = await write(context, request, intentionDelete(request.rest));
  if (result.kind === "conditional" && !result.isApplied) throw deleteNotFoundError(request.rest);
  return booleanReply(true, isPretty(request, context.agent));
}

// ---- By names

function getExact(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const between = endsFrom(request);
  const found = find(context, request, { id: "", between }).catch((error) => {
    if (lacksNames(messageOf(error))) return findByMatch(context, request, between);
    throw error;
  });
  return shown(context, request, found);
}

async function putExact(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const ends = endsFrom(request);
  const draft = { ...(await readIntentionBody(request)), ...ends, id: "" };
  if (!(await writeByNames(context, request, intentionPut(context, "upsert", draft)))) {
    if (draft.permissions.length > 0) throw serversTooOldError();
    await write(context, request, putById(context, draft, (await findByMatch(context, request, ends))?.id));
  }
  return booleanReply(true, isPretty(request, context.agent));
}

async function deleteExact(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const ends = endsFrom(request);
  if (!(await writeByNames(context, request, { kind: "intentionDeleteBetween", ...ends }))) {
    const id = (await findByMatch(context, request, ends))?.id;
    if (id !== undefined) await write(context, request, intentionDelete(id));
  }
  return booleanReply(true, isPretty(request, context.agent));
}

/**
 * Asks for a match, because a list would hide the row from a caller who deserves a denial. Asks the
 * primary datacenter, because a copy may lack the row.
 */
async function findByMatch(
  { agent }: ApiContext,
  request: HttpRequest,
  ends: IntentionEnds,
): Promise<IntentionRecord | undefined> {
  const query = { kind: "intentionMatch", side: "destination", ends: [ends.destination] } as const;
  const where = { datacenter: agent.config.acl.primaryDatacenter, ...parseWriteOptions(request, agent) };
  const { result } = await agent.store.read<"intentionMatch">(query, { ...where, consistency: "default" });
  return result[0]?.find((row) => sameEnds(row, ends));
}

/** False if the servers are those of Consul 1.8, which write only by ID. */
async function writeByNames(context: ApiContext, request: HttpRequest, command: Command): Promise<boolean> {
  try {
    await write(context, request, command);
    return true;
  } catch (error) {
    if (lacksNames(messageOf(error))) return false;
    throw error;
  }
}

/** True for the errors of Consul 1.8 about a request that has names in place of an ID. */
function lacksNames(message: string): boolean {
  return /Invalid Intention operation: upsert|failed intention lookup: index error/.test(message);
}

async function write({ agent }: ApiContext, request: HttpRequest, command: Command): Promise<CommandResult> {
  const result = await agent.store.write(command, parseWriteOptions(request, agent));
  if (result.kind === "rejected") throw rejected(result.message);
  return result;
}

// ---- Parameters

function endsFrom(request: HttpRequest): IntentionEnds {
  const source = required(request, "source");
  const destination = required(request, "destination");
  return { source: endFrom("source", source), destination: endFrom("destination", destination) };
}

function endFrom(parameter: string, text: string): IntentionEnd {
  const end = parseEnd(text);
  if (end === undefined) throw rejected(`${parameter} ${goQuote(text)} is invalid: input can contain at most one '/'`);
  return end;
}

function required({ query }: HttpRequest, parameter: string): string {
  if (query.all(parameter).length !== 1) throw notSet(parameter);
  return query.get(parameter);
}

function notSet(parameter: string): AgentError {
  return rejected(`required query parameter '${parameter}' not set`);
}
