/** The methods of ACL that read records for a caller with "acl:read": one, all, or those named. */
import {
  type AclListKind,
  type AclRecordKind,
  type AclRecords,
  aclRecordQuery,
  type AclTable,
} from "../catalog/model/acl-records.ts";
import type { QueryOf } from "../catalog/model/queries.ts";
import { Fields } from "../codec/fields.ts";
import { rejected } from "../types/errors.ts";
import { decodeAclRecord, encodeAclRecord, wireNames } from "./wire/acl.ts";
import { type Call, readCall } from "./dispatch/method.ts";
import { listResultCodec, type ReadMethod } from "./dispatch/read-method.ts";
import { optionalStructField, structsField } from "./wire/values.ts";

export const aclReadMethods: { readonly [Kind in AclRecordKind | AclListKind]: ReadMethod<Kind> } = {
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
    decode: (fields) =>
      requireSingleFilter({
        kind: "aclTokens",
        policy: fields.text("Policy"),
        role: fields.text("Role"),
        authMethod: fields.text("AuthMethod"),
        service: fields.text("ServiceName"),
        ...(fields.flag("IncludeLocal") !== fields.flag("IncludeGlobal") && { isLocal: fields.flag("IncludeLocal") }),
      }),
  }),
  aclPolicies: listMethod("aclPolicies", "policies", {
    encode: () => ({}),
    decode: () => ({ kind: "aclPolicies" }),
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

/** Throws `rejected` for a list of tokens with several filters, as Consul does. */
export function requireSingleFilter(query: QueryOf<"aclTokens">): QueryOf<"aclTokens"> {
  if ([query.policy, query.role, query.service, query.authMethod].filter(Boolean).length > 1)
    throw rejected("can only filter by one of policy, role, serviceName, or methodName at a time");
  return query;
}

export type BatchTable = "tokens" | "policies" | "roles";

/**
 * Reads whole records; in the lists of Consul's servers, rules and secrets are missing. Leaves out
 * unknown IDs.
 */
export function batchCall<Table extends BatchTable>(table: Table, ids: readonly string[]): Call<readonly AclRecords[Table][]> {
  const names = wireNames[table];
  return readCall(`ACL.${names.one}BatchRead`, { [names.ids]: ids }, (reply) =>
    structsField(new Fields(reply), names.many).map((fields) => decodeAclRecord(table, fields)),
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
        : { [id]: query.id, ...(table === "tokens" && { TokenIDType: "accessor", AllowMissing: true }) },
    decode(fields): QueryOf<AclRecordKind> {
      const query = aclRecordQuery(table, fields.text(id));
      return "by" in query && query.value === "" ? { ...query, by: "name", value: fields.text(`${one}Name`) } : query;
    },
    encodeResult: (record) => ({ [one]: record === undefined ? null : encodeAclRecord(table, record) }),
    decodeResult(fields) {
      const record = optionalStructField(fields, one);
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
  const codec = listResultCodec<AclRecords[AclTable]>(
    many,
    (record) => encodeAclRecord(table, record),
    (fields) => decodeAclRecord(table, fields),
  );
  return { method: `ACL.${one}List`, kind, ...request, ...codec } as unknown as ReadMethod<Kind>;
}
