/** Builds records from Consul's structs. Call these functions once, and keep what they return. */

import { isObject, isZeroValue } from "../../base/objects/json.ts";
import type { Json, JsonObject } from "../../base/types/json.ts";
import { type Shape, type StructShape, snakeCase, zeroOf } from "./schema.ts";
import type { RecordShape } from "./table.ts";

/** V8 turns an object into a hash table if it gets more properties than this one by one. */
const addedPropertiesMax = 19;

/** What a record keeps for a missing field, where that is not Go's zero value. */
const storedZeros: Partial<Record<Shape["kind"], Json>> = { list: [], map: {}, duration: "", time: 0 };

type FieldReader<Source> = (shape: Shape, name: string) => (source: Source) => unknown;

/** Used for both JSON and msgpack. `fieldReader` returns a function that reads one source field. */
export function recordReader<Row, Source>(struct: RecordShape<Row>, fieldReader: FieldReader<Source>): (source: Source) => Row {
  // Readers are defined when their module loads, and most processes use few of them.
  let read: ((source: Source) => Row) | undefined;
  return (source) => {
    read ??= buildReader(struct, fieldReader);
    return read(source);
  };
}

function buildReader<Row, Source>(struct: RecordShape<Row>, fieldReader: FieldReader<Source>): (source: Source) => Row {
  const steps = propertyReaders(struct, fieldReader).map(({ key, shape, read }) => ({
    key,
    read,
    finish: shape.finish,
    dropsEmpty: shape.isSparse === true || struct.properties === undefined,
    keepsUnset: !shape.isRare && struct.properties !== undefined,
  }));
  const unset = steps.filter((step) => step.keepsUnset).map(({ key }) => [key, undefined]);
  const template = unset.length > addedPropertiesMax ? Object.fromEntries(unset) : undefined;
  return (source) => {
    const row: Record<string, unknown> = template === undefined ? {} : { ...template };
    for (const { key, read, finish, dropsEmpty, keepsUnset } of steps) {
      const value = finish === undefined ? read(source) : finish(read(source) as never);
      if (value !== undefined && !(dropsEmpty && isZeroValue(value as Json))) row[key] = value;
      else if (keepsUnset) row[key] = undefined;
    }
    return row as Row;
  };
}

/** In the order of the table's columns, which the log and the snapshots keep. */
function propertyReaders<Source>({ fields, properties = {} }: StructShape, fieldReader: FieldReader<Source>) {
  const readers: { key: string; shape: Shape; read: (source: Source) => unknown }[] = [];
  for (const [name, shape] of Object.entries(fields))
    if (!shape.isComputed) readers.push({ key: shape.key ?? name, shape, read: fieldReader(shape, name) });

  for (const [key, shape] of Object.entries(properties)) {
    if (shape.isEmbedded) readers.push({ key, shape, read: recordReader(shape as StructShape, fieldReader) });
    if (shape.initial !== undefined) readers.push({ key, shape, read: () => shape.initial });
  }

  const order = Object.keys(properties);
  return readers.sort((left, right) => order.indexOf(left.key) - order.indexOf(right.key));
}

/**
 * Reads parsed JSON. A missing field gets its zero value. A field may also be spelled in
 * snake_case, which is used if the other spelling has the zero value. A value of the wrong type is
 * kept, so validate the input or the result.
 */
export function jsonReader<Row>(struct: RecordShape<Row>): (json: object) => Row {
  return recordReader(struct, (shape, name) => {
    const read = valueReader(shape);
    const alias = snakeCase(name);
    return (json: object) => {
      const value = (json as JsonObject)[name] ?? null;
      return read(value || ((json as JsonObject)[alias] ?? value));
    };
  });
}

function valueReader(shape: Shape): (value: Json) => unknown {
  const read = presentReader(shape);
  if (shape.isOptional || shape.isSparse) return (value) => (value === null ? undefined : read(value));
  const zero = storedZeros[shape.kind] ?? zeroOf(shape);
  return (value) => read(value ?? zero);
}

function presentReader(shape: Shape): (value: Json) => unknown {
  if (shape.kind === "struct") {
    const read = jsonReader(shape);
    return (value) => (isObject(value) ? read(value) : value);
  }
  if (shape.kind === "uint64") return (value) => value;
  if (shape.kind !== "list" && shape.kind !== "map") return (value) => (typeof value === "bigint" ? Number(value) : value);
  const read = valueReader(shape.of);
  if (shape.kind === "list") return (value) => (Array.isArray(value) ? value.filter((item) => item !== null).map(read) : value);
  return (value) =>
    isObject(value) ? Object.fromEntries(Object.entries(value).map(([key, item]) => [key, read(item) ?? null])) : value;
}
