/** Writes records as Consul's JSON. */
import { jsonArray, jsonMap, jsonStrings, jsonWithSortedKeys } from "../go/json-write.ts";
import type { Json } from "../types/json.ts";
import { isObject, isZeroValue } from "../values/json.ts";
import { type Shape, zeroOf } from "./schema.ts";
import { type AnyRecord, fieldGetter, type RecordShape } from "./table.ts";

/** Call this once, and keep the function. Some of Consul's replies have null for an empty list. */
export function jsonWriter<Row>(struct: RecordShape<Row>, emptyList: "[]" | "null" = "[]"): (row: Row) => string {
  const steps = Object.entries(struct.fields).map(([name, shape]) => {
    const write = valueWriter(shape, emptyList);
    const zero = zeroOf(shape);
    return {
      first: `{"${name}":`,
      next: `,"${name}":`,
      get: fieldGetter(shape, name),
      write,
      absent: zero === null ? "null" : write(zero),
      omitsEmpty: !shape.isAlwaysShown,
    };
  });
  return (row) => {
    let json = "";
    for (const step of steps) {
      const value = (step.get(row as AnyRecord) ?? null) as Json;
      if (step.omitsEmpty && isZeroValue(value)) continue;
      json += json === "" ? step.first : step.next;
      json += value === null ? step.absent : step.write(value);
    }
    return json === "" ? "{}" : `${json}}`;
  };
}

/** Only tables have checked types. The other structs are free-form data to the snapshot check. */
function valueWriter(shape: Shape, emptyList: "[]" | "null"): (value: Json) => string {
  switch (shape.kind) {
    case "struct": {
      const write = jsonWriter<Json>(shape);
      if (shape.properties !== undefined) return write;
      const empty = write({});
      return (value) => (isZeroValue(value) ? empty : write(value));
    }
    case "list": {
      const write = valueWriter(shape.of, "[]");
      const isChecked = shape.of.kind === "string" && shape.key !== undefined;
      return (value) => {
        if (!Array.isArray(value)) return "null";
        return value.length === 0 ? emptyList : isChecked ? jsonStrings(value) : jsonArray(value, write);
      };
    }
    case "map": {
      const write = valueWriter(shape.of, "[]");
      return (value) => (isObject(value) ? jsonMap(value, write) : "null");
    }
    case "millis":
      return (value) => nanoseconds(value as number);
    default:
      return jsonWithSortedKeys;
  }
}

function nanoseconds(millis: number): string {
  return Number.isSafeInteger(millis) ? (millis === 0 ? "0" : `${millis}000000`) : String(BigInt(Math.round(millis * 1e6)));
}
