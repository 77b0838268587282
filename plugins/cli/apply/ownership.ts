/**
 * The record of what each directory owns: JSON objects in the keys consul-apply/NAME/0, 1, …, such
 * as {"key shop/limit": "", "policy shop": "API_ID"}.
 *
 * An ID is added before its resource is written, and removed after the resource is deleted. It
 * never moves to another key. So the record is complete wherever a run is interrupted. Only the API
 * ID of a new resource may be missing then, and the next run finds that by the name.
 */

import { text, utf8 } from "../../../core/base/bytes.ts";
import { isObject } from "../../../core/base/objects/json.ts";
import type { Json } from "../../../core/base/types/json.ts";
import type { KvOperation } from "../../shared/kv-transactions.ts";
import type { Api } from "../api/api.ts";
import { type KvPair, receivePairs } from "../api/kv.ts";
import { writeKeys } from "../api/kv-writer.ts";
import type { Owned } from "./resource.ts";

export const ownershipPrefix = "consul-apply/";

/** A part that has reached this size takes no more IDs. It then still fits a transaction. */
const partBytesMax = 256 * 1024;

interface Part {
  readonly key: string;
  readonly index: number;
  readonly owned: Owned;
}

export function recordKey(owner: string, partNumber = 0): string {
  return `${ownershipPrefix}${owner}/${partNumber}`;
}

export async function readOwned(api: Api, owner: string): Promise<Owned> {
  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  return new Map(parts.flatMap(({ owned }) => [...owned]));
}

/** Maps each ID that another directory owns to that directory's name. */
export async function readOtherOwners(api: Api, owner: string): Promise<ReadonlyMap<string, string>> {
  const { parts, isFiltered } = await readParts(api, ownershipPrefix);
  if (isFiltered)
    throw new Error(
      `-prune must see what other directories own. Give the token key_prefix "${ownershipPrefix}" { policy = "read" }`,
    );

  const owners = new Map<string, string>();
  for (const { key, owned } of parts) {
    const [, name = ""] = key.split("/");
    if (name !== owner) for (const id of owned.keys()) owners.set(id, name);
  }
  return owners;
}

/** Adds the IDs that the record lacks, and replaces the API IDs of the others. */
export async function claim(api: Api, owner: string, claims: Owned): Promise<void> {
  if (claims.size === 0) return;

  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  const edited = new Map<Part, Map<string, string>>();
  const edit = (part: Part) => edited.getOrInsertComputed(part, () => new Map(part.owned));

  const additions: string[] = [];
  for (const [id, apiId] of claims) {
    const part = parts.find(({ owned }) => owned.has(id));
    if (part === undefined) additions.push(id);
    else edit(part).set(id, apiId);
  }

  let next = 0;
  for (let number = 0; next < additions.length; number++) {
    const key = recordKey(owner, number);
    const part = parts.find((each) => each.key === key) ?? { key, index: 0, owned: new Map() };
    let bytes = [...part.owned.keys()].reduce((sum, id) => sum + sizeOf(id), 0);
    for (; next < additions.length && bytes < partBytesMax; next++) {
      const id = additions[next] as string;
      edit(part).set(id, claims.get(id) as string);
      bytes += sizeOf(id);
    }
  }
  await writeKeys(
    api,
    [...edited].map(([part, owned]) => replacement(part, owned)),
  );
}

export async function release(api: Api, owner: string, ids: ReadonlySet<string>): Promise<void> {
  if (ids.size === 0) return;

  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  const operations = parts.flatMap((part) => {
    const remaining = new Map(part.owned.entries().filter(([id]) => !ids.has(id)));
    return remaining.size < part.owned.size ? [replacement(part, remaining)] : [];
  });
  await writeKeys(api, operations);
}

function replacement({ key, index }: Part, owned: Owned): KvOperation {
  if (owned.size === 0) return { Verb: "delete-cas", Key: key, Index: index };
  return { Verb: "cas", Key: key, Index: index, Value: utf8(JSON.stringify(Object.fromEntries(owned))).toBase64() };
}

/** Room for a UUID and its punctuation, which may be filled in later. */
const apiIdBytes = 40;
const nonAscii = /\P{ASCII}/u;

function sizeOf(id: string): number {
  // Encoding is slow, and most IDs have one byte for each character.
  const json = JSON.stringify(id);
  return (nonAscii.test(json) ? utf8(json).length : json.length) + apiIdBytes;
}

async function readParts(api: Api, prefix: string): Promise<{ readonly parts: readonly Part[]; readonly isFiltered: boolean }> {
  const pairs: KvPair[] = [];
  const { isFiltered } = await receivePairs(api, prefix, (pair) => pairs.push(pair));
  // A web UI may have created a folder.
  const parts = pairs.filter(({ key }) => !key.endsWith("/")).map(parsePart);
  return { parts, isFiltered };
}

function parsePart({ key, value, modifyIndex }: KvPair): Part {
  try {
    const record: Json = JSON.parse(text(value));
    if (!isObject(record)) throw new Error("expected an object");
    const owned = new Map(Object.entries(record).map(([id, apiId]) => [id, String(apiId)]));
    return { key, index: Number(modifyIndex), owned };
  } catch (cause) {
    throw new Error(`The key ${key} is not a record of "consul apply". Restore or delete it`, { cause });
  }
}
