/** A service's Proxy object and its locality, in requests and in replies. */
import type { Locality } from "../../../core/catalog/model/records.ts";
import { type FieldShape, proxyShape, type Shape, snakeCase, upstreamShape } from "../../../core/connect/proxy-shape.ts";
import { laterUpstream } from "../../../core/definitions/later-fields.ts";
import {
  any,
  bool,
  custom,
  type Decoded,
  type GoType,
  map,
  pointer,
  safeInt,
  slice,
  string,
  struct,
} from "../../../core/go/json-decode.ts";
import { jsonArray, jsonString, jsonValue } from "../../../core/go/json-write.ts";
import { isEmpty, isObject, type Json, type JsonObject } from "../../../core/types/json.ts";

const scalarTypes = { text: string, integer: safeInt, flag: bool, free: map(any) } as const;

/** Takes each field also in snake_case. `proxyRecord` decides which of the two wins. */
function typeOf(name: string, shape: FieldShape): GoType {
  if (typeof shape === "string") return scalarTypes[shape];
  if (Array.isArray(shape)) return slice(pointer(custom(typeOf(name.slice(0, -1), shape[0]))), `structs.${name}`);
  const fields = Object.entries(shape).flatMap(([field, inner]) => {
    const spellings = snakeCase(field).includes("_") ? [field, snakeCase(field)] : [field];
    return spellings.map((spelling) => [spelling, typeOf(field, inner)]);
  });
  return struct(`structs.${name}`, Object.fromEntries(fields), shape === upstreamShape ? laterUpstream : {});
}

export const proxyType = custom(typeOf("ConnectProxyConfig", proxyShape));
export const localityType = struct("structs.Locality", { Region: string, Zone: string });

/** Returns the field of a record, or nothing. */
export function localityField(given: Decoded): { readonly locality: Locality } | undefined {
  const { Region: region = "", Zone: zone = "" } = (given ?? {}) as Readonly<Record<string, string>>;
  return given ? { locality: { region, zone } } : undefined;
}

export function localityJson(locality: Locality | undefined): string {
  return locality === undefined ? "null" : `{"Region":${jsonString(locality.region)},"Zone":${jsonString(locality.zone)}}`;
}

/** The fields that a reply has even if they are empty, as "PARENT.FIELD". */
const extensionFields = ["Name", "Required", "Arguments", "ConsulVersion", "EnvoyVersion"].map(
  (name) => `EnvoyExtensions.${name}`,
);
const keptByAgent = [
  ".MeshGateway",
  ".Expose",
  "Upstreams.DestinationName",
  "Upstreams.MeshGateway",
  "Paths.ParsedFromCheck",
  ...extensionFields,
];
const kept = {
  agent: new Set(keptByAgent),
  catalog: new Set([...keptByAgent, ".Mode", "Upstreams.DestinationType", "Upstreams.Datacenter"]),
};
const zeros = { text: "", integer: 0, flag: false, free: null } as const;
const noProxy = structJson(proxyShape, {}, "", kept.catalog);

/** An agent shows its own services with fewer empty fields than the catalog does. */
export function proxyJson(proxy: JsonObject | undefined, shownBy: keyof typeof kept = "catalog"): string {
  return proxy === undefined && shownBy === "catalog" ? noProxy : structJson(proxyShape, proxy ?? {}, "", kept[shownBy]);
}

function structJson(shape: Shape, given: Json, parent: string, keptFields: ReadonlySet<string>): string {
  const members: string[] = [];
  for (const [name, inner] of Object.entries(shape)) {
    const value = (isObject(given) ? given[name] : null) ?? null;
    if (isEmpty(value) && !keptFields.has(`${parent}.${name}`)) continue;
    let json: string;
    if (typeof inner === "string") json = jsonValue(value ?? zeros[inner]);
    else if (!Array.isArray(inner)) json = structJson(inner, value, name, keptFields);
    else json = jsonArray(Array.isArray(value) ? value : [], (item) => structJson(inner[0], item, name, keptFields));
    members.push(`"${name}":${json}`);
  }
  return `{${members.join(",")}}`;
}
