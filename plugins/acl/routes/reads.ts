/** Reads the records of ACLs: one, a list, or a token with all that it links to. */

import { datacenterStoresTokens } from "../../../core/config/acl.ts";
import { requireAtMostOneTokenFilter } from "../../../core/interfaces/endpoints/acl-reads.ts";
import { readCacheKey } from "../../../core/interfaces/operations/read-key.ts";
import {
  type AclListQueryKind,
  type AclRecordQueryKind,
  type AclTable,
  aclRecordQuery,
  type TokenRecord,
} from "../../../core/state/catalog/model/acl-records.ts";
import type { QueryOf } from "../../../core/state/catalog/model/queries.ts";
import { type ApiContext, nonBlockingOptions, serveShared } from "../../http/context.ts";
import { isPretty, type ReadParameters, readParameters } from "../../http/query.ts";
import { jsonBody, jsonReply, textReply } from "../../http/reply.ts";
import type { HttpReply, HttpRequest } from "../../http/route.ts";
import { buildRenderedReply, metaHeaders } from "../../http/shared.ts";
import { expandToken, expansionCall } from "../expansion.ts";
import type { RouteContext } from "./calls.ts";
import { expandedTokenJson, listItemJson, recordJson } from "./json.ts";

const commonOptions = { showConsistency: false, errorsCarryIndex: true } as const;

/** Clients look for the status or for the last three words. Consul 1.21 has 403 for a token. */
function missing(noun: string): HttpReply {
  const text = `${noun} does not exist: ACL not found`;
  return noun === "token" ? textReply(403, text) : textReply(404, `Requested ${text}`);
}

export function serveAclRecord(
  context: ApiContext,
  request: HttpRequest,
  { table, noun }: { readonly table: AclTable; readonly noun: string },
  query: QueryOf<AclRecordQueryKind> = aclRecordQuery(table, request.rest),
): Promise<HttpReply> {
  const { status, body, headers } = missing(noun);
  return serveShared<AclRecordQueryKind>(context, request, {
    ...commonOptions,
    parameters: aclReadParameters(context, request, table),
    query,
    render: (record, meta, pretty) =>
      record === undefined
        ? buildRenderedReply(status, body, meta, undefined, headers)
        : buildRenderedReply(200, jsonBody(recordJson[table](record), pretty), meta, undefined),
  });
}

export function serveAclList(context: ApiContext, request: HttpRequest, table: AclTable): Promise<HttpReply> {
  const given = (name: string): string => request.query.get(name) ?? "";
  const policy = given("policy");
  const role = given("role");
  const authMethod = given("authmethod");
  const queries: Record<AclTable, QueryOf<AclListQueryKind>> = {
    tokens: { kind: "aclTokens", policy, role, authMethod, service: given("servicename") },
    policies: { kind: "aclPolicies" },
    roles: { kind: "aclRoles", policy },
    authMethods: { kind: "aclAuthMethods" },
    bindingRules: { kind: "aclBindingRules", authMethod },
  };
  const query = queries[table];
  return serveShared<AclListQueryKind>(context, request, {
    ...commonOptions,
    parameters: aclReadParameters(context, request, table),
    query: query.kind === "aclTokens" ? requireAtMostOneTokenFilter(query) : query,
    list: { write: listItemJson[table] },
  });
}

/** Answers `?expanded`. The token is read first, because only that read can block. */
export async function serveExpandedToken(context: RouteContext, request: HttpRequest): Promise<HttpReply> {
  const { store, config, tokens } = context.agent;
  const { options, blocking } = aclReadParameters(context, request, "tokens");
  const query = { kind: "aclToken", id: request.rest } as const;
  const { cancel: _, ...readOptions } = options;
  const { meta, rendered: found } = await store.readShared<"aclToken", { readonly token: TokenRecord | undefined }>(
    { key: readCacheKey(query, readOptions, ["http", "expanded"]), query, options: readOptions, render: (token) => ({ token }) },
    blocking ?? nonBlockingOptions(request),
  );
  const { token } = found;
  if (token === undefined) {
    const reply = missing("token");
    return { ...reply, headers: [...reply.headers, ...metaHeaders(meta)] };
  }
  const expansion =
    (await context.rpc.call(expansionCall(token.id), { ...options, token: tokens.toSend(options.token) })) ??
    (await expandToken(token, { store, config }, options));
  return jsonReply(expandedTokenJson({ expansion, token }), isPretty(request, context.agent), 200, metaHeaders(meta));
}

/** A server without tokens of its own reads those of the primary datacenter. */
function aclReadParameters({ agent }: ApiContext, request: HttpRequest, table: AclTable): ReadParameters {
  const { config } = agent;
  const parameters = readParameters(request, agent);
  if (table !== "tokens" || !config.server || datacenterStoresTokens(config) || parameters.options.datacenter) return parameters;
  return { ...parameters, options: { ...parameters.options, datacenter: config.acl.primaryDatacenter } };
}
