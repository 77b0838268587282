/**
 * Typed decoding with the rules and error texts of Go's encoding/json: field names match without
 * case, `null` leaves a field alone, unknown fields are refused where the endpoint refuses them,
 * and an error names the Go struct and field, because clients and people have learnt to read them.
 *
 * A {@link GoType} describes the struct; the decoded value has the canonical field names, and only
 * those that were sent.
 */

import { type Bytes, emptyBytes, fromBase64 } from "../../base/bytes.ts";
import { JsonError, type LiteralJson, NumberLiteral } from "./json.ts";
import { goQuote, setOwnProperty } from "./text.ts";

interface Scalar {
  readonly kind: "string" | "bool" | "int" | "uint" | "uint64" | "float64" | "any" | "bytes";
  readonly goName?: string;
  /** Numbers beyond 2^53 are refused, as Go refuses those beyond its own limits. */
  readonly safe?: true;
}

export type GoType =
  | Scalar
  | { readonly kind: "slice"; readonly of: GoType; readonly goName?: string }
  | { readonly kind: "map"; readonly of: GoType }
  | { readonly kind: "struct"; readonly name: string; readonly fields: GoFields; readonly later: UnsupportedFields }
  /** `null` in a list or map stays null; where no pointer is, it gives the zero value. */
  | { readonly kind: "pointer"; readonly to: GoType }
  /**
   * A type with an `UnmarshalJSON`: errors from within name the field it stands in; `finish` may
   * throw {@link JsonError}.
   */
  | {
      readonly kind: "custom";
      readonly inner: GoType;
      readonly finish?: (value: Decoded) => Decoded;
      /** Of this type and all within it; by default as around it. */
      readonly unknownFields?: Rules["unknownFields"];
    };
/** Where a type contains itself, a getter gives the field's type. */
export type GoFields = Readonly<Record<string, GoType>>;

/**
 * Fields that versions after 1.8 added to a struct, and that have no meaning here. Current clients
 * send them, most often empty. A field that asks for nothing is passed over, and one that asks for
 * something is refused.
 */
export type UnsupportedFields = Readonly<Record<string, UnsupportedField>>;
interface UnsupportedField {
  /** Says why the field is refused. Without it, the error is Go's for an unknown field. */
  readonly rejectReason?: string;
  /** A text that asks for nothing, besides the empty one. */
  readonly neutral?: string;
  /** The field only informs, so any value is passed over. */
  readonly informs?: true;
}

/** The result of decoding: plain data under the canonical names. */
export type Decoded = undefined | null | boolean | string | number | bigint | Bytes | readonly Decoded[] | DecodedFields;
export interface DecodedFields {
  readonly [name: string]: Decoded;
}

export const string: GoType = { kind: "string" };
export const bool: GoType = { kind: "bool" };
export const int: GoType = { kind: "int" };
/** For ports, counts and sizes: a value that JavaScript would round is none of these. */
export const safeInt: GoType = { kind: "int", safe: true };
export const uint8: Scalar = { kind: "uint" };
export const uint64: GoType = { kind: "uint64" };
export const float64: GoType = { kind: "float64" };
export const any: GoType = { kind: "any" };
export const bytes: GoType = { kind: "bytes" };
export const slice = (of: GoType, goName?: string): GoType => ({
  kind: "slice",
  of,
  ...(goName === undefined ? {} : { goName }),
});
export const map = (of: GoType): GoType => ({ kind: "map", of });
export const struct = (name: string, fields: GoFields, later: UnsupportedFields = {}): GoType => ({
  kind: "struct",
  name,
  fields,
  later,
});
export const customUnmarshaler = (inner: GoType, finish?: (value: Decoded) => Decoded): GoType => ({
  kind: "custom",
  inner,
  ...(finish === undefined ? {} : { finish }),
});

export const pointer = (to: GoType): GoType => ({ kind: "pointer", to });
/** A type whose own decoder passes over unknown fields. */
export const allowUnknownFields = (inner: GoType): GoType => ({ kind: "custom", inner, unknownFields: "ignore" });
/** A type whose own decoder refuses unknown fields, also inside a lenient one. */
export const disallowUnknownFields = (inner: GoType): GoType => ({ kind: "custom", inner, unknownFields: "refuse" });

interface Context {
  /** The struct whose field is being decoded, the field, and the field that holds the struct. */
  readonly structName: string;
  readonly name: string;
  readonly outer: Context | undefined;
}

interface Rules {
  readonly unknownFields: "refuse" | "ignore";
}

/** Throws {@link JsonError}. Undefined for `null`. */
export function decodeAs(type: GoType, node: LiteralJson, rules: Rules): Decoded {
  return decodeValue(type, node, undefined, rules);
}

