/**
 * The keys of a service and of a check in a configuration file, as rows like those in keys.ts.
 * `aliases` are the older CamelCase spellings that Consul still accepts, in lower case.
 * `ignored` are keys that have no effect, most of them of later releases: a value gets a
 * warning.
 */
import { type Shape, type StructShape, snakeCase } from "../../formats/schema/schema.ts";
import { checkDefinitionTable, serviceDefinitionTable } from "../definitions/tables.ts";

export type DefinitionKeyType =
  | "string"
  | "bool"
  | "int"
  | "duration"
  | "strings"
  | "map"
  | "object"
  | "objects"
  /** An object for a plugin's schema. Unlike in "object", a list of one element stays a list. */
  | "data"
  /** A map of lists of strings. */
  | "listMap"
  | "check"
  | "checks"
  | "service";

export interface DefinitionKeyRow {
  /** Dotted. `name[]` is a list of objects, and `*` stands for any name. */
  readonly key: string;
  readonly type: DefinitionKeyType;
  readonly aliases?: readonly string[];
  readonly ignored?: true;
}

const tenancyKeys: readonly DefinitionKeyRow[] = [
  { key: "namespace", type: "string", ignored: true },
  { key: "partition", type: "string", ignored: true },
];
const keysWithAlias = [
  "service_id",
  "script_args",
  "docker_container_id",
  "tls_skip_verify",
  "deregister_critical_service_after",
];
/** Only agents set the first two. The third has its own row. */
const skippedFields = ["ParsedFromCheck", "CentrallyConfigured", "SidecarService"];

export const checkKeys: readonly DefinitionKeyRow[] = [
  ...structKeys("", checkDefinitionTable).map(({ key, type }) => ({
    key: key === "script_args" ? "args" : key,
    type: key === "settings" ? "data" : type,
    ...(keysWithAlias.includes(key) && { aliases: [key.replaceAll("_", "")] }),
  })),
  ...tenancyKeys,
];

export const serviceKeys: readonly DefinitionKeyRow[] = [
  ...structKeys("", serviceDefinitionTable),
  { key: "check", type: "check" },
  { key: "checks", type: "checks" },
  { key: "connect.sidecar_service", type: "service" },
  { key: "proxy.expose.port", type: "int", ignored: true },
  ...tenancyKeys,
];

function structKeys(prefix: string, { fields }: StructShape): DefinitionKeyRow[] {
  return Object.entries(fields).flatMap(([name, shape]) =>
    skippedFields.includes(name) ? [] : fieldKeys(prefix + snakeCase(name), shape),
  );
}

function fieldKeys(key: string, shape: Shape): DefinitionKeyRow[] {
  switch (shape.kind) {
    case "struct":
      return structKeys(`${key}.`, shape);
    case "list":
      return shape.of.kind === "struct" ? fieldKeys(`${key}[]`, shape.of) : [{ key, type: "strings" }];
    case "map":
      if (shape.of.kind === "struct") return fieldKeys(`${key}.*`, shape.of);
      return [{ key, type: shape.of.kind === "string" ? "map" : shape.of.kind === "list" ? "listMap" : "object" }];
    case "string":
    case "bool":
      return [{ key, type: shape.kind }];
    default:
      return [{ key, type: shape.kind === "millis" || shape.kind === "duration" ? "duration" : "int" }];
  }
}
