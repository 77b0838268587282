/** Config entries and their parts as Consul's HTTP API shows them. */
import { jsonArray, jsonMap, jsonValue } from "../go/json-write.ts";
import type { Json, JsonObject } from "../types/json.ts";
import { type Shape, zeroOf } from "./entry-schema.ts";

/** `value` is in the stored form. */
export function shapedJson(shape: Shape, value: Json = zeroOf(shape)): string {
  if (value === null) return "null";
  if (shape.kind === "list") return jsonArray(value as readonly Json[], (item) => shapedJson(shape.of, item));
  if (shape.kind === "map") return jsonMap(value as JsonObject, (item) => shapedJson(shape.of, item));
  if (shape.kind !== "struct") return jsonValue(value);
  const members = value as JsonObject;
  const shown = Object.entries(shape.fields).filter(([name, field]) => field.isAlwaysShown || members[name] !== undefined);
  return `{${shown.map(([name, field]) => `"${name}":${shapedJson(field, members[name])}`).join(",")}}`;
}