function decodeValue(type: GoType, node: LiteralJson, context: Context | undefined, rules: Rules): Decoded {
  if (type.kind === "custom") return decodeCustom(type, node, context, rules);
  if (type.kind === "any") return untyped(node, context);
  if (node === null) return undefined;
  if (type.kind === "pointer") return decodeValue(type.to, node, context, rules);
  switch (type.kind) {
    case "string":
      return typeof node === "string" ? node : mismatch(type, node, context);
    case "bool":
      return typeof node === "boolean" ? node : mismatch(type, node, context);
    case "int":
    case "uint":
    case "uint64":
    case "float64":
      return node instanceof NumberLiteral ? decodeNumber(type, node, context) : mismatch(type, node, context);
    case "bytes":
      return decodeBytes(node, context);
    case "slice":
      return Array.isArray(node)
        ? node.map((item) => decodeValue(type.of, item, context, rules) ?? zero(type.of))
        : mismatch(type, node, context);
    case "map":
      return isObject(node) ? decodeMap(type.of, node, context, rules) : mismatch(type, node, context);
    case "struct":
      return isObject(node) ? decodeStruct(type, node, context, rules) : mismatch(type, node, context);
  }
}

function decodeStruct(
  type: Extract<GoType, { kind: "struct" }>,
  node: LiteralObject,
  context: Context | undefined,
  rules: Rules,
): DecodedFields {
  const fields: Record<string, Decoded> = {};
  for (const key of Object.keys(node)) {
    const value = node[key] as LiteralJson;
    const name = fieldName(type.fields, key);
    if (name === undefined) {
      if (rules.unknownFields === "refuse") refuseUnlessLater(type.later, key, value);
      continue;
    }
    const fieldType = type.fields[name] as GoType;
    const decoded = decodeValue(fieldType, value, { structName: type.name, name, outer: context }, rules);
    // A repeated key replaces what an earlier one gave; `null` empties a reference and leaves a
    // plain value alone.
    if (decoded !== undefined || isReference(fieldType)) fields[name] = decoded === undefined ? null : decoded;
  }
  return fields;
}

/** A longer name of an unknown field is cut, because its error is also written to the log. */
const shownNameMax = 1000;

/** Throws {@link JsonError} unless `key` is a later field that asks for nothing. */
function refuseUnlessLater(later: UnsupportedFields, key: string, value: LiteralJson): void {
  const plain = plainName(key);
  const field = Object.entries(later).find(([name]) => plainName(name) === plain)?.[1];
  if (field !== undefined && (field.informs === true || isEmptyOrNeutral(value, field.neutral))) return;
  const shown = key.length > shownNameMax ? `${key.slice(0, shownNameMax)}…` : key;
  if (field?.rejectReason === undefined) throw new JsonError(`json: unknown field ${goQuote(shown)}`);
  throw new JsonError(`json: unsupported field ${goQuote(shown)} - ${field.rejectReason}`);
}

/** The same for CamelCase and snake_case. */
function plainName(key: string): string {
  return key.replaceAll("_", "").toLowerCase();
}

/** Whether a value is empty, and so is everything in it. */
function isEmptyOrNeutral(value: LiteralJson, neutral: string | undefined): boolean {
  if (value === null || value === "" || value === false || value === neutral) return true;
  if (value instanceof NumberLiteral) return Number(value.literal) === 0;
  if (Array.isArray(value)) return value.length === 0;
  return isObject(value) && Object.values(value).every((member) => isEmptyOrNeutral(member, undefined));
}

function isReference(type: GoType): boolean {
  return type.kind === "slice" || type.kind === "map" || type.kind === "bytes" || type.kind === "pointer";
}

const foldedNames = new WeakMap<GoFields, ReadonlyMap<string, string>>();

/** The canonical name for a key: an exact match, else one without regard to case. */
function fieldName(fields: GoFields, key: string): string | undefined {
  if (Object.hasOwn(fields, key)) return key;
  let folded = foldedNames.get(fields);
  if (folded === undefined) {
    folded = new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
    foldedNames.set(fields, folded);
  }
  return folded.get(key.toLowerCase());
}

function decodeMap(of: GoType, node: LiteralObject, context: Context | undefined, rules: Rules): DecodedFields {
  const values: Record<string, Decoded> = {};
  for (const key of Object.keys(node))
    setOwnProperty(values, key, decodeValue(of, node[key] as LiteralJson, context, rules) ?? zero(of));
  return values;
}

function decodeCustom(
  type: Extract<GoType, { kind: "custom" }>,
  node: LiteralJson,
  context: Context | undefined,
  rules: Rules,
): Decoded {
  let value: Decoded;
  try {
    value = decodeValue(type.inner, node, undefined, {
      unknownFields: type.unknownFields ?? rules.unknownFields,
    });
  } catch (error) {
    if (context !== undefined && error instanceof TypeMismatch) throw new TypeMismatch(error.value, error.goType, context);
    throw error;
  }
  return type.finish === undefined ? value : type.finish(value);
}

