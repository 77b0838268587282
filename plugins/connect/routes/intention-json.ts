/** Intentions in the bodies of requests and replies. */
import {
  decodePermissions,
  endFields,
  type Intention,
  type IntentionDraft,
  type IntentionRecord,
  laterIntention,
  precedenceOf,
  readEnds,
} from "../../../core/agent/extension.ts";
import { AgentError, type Json, type JsonObject, readJson } from "../../../core/plugin/mod.ts";
import {
  any,
  custom,
  decodeAs,
  fields,
  type HttpRequest,
  int,
  jsonInOrder,
  jsonStringMap,
  map,
  number,
  HttpError,
  safeInt,
  string,
  stringMap,
  struct,
  textOf,
  timeJson,
  uint64,
} from "../../http/extension.ts";

/** Has room for the fullest Meta, also if it is escaped. */
const bodyBytesMax = 256 * 1024;

export const intentionBody = custom(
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
    laterIntention,
  ),
);

/** Rejects with {@link HttpError}. */
export async function readDraft(request: HttpRequest): Promise<IntentionDraft> {
  const bytes = await request.body(bodyBytesMax);
  try {
    const body = fields(decodeAs(intentionBody, readJson(bytes), { unknownFields: "refuse" })) ?? {};
    return {
      id: textOf(body["ID"]),
      ...readEnds((name) => textOf(body[name])),
      sourceType: textOf(body["SourceType"]),
      action: textOf(body["Action"]),
      permissions: decodePermissions((body["Permissions"] ?? null) as Json, "user"),
      description: textOf(body["Description"]),
      meta: stringMap(body["Meta"]) ?? {},
      defaultAddress: textOf(body["DefaultAddr"]),
      defaultPort: number(body["DefaultPort"]),
    };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    if (request.method === "POST") throw new HttpError(500, `Failed to decode request body: ${error.message}`);
    throw new HttpError(400, `Bad request: Request decode failed: ${error.message}`);
  }
}

export function intentionJson(row: IntentionRecord): string {
  const head = jsonInOrder({
    ID: row.id,
    Description: row.description,
    ...endFields(row),
    ...ruleFields(row),
    DefaultAddr: row.defaultAddress,
    DefaultPort: row.defaultPort,
  });
  const tail = jsonInOrder({
    Precedence: precedenceOf(row),
    CreatedAt: timeJson(row.created),
    UpdatedAt: timeJson(row.updated),
    Hash: row.hash,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  });
  return `${head.slice(0, -1)},"Meta":${jsonStringMap(row.meta)},${tail.slice(1)}`;
}

/** JSON shows either an action or permissions. */
export function ruleFields({ action, permissions }: Intention): JsonObject {
  return permissions.length > 0 ? { Permissions: permissions } : { Action: action };
}
