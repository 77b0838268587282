/** Intentions in the bodies of requests and replies. */

import { unsupportedIntentionFields } from "../../../core/config/definitions/unsupported-fields.ts";
import { parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import { any, customUnmarshaler, decodeAs, int, safeInt, string } from "../../../core/formats/go/json-decode.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { AgentError, type Json } from "../../../core/interfaces/plugin/mod.ts";
import { intentionJsonShape, intentionShape, plainDraftShape } from "../../../core/state/catalog/model/intention-shape.ts";
import type { IntentionPermission as RequestPermission } from "../../../core/state/connect/config-entries.ts";
import { decodeStruct } from "../../../core/state/connect/entry-decode.ts";
import { l7IntentionShape } from "../../../core/state/connect/entry-schema.ts";
import type { IntentionDraft } from "../../../core/state/connect/intention-rules.ts";
import { asString, asStruct } from "../../http/bodies.ts";
import { goTypeOfTable } from "../../http/registration/go-types.ts";
import { HttpError } from "../../http/reply.ts";
import type { HttpRequest } from "../../http/route.ts";

/** Has room for the fullest Meta, also if it is escaped. */
const bodyBytesMax = 256 * 1024;

export const intentionJson = jsonWriter(intentionJsonShape);

/** Consul decodes the body into a struct without a name, and ignores its times. */
const bodyGoName = "struct { Hash string; CreatedAt string; UpdatedAt string; *structs.Alias }";

export const intentionBodyGoType = customUnmarshaler(
  goTypeOfTable(
    { ...intentionShape, goName: bodyGoName },
    {
      scalars: { int: safeInt, time: string },
      unsupported: { [bodyGoName]: unsupportedIntentionFields },
      extra: { Permissions: any, Precedence: int },
    },
  ),
);
const readPlainDraft = jsonReader(plainDraftShape);

/** Rejects with {@link HttpError}. */
export async function readIntentionBody(request: HttpRequest): Promise<IntentionDraft> {
  const bytes = await request.body(bodyBytesMax);
  try {
    const body = asStruct(decodeAs(intentionBodyGoType, parseLiteralJsonBody(bytes), { unknownFields: "refuse" })) ?? {};
    const { id, source, destination, action, ...plain } = readPlainDraft(body);
    return {
      id,
      source,
      destination,
      sourceType: asString(body["SourceType"]),
      action,
      permissions: decodePermissions((body["Permissions"] ?? null) as Json),
      ...plain,
    };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    if (request.method === "POST") throw new HttpError(500, `Failed to decode request body: ${error.message}`);
    throw new HttpError(400, `Bad request: Request decode failed: ${error.message}`);
  }
}

function decodePermissions(Permissions: Json): readonly RequestPermission[] {
  return (decodeStruct(l7IntentionShape, { Permissions }, "user")["Permissions"] ?? []) as readonly RequestPermission[];
}
