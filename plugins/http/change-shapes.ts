/** The JSON of changes and of versions of keys. Their records look as in the rest of the API. */

import { formatLocalTimestamp, utc } from "../../core/base/dates/time-zone.ts";
import { jsonString } from "../../core/formats/go/json-write.ts";
import {
  computed,
  emitEmpty,
  flag,
  pointer,
  type Shape,
  type StructShape,
  struct,
  text,
  uint,
} from "../../core/formats/schema/schema.ts";
import { defineRecord, field, omitEmpty, shapeVariant, table } from "../../core/formats/schema/table.ts";
import { jsonWriter } from "../../core/formats/schema/write-json.ts";
import {
  type Change,
  type ChangeKind,
  isHistoryGap,
  type KvHistoryGap,
  type Leader,
  type RecordByChangeKind,
} from "../../core/state/catalog/model/changes.ts";
import {
  checkRecordShape,
  kvRecordShape,
  nodeRecordShape,
  sessionRecordShape,
} from "../../core/state/catalog/model/record-tables.ts";
import { catalogServiceShape } from "../../core/state/catalog/model/record-variants.ts";
import type { KvRecord, LeaderTime } from "../../core/state/catalog/model/records.ts";
import { isDeletion } from "../../core/state/catalog/tables/kv-history.ts";

/** Null if the time is unknown. */
const leaderTime: Shape = {
  ...pointer(text),
  toJson: (time: LeaderTime) => (time > 0 ? jsonString(formatLocalTimestamp(time, utc)) : "null"),
};

function changeWriter(record: StructShape): (change: Change) => string {
  return jsonWriter(
    table<Change>("", {
      id: field("ID", text),
      index: field("Index", uint),
      time: field("Time", leaderTime),
      kind: field("Kind", text),
      isState: omitEmpty("State", flag),
      before: field("Before", pointer(record)),
      after: field("After", pointer(record)),
    }),
  );
}

const changedKeyShape = shapeVariant(
  kvRecordShape,
  {
    ValueOmitted: { ...flag, key: "isValueOmitted" },
    Value: { get: ({ isValueOmitted, value }: RecordByChangeKind["key"]) => (isValueOmitted ? null : value) },
  },
  "ValueOmitted ...",
);

const writers: Readonly<Record<ChangeKind, (change: Change) => string>> = {
  node: changeWriter(nodeRecordShape),
  service: changeWriter(shapeVariant(catalogServiceShape, { Node: { ...emitEmpty(text), key: "node" } }, "Node ...")),
  check: changeWriter(checkRecordShape),
  output: changeWriter(checkRecordShape),
  session: changeWriter(sessionRecordShape),
  key: changeWriter(changedKeyShape),
  tree: changeWriter(defineRecord("", { prefix: field("Prefix", text) })),
  leader: changeWriter(table<Leader>("", { node: field("Node", text), term: field("Term", uint) })),
  reset: changeWriter(struct({})),
  ready: changeWriter(struct({})),
};

export function changeJson(change: Change): string {
  return writers[change.kind](change);
}

const versionFields = {
  Version: { ...emitEmpty(uint), key: "modifyIndex" },
  Time: { ...emitEmpty(leaderTime), key: "time" },
  Author: { ...text, key: "author" },
  Deleted: emitEmpty(computed(flag, isDeletion)),
};

/** A version has all fields of a key, so that existing clients can decode it. */
export const kvVersionJson = jsonWriter(shapeVariant(kvRecordShape, versionFields, "Version Time Author Deleted ..."));

const gapEnd = defineRecord("", { index: field("Index", uint), time: field("Time", leaderTime) });
const gapShape = table<KvHistoryGap>("", { prefix: field("Prefix", text), end: field("End", pointer(gapEnd)) });
const gapJson = jsonWriter(defineRecord("", { gap: field("Gap", gapShape) }));

export function kvVersionOrGapJson(item: KvRecord | KvHistoryGap): string {
  return isHistoryGap(item) ? gapJson({ gap: item }) : kvVersionJson(item);
}
