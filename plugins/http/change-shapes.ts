/** The JSON of changes and of versions of keys. Their records look as in the rest of the API. */

import { formatLocalTimestamp, utc } from "../../core/base/dates/time-zone.ts";
import { jsonString } from "../../core/formats/go/json-write.ts";
import {
  type Change,
  type ChangeKind,
  isHistoryGap,
  type KvHistoryGap,
  type RecordByChangeKind,
} from "../../core/state/catalog/model/changes.ts";
import type { KvRecord, LeaderTime } from "../../core/state/catalog/model/records.ts";
import { isDeletion } from "../../core/state/catalog/tables/kv-history.ts";
import { checkJson, kvJson, nodeJson, nodeServiceJson, sessionJson } from "./shapes.ts";

const writers: { readonly [Kind in ChangeKind]: (record: RecordByChangeKind[Kind]) => string } = {
  node: nodeJson,
  service: (record) => `{"Node":${jsonString(record.node)},${nodeServiceJson(record).slice(1)}`,
  check: checkJson,
  output: checkJson,
  session: sessionJson,
  key: (record) => (record.isValueOmitted ? `{"ValueOmitted":true,${kvJson(record, "no value").slice(1)}` : kvJson(record)),
  tree: ({ prefix }) => `{"Prefix":${jsonString(prefix)}}`,
  leader: ({ node, term }) => `{"Node":${jsonString(node)},"Term":${term}}`,
  reset: () => "null",
  ready: () => "null",
};

export function changeJson({ id, index, time, kind, isState, before, after }: Change): string {
  const write = writers[kind] as (record: object) => string;
  return (
    `{"ID":${jsonString(id)},"Index":${index},"Time":${timeJson(time)},"Kind":"${kind}",${isState ? '"State":true,' : ""}` +
    `"Before":${before === undefined ? "null" : write(before)},"After":${after === undefined ? "null" : write(after)}}`
  );
}

/** A version has all fields of a key, so that existing clients can decode it. */
export function kvVersionJson(record: KvRecord): string {
  const author = record.author === undefined ? "" : `"Author":${jsonString(record.author)},`;
  return `{"Version":${record.modifyIndex},"Time":${timeJson(record.time)},${author}"Deleted":${isDeletion(record)},${kvJson(record).slice(1)}`;
}

export function kvVersionOrGapJson(item: KvRecord | KvHistoryGap): string {
  if (!isHistoryGap(item)) return kvVersionJson(item);
  const { prefix, end } = item;
  const endJson = end === undefined ? "null" : `{"Index":${end.index},"Time":${timeJson(end.time)}}`;
  return `{"Gap":{"Prefix":${jsonString(prefix)},"End":${endJson}}}`;
}

function timeJson(time: LeaderTime = 0): string {
  return time > 0 ? `"${formatLocalTimestamp(time, utc)}"` : "null";
}
