/** Answers the methods of ACL that read records: with "acl:read", or with the secret of a token. */

import { rejected } from "../../../core/base/errors/errors.ts";
import type { LogIndex } from "../../../core/base/types/ids.ts";
import { datacenterStoresTokens } from "../../../core/config/acl.ts";
import { Fields } from "../../../core/formats/codec/fields.ts";
import { encodeListInSteps } from "../../../core/formats/codec/msgpack.ts";
import { aclReadMethods, type BatchReadableAclTable } from "../../../core/interfaces/endpoints/acl-reads.ts";
import type { HandlerContext, NamedHandler } from "../../../core/interfaces/endpoints/dispatch/method.ts";
import { readHandler, readHandlers } from "../../../core/interfaces/endpoints/dispatch/read-method.ts";
import { encodeAclRecord, rpcNamesByAclTable } from "../../../core/interfaces/endpoints/wire/acl.ts";
import { decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "../../../core/interfaces/endpoints/wire/query-options.ts";
import type { Struct } from "../../../core/interfaces/endpoints/wire/values.ts";
import { type Clock, inTurns, utf8 } from "../../../core/interfaces/plugin/mod.ts";
import type { RpcHandler } from "../../../core/protocols/rpc/server.ts";
import { permissionDeniedError, unknownTokenError } from "../../../core/state/acl/denial.ts";
import { hiddenSecret } from "../../../core/state/acl/secrets.ts";
import type { AclListQueryKind, AclRecordByTable } from "../../../core/state/catalog/model/acl-records.ts";
import { encodeExpansion, expandToken } from "../expansion.ts";
import type { AclAdminApi, TokenGrantsResolver } from "../requests.ts";

export function aclReadHandlers(
  served: HandlerContext & { readonly clock: Clock },
  admin: AclAdminApi & TokenGrantsResolver,
): readonly NamedHandler[] {
  const { aclToken, aclTokens, ...others } = aclReadMethods;
  const byAccessor = inTokenDatacenter(served, tokenHandler(served));
  const bySecret = ownTokenHandler(admin, served.config().datacenter);
  return [
    ...readHandlers(served, ...Object.values(others)),
    [aclToken.method, (args, call) => (args.text("TokenIDType") === "accessor" ? byAccessor : bySecret)(args, call)],
    [aclTokens.method, inTokenDatacenter(served, readHandler(served, aclTokens))],
    ["ACL.TokenBatchRead", inTokenDatacenter(served, batchHandler(served, "tokens", "aclTokens"))],
    ["ACL.PolicyBatchRead", batchHandler(served, "policies", "aclPolicies")],
    ["ACL.RoleBatchRead", batchHandler(served, "roles", "aclRoles")],
    ["ACL.PolicyResolve", resolveHandler(admin, "policies")],
    ["ACL.RoleResolve", resolveHandler(admin, "roles")],
  ];
}

/**
 * Reads a token by its accessor. Consul's agents expect an error for a missing one. Ours send
 * `AllowMissing`, because that error could also mean the caller's own token.
 */
function tokenHandler(served: HandlerContext): RpcHandler {
  const read = readHandler(served, aclReadMethods.aclToken);
  return async (args, call) => {
    const reply = (await read(args, call)) as Struct;
    if (args.flag("AllowMissing")) return reply;
    const { consistency, token } = decodeQueryOptions(args);
    const options = { consistency, token, datacenter: requestDatacenter(args), cancel: call.cancel };
    const { result } = await served.store.read<"aclToken">({ kind: "aclToken", id: args.text("TokenID") }, options);
    if (result === undefined) throw rejected("token does not exist: ACL not found");
    const config = served.config();
    const whole = { ...reply, SourceDatacenter: options.datacenter || config.datacenter };
    if (!args.flag("Expanded")) return whole;
    return { ...whole, ...encodeExpansion(await expandToken(result, { store: served.store, config }, options)) };
  };
}

function batchHandler(
  { store, clock }: HandlerContext & { readonly clock: Clock },
  table: BatchReadableAclTable,
  kind: AclListQueryKind,
): RpcHandler {
  const names = rpcNamesByAclTable[table];
  return async (args, { cancel }) => {
    const { consistency, token } = decodeQueryOptions(args);
    const ids = args.texts(names.ids);
    const { meta, result } = await store.read<AclListQueryKind>(kind === "aclTokens" ? { kind, ids } : { kind }, {
      consistency,
      token,
      cancel,
      datacenter: requestDatacenter(args),
    });
    const wanted = new Set(ids);
    const found = (result as readonly AclRecordByTable[BatchReadableAclTable][]).filter(({ id }) => wanted.has(id));
    const { list } = await inTurns(clock, encodeListInSteps(found, { encodeItem: (record) => encodeAclRecord(table, record) }));
    // Without this flag, Consul's secondary datacenters would store the placeholder as a secret.
    const isRedacted = found.some((record) => "secret" in record && record.secret === hiddenSecret);
    return { ...encodeQueryMeta(meta), [names.many]: list, Redacted: isRedacted };
  };
}

/** A datacenter without tokens of its own reads those of the primary one. */
function inTokenDatacenter({ config }: HandlerContext, handler: RpcHandler): RpcHandler {
  return (args, call) =>
    handler(
      datacenterStoresTokens(config())
        ? args
        : new Fields(new Map(args.map).set("Datacenter", utf8(config().acl.primaryDatacenter))),
      call,
    );
}

function ownTokenHandler(admin: AclAdminApi, datacenter: string): RpcHandler {
  return async (args, { cancel }) => {
    const { consistency, minIndex, wait } = decodeQueryOptions(args);
    const options = { token: args.text("TokenID"), consistency, cancel };
    const { token, index } = await admin.perform({ kind: "self", blocking: { minIndex, wait } }, options);
    return {
      ...queryMetaAt(index),
      Token: token === undefined ? null : encodeAclRecord("tokens", token),
      SourceDatacenter: datacenter,
    };
  };
}

function resolveHandler(source: TokenGrantsResolver, table: "policies" | "roles"): RpcHandler {
  const names = rpcNamesByAclTable[table];
  return async (args) => {
    const { token, consistency } = decodeQueryOptions(args);
    const grants = await source.grants(token, consistency);
    if (grants === undefined) throw unknownTokenError();
    const wanted = new Set(args.texts(names.ids));
    const found = grants[table].filter(({ id }) => wanted.has(id));
    // A denial tells the agent that its copy of the token is out of date.
    if (found.length < wanted.size) throw permissionDeniedError(grants.token.id, { resource: "acl", action: "read" });
    return { ...queryMetaAt(grants.token.modifyIndex), [names.many]: found.map((record) => encodeAclRecord(table, record)) };
  };
}

/** An answer about one token has that token's own index, which reveals nothing about others. */
function queryMetaAt(index: LogIndex): Struct {
  return encodeQueryMeta({ index, knownLeader: true, lastContact: 0 });
}
