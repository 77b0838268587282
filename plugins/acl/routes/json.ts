/** The records of ACLs in the JSON of requests and replies. */

import { encodeAclStruct, type StructReader, type StructWriter } from "../../../core/acl/structs.ts";
import type { AclRecordByTable, AclTable } from "../../../core/catalog/model/acl-records.ts";
import { formatDuration } from "../../../core/go/duration.ts";
import { JsonError, parseLiteralJsonBody } from "../../../core/go/json.ts";
import {
  any,
  bool,
  customUnmarshaler,
  type Decoded,
  decodeAs,
  type GoFields,
  type GoType,
  map,
  slice,
  string,
  struct,
  uint64,
} from "../../../core/go/json-decode.ts";
import { jsonWithSortedKeys } from "../../../core/go/json-write.ts";
import { goQuote } from "../../../core/go/text.ts";
import { type Bytes, type EpochMillis, type Json, type JsonObject, parseDuration } from "../../../core/plugin/mod.ts";
import { asBoolean, asNumber, asString, asStrings, asStruct, asStructList } from "../../http/bodies.ts";
import { HttpError } from "../../http/reply.ts";
import { timeJson, zeroTime } from "../../http/times.ts";

export function recordJson<Table extends AclTable>(table: Table, record: AclRecordByTable[Table]): JsonObject {
  const written = encodeAclStruct(table, record, jsonWriter);
  if (table !== "tokens") return written;
  // Only RPC carries the type of a legacy token.
  const { Type: _, ...shown } = written;
  return shown;
}

/** A record in a list, without the rules of a policy and the configuration of an auth method. */
export function listItemJson(table: AclTable, record: AclRecordByTable[AclTable]): JsonObject {
  const { Rules, Config: _config, ...listed } = recordJson(table, record);
  if (!("rules" in record)) return Rules === undefined ? listed : { ...listed, Legacy: true };
  return { ID: record.id, Name: record.name, Description: record.description, Datacenters: null, ...listed };
}

const jsonWriter: StructWriter<Json> = {
  time: timeJson,
  duration: formatDuration,
  hash: (base64) => base64,
  variables: (name) => (name === "" ? {} : { name }),
  // Go sorts the keys of a map.
  json: (object) => JSON.parse(jsonWithSortedKeys(object)),
};

export function badRequest(reason: string): HttpError {
  return new HttpError(400, `Bad request: ${reason}`);
}

/** Throws 400 with a text that begins with `failure`. */
export function decodeBody(body: Bytes, type: GoType, failure: string): StructReader {
  try {
    return jsonReader(decodeAs(type, parseLiteralJsonBody(body), { unknownFields: "refuse" }));
  } catch (error) {
    throw error instanceof JsonError ? badRequest(`${failure}: ${error.message}`) : error;
  }
}

function jsonReader(value: Decoded): StructReader {
  const given = asStruct(value) ?? {};
  return {
    text: (name) => asString(given[name]),
    texts: (name) => asStrings(given[name]),
    flag: (name) => asBoolean(given[name]),
    struct: (name) => jsonReader(given[name]),
    structs: (name) => asStructList(given[name]).map(jsonReader),
    time: (name) => given[name] as EpochMillis | undefined,
    duration: (name) => asNumber(given[name]),
    // Clients send back the hash that they read. The server computes its own.
    hash: () => "",
    json: (name) => (given[name] ?? {}) as JsonObject,
  };
}

const time = customUnmarshaler(string, (value) => {
  if (typeof value !== "string" || value === zeroTime) return undefined;
  const parsed = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(value) ? Date.parse(value) : Number.NaN;
  if (Number.isNaN(parsed))
    throw new JsonError(`parsing time ${goQuote(value)}: expected RFC 3339, such as "2030-01-02T15:04:05Z"`);
  return parsed;
});

/** A text such as "10m", or nanoseconds. */
const duration = customUnmarshaler(any, (value) => {
  if (value === null || value === "") return 0;
  if (typeof value === "number" && Math.abs(value) < 2 ** 63) return value / 1e6;
  const parsed = parseDuration(typeof value === "string" ? value : JSON.stringify(value));
  if (parsed.kind === "invalid") throw new JsonError(parsed.error);
  return parsed.millis;
});

const enterprise = { neutral: "default", rejectReason: "this is a feature of Consul Enterprise" };
const unsupportedFields = {
  Namespace: enterprise,
  Partition: enterprise,
  AuthMethodNamespace: enterprise,
  NamespaceRules: enterprise,
};

function record(name: string, own: GoFields): GoType {
  return struct(`structs.${name}`, { ...own, Description: string, CreateIndex: uint64, ModifyIndex: uint64 }, unsupportedFields);
}

const links = (name: string): GoType => slice(struct(`structs.${name}`, { ID: string, Name: string }));
const variables = struct("structs.ACLTemplatedPolicyVariables", { Name: string });
const identities: GoFields = {
  ServiceIdentities: slice(struct("structs.ACLServiceIdentity", { ServiceName: string, Datacenters: slice(string) })),
  NodeIdentities: slice(struct("structs.ACLNodeIdentity", { NodeName: string, Datacenter: string })),
  TemplatedPolicies: slice(
    struct("structs.ACLTemplatedPolicy", {
      TemplateID: string,
      TemplateName: string,
      TemplateVariables: variables,
      Datacenters: slice(string),
    }),
  ),
};

export const recordBodyGoTypes: Readonly<Record<AclTable, GoType>> = {
  tokens: record("ACLToken", {
    AccessorID: string,
    SecretID: string,
    Policies: links("ACLTokenPolicyLink"),
    Roles: links("ACLTokenRoleLink"),
    ...identities,
    Rules: string,
    Local: bool,
    AuthMethod: string,
    ExpirationTime: time,
    ExpirationTTL: duration,
    CreateTime: time,
    Hash: string,
  }),
  policies: record("ACLPolicy", { ID: string, Name: string, Rules: string, Datacenters: slice(string), Hash: string }),
  roles: record("ACLRole", { ID: string, Name: string, Policies: links("ACLRolePolicyLink"), ...identities, Hash: string }),
  authMethods: record("ACLAuthMethod", {
    Name: string,
    Type: string,
    DisplayName: string,
    MaxTokenTTL: duration,
    TokenLocality: string,
    Config: map(any),
  }),
  bindingRules: record("ACLBindingRule", {
    ID: string,
    AuthMethod: string,
    Selector: string,
    BindType: string,
    BindName: string,
    BindVars: variables,
  }),
};
export const loginBodyGoType = struct(
  "structs.ACLLoginParams",
  { AuthMethod: string, BearerToken: string, Meta: map(string) },
  unsupportedFields,
);
export const bootstrapBodyGoType = struct("api.BootstrapRequest", { BootstrapSecret: string });
