/** structs.Intention. For Consul 1.8, pass an intention through `toLegacyIntention` first. */

import type { IntentionRecord } from "../../catalog/model/connect-records.ts";
import type { Indexed } from "../../catalog/model/records.ts";
import type { Fields } from "../../codec/fields.ts";
import type { IntentionPermission, JwtRequirement } from "../../connect/config-entries.ts";
import { l7IntentionShape } from "../../connect/entry-schema.ts";
import type { IntentionDraft } from "../../connect/intention-rules.ts";
import {
  createIntentionEnd,
  endsFromWireFields,
  endsToWireFields,
  type Intention,
  type IntentionEnd,
  type IntentionEnds,
  precedenceOf,
} from "../../connect/intentions.ts";
import { emptyBytes, fromBase64, toBase64 } from "../../values/bytes.ts";
import { decodeWithShape, encodeWithShape } from "./config-entry.ts";
import { encodeMap, encodeTime, type Struct, timeField } from "./values.ts";

export function encodeIntention(intention: Intention & Partial<Indexed>): Struct {
  const { permissions, jwt = null } = intention;
  const hash = fromBase64(intention.hash);
  return {
    ID: intention.id,
    ...endsToWireFields(intention),
    Action: permissions.length > 0 ? "" : intention.action,
    ...encodeWithShape(l7IntentionShape, { Permissions: permissions.length > 0 ? permissions : null, JWT: jwt }),
    Description: intention.description,
    Meta: encodeMap(intention.meta),
    DefaultAddr: intention.defaultAddress,
    DefaultPort: intention.defaultPort,
    Precedence: precedenceOf(intention),
    Hash: "bytes" in hash ? hash.bytes : null,
    CreatedAt: encodeTime(intention.created || undefined),
    UpdatedAt: encodeTime(intention.updated || undefined),
    CreateIndex: intention.createIndex ?? 0,
    ModifyIndex: intention.modifyIndex ?? 0,
  };
}

/** Reads a stored intention. An unknown action is treated as "deny". */
export function decodeIntention(fields: Fields): IntentionRecord {
  const { sourceType: _, action, ...content } = decodeDraft(fields);
  return {
    ...content,
    action: action === "allow" && content.permissions.length === 0 ? "allow" : "deny",
    hash: toBase64(fields.bytes("Hash") ?? emptyBytes),
    created: timeField(fields, "CreatedAt") ?? 0,
    updated: timeField(fields, "UpdatedAt") ?? 0,
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

export function decodeDraft(fields: Fields): IntentionDraft {
  const rules = new Map(["Permissions", "JWT"].map((name) => [name, fields.value(name)]));
  const { Permissions = [], JWT } = decodeWithShape(l7IntentionShape, rules) as {
    Permissions?: IntentionPermission[];
    JWT?: JwtRequirement;
  };
  return {
    id: fields.text("ID"),
    ...decodeSourceAndDestination(fields),
    sourceType: fields.text("SourceType"),
    action: fields.text("Action"),
    permissions: Permissions,
    ...(JWT && { jwt: JWT }),
    description: fields.text("Description"),
    meta: fields.textMap("Meta"),
    defaultAddress: fields.text("DefaultAddr"),
    defaultPort: fields.signed("DefaultPort"),
  };
}

export function decodeSourceAndDestination(fields: Fields): IntentionEnds {
  return endsFromWireFields((name) => fields.text(name));
}

export function encodeServiceName({ namespace, name }: IntentionEnd): Struct {
  return { Name: name, Namespace: namespace };
}

export function decodeServiceName(fields: Fields): IntentionEnd {
  return createIntentionEnd(fields.text("Name"), fields.text("Namespace"));
}
