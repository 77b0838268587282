/** Writes records as Consul's JSON. */

import { isObject, isZeroValue } from "../../base/objects/json.ts";
import type { Json } from "../../base/types/json.ts";
import { formatDuration } from "../go/duration.ts";
import {
  escapeJson,
  flattened,
  type JsonField,
  type JsonTextParts,
  jsonArray,
  jsonMap,
  jsonObjectParts,
  jsonString,
  jsonWithSortedKeys,
  longField,
} from "../go/json-write.ts";
import { timeJson, zeroTime } from "../go/times.ts";
import { type Shape, type StructShape, zeroOf } from "./schema.ts";
import { type AnyRecord, isEmptyField, type RecordShape, withConversion } from "./table.ts";

/**
 * Each concatenation allocates, so a field takes at most two. For that, the punctuation that ends
 * one field is part of the next field's label. These are the states between two fields.
 */
const atStart = 0;
const afterValue = 1;
const inString = 2;
const separators = ["{", ",", '",'] as const;
const endings = ["{}", "}", '"}'] as const;

/** Call this once, and keep the function. It reads the table at its first use. */
export function jsonWriter<Row>(struct: RecordShape<Row>): (row: Row) => string {
  let steps: ReturnType<typeof fieldWriters> | undefined;
  return (row) => {
    steps ??= fieldWriters(struct);
    let json = "";
    let state: 0 | 1 | 2 = atStart;
    for (const step of steps) {
      const value = valueIn(row as AnyRecord, step);
      if (step.omitsEmpty && isEmptyField(step.shape, value)) continue;

      if (value === null) {
        json += step.labelsWithAbsent[state];
        state = afterValue;
      } else if (step.isPlainText && typeof value === "string") {
        json += step.labelsWithQuote[state];
        if (value !== "") json += escapeJson(value);
        state = inString;
      } else {
        json += step.labels[state];
        json += step.write(value);
        state = afterValue;
      }
    }
    return json + endings[state];
  };
}

/** Like {@link jsonWriter}, for a record whose lists may be too long for one turn. */
export function jsonPartsWriter<Row>(struct: RecordShape<Row>): (row: Row) => JsonTextParts {
  const steps = fieldWriters(struct).map((step) => ({
    step,
    writeItem: step.shape.kind === "list" ? valueWriter(step.shape.of) : undefined,
  }));
  return (row) => {
    const fields: [string, JsonField][] = [];
    for (const { step, writeItem } of steps) {
      const { name, shape, write, absent, omitsEmpty } = step;
      const value = valueIn(row as AnyRecord, step);
      if (omitsEmpty && isEmptyField(shape, value)) continue;

      const hasItems = writeItem !== undefined && Array.isArray(value) && value.length > 0;
      if (hasItems) fields.push([name, longField(value, { write: writeItem })]);
      else fields.push([name, value === null ? absent : write(value)]);
    }
    return jsonObjectParts(fields);
  };
}

function fieldWriters({ fields }: StructShape) {
  return Object.entries(fields).map(([goName, shape]) => {
    const name = shape.jsonName ?? goName;
    const write = valueWriter(shape);
    const absent = absentJson(shape, write);
    const labelsWith = (rest: string) => separators.map((separator) => flattened(`${separator}"${name}":${rest}`));
    return {
      name,
      shape,
      key: shape.key ?? goName,
      get: shape.get as ((row: AnyRecord) => unknown) | undefined,
      write: withConversion(shape, write),
      absent,
      labels: labelsWith(""),
      labelsWithQuote: labelsWith('"'),
      labelsWithAbsent: labelsWith(absent),
      isPlainText: shape.kind === "string" && shape.toJson === undefined && shape.convert === undefined,
      omitsEmpty: !shape.isAlwaysShown,
    };
  });
}

function valueIn(row: AnyRecord, { key, get }: ReturnType<typeof fieldWriters>[number]): Json {
  return ((get === undefined ? row[key] : get(row)) ?? null) as Json;
}

function absentJson(shape: Shape, write: (value: Json) => string): string {
  if (shape.kind === "time") return jsonString(zeroTime);

  const zero = zeroOf(shape);
  return zero === null ? "null" : write(zero);
}

/** Only tables have checked types. The other structs are free-form data to the snapshot check. */
function valueWriter(shape: Shape): (value: Json) => string {
  if (shape.toJson !== undefined) return shape.toJson as (value: Json) => string;
  switch (shape.kind) {
    case "struct": {
      const write = jsonWriter<Json>(shape);
      if (shape.properties !== undefined) return write;
      const empty = write({});
      return (value) => (isZeroValue(value) ? empty : write(value));
    }
    case "list": {
      const write = valueWriter(shape.of);
      return (value) => (Array.isArray(value) ? jsonArray(value, write) : "null");
    }
    case "map": {
      const write = valueWriter(shape.of);
      return (value) => (isObject(value) ? jsonMap(value, write) : "null");
    }
    case "millis":
      if (shape.shownAs === "text") return (value) => jsonString(formatDuration(value as number));
      return (value) => nanoseconds(value as number);
    case "time":
      return (value) => `"${timeJson(value as number)}"`;
    default:
      return jsonWithSortedKeys;
  }
}

function nanoseconds(millis: number): string {
  return Number.isSafeInteger(millis) ? (millis === 0 ? "0" : `${millis}000000`) : String(BigInt(Math.round(millis * 1e6)));
}
