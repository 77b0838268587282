/** Derives the {@link GoType} that checks a request body from the table of its record. */

import { unsupportedProxyFields } from "../../../core/config/definitions/unsupported-fields.ts";
import * as go from "../../../core/formats/go/json-decode.ts";
import { type Shape, type StructShape, snakeCase } from "../../../core/formats/schema/schema.ts";
import { mapFields, omit } from "../../../core/formats/schema/table.ts";
import { proxyShape } from "../../../core/state/connect/proxy-shape.ts";

/** Types for kinds of scalars. A kind without one takes any value, as durations do. */
type Scalars = Partial<Record<Shape["kind"], go.GoType>>;
const defaultScalars: Scalars = { string: go.string, bool: go.bool, int: go.int, uint: go.uint64, uint64: go.uint64 };

/** By the Go name of a struct, the fields that a request must leave empty. */
type UnsupportedByStruct = Readonly<Record<string, go.UnsupportedFields>>;

/** `extra` adds or replaces fields of the outermost struct. */
export function goTypeOfTable(
  table: StructShape,
  options: { readonly scalars?: Scalars; readonly unsupported?: UnsupportedByStruct; readonly extra?: go.GoFields } = {},
): go.GoType {
  const { scalars = {}, unsupported = {}, extra = {} } = options;
  const name = table.goName ?? "";
  const refused = unsupported[name] ?? {};

  const fields = mapFields(table, (shape, fieldName) => goType(shape, fieldName, scalars, unsupported));
  return go.struct(name, { ...omit(fields, ...Object.keys(refused)), ...extra }, refused);
}

export function goFieldsOfShape(struct: StructShape, scalars: Scalars = {}): go.GoFields {
  return mapFields(struct, (shape, name) => goType(shape, name, scalars));
}

/** Adds the snake_case spelling of each field, as a field of its own. */
export function withSnakeCaseAliases(fields: go.GoFields, except: readonly string[] = []): go.GoFields {
  const spelled = Object.entries(fields).filter(([name]) => snakeCase(name).includes("_") && !except.includes(name));
  return { ...fields, ...Object.fromEntries(spelled.map(([name, type]) => [snakeCase(name), type])) };
}

/** A struct without a `goName` is a part of a proxy, and errors call it by its field's `name`. */
function goType(shape: Shape, name: string, scalars: Scalars, unsupported: UnsupportedByStruct = {}): go.GoType {
  if (shape.kind === "map") return go.map(goType(shape.of, name, scalars, unsupported));
  if (shape.kind === "list") {
    const item = goType(shape.of, name.slice(0, -1), scalars, unsupported);
    const hasProxyParts = shape.of.kind === "struct" && !shape.of.goName;
    return hasProxyParts ? go.slice(go.pointer(go.customUnmarshaler(item)), `structs.${name}`) : go.slice(item, shape.goName);
  }
  if (shape.kind !== "struct") {
    const scalar = scalars[shape.kind] ?? defaultScalars[shape.kind] ?? go.any;
    return shape.goName === undefined ? scalar : ({ ...scalar, goName: shape.goName } as go.GoType);
  }
  if (shape.goName) return goTypeOfTable(shape, { scalars, unsupported });
  return go.struct(`structs.${name}`, withSnakeCaseAliases(goFieldsOfShape(shape, scalars)), unsupportedProxyFields[name]);
}

export const proxyConfigGoType = go.customUnmarshaler(goType(proxyShape, "ConnectProxyConfig", { int: go.safeInt }));