/**
 * A bigint beyond 2^53. Numbers of 32 and 64 bits are told apart by no endpoint. The spelling
 * counts, not the value: for an integer Go accepts only digits, and no sign if the type is
 * unsigned.
 */
function decodeNumber(type: Scalar, node: NumberLiteral, context: Context | undefined): Decoded {
  const { literal } = node;
  if (type.kind === "float64") return finite(node, context);
  // Most numbers are short, and need no bigint.
  if (type.kind !== "uint" && /^\d{1,15}$/.test(literal)) return Number(literal);
  const isDigits = type.kind === "int" ? /^-?\d{1,19}$/ : /^\d{1,20}$/;
  const low = type.kind === "int" ? -(2n ** 63n) : 0n;
  const high = type.kind === "int" ? 2n ** 63n - 1n : type.kind === "uint" ? 255n : 2n ** 64n - 1n;
  if (!isDigits.test(literal)) return mismatch(type, node, context, `number ${literal}`);
  const whole = BigInt(literal);
  if (whole < low || whole > high) return mismatch(type, node, context, `number ${literal}`);
  const value = Number(whole);
  if (Number.isSafeInteger(value)) return value;
  return type.safe ? mismatch(type, node, context, `number ${literal}`) : whole;
}

function finite(node: NumberLiteral, context: Context | undefined): number {
  const value = Number(node.literal);
  return Number.isFinite(value) ? value : mismatch(float64, node, context, `number ${node.literal}`);
}

/** Go's `interface{}` holds every number as a float. */
function untyped(node: LiteralJson, context: Context | undefined): Decoded {
  if (node instanceof NumberLiteral) return finite(node, context);
  if (node === null || typeof node !== "object") return node;
  if (!isObject(node)) return node.map((item) => untyped(item, context));
  const out: Record<string, Decoded> = {};
  for (const [key, value] of Object.entries(node)) setOwnProperty(out, key, untyped(value, context));
  return out;
}

/** Base64 text; also an array of byte values, as Go takes it. */
function decodeBytes(node: LiteralJson, context: Context | undefined): Decoded {
  if (typeof node === "string") {
    const decoded = fromBase64(node);
    if ("badAt" in decoded) throw new JsonError(`illegal base64 data at input byte ${decoded.badAt}`);
    return decoded.bytes;
  }
  if (!Array.isArray(node)) return mismatch({ kind: "bytes" }, node, context);
  if (node.length === 0) return emptyBytes;
  return Uint8Array.from(node, (item) => {
    if (item instanceof NumberLiteral) return Number(decodeNumber(uint8, item, context));
    return item === null ? 0 : mismatch(uint8, item, context);
  });
}

function zero(type: GoType): Decoded {
  switch (type.kind) {
    case "string":
      return "";
    case "bool":
      return false;
    case "int":
    case "uint":
    case "uint64":
    case "float64":
      return 0;
    case "struct":
      return {};
    case "custom":
      return zero(type.inner);
    default:
      return null;
  }
}

type LiteralObject = { readonly [key: string]: LiteralJson };

function isObject(node: LiteralJson): node is LiteralObject {
  return typeof node === "object" && node !== null && !Array.isArray(node) && !(node instanceof NumberLiteral);
}

class TypeMismatch extends JsonError {
  readonly value: string;
  readonly goType: string;

  constructor(value: string, goType: string, context: Context | undefined) {
    super(
      context === undefined
        ? `json: cannot unmarshal ${value} into Go value of type ${goType}`
        : `json: cannot unmarshal ${value} into Go struct field ${shortName(context.structName)}.${pathOf(context)} of type ${goType}`,
    );
    this.value = value;
    this.goType = goType;
  }
}

function pathOf({ name, outer }: Context): string {
  return outer === undefined ? name : `${pathOf(outer)}.${name}`;
}

/** The type's name without its package; a struct without a name has none. */
function shortName(name: string): string {
  return name.includes("{") ? "" : name.slice(name.lastIndexOf(".") + 1);
}

function mismatch(type: GoType, node: LiteralJson, context: Context | undefined, value = kindOf(node)): never {
  throw new TypeMismatch(value, goName(type), context);
}

function kindOf(node: LiteralJson): string {
  if (typeof node === "string") return "string";
  if (typeof node === "boolean") return "bool";
  if (node instanceof NumberLiteral) return "number";
  return Array.isArray(node) ? "array" : "object";
}

function goName(type: GoType): string {
  switch (type.kind) {
    case "slice":
      return type.goName ?? `[]${goName(type.of)}`;
    case "map":
      return `map[string]${goName(type.of)}`;
    case "pointer":
      return `*${goName(type.to)}`;
    case "struct":
      return type.name;
    case "custom":
      return goName(type.inner);
    case "bytes":
      return "[]uint8";
    case "any":
      return "interface {}";
    case "uint":
      return "uint8";
    default:
      return type.goName ?? type.kind;
  }
}
