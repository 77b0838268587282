/** Tables, which map the properties of our records to the fields of Consul's structs. */
import { assert } from "../errors/errors.ts";
import { deepEqual } from "../values/same.ts";
import type { FieldOptions, Shape, StructShape } from "./schema.ts";

/** A struct whose values have the type `Row`. */
export interface RecordShape<Row> extends StructShape {
  /** Never set. It only carries the type. */
  readonly rowType?: (row: Row) => void;
}

export type AnyRecord = Readonly<Record<string, unknown>>;
type Column = readonly [name: string | undefined, shape: Shape];
/** Requires the optional properties too, so that a forgotten one does not compile. */
export type Columns<Row> = { readonly [Key in keyof Row]-?: Column };
/** Like {@link Columns}, for a record that needs no names from Consul. */
export type Shapes<Row> = { readonly [Key in keyof Row]-?: Shape };

/** A property that Consul calls `name`. */
export const field = (name: string, shape: Shape): Column => [name, { ...shape, isAlwaysShown: true }];
/** Like `field`, but JSON omits the property if it is empty. */
export const omitEmpty = (name: string, shape: Shape): Column => [name, shape];
/** A property that Consul's struct does not have. Readers do not set it. */
export const internalColumn = (shape: Shape): Column => [undefined, shape];

/** The order of the columns is the order in JSON. */
export function table<Row>(goName: string, columns: Columns<Row>): RecordShape<Row> {
  const fields: Record<string, Shape> = {};
  const properties: Record<string, Shape> = {};
  for (const [key, [name, shape]] of Object.entries<Column>(columns)) {
    properties[key] = shape;
    if (name !== undefined) fields[name] = { ...shape, key };
  }
  return { kind: "struct", goName, fields, properties };
}

/**
 * Derives another struct for the same record. Only the differences are listed, so the variant
 * inherits each new field.
 *
 * In `changes`, options alter a field, a shape can also add one, and null removes one. `order` has
 * names separated by spaces, and "..." stands for all others.
 */
export function shapeVariant<Row>(
  base: RecordShape<Row>,
  changes: Readonly<Record<string, Shape | FieldOptions | null>>,
  order = "...",
): RecordShape<Row> {
  const listed = order.split(" ");
  assert(listed.includes("..."), "an order has a place for new fields");
  const others = Object.keys({ ...base.fields, ...changes }).filter((name) => !listed.includes(name));
  const fields: Record<string, Shape> = {};
  for (const name of listed.flatMap((name) => (name === "..." ? others : name))) {
    const shape = { ...base.fields[name], ...changes[name] };
    assert("kind" in shape, `the struct has a field ${name}`);
    if (changes[name] !== null) fields[name] = shape as Shape;
  }
  return { ...base, fields };
}

export function renameFields<Row>(base: RecordShape<Row>, rename: (name: string) => string): RecordShape<Row> {
  return { ...base, fields: Object.fromEntries(Object.entries(base.fields).map(([name, shape]) => [rename(name), shape])) };
}

/** Returns one result of `convert` for each field, under the field's name. */
export function mapFields<Result>(
  { fields }: StructShape,
  convert: (shape: Shape, name: string) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(fields).map(([name, shape]) => [name, convert(shape, name)]));
}

/** Returns the function that takes the value of a field from its record. */
export function fieldGetter({ get, key }: Shape, name: string): (row: AnyRecord) => unknown {
  const property = key ?? name;
  return (get as ((row: AnyRecord) => unknown) | undefined) ?? ((row) => row[property]);
}

/** The shape of each property of a table's record. */
export function propertyShapes<Row>({ properties }: RecordShape<Row>): Shapes<Row> {
  assert(properties !== undefined, "the shape is a table");
  return properties as Shapes<Row>;
}

/** The properties of a table whose shapes pass `test`. */
export function propertyNamesWhere<Row>({ properties = {} }: RecordShape<Row>, test: (shape: Shape) => unknown = () => true) {
  return Object.keys(properties).filter((key) => test(properties[key] as Shape)) as (keyof Row & string)[];
}

/** Returns a function that compares all properties of two records, except `ignored`. */
export function recordEqualityFor<Row, Ignored extends keyof Row = never>(
  shape: RecordShape<Row>,
  ...ignored: readonly Ignored[]
) {
  const keys = propertyNamesWhere(shape).filter((key) => !ignored.includes(key as never));
  return (left: Omit<Row, Ignored>, right: Omit<Row, Ignored>): boolean => {
    for (const key of keys) if (!deepEqual((left as Row)[key], (right as Row)[key])) return false;
    return true;
  };
}

export function omit<Whole extends object, Key extends keyof Whole>(whole: Whole, ...keys: readonly Key[]): Omit<Whole, Key> {
  return Object.fromEntries(Object.entries(whole).filter(([key]) => !keys.includes(key as Key))) as Omit<Whole, Key>;
}
