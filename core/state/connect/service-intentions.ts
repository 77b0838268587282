/**
 * An entry of the kind `service-intentions` is all intentions with one destination. The catalog
 * stores a row for each source, and makes the entry when it is read.
 */

import { withoutEmpty } from "../../base/objects/json.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import { jsonReader } from "../../formats/schema/read.ts";
import type { ConfigEntry, SourceIntention } from "./config-entries.ts";
import { sourceShape } from "./intention-columns.ts";
import { contentHash, createIntentionEnd, type Intention, type IntentionEnd, precedenceOf } from "./intentions.ts";

export const intentionsKind = "service-intentions";
export type IntentionsEntry = ConfigEntry<typeof intentionsKind>;

const readSource = jsonReader(sourceShape({ prefix: "", namespaceField: "Namespace" }));

type Indexes = Readonly<Record<"createIndex" | "modifyIndex", LogIndex>>;

/** The rows that store an entry. An unknown action denies. */
export function intentionsFromEntry({ Name, Meta = {}, JWT, Sources = [] }: IntentionsEntry): readonly Intention[] {
  return Sources.map((source, position) => {
    const { LegacyID: id = "", Permissions: permissions = [] } = source;
    const row: Intention = {
      id,
      source: readSource(source),
      destination: createIntentionEnd(Name),
      action: source.Action === "allow" && permissions.length === 0 ? "allow" : "deny",
      permissions,
      ...(JWT && { jwt: JWT }),
      position,
      description: source.Description ?? "",
      meta: id === "" ? Meta : (source.LegacyMeta ?? {}),
      defaultAddress: "",
      defaultPort: 0,
      hash: "",
      created: source.LegacyCreateTime ?? 0,
      updated: source.LegacyUpdateTime ?? 0,
    };
    return id === "" ? row : { ...row, hash: contentHash(row) };
  });
}

/**
 * Builds the entry from rows with the same destination name. Undefined if all are left out.
 *
 * Consul 1.8 took any namespace. As in Consul's own migration, the wildcard counts as the default
 * namespace, where the more exact intention wins, and other namespaces are left out.
 */
export function entryFromIntentions(
  rows: readonly (Intention & Indexes)[],
): ({ readonly entry: IntentionsEntry } & Indexes) | undefined {
  const isLocal = ({ namespace }: IntentionEnd) => namespace === "default" || namespace === "*";
  const ordered = rows
    .filter(({ source, destination }) => isLocal(source) && isLocal(destination))
    .sort((a, b) => precedenceOf(b) - precedenceOf(a) || a.createIndex - b.createIndex || (a.position ?? 0) - (b.position ?? 0));
  const [first] = ordered;
  if (first === undefined) return undefined;
  const sources = new Map<string, SourceIntention>();
  for (const row of ordered) {
    const key = JSON.stringify([row.source.name, row.source.remote]);
    if (!sources.has(key)) sources.set(key, entrySourceOf(row));
  }
  const common = { ...withoutEmpty({ Meta: first.id === "" ? first.meta : {} }), ...(first.jwt && { JWT: first.jwt }) };
  return {
    entry: { Kind: intentionsKind, Name: first.destination.name, Sources: [...sources.values()], ...common },
    ...entryRaftIndexes(rows),
  };
}

export function entrySourceOf(row: Intention): SourceIntention {
  const { id, source, destination, permissions } = row;
  return withoutEmpty({
    Name: source.name,
    ...source.remote,
    Action: permissions.length > 0 ? "" : row.action,
    Permissions: permissions,
    Precedence: precedenceOf({ source: createIntentionEnd(source.name), destination: createIntentionEnd(destination.name) }),
    Type: "consul",
    Description: row.description,
    ...(id !== "" && { LegacyID: id, LegacyMeta: row.meta, LegacyCreateTime: row.created, LegacyUpdateTime: row.updated }),
  });
}

/** 0 if there are no rows. */
export function entryRaftIndexes(rows: readonly Indexes[]): Indexes {
  return {
    createIndex: rows.reduce((first, row) => Math.min(first, row.createIndex), rows[0]?.createIndex ?? 0),
    modifyIndex: rows.reduce((last, row) => Math.max(last, row.modifyIndex), 0),
  };
}
