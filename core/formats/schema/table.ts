/** Tables, which map the properties of our records to the fields of Consul's structs. */
import { assert } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { isZeroValue } from "../../base/objects/json.ts";
import type { Json } from "../../base/types/json.ts";
import { type FieldOptions, nullIfEmpty, type Shape, type ShapeOf, type StructShape, type ValueOf } from "./schema.ts";

/** A struct whose values have the type `Row`. */
export interface RecordShape<Row> extends StructShape {
  /**
   * Never set. It only carries the type. As a method, it lets a writer accept records that lack
   * some properties, such as the indexes. Those are written as zero.
   */
  rowType?(row: Row): void;
}

export type AnyRecord = Readonly<Record<string, unknown>>;
type Column<Of extends Shape = Shape> = readonly [name: string | undefined, shape: Of];
type AnyColumns = Readonly<Record<string, Column>>;
/** Requires the optional properties too, so that a forgotten one does not compile. */
export type Columns<Row> = { readonly [Key in keyof Row]-?: Column };
/** Like {@link Columns}, for a record that needs no names from Consul. */
export type Shapes<Row> = { readonly [Key in keyof Row]-?: Shape };

type OptionalColumn = Column<Shape & { readonly isRare: true }> | Column<Shape & { readonly isOmissible: true }>;
type ComputedColumn = Column<Shape & { readonly isComputed: true }>;

/** The record that has a property for each column that is not computed. */
export type RowOf<Of extends AnyColumns> = {
  readonly [Key in keyof Of as Of[Key] extends OptionalColumn | ComputedColumn ? never : Key]: ValueOf<Of[Key][1]>;
} & {
  readonly [Key in keyof Of as Of[Key] extends OptionalColumn ? Key : never]?: ValueOf<Of[Key][1]>;
};

/** A table that carries the type of its records, which `ValueOf` extracts. */
export type Table<Row> = RecordShape<Row> & ShapeOf<Row>;

/** A property that Consul calls `name`. */
export const field = <Of extends Shape>(name: string, shape: Of): Column<Of> => [name, { ...shape, isAlwaysShown: true }];
/** Like `field`, but JSON omits the property if it is empty. */
export const omitEmpty = <Of extends Shape>(name: string, shape: Of): Column<Of> => [name, shape];
/** Like `field`, but both JSON and the wire omit the property if it is empty. */
export const ifSet = <Of extends Shape>(name: string, shape: Of): Column<Of> => [name, { ...shape, isSentOnlyIfSet: true }];
/** A property that Consul's struct does not have. Readers set it only if it has an `initial`. */
export const internalColumn = <Of extends Shape>(shape: Of): Column<Of> => [undefined, shape];
/** A property that groups several fields of Consul's struct. `shape` is the table of those. */
export const embedded = <Of extends Shape>(shape: Of): Column<Of> => [undefined, { ...shape, isEmbedded: true }];

/** The table of a record that has an interface. The order of the columns is the order in JSON. */
export function table<Row>(goName: string, columns: Columns<Row>): Table<Row> {
  const fields: Record<string, Shape> = {};
  const properties: Record<string, Shape> = {};
  for (const [key, [name, shape]] of Object.entries<Column>(columns)) {
    if (!shape.isComputed) properties[key] = shape.storedAs ?? shape;
    if (name !== undefined) fields[name] = { ...shape, key };
    if (shape.isEmbedded) Object.assign(fields, embeddedFields(key, shape as StructShape));
  }
  return { kind: "struct", goName, fields, properties };
}

/**
 * A table that also defines the type of its record. The order of the columns is the order in which
 * a record is stored. If JSON has another one, `order` gives it, as for {@link shapeVariant}.
 */
export function defineRecord<Of extends AnyColumns>(goName: string, columns: Of, order?: string): Table<RowOf<Of>> {
  return shapeVariant(table<AnyRecord>(goName, columns), {}, order) as StructShape;
}

/** Readers skip these fields, because they read the embedded table as a whole. */
function embeddedFields(key: string, inner: StructShape): Record<string, Shape> {
  return mapFields(inner, (shape, name) => {
    const getFromInner = fieldGetter(shape, name);
    const get = (row: AnyRecord) => row[key] && getFromInner(row[key] as AnyRecord);
    return { ...shape, get, isComputed: true };
  });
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

/** Some of Consul's replies have null for each empty list of a record. */
export function withNullLists<Row>(base: RecordShape<Row>): RecordShape<Row> {
  const fields = mapFields(base, (shape) => (shape.kind === "list" ? nullIfEmpty(shape as Shape) : shape));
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

/** Adds the field's `convert` to a function that writes Consul's form of its value. */
export function withConversion<Value, Result>({ convert }: Shape, write: (value: Value) => Result): (value: Value) => Result {
  if (convert === undefined) return write;
  return (value) => write(value === null ? value : (convert(value as never) as Value));
}

/** Whether a writer may omit a value. As in Go, a pointer to 0 is not empty. */
export function isEmptyField(shape: Shape, value: Json): boolean {
  return value === 0 ? shape.isOptional !== true : isZeroValue(value);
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
