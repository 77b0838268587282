/** The rules about HTTP requests that an intention may have instead of an action. */
import { goQuote } from "../go/text.ts";
import type { Json, JsonObject } from "../types/json.ts";
import { decodeStruct } from "./entry-decode.ts";
import { permissionsShape } from "./entry-schema.ts";

const pathKeys = ["PathExact", "PathPrefix", "PathRegex"];
const headerKeys = ["Present", "Exact", "Prefix", "Suffix", "Contains", "Regex"];
const methods = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "CONNECT", "OPTIONS", "TRACE"];

/** Leaves out empty fields. Throws `bad-request`. */
export function decodePermissions(given: Json, author: "user" | "agent"): readonly JsonObject[] {
  if (given === null) return [];
  return (decodeStruct(permissionsShape, { Permissions: given }, author)["Permissions"] ?? []) as readonly JsonObject[];
}

/** The permissions must be decoded. */
export function* permissionFaults(permissions: readonly JsonObject[]): Iterable<string> {
  for (const [at, { Action, HTTP }] of permissions.entries()) {
    if (Action !== "allow" && Action !== "deny") yield `Permissions[${at}].Action must be set to 'allow' or 'deny'`;
    if (HTTP === undefined) yield `Permissions[${at}].HTTP is required`;
    else yield* matchFaults(HTTP as JsonObject, `Permissions[${at}].HTTP`);
  }
}

function* matchFaults(match: JsonObject, path: string): Iterable<string> {
  if (pathKeys.filter((key) => key in match).length > 1) yield `${path} should only contain one of ${pathKeys.join(", ")}`;
  for (const key of ["PathExact", "PathPrefix"])
    if (key in match && !String(match[key]).startsWith("/")) yield `${path}.${key} doesn't start with '/'`;
  for (const [at, header] of ((match["Header"] ?? []) as readonly JsonObject[]).entries()) {
    if (!("Name" in header)) yield `${path}.Header[${at}] missing required Name field`;
    if (headerKeys.filter((key) => key in header).length !== 1)
      yield `${path}.Header[${at}] should contain exactly one of ${headerKeys.join(", ")}`;
  }
  for (const method of (match["Methods"] ?? []) as readonly string[])
    if (!methods.includes(method)) yield `${path}.Methods contains an invalid method ${goQuote(method)}`;
}
