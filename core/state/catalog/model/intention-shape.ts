import { computed, emitEmpty, int, type StructShape } from "../../../formats/schema/schema.ts";
import { defineRecord, type RecordShape, shapeVariant } from "../../../formats/schema/table.ts";
import { intentionColumns } from "../../connect/intention-columns.ts";
import type { IntentionDraft } from "../../connect/intention-rules.ts";
import { type Intention, precedenceOf } from "../../connect/intentions.ts";
import { indexColumns, withoutIndexes } from "./index-columns.ts";

const storedFields = defineRecord("structs.Intention", { ...intentionColumns, ...indexColumns });

const afterEnds = "Action Permissions JWT Meta DefaultAddr DefaultPort Precedence Hash CreateIndex ModifyIndex";

export const intentionShape = shapeVariant(
  storedFields,
  { Precedence: emitEmpty(computed(int, precedenceOf)) },
  `CreatedAt UpdatedAt ID Description SourceNS SourceName DestinationNS DestinationName SourceType ... ${afterEnds}`,
);

/** Only an intention with an ID has times. */
export const intentionJsonShape = shapeVariant(intentionShape, {
  CreatedAt: { isOptional: true, get: ({ id, created }: Intention) => (id === "" ? null : created) },
  UpdatedAt: { isOptional: true, get: ({ id, updated }: Intention) => (id === "" ? null : updated) },
});

/** The fields of a draft that the table's readers can read. */
export const plainDraftShape: RecordShape<Omit<IntentionDraft, "sourceType" | "permissions">> = shapeVariant(
  withoutIndexes(storedFields),
  {
    Permissions: null,
    JWT: null,
    Hash: null,
    CreatedAt: null,
    UpdatedAt: null,
  },
) as StructShape;
