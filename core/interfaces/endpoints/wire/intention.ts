/** structs.Intention. For Consul 1.8, pass an intention through `toLegacyIntention` first. */

import { emptyBytes } from "../../../base/bytes.ts";
import type { EpochMillis } from "../../../base/types/ids.ts";
import type { Fields } from "../../../formats/codec/fields.ts";
import { shapeVariant } from "../../../formats/schema/table.ts";
import type { IntentionRecord } from "../../../state/catalog/model/connect-records.ts";
import { intentionShape, plainDraftShape } from "../../../state/catalog/model/intention-shape.ts";
import type { Indexed } from "../../../state/catalog/model/records.ts";
import type { IntentionPermission, JwtRequirement } from "../../../state/connect/config-entries.ts";
import { l7IntentionShape } from "../../../state/connect/entry-schema.ts";
import { intentionEndsShape } from "../../../state/connect/intention-columns.ts";
import type { IntentionDraft } from "../../../state/connect/intention-rules.ts";
import { createIntentionEnd, type Intention, type IntentionEnd } from "../../../state/connect/intentions.ts";
import { decodeWithShape, encodeWithShape } from "./config-entry.ts";
import { wireReader, wireWriter } from "./record-codec.ts";
import { type Struct, timeField } from "./values.ts";

/** The wire has Go's zero time where a record has 0. */
const zeroAsAbsent = { convert: (time: EpochMillis) => time || null };
const writePlainFields = wireWriter<Intention>(
  shapeVariant(intentionShape, { Permissions: null, JWT: null, CreatedAt: zeroAsAbsent, UpdatedAt: zeroAsAbsent }),
);
const readPlainDraft = wireReader(plainDraftShape);

export const encodeEnds = wireWriter(intentionEndsShape);
export const decodeEnds = wireReader(intentionEndsShape);

export function encodeIntention(intention: Intention & Partial<Indexed>): Struct {
  const { permissions, jwt = null } = intention;
  const rules = { Permissions: permissions.length > 0 ? permissions : null, JWT: jwt };
  return { ...writePlainFields(intention), ...encodeWithShape(l7IntentionShape, rules) };
}

/** Reads a stored intention. An unknown action is treated as "deny". */
export function decodeIntention(fields: Fields): IntentionRecord {
  const { sourceType: _, action, ...content } = decodeDraft(fields);
  return {
    ...content,
    action: action === "allow" && content.permissions.length === 0 ? "allow" : "deny",
    hash: (fields.bytes("Hash") ?? emptyBytes).toBase64(),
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
  const { id, source, destination, action, ...plain } = readPlainDraft(fields);
  return {
    id,
    source,
    destination,
    sourceType: fields.text("SourceType"),
    action,
    permissions: Permissions,
    ...(JWT && { jwt: JWT }),
    ...plain,
  };
}

export function encodeServiceName({ namespace, name }: IntentionEnd): Struct {
  return { Name: name, Namespace: namespace };
}

export function decodeServiceName(fields: Fields): IntentionEnd {
  return createIntentionEnd(fields.text("Name"), fields.text("Namespace"));
}
