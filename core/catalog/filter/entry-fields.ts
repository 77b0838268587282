/** The selectors that filter expressions can use for config entries. */
import { commonShape, entryShapes, isEntryKind } from "../../connect/entry-schema.ts";
import { type Shape, type StructShape, zeroOf } from "../../connect/entry-shapes.ts";
import type { Budget } from "../../types/budget.ts";
import { unreachable } from "../../types/errors.ts";
import type { Json, JsonObject } from "../../types/json.ts";
import { compileFilter } from "./filter.ts";
import type { Field, FieldTable } from "./filter-fields.ts";

/** A filter for several kinds can use only the fields that all have. */
export function entryFilter([kind = "", other]: readonly string[], filter: string, budget: Budget) {
  return compileFilter(filter, selectorsOf(other === undefined && isEntryKind(kind) ? entryShapes[kind] : commonShape), budget);
}

function selectorsOf({ fields }: StructShape): FieldTable<JsonObject> {
  const selectors = Object.entries(fields).map(([name, shape]) => [name, fieldOf(shape, (parent: JsonObject) => parent[name])]);
  return Object.fromEntries(selectors);
}

function fieldOf<Parent>(shape: Shape, read: (parent: Parent) => Json | undefined): Field<Parent> {
  const or = (zero: Json) => (parent: Parent) => (read(parent) ?? zero) as never;
  switch (shape.kind) {
    case "struct":
      return { kind: "record", get: or({}), fields: selectorsOf(shape) };
    case "map":
      return { kind: "map", get: or({}), element: fieldOf(shape.of, (value: Json) => value) };
    case "list":
      if (shape.of.kind === "struct") return { kind: "records", get: or([]), fields: selectorsOf(shape.of) };
      return { kind: "texts", get: (parent) => ((read(parent) ?? []) as readonly Json[]).map(asText) };
    case "bool":
      return { kind: "flag", get: or(false) };
    case "int":
    case "uint32":
      return { kind: "integer", get: or(0) };
    case "string":
    case "duration":
    case "float32":
    case "time":
    case "any":
      return { kind: "text", get: (parent) => asText(read(parent) ?? zeroOf(shape)) };
    default:
      return unreachable(shape);
  }
}

function asText(value: Json): string {
  return typeof value === "object" ? "" : String(value);
}
