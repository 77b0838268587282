/** The records of ACLs in msgpack, and the names under which Consul's methods carry them. */
import {
  type AclRecordInput,
  decodeAclRecordInput,
  decodeAclStruct,
  encodeAclRecordInput,
  encodeAclStruct,
  type StructReader,
  type StructWriter,
} from "../../acl/structs.ts";
import type { AclRecordByTable, AclTable } from "../../catalog/model/acl-records.ts";
import { Fields } from "../../codec/fields.ts";
import type { Encodable } from "../../codec/msgpack.ts";
import type { JsonObject } from "../../types/json.ts";
import { emptyBytes, fromBase64, toBase64 } from "../../values/bytes.ts";
import { decodeRaftIndex } from "./records.ts";
import {
  durationFieldAsMillis,
  encodeTime,
  jsonObjectToMsgpackMap,
  msgpackValueToJson,
  nanoseconds,
  type Struct,
  structsField,
  timeField,
} from "./values.ts";

/** `one` is also the prefix of the method names. All values are field names. */
export const rpcNamesByAclTable = {
  tokens: { one: "Token", many: "Tokens", id: "TokenID", ids: "AccessorIDs", draft: "ACLToken" },
  policies: { one: "Policy", many: "Policies", id: "PolicyID", ids: "PolicyIDs", draft: "Policy" },
  roles: { one: "Role", many: "Roles", id: "RoleID", ids: "RoleIDs", draft: "Role" },
  authMethods: { one: "AuthMethod", many: "AuthMethods", id: "AuthMethodName", draft: "AuthMethod" },
  bindingRules: { one: "BindingRule", many: "BindingRules", id: "BindingRuleID", draft: "BindingRule" },
} as const;

export function encodeAclRecord<Table extends AclTable>(table: Table, record: AclRecordByTable[Table]): Struct {
  return encodeAclStruct(table, record, wireWriter);
}

/** Throws `Malformed`. The `secretHash` of a token is "". */
export function decodeAclRecord<Table extends AclTable>(table: Table, fields: Fields): AclRecordByTable[Table] {
  return { ...decodeAclStruct(table, wireReader(fields)), ...decodeRaftIndex(fields) } as AclRecordByTable[Table];
}

/**
 * Clients resend the expiry time of a token that they update. Consul's servers compare it to the
 * nanosecond, a precision that our records lack. It is therefore sent in a field that only our
 * servers compare.
 */
export function encodeDraft(draft: AclRecordInput): Struct {
  const { ExpirationTime: expiry = null, ...struct } = encodeAclRecordInput(draft, wireWriter);
  return { ...struct, [draft.isNew === true || draft.record.id === "" ? "ExpirationTime" : "KeptExpirationTime"]: expiry };
}

export function decodeDraft(table: AclTable, fields: Fields): AclRecordInput {
  const expiry = fields.value("ExpirationTime") ?? fields.value("KeptExpirationTime");
  return decodeAclRecordInput(table, wireReader(new Fields(new Map(fields.map).set("ExpirationTime", expiry))));
}

const wireWriter: StructWriter<Encodable> = {
  time: encodeTime,
  duration: nanoseconds,
  json: jsonObjectToMsgpackMap,
  // The leader of a secondary datacenter of Consul 1.21 panics if they are left out.
  variables: (Name) => ({ Name }),
  hash(base64) {
    const decoded = fromBase64(base64);
    return "bytes" in decoded ? decoded.bytes : null;
  },
};

function wireReader(fields: Fields): StructReader {
  return {
    text: (name) => fields.text(name),
    texts: (name) => fields.texts(name),
    flag: (name) => fields.flag(name),
    struct: (name) => wireReader(fields.fields(name)),
    structs: (name) => structsField(fields, name).map(wireReader),
    time(name) {
      const time = timeField(fields, name);
      return time && Math.floor(time);
    },
    duration: (name) => durationFieldAsMillis(fields, name),
    hash: (name) => toBase64(fields.bytes(name) ?? emptyBytes),
    json: (name) => msgpackValueToJson(fields.fields(name).map) as JsonObject,
  };
}
