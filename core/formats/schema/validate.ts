/** Checks the types in a record that comes from outside, such as a row of a snapshot. */
import { unreachable } from "../../base/errors/errors.ts";
import { isUint64 } from "../../base/id-checks.ts";
import type { JsonObject } from "../../base/types/json.ts";
import { anything, type Shape, type ShapeOf, type StructShape, snakeCase, tested } from "./schema.ts";
import type { AnyRecord } from "./table.ts";

/** The last millisecond of the year 9999, where RFC 3339 ends. */
const timeMax = 253_402_300_799_999;

export function isRecord(value: unknown): value is AnyRecord {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}

/** Free-form data, which is `map[string]interface{}` in Go. Any object is valid. */
export const freeForm: ShapeOf<JsonObject> = { kind: "map", of: anything, storedAs: tested("an object", isRecord) };

/** Returns the first property that has a wrong type. */
export function invalidProperty({ fields, properties = fields }: StructShape, row: AnyRecord): string | undefined {
  for (const key in properties) if (!isValid(properties[key] as Shape, row[key])) return key;
  return undefined;
}

/** Returns the first field that `jsonReader` would read with a wrong type, at any depth. */
export function invalidJsonField({ fields }: StructShape, json: AnyRecord): string | undefined {
  for (const [name, shape] of Object.entries(fields))
    if (!isValidJson(shape, json[name]) || !isValidJson(shape, json[snakeCase(name)])) return name;
  return undefined;
}

function isValidJson(shape: Shape, value: unknown): boolean {
  if (value === undefined || value === null) return true;
  if (shape.kind === "struct") return isRecord(value) && invalidJsonField(shape, value) === undefined;
  if (shape.kind === "list") return Array.isArray(value) && value.every((item) => isValidJson(shape.of, item));
  if (shape.kind === "map") return isRecord(value) && Object.values(value).every((item) => isValidJson(shape.of, item));
  if (shape.kind !== "int" && shape.kind !== "uint") return isValid(shape, value);
  return (typeof value === "bigint" || Number.isInteger(value)) && (shape.kind === "int" || Number(value) >= 0);
}

export function isValid(shape: Shape, value: unknown): boolean {
  if (value === undefined && (shape.isOptional || shape.isSparse)) return true;
  if (shape.test !== undefined) return shape.test(value);
  switch (shape.kind) {
    case "struct":
      return isRecord(value) && invalidProperty(shape, value) === undefined;
    case "list":
      return Array.isArray(value) && value.every((item) => isValid(shape.of, item));
    case "map":
      return isRecord(value) && Object.values(value).every((item) => isValid(shape.of, item));
    case "string":
    case "duration":
      return typeof value === "string" && shape.choices?.includes(value) !== false;
    case "bool":
      return typeof value === "boolean";
    case "uint":
    case "uint32":
      return Number.isSafeInteger(value) && (value as number) >= 0;
    // Earlier releases let a plugin write any number, and their snapshots must stay valid.
    case "int":
    case "millis":
    case "float32":
      return typeof value === "number";
    case "time":
      return typeof value === "number" && value >= 0 && value <= timeMax;
    case "uint64":
      return isUint64(value);
    case "any":
      return true;
    default:
      return unreachable(shape);
  }
}
