/** The methods of ACL that read records for a caller with "acl:read": one, all, or those named. */
import { hiddenSecret } from "../acl/secrets.ts";
import { type AclListKind, type AclRecordKind, type AclRecords, aclRecordQuery, type AclTable } from "../catalog/acl-records.ts";
import type { QueryOf } from "../catalog/queries.ts";
import { Fields } from "../codec/fields.ts";
import { encodeList } from "../codec/msgpack.ts";
import { keepsTokens } from "../config/acl.ts";
import type { Clock } from "../ports/clock.ts";
import type { RpcHandler } from "../rpc/server.ts";
import { inTurns } from "../time/turns.ts";
import { utf8 } from "../types/bytes.ts";
import { decodeAclRecord, encodeAclRecord, wireNames } from "./acl-wire.ts";
import { type Call, type NamedHandler, readCall, type Served } from "./method.ts";
import { decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "./query-options.ts";
import { listAnswers, type ReadMethod, readHandler, readHandlers } from "./read-method.ts";
import { pointer, structs } from "./wire-values.ts";

export const aclReadMethods = {
  aclToken: recordMethod("aclToken", "tokens"),
  aclPolicy: recordMethod("aclPolicy", "policies"),
  aclRole: recordMethod("aclRole", "roles"),
  aclAuthMethod: recordMethod("aclAuthMethod", "authMethods"),
  aclBindingRule: recordMethod("aclBindingRule", "bindingRules"),
  aclTokens: listMethod("aclTokens", "tokens", {
    encode: ({ policy = "", role = "", authMethod = "", service = "", isLocal }) => ({
      Policy: policy,
      Role: role,
      AuthMethod: authMethod,
      ServiceName: service,
      IncludeLocal: isLocal !== false,
      IncludeGlobal: isLocal !== true,
    }),
    decode: (fields) => ({
      kind: "aclTokens",
      policy: fields.text("Policy"),
      role: fields.text("Role"),
      authMethod: fields.text("AuthMethod"),
      service: fields.text("ServiceName"),
      ...(fields.flag("IncludeLocal") !== fields.flag("IncludeGlobal") && { isLocal: fields.flag("IncludeLocal") }),
    }),
  }),
  aclPolicies: listMethod("aclPolicies", "policies", {
    encode: ({ except = "" }) => ({ Except: except }),
    decode: (fields) => ({ kind: "aclPolicies", except: fields.text("Except") }),
  }),
  aclRoles: listMethod("aclRoles", "roles", {
    encode: ({ policy = "" }) => ({ Policy: policy }),
    decode: (fields) => ({ kind: "aclRoles", policy: fields.text("Policy") }),
  }),
  aclAuthMethods: listMethod("aclAuthMethods", "authMethods", { encode: () => ({}), decode: () => ({ kind: "aclAuthMethods" }) }),
  aclBindingRules: listMethod("aclBindingRules", "bindingRules", {
    encode: ({ authMethod = "" }) => ({ AuthMethod: authMethod }),
    decode: (fields) => ({ kind: "aclBindingRules", authMethod: fields.text("AuthMethod") }),
  }),
};

/** ACL.TokenRead also finds a token by its secret. `bySecret` answers those calls. */
export function aclReadHandlers(served: Served & { readonly clock: Clock }, bySecret: RpcHandler): readonly NamedHandler[] {
  const { aclToken, aclTokens, ...others } = aclReadMethods;
  const byAccessor = whereTokensAre(served, readHandler(served, aclToken));
  return [
    ...readHandlers(served, ...Object.values(others)),
    [aclToken.method, (args, call) => (args.text("TokenIDType") === "accessor" ? byAccessor : bySecret)(args, call)],
    [aclTokens.method, whereTokensAre(served, readHandler(served, aclTokens))],
    ["ACL.TokenBatchRead", whereTokensAre(served, batchHandler(served, "tokens", "aclTokens"))],
    ["ACL.PolicyBatchRead", batchHandler(served, "policies", "aclPolicies")],
    ["ACL.RoleBatchRead", batchHandler(served, "roles", "aclRoles")],
  ];
}

type BatchTable = "tokens" | "policies" | "roles";

/**
 * Reads whole records; in the lists of Consul's servers, rules and secrets are missing. Leaves out
 * unknown IDs.
 */
export function batchCall<Table extends BatchTable>(table: Table, ids: readonly string[]): Call<readonly AclRecords[Table][]> {
  const names = wireNames[table];
  return readCall(`ACL.${names.one}BatchRead`, { [names.ids]: ids }, (reply) =>
    structs(new Fields(reply), names.many).map((fields) => decodeAclRecord(table, fields)),
  );
}

function batchHandler({ store, clock }: Served & { readonly clock: Clock }, table: BatchTable, kind: AclListKind): RpcHandler {
  const names = wireNames[table];
  return async (args, { cancel }) => {
    const { consistency, token } = decodeQueryOptions(args);
    const ids = args.texts(names.ids);
    const { meta, answer } = await store.read<AclListKind>(kind === "aclTokens" ? { kind, ids } : { kind }, {
      consistency,
      token,
      cancel,
      datacenter: requestDatacenter(args),
    });
    const wanted = new Set(ids);
    const found = (answer as readonly AclRecords[BatchTable][]).filter(({ id }) => wanted.has(id));
    const { list } = await inTurns(clock, encodeList(found, { encodeItem: (record) => encodeAclRecord(table, record) }));
    // Without this flag, Consul's secondary datacenters would store the placeholder as a secret.
    const isRedacted = found.some((record) => "secret" in record && record.secret === hiddenSecret);
    return { ...encodeQueryMeta(meta), [names.many]: list, Redacted: isRedacted };
  };
}

/** A datacenter without tokens of its own reads those of the primary one. */
function whereTokensAre({ config }: Served, handler: RpcHandler): RpcHandler {
  return (args, call) =>
    handler(
      keepsTokens(config()) ? args : new Fields(new Map(args.map).set("Datacenter", utf8(config().acl.primaryDatacenter))),
      call,
    );
}

function recordMethod<Kind extends AclRecordKind>(kind: Kind, table: AclTable): ReadMethod<Kind> {
  const { one, id } = wireNames[table];
  const method: ReadMethod<AclRecordKind> = {
    method: `ACL.${one}Read`,
    kind,
    encode: (query) =>
      "by" in query
        ? { [query.by === "id" ? id : `${one}Name`]: query.value }
        : { [id]: query.id, ...(table === "tokens" && { TokenIDType: "accessor" }) },
    decode(fields): QueryOf<AclRecordKind> {
      const query = aclRecordQuery(table, fields.text(id));
      return "by" in query && query.value === "" ? { ...query, by: "name", value: fields.text(`${one}Name`) } : query;
    },
    encodeAnswer: (record) => ({ [one]: record === undefined ? null : encodeAclRecord(table, record) }),
    decodeAnswer(fields) {
      const record = pointer(fields, one);
      return record && decodeAclRecord(table, record);
    },
  };
  return method as unknown as ReadMethod<Kind>;
}

function listMethod<Kind extends AclListKind>(
  kind: Kind,
  table: AclTable,
  request: Pick<ReadMethod<Kind>, "encode" | "decode">,
): ReadMethod<Kind> {
  const { one, many } = wireNames[table];
  const answers = listAnswers<AclRecords[AclTable]>(
    many,
    (record) => encodeAclRecord(table, record),
    (fields) => decodeAclRecord(table, fields),
  );
  return { method: `ACL.${one}List`, kind, ...request, ...answers } as unknown as ReadMethod<Kind>;
}
