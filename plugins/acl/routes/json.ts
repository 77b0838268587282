/** The records of ACLs in the JSON of requests and replies. */

import { JsonError, parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import {
  any,
  customUnmarshaler,
  type DecodedFields,
  decodeAs,
  type GoType,
  map,
  string,
  struct,
} from "../../../core/formats/go/json-decode.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { zeroTime } from "../../../core/formats/go/times.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { computed, flag, list, nullIfEmpty, type StructShape, text } from "../../../core/formats/schema/schema.ts";
import { shapeVariant } from "../../../core/formats/schema/table.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { type Bytes, parseDuration } from "../../../core/interfaces/plugin/mod.ts";
import {
  type AclReplicationStatus,
  bootstrapTokenShape,
  expandedTokenShape,
  replicationStatusShape,
} from "../../../core/state/acl/reply-shapes.ts";
import { type AclRecordInput, aclRecordInput, forEachAclTable } from "../../../core/state/acl/structs.ts";
import type { AclRecordByTable, AclTable, TokenRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { aclShapes, tokenJsonShape } from "../../../core/state/catalog/model/acl-shapes.ts";
import { withoutIndexes } from "../../../core/state/catalog/model/index-columns.ts";
import { asNumber, asStruct } from "../../http/bodies.ts";
import { goTypeOfTable } from "../../http/registration/go-types.ts";
import { HttpError } from "../../http/reply.ts";

const recordShapes: Record<AclTable, StructShape> = { ...aclShapes, tokens: tokenJsonShape };

/** A list has neither rules nor the configuration of an auth method. */
const listItemShapes: Record<AclTable, StructShape> = {
  ...aclShapes,
  tokens: shapeVariant(tokenJsonShape, {
    Rules: null,
    Legacy: computed(flag, ({ legacy }: TokenRecord) => Boolean(legacy?.rules)),
  }),
  policies: shapeVariant(aclShapes.policies, { Rules: null, Datacenters: { ...nullIfEmpty(list(text)), isAlwaysShown: true } }),
  authMethods: shapeVariant(aclShapes.authMethods, { Config: null }),
};

type AclRecordWriter = (record: AclRecordByTable[AclTable]) => string;

export const recordJson = forEachAclTable<AclRecordWriter>((_, table) => jsonWriter(recordShapes[table]));
export const listItemJson = forEachAclTable<AclRecordWriter>((_, table) => jsonWriter(listItemShapes[table]));

export const bootstrapJson = jsonWriter(bootstrapTokenShape);
export const expandedTokenJson = jsonWriter(expandedTokenShape);
export const replicationJson = jsonWriter<Partial<AclReplicationStatus>>(replicationStatusShape);

export function badRequest(reason: string): HttpError {
  return new HttpError(400, `Bad request: ${reason}`);
}

/** Throws 400 with a text that begins with `failure`. */
export function decodeBody(body: Bytes, type: GoType, failure: string): DecodedFields {
  try {
    return asStruct(decodeAs(type, parseLiteralJsonBody(body), { unknownFields: "refuse" })) ?? {};
  } catch (error) {
    throw error instanceof JsonError ? badRequest(`${failure}: ${error.message}`) : error;
  }
}

const draftReaders = forEachAclTable((shape) => jsonReader(withoutIndexes(shape)));

/** Throws like `decodeBody` and `aclRecordInput`. */
export function decodeDraftBody(body: Bytes, table: AclTable, failure: string): AclRecordInput {
  // Clients send back the hash that they read. The server computes its own.
  const { Hash: _, ...given } = decodeBody(body, recordBodyGoTypes[table], failure);
  return aclRecordInput(table, draftReaders[table](given), asNumber(given["ExpirationTTL"]));
}

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

const time = customUnmarshaler(string, (value) => {
  if (typeof value !== "string" || value === zeroTime) return undefined;
  const parsed = rfc3339.test(value) ? Date.parse(value) : Number.NaN;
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
  IDPLogoutURL: { rejectReason: "it belongs to logins with OIDC, which are left out" },
};

export const recordBodyGoTypes = forEachAclTable((shape, table) =>
  goTypeOfTable(recordShapes[table], {
    scalars: { time, millis: duration },
    unsupported: { [shape.goName as string]: unsupportedFields },
    extra: table === "tokens" ? { ExpirationTTL: duration } : {},
  }),
);
export const loginBodyGoType = struct(
  "structs.ACLLoginParams",
  { AuthMethod: string, BearerToken: string, Meta: map(string) },
  unsupportedFields,
);
export const bootstrapBodyGoType = struct("api.BootstrapRequest", { BootstrapSecret: string });
