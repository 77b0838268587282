/**
 * The language that describes Consul's structs. Decoding, JSON, the wire, filters, the simple
 * rules, the check of snapshots and OpenAPI all follow a shape.
 *
 * The value of a plain `struct` has Consul's names, and leaves out the empty fields: a config entry
 * or a proxy. The value of a `table` (table.ts) is a record with our names: a node or a service.
 */

export type Shape = (
  | { readonly kind: "string" | "bool" | "int" | "uint" | "uint32" | "any" }
  /** A duration that is stored as text ("10s"), and one that is stored as milliseconds. */
  | { readonly kind: "duration" | "millis" }
  /** A percentage with two decimals. */
  | { readonly kind: "float32" }
  /** Stored as milliseconds since 1970. Only agents can supply such a value. */
  | { readonly kind: "time" }
  | { readonly kind: "list" | "map"; readonly of: Shape }
  | StructShape
) &
  FieldOptions;

export interface FieldOptions {
  /** JSON has the field even if it is empty. */
  readonly isAlwaysShown?: boolean;
  /** A pointer in Go: the value may be absent, which differs from being empty. */
  readonly isOptional?: boolean;
  /** A record stores undefined instead of an empty value. */
  readonly isSparse?: true;
  /** The wire format omits the field if it is empty. */
  readonly isSentOnlyIfSet?: true;
  /** A record lacks the property unless it is set, which saves memory. */
  readonly isRare?: boolean;
  /** Filter expressions cannot select the field. */
  readonly isUnfiltered?: true;
  /** For a map: makes a filter's `matches` false for a missing key. In Consul it is true. */
  readonly matchesNeedsKey?: true;
  /** The property that has the value, if that is not the field's name. */
  readonly key?: string;
  /** Computes the value from the whole record, for writers and filters. */
  readonly get?: (row: never) => unknown;
  /** Turns a value that was read into the one that the record keeps. */
  readonly finish?: (value: never) => unknown;
  /** Checks the value that a record keeps, instead of the check for its kind. */
  readonly test?: (value: unknown) => boolean;
  /** The values that `test` accepts, for error messages: "an object". */
  readonly expected?: string;
  /** JSON shows a duration as a number, or a string in Base64. */
  readonly shownAs?: "nanoseconds" | "base64";
  /** The only strings that are valid in a write. */
  readonly choices?: readonly string[];
  /** The highest number that is valid in a write. The lowest is 0, also for a duration. */
  readonly max?: number;
  /** Whether a write must set the field ("required") or must leave it empty ("enterprise"). */
  readonly demand?: "required" | "enterprise";
}

export interface StructShape {
  readonly kind: "struct";
  readonly fields: Readonly<Record<string, Shape>>;
  /** For a table: the type's name in Go's error messages. */
  readonly goName?: string;
  /** For a table: all properties of its record, also those that Consul does not have. */
  readonly properties?: Readonly<Record<string, Shape>>;
  /** A write must set exactly one of these fields. */
  readonly alternatives?: readonly string[];
}

type Fields = StructShape["fields"];

export const text: Shape = { kind: "string" };
export const flag: Shape = { kind: "bool" };
export const int: Shape = { kind: "int" };
export const uint: Shape = { kind: "uint" };
export const millis: Shape = { kind: "millis" };
export const time: Shape = { kind: "time" };
export const anything: Shape = { kind: "any" };
export const uint32: Shape = { kind: "uint32" };
export const duration: Shape = { kind: "duration" };
export const nanoseconds: Shape = { ...duration, shownAs: "nanoseconds" };
export const list = (of: Shape): Shape => ({ kind: "list", of });
export const map = (of: Shape): Shape => ({ kind: "map", of });
export const struct = (fields: Fields): StructShape => ({ kind: "struct", fields });
export const pointer = (shape: Shape): Shape => ({ ...shape, isOptional: true });
export const optional = (fields: Fields): Shape => pointer(struct(fields));
export const emitEmpty = (shape: Shape): Shape => ({ ...shape, isAlwaysShown: true });
export const undefinedIfEmpty = (shape: Shape): Shape => ({ ...shape, isSparse: true });
/** A field that Consul 1.8 does not have. Records and the wire have it only if it is set. */
export const addedAfterConsul18 = (shape: Shape): Shape => ({ ...undefinedIfEmpty(shape), isSentOnlyIfSet: true, isRare: true });
export const unfilterable = (shape: Shape): Shape => ({ ...shape, isUnfiltered: true });
export const required = (shape: Shape): Shape => ({ ...shape, demand: "required" });
export const enterprise = (shape: Shape): Shape => ({ ...shape, demand: "enterprise" });
export const unsigned = (shape: Shape, max = 2 ** 32): Shape => ({ ...shape, max });
export const tested = (expected: string, test: (value: unknown) => boolean): Shape => ({ ...anything, test, expected });
/** `choices` are separated by spaces. */
export const choice = (choices: string): Shape => ({ ...text, choices: choices.split(/\s+/) });
export const oneOf = (alternatives: Fields, others: Fields = {}): StructShape => ({
  ...struct({ ...alternatives, ...others }),
  alternatives: Object.keys(alternatives),
});

/** The value that Go has for an absent field. */
export function zeroOf({ kind, isOptional }: Shape): null | string | number | boolean | Record<string, never> {
  if (isOptional || kind === "list" || kind === "map" || kind === "any" || kind === "time") return null;
  return { struct: {}, string: "", duration: "0s", bool: false, int: 0, uint: 0, millis: 0, uint32: 0, float32: 0 }[kind];
}

/** "MutualTLSMode" becomes "mutual_tls_mode". */
export function snakeCase(field: string): string {
  return field.replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").toLowerCase();
}
