/** structs.Intention. Consul 1.8 ignores `Permissions`, and sees a denial in their place. */
import type { Indexed } from "../../catalog/model/records.ts";
import type { IntentionRecord } from "../../catalog/model/connect-records.ts";
import type { Fields } from "../../codec/fields.ts";
import { decodePermissions } from "../../connect/intention-permissions.ts";
import type { IntentionDraft } from "../../connect/intention-rules.ts";
import {
  type Ends,
  endFields,
  endOf,
  type Intention,
  type IntentionEnd,
  precedenceOf,
  readEnds,
} from "../../connect/intentions.ts";
import { emptyBytes, fromBase64, toBase64 } from "../../types/bytes.ts";
import { decodeJson, encodeJsonObject, encodeMap, encodeTime, type Struct, timeField } from "./values.ts";

export function encodeIntention(intention: Intention & Partial<Indexed>): Struct {
  const hash = fromBase64(intention.hash);
  return {
    ID: intention.id,
    ...endFields(intention),
    Action: intention.action,
    ...(intention.permissions.length > 0 && { Permissions: intention.permissions.map(encodeJsonObject) }),
    Description: intention.description,
    Meta: encodeMap(intention.meta),
    DefaultAddr: intention.defaultAddress,
    DefaultPort: intention.defaultPort,
    Precedence: precedenceOf(intention),
    Hash: "bytes" in hash ? hash.bytes : null,
    CreatedAt: encodeTime(intention.created),
    UpdatedAt: encodeTime(intention.updated),
    CreateIndex: intention.createIndex ?? 0,
    ModifyIndex: intention.modifyIndex ?? 0,
  };
}

/** Reads a stored intention. An unknown action denies. */
export function decodeIntention(fields: Fields): IntentionRecord {
  const { sourceType: _, action, ...content } = decodeDraft(fields);
  return {
    ...content,
    action: action === "allow" ? "allow" : "deny",
    hash: toBase64(fields.bytes("Hash") ?? emptyBytes),
    created: timeField(fields, "CreatedAt") ?? 0,
    updated: timeField(fields, "UpdatedAt") ?? 0,
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

export function decodeDraft(fields: Fields): IntentionDraft {
  const permissions = decodePermissions(decodeJson(fields.value("Permissions")), "agent");
  return {
    id: fields.text("ID"),
    ...decodeEnds(fields),
    sourceType: fields.text("SourceType"),
    action: permissions.length > 0 ? "" : fields.text("Action"),
    permissions,
    description: fields.text("Description"),
    meta: fields.textMap("Meta"),
    defaultAddress: fields.text("DefaultAddr"),
    defaultPort: fields.signed("DefaultPort"),
  };
}

export function decodeEnds(fields: Fields): Ends {
  return readEnds((name) => fields.text(name));
}

export function encodeEnd({ namespace, name }: IntentionEnd): Struct {
  return { Name: name, Namespace: namespace };
}

export function decodeEnd(fields: Fields): IntentionEnd {
  return endOf(fields.text("Name"), fields.text("Namespace"));
}
