/**
 * The record of what each directory owns: JSON lists of IDs in the keys consul-apply/NAME/0, 1, …
 *
 * An ID is added before its resource is written, and removed after the resource is deleted. It
 * never moves to another key. So the record is complete wherever a run is interrupted.
 */

import { text, utf8 } from "../../../core/base/bytes.ts";
import type { KvOperation } from "../../shared/kv-transactions.ts";
import type { Api } from "../api/api.ts";
import { type KvPair, receivePairs } from "../api/kv.ts";
import { writeKeys } from "../api/kv-writer.ts";

export const ownershipPrefix = "consul-apply/";

/** A part that has reached this size takes no more IDs. It then still fits a transaction. */
const partBytesMax = 256 * 1024;

interface Part {
  readonly key: string;
  readonly index: number;
  readonly ids: readonly string[];
}

export function recordKey(owner: string, partNumber = 0): string {
  return `${ownershipPrefix}${owner}/${partNumber}`;
}

export async function readOwned(api: Api, owner: string): Promise<ReadonlySet<string>> {
  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  return new Set(parts.flatMap(({ ids }) => ids));
}

/** Maps each ID that another directory owns to that directory's name. */
export async function readOtherOwners(api: Api, owner: string): Promise<ReadonlyMap<string, string>> {
  const { parts, isFiltered } = await readParts(api, ownershipPrefix);
  if (isFiltered)
    throw new Error(
      `-prune must see what other directories own. Give the token key_prefix "${ownershipPrefix}" { policy = "read" }`,
    );

  const owners = new Map<string, string>();
  for (const { key, ids } of parts) {
    const [, name = ""] = key.split("/");
    if (name !== owner) for (const id of ids) owners.set(id, name);
  }
  return owners;
}

export async function claim(api: Api, owner: string, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;

  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  const operations: KvOperation[] = [];
  let next = 0;
  for (let number = 0; next < ids.length; number++) {
    const key = recordKey(owner, number);
    const part = parts.find((each) => each.key === key) ?? { key, index: 0, ids: [] };
    const extended = [...part.ids];
    let bytes = sizeOf(part.ids);
    for (; next < ids.length && bytes < partBytesMax; next++) {
      const id = ids[next] as string;
      extended.push(id);
      bytes += sizeOf(id);
    }
    if (extended.length > part.ids.length) operations.push(replacement(part, extended));
  }
  await writeKeys(api, operations);
}

export async function release(api: Api, owner: string, ids: ReadonlySet<string>): Promise<void> {
  if (ids.size === 0) return;

  const { parts } = await readParts(api, `${ownershipPrefix}${owner}/`);
  const operations = parts.flatMap((part) => {
    const remaining = part.ids.filter((id) => !ids.has(id));
    return remaining.length < part.ids.length ? [replacement(part, remaining)] : [];
  });
  await writeKeys(api, operations);
}

function replacement({ key, index }: Part, ids: readonly string[]): KvOperation {
  if (ids.length === 0) return { Verb: "delete-cas", Key: key, Index: index };
  return { Verb: "cas", Key: key, Index: index, Value: utf8(JSON.stringify(ids)).toBase64() };
}

function sizeOf(json: string | readonly string[]): number {
  return utf8(JSON.stringify(json)).length;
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
    const ids: unknown[] = JSON.parse(text(value));
    return { key, index: Number(modifyIndex), ids: ids.map(String) };
  } catch (cause) {
    throw new Error(`The key ${key} is not a record of "consul apply". Restore or delete it`, { cause });
  }
}
