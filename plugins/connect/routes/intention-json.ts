/** Intentions in the bodies of requests and replies. */
import {
  decodeStruct,
  endsFromWireFields,
  endsToWireFields,
  type IntentionDraft,
  type IntentionRecord,
  l7IntentionShape,
  parseLiteralJsonBody,
  precedenceOf,
  type RequestPermission,
  stringifyByShape,
  unsupportedIntentionFields,
  withoutEmpty,
} from "../../../core/agent/internal.ts";
import { AgentError, type Json } from "../../../core/plugin/mod.ts";
import {
  any,
  asNumber,
  asString,
  asStringMap,
  asStruct,
  customUnmarshaler,
  decodeAs,
  HttpError,
  type HttpRequest,
  int,
  jsonInInsertionOrder,
  jsonStringMap,
  map,
  safeInt,
  string,
  struct,
  timeJson,
  uint64,
} from "../../http/internal.ts";

/** Has room for the fullest Meta, also if it is escaped. */
const bodyBytesMax = 256 * 1024;

export const intentionBodyGoType = customUnmarshaler(
  struct(
    "struct { Hash string; CreatedAt string; UpdatedAt string; *structs.Alias }",
    {
      ID: string,
      Description: string,
      SourceNS: string,
      SourceName: string,
      DestinationNS: string,
      DestinationName: string,
      SourceType: string,
      Action: string,
      Permissions: any,
      DefaultAddr: string,
      DefaultPort: safeInt,
      Meta: map(string),
      Precedence: int,
      CreatedAt: string,
      UpdatedAt: string,
      Hash: string,
      CreateIndex: uint64,
      ModifyIndex: uint64,
    },
    unsupportedIntentionFields,
  ),
);

/** Rejects with {@link HttpError}. */
export async function readIntentionBody(request: HttpRequest): Promise<IntentionDraft> {
  const bytes = await request.body(bodyBytesMax);
  try {
    const body = asStruct(decodeAs(intentionBodyGoType, parseLiteralJsonBody(bytes), { unknownFields: "refuse" })) ?? {};
    return {
      id: asString(body["ID"]),
      ...endsFromWireFields((name) => asString(body[name])),
      sourceType: asString(body["SourceType"]),
      action: asString(body["Action"]),
      permissions: decodePermissions((body["Permissions"] ?? null) as Json),
      description: asString(body["Description"]),
      meta: asStringMap(body["Meta"]) ?? {},
      defaultAddress: asString(body["DefaultAddr"]),
      defaultPort: asNumber(body["DefaultPort"]),
    };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    if (request.method === "POST") throw new HttpError(500, `Failed to decode request body: ${error.message}`);
    throw new HttpError(400, `Bad request: Request decode failed: ${error.message}`);
  }
}

export function intentionJson(row: IntentionRecord): string {
  const { permissions, jwt } = row;
  const head = withoutEmpty({
    CreatedAt: row.id && timeJson(row.created),
    UpdatedAt: row.id && timeJson(row.updated),
    ID: row.id,
    Description: row.description,
    ...endsToWireFields(row),
    Action: permissions.length > 0 ? "" : row.action,
  });
  const rules = { ...withoutEmpty({ Permissions: permissions }), ...(jwt && { JWT: jwt }) };
  const tail = withoutEmpty({
    DefaultAddr: row.defaultAddress,
    DefaultPort: row.defaultPort,
    Precedence: precedenceOf(row),
    Hash: row.hash,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  });
  const meta = Object.keys(row.meta).length > 0 ? `{"Meta":${jsonStringMap(row.meta)}}` : "{}";
  const members = [jsonInInsertionOrder(head), stringifyByShape(l7IntentionShape, rules), meta, jsonInInsertionOrder(tail)].map(
    (json) => json.slice(1, -1),
  );
  return `{${members.filter(Boolean).join(",")}}`;
}

function decodePermissions(Permissions: Json): readonly RequestPermission[] {
  return (decodeStruct(l7IntentionShape, { Permissions }, "user")["Permissions"] ?? []) as readonly RequestPermission[];
}
