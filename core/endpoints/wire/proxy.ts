/** The struct that configures a proxy. Empty fields are left out, and Go reads them as zero. */
import { Fields } from "../../codec/fields.ts";
import { type Encodable, Malformed } from "../../codec/msgpack.ts";
import { type FieldShape, proxyShape, type Shape } from "../../connect/proxy-shape.ts";
import { isEmpty, isObject, type Json, type JsonObject } from "../../types/json.ts";
import { decodeJson, encodeJson, type Struct } from "./values.ts";

export function encodeProxy(proxy: JsonObject | undefined): Struct {
  return proxy === undefined ? {} : encodeStruct(proxyShape, proxy);
}

function encodeStruct(shape: Shape, given: Json): Struct {
  const struct: Record<string, Encodable> = {};
  for (const [name, value] of Object.entries(isObject(given) ? given : {}))
    if (Object.hasOwn(shape, name) && !isEmpty(value)) struct[name] = encodeField(shape[name] as FieldShape, value);
  return struct;
}

function encodeField(shape: FieldShape, value: Json): Encodable {
  if (typeof shape === "string") return shape === "integer" ? numberOf(value) : encodeJson(value);
  if (!Array.isArray(shape)) return encodeStruct(shape, value);
  return Array.isArray(value) ? value.map((item) => encodeStruct(shape[0], item)) : null;
}

/** Returns undefined if no field is set, as for every ordinary service. Throws `Malformed`. */
export function decodeProxy(fields: Fields): JsonObject | undefined {
  if (fields.isZero) return undefined;
  const proxy = decodeStruct(proxyShape, fields);
  return isEmpty(proxy) ? undefined : proxy;
}

function decodeStruct(shape: Shape, fields: Fields): JsonObject {
  const struct: Record<string, Json> = {};
  for (const name in shape) {
    const value = fields.has(name) ? decodeField(shape[name] as FieldShape, fields, name) : null;
    if (!isEmpty(value)) struct[name] = value;
  }
  return struct;
}

function decodeField(shape: FieldShape, fields: Fields, name: string): Json {
  if (Array.isArray(shape)) return fields.list(name).map((item) => decodeStruct(shape[0], new Fields(item)));
  if (typeof shape !== "string") return decodeStruct(shape, fields.fields(name));
  if (shape !== "free") return shape === "text" ? fields.text(name) : shape === "flag" ? fields.flag(name) : fields.int64(name);
  const free = decodeJson(fields.value(name));
  if (free !== null && !isObject(free)) throw new Malformed(`${name} is not a map`);
  return free;
}

export const textOf = (value: Json | undefined): string => (typeof value === "string" ? value : "");
export const numberOf = (value: Json | undefined): number => (typeof value === "number" ? value : 0);
