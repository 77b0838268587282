/** An intention allows or denies connections from one service to another. */

import { compareAsUtf8 } from "../../base/bytes.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { sameName } from "../../base/text/names.ts";
import type { Json } from "../../base/types/json.ts";
import { hashString } from "../../formats/go/hash-structure.ts";
import { jsonWithSortedKeys } from "../../formats/go/json-write.ts";
import type { RowOf } from "../../formats/schema/table.ts";
import type { intentionColumns } from "./intention-columns.ts";

/** Each part may be "*". */
export type IntentionEnd = Intention["source"];

export type Side = "source" | "destination";
export type IntentionEnds = Readonly<Record<Side, IntentionEnd>>;

export type Intention = RowOf<typeof intentionColumns>;

export function createIntentionEnd(name: string, namespace = ""): IntentionEnd {
  return { namespace: namespace || "default", name };
}

/** Reads "name" or "namespace/name". Undefined if there are more slashes. */
export function parseEnd(text: string): IntentionEnd | undefined {
  // Of three parts, the first is a partition. Only the default one exists.
  const [first = "", second, third] = text.replace(/^default\/(?=.*\/)/, "").split("/", 3);
  if (third !== undefined) return undefined;
  return second === undefined ? createIntentionEnd(first) : createIntentionEnd(second, first);
}

/** Case matters only for a source, which proxies compare with the name in a certificate. */
export function sameEnd(side: Side, left: IntentionEnd, right: IntentionEnd): boolean {
  const hasName = side === "source" ? left.name === right.name : sameName(left.name, right.name);
  return hasName && left.namespace === right.namespace && deepEqual(left.remote, right.remote);
}

export function sameEnds(left: IntentionEnds, right: IntentionEnds): boolean {
  return sameEnd("source", left.source, right.source) && sameEnd("destination", left.destination, right.destination);
}

/** The ends that an intention may have if it applies to `end`, the most exact one first. */
export function exactAndWildcardEnds(end: IntentionEnd): readonly IntentionEnd[] {
  return [end, createIntentionEnd("*", end.namespace), createIntentionEnd("*", "*")].slice(2 - exactParts(end));
}

/** `matched` are the intentions that apply to one of the ends, in order of precedence. */
export function findDecidingIntention(ends: IntentionEnds, matched: readonly Intention[]): Intention | undefined {
  const sources = exactAndWildcardEnds(ends.source);
  const destinations = exactAndWildcardEnds(ends.destination);
  return matched.find(
    (row) =>
      sources.some((end) => sameEnd("source", end, row.source)) &&
      destinations.some((end) => sameEnd("destination", end, row.destination)),
  );
}

/** From 1 to 9. The highest one decides. */
export function precedenceOf({ source, destination }: IntentionEnds): number {
  return 3 * exactParts(destination) + exactParts(source) + 1;
}

function exactParts({ namespace, name }: IntentionEnd): number {
  return namespace === "*" ? 0 : name === "*" ? 1 : 2;
}

/** The sort order of every list of intentions. */
export function byPrecedence(left: IntentionEnds, right: IntentionEnds): number {
  return (
    precedenceOf(right) - precedenceOf(left) || byName(left.source, right.source) || byName(left.destination, right.destination)
  );
}

function byName(left: IntentionEnd, right: IntentionEnd): number {
  return compareAsUtf8(left.namespace, right.namespace) || compareAsUtf8(left.name, right.name);
}

/** "default/web => default/db (ID: …, Precedence: 9, Action: DENY)" */
export function intentionText(intention: Intention): string {
  const { id, source, destination, action, permissions } = intention;
  const ends = `${source.namespace}/${source.name} => ${destination.namespace}/${destination.name}`;
  const effect = permissions.length > 0 ? `Permissions: ${permissions.length}` : `Action: ${action.toUpperCase()}`;
  return `${ends} (${id && `ID: ${id}, `}Precedence: ${precedenceOf(intention)}, ${effect})`;
}

/** The action for an L4 connection. It cannot present a JWT, so a JWT requirement denies it. */
export function connectionAction({ action, jwt }: Intention): Intention["action"] {
  return jwt?.Providers ? "deny" : action;
}

/** An intention with an ID may have permissions whatever the protocol, if 0.1.0 wrote it. */
export function needsHttp({ id, permissions }: Intention): boolean {
  return id === "" && permissions.length > 0;
}

export function jwtProvidersOf({ jwt, permissions }: Intention): readonly string[] {
  return [jwt, ...permissions.map(({ JWT }) => JWT)].flatMap((demand) => demand?.Providers ?? []).map(({ Name = "" }) => Name);
}

/** Consul 1.8 knows intentions only by ID, so one without an ID gets one from its names. */
export function storedOrDerivedId({ id, source, destination }: Intention): string {
  const half = (end: IntentionEnd) => digest(end).toHex();
  return id || (half(destination) + half(source)).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Changes whenever the content does. */
export function contentHash({ source, destination, action, description, meta }: Intention): string {
  return digest([source, destination, action, description, meta]).toBase64();
}

function digest(value: object): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(hashString(jsonWithSortedKeys(value as Json)));
}

/**
 * Converts an intention for Consul 1.8: L7 permissions become a denial. Undefined for a
 * remote source, which 1.8 would take for a local service.
 */
export function toLegacyIntention<Row extends Intention>(row: Row): Row | undefined {
  if (row.source.remote) return undefined;
  const seen = { ...row, id: storedOrDerivedId(row), action: connectionAction(row), permissions: [] };
  return { ...seen, hash: row.hash || contentHash(seen) };
}
