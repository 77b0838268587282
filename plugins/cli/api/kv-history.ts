/** The versions of a key, for `kv history`, `kv diff` and `kv restore`. */
import { type ExactJson, isObject } from "../../../core/types/json.ts";
import { CommandError, orFail } from "../command.ts";
import { type Api, ApiError } from "./api.ts";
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

/** Newest first. */
export type KvVersions = readonly [KvVersion, ...KvVersion[]];

const keepsNone = "Error! This cluster keeps no history of keys. The agent and its servers must be Proconsul.";

const howToEnable = '\nEarlier versions are kept only after "consul kv history -enable PREFIX".';

/** Throws `CommandError` if the key has no versions, or the cluster keeps none. */
export async function readVersions(api: Api, key: string): Promise<KvVersions> {
  if (key === "") throw new CommandError("Error! Missing KEY argument");
  const reading = api.getJson(`/v1/kv/${key}`, { history: "" }).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 404) return [];
    throw error instanceof ApiError && error.status === 501 ? new CommandError(keepsNone) : error;
  });
  const body = await orFail("Error querying Consul agent", reading);
  const [newest, ...earlier] = Array.isArray(body) ? body.map(versionOf) : [];
  if (newest === undefined) throw new CommandError(`Error! No key exists, and no version is kept, at: ${key}${howToEnable}`);
  return [newest, ...earlier];
}

function versionOf(json: ExactJson): KvVersion {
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

/** Throws a `CommandError` that lists the versions if this one is not among them. */
export function findVersion(versions: KvVersions, wanted: string): KvVersion {
  const found = versions.find(({ modifyIndex }) => String(modifyIndex) === wanted);
  if (found !== undefined) return found;
  const kept = versions.map(({ modifyIndex }) => modifyIndex).join(", ");
  throw new CommandError(
    `Error! ${versions[0].key} has no version ${wanted}. These are kept: ${kept}${versions.length === 1 ? howToEnable : ""}`,
  );
}
