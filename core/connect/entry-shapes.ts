/**
 * The language in which entry-schema.ts describes Consul's structs. Decoding, JSON, the wire,
 * filters, the simple rules and the check of snapshots all follow a shape.
 */

export type Shape = (
  | { readonly kind: "string" | "bool" | "int" | "uint32" | "duration" | "any" }
  /** A percentage with two decimals. */
  | { readonly kind: "float32" }
  /** Stored as milliseconds since 1970. Only agents can state one. */
  | { readonly kind: "time" }
  | { readonly kind: "list" | "map"; readonly of: Shape }
  | StructShape
) & {
  /** JSON has the field even if it is empty. */
  readonly isAlwaysShown?: true;
  /** A pointer in Go: the value may be absent, which differs from being empty. */
  readonly isOptional?: true;
  /** JSON shows a duration as a number, or a string in Base64. */
  readonly shownAs?: "nanoseconds" | "base64";
  /** The only strings that a write may have. */
  readonly choices?: readonly string[];
  /** A write may have a number from 0 to this. A duration must not be negative. */
  readonly max?: number;
  /** A write must not leave the field empty, or must leave it empty. */
  readonly demand?: "required" | "enterprise";
};

export interface StructShape {
  readonly kind: "struct";
  readonly fields: Readonly<Record<string, Shape>>;
  /** A write must set exactly one of these fields. */
  readonly alternatives?: readonly string[];
}

type Fields = StructShape["fields"];

export const text: Shape = { kind: "string" };
export const flag: Shape = { kind: "bool" };
export const int: Shape = { kind: "int" };
export const count: Shape = { kind: "uint32" };
export const duration: Shape = { kind: "duration" };
export const nanoseconds: Shape = { ...duration, shownAs: "nanoseconds" };
export const list = (of: Shape): Shape => ({ kind: "list", of });
export const map = (of: Shape): Shape => ({ kind: "map", of });
export const struct = (fields: Fields): StructShape => ({ kind: "struct", fields });
export const pointer = (shape: Shape): Shape => ({ ...shape, isOptional: true });
export const optional = (fields: Fields): Shape => pointer(struct(fields));
export const shown = (shape: Shape): Shape => ({ ...shape, isAlwaysShown: true });
export const required = (shape: Shape): Shape => ({ ...shape, demand: "required" });
export const enterprise = (shape: Shape): Shape => ({ ...shape, demand: "enterprise" });
export const unsigned = (shape: Shape, max = 2 ** 32): Shape => ({ ...shape, max });
/** `choices` are separated by spaces. */
export const choice = (choices: string): Shape => ({ ...text, choices: choices.split(/\s+/) });
export const either = (alternatives: Fields, others: Fields = {}): StructShape => ({
  ...struct({ ...alternatives, ...others }),
  alternatives: Object.keys(alternatives),
});

/** The value that Go has for an absent field. */
export function zeroOf({ kind, isOptional }: Shape): null | string | number | boolean | Record<string, never> {
  if (isOptional || kind === "list" || kind === "map" || kind === "any" || kind === "time") return null;
  return { struct: {}, string: "", duration: "0s", bool: false, int: 0, uint32: 0, float32: 0 }[kind];
}
