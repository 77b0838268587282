/** The versions of keys, as the HTTP API lists them. */

import { isObject } from "../../../core/base/objects/json.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { CommandError, orFail } from "../command.ts";
import { type Api, ApiError, isFilteredByAcls, parseJsonBody } from "./api.ts";
import { type Fields, fieldsOf, fieldText, recordListOf } from "./fields.ts";
import { type KvPair, pairOf } from "./kv.ts";

/** The number of a version is its `modifyIndex`. */
export interface KvVersion extends KvPair {
  /** In RFC 3339. "" if it is unknown. */
  readonly time: string;
  /** "" if it was written without ACLs. */
  readonly author: string;
  readonly isDeletion: boolean;
  /** As the agent sent it. */
  readonly json: ExactJson;
}

/** Before `index`, versions of the keys with this prefix may be missing. */
export interface HistoryGap {
  readonly prefix: string;
  readonly index: bigint;
  /** In RFC 3339. "" if no time is too early. */
  readonly time: string;
}

export interface TreeHistory {
  /** Oldest first. */
  readonly versions: readonly KvVersion[];
  /** The gap that ends last. Undefined if the history is off for the prefix. */
  readonly lastGap: HistoryGap | undefined;
  /** The prefixes below this one for which the history is off. */
  readonly excluded: readonly string[];
  readonly hasAcls: boolean;
  /** ACLs have hidden some keys. */
  readonly isFiltered: boolean;
}

export const keepsNone = "Error! This cluster keeps no history of keys. The agent and its servers must be Proconsul.";

export async function readTreeHistory(api: Api, prefix: string): Promise<TreeHistory> {
  const request = { method: "GET", path: `/v1/kv/${prefix}`, query: { history: "", recurse: "" } } as const;
  const reading = api.request(request).catch((error: unknown) => {
    // Consul ignores the parameter, and so answers 404 for a tree that is empty.
    const isUnsupported = error instanceof ApiError && (error.status === 404 || error.status === 501);
    throw isUnsupported ? new CommandError(keepsNone) : error;
  });
  const response = await orFail("Error querying Consul agent", reading);
  const items = recordListOf(parseJsonBody(response));
  const versions = items.filter((item) => item["Gap"] === undefined).map(versionOf);
  const gaps = items.filter((item) => item["Gap"] !== undefined).map((item) => fieldsOf(item["Gap"]));
  const excluded = gaps.filter((gap) => gap["End"] === null).map((gap) => fieldText(gap, "Prefix"));
  const ended = gaps.filter((gap) => gap["End"] !== null).map(gapOf);

  return {
    versions: versions.sort((one, other) => Number(one.modifyIndex - other.modifyIndex)),
    lastGap: excluded.includes(prefix) ? undefined : ended.sort((one, other) => Number(one.index - other.index)).at(-1),
    excluded,
    hasAcls: response.headers["x-consul-default-acl-policy"] !== undefined,
    isFiltered: isFilteredByAcls(response.headers),
  };
}

function gapOf(gap: Fields): HistoryGap {
  return { prefix: fieldText(gap, "Prefix"), index: BigInt(fieldText(gap["End"], "Index")), time: fieldText(gap["End"], "Time") };
}

export function versionOf(json: ExactJson): KvVersion {
  // Consul ignores the parameter, and answers with the current value.
  if (!isObject(json) || json["Version"] === undefined) throw new CommandError(keepsNone);
  return {
    ...pairOf(json),
    time: String(json["Time"] ?? ""),
    author: String(json["Author"] ?? ""),
    isDeletion: json["Deleted"] === true,
    json,
  };
}
