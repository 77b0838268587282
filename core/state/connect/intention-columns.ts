/** The fields of an intention. Its type, JSON, msgpack, filters and validation follow. */

import type { Json } from "../../base/types/json.ts";
import {
  addedAfterConsul18,
  base64,
  choice,
  computed,
  int,
  map,
  pointer,
  rare,
  type Shape,
  type ShapeOf,
  tested,
  text,
  time,
  uint,
} from "../../formats/schema/schema.ts";
import { defineRecord, embedded, field, internalColumn, omitEmpty } from "../../formats/schema/table.ts";
import type { IntentionPermission, JwtRequirement } from "./config-entries.ts";
import { decodeStruct, isInStoredForm } from "./entry-decode.ts";
import { stringifyByShape } from "./entry-json.ts";
import { l7IntentionShape } from "./entry-schema.ts";

const namespace = { ...text, finish: (given: string) => given || "default" };
const partition = { ...text, finish: (given: string) => (given === "default" ? "" : given) };

/** An intention and a config entry have different names for the fields of a source. */
export function sourceShape({ prefix, namespaceField }: { readonly prefix: string; readonly namespaceField: string }) {
  const remote = defineRecord("", {
    Peer: omitEmpty(`${prefix}Peer`, addedAfterConsul18(text)),
    SamenessGroup: omitEmpty(`${prefix}SamenessGroup`, addedAfterConsul18(text)),
    Partition: omitEmpty(`${prefix}Partition`, addedAfterConsul18(partition)),
  });
  return defineRecord("", {
    namespace: field(namespaceField, namespace),
    name: field(`${prefix}Name`, text),
    /** Set for a source in another cluster. It is never the same as a service of this one. */
    remote: embedded(addedAfterConsul18(remote)),
  });
}

const source = sourceShape({ prefix: "Source", namespaceField: "SourceNS" });
const destination = defineRecord("", { namespace: field("DestinationNS", namespace), name: field("DestinationName", text) });

const endColumns = {
  source: embedded(source),
  destination: embedded(destination as typeof source),
  sourceType: field(
    "SourceType",
    computed(text, () => "consul"),
  ),
};

/** The two ends alone, as requests have them. */
export const intentionEndsShape = defineRecord("", endColumns);

const areRequestRules = (rules: object) => isInStoredForm(rules, (json) => decodeStruct(l7IntentionShape, json, "agent"));

function arePermissions(value: unknown): boolean {
  return Array.isArray(value) && (value.length === 0 || areRequestRules({ Permissions: value }));
}

// These two fields are also parts of a config entry, so they have its stored form and its codecs.
const permissionsShape = l7IntentionShape.fields["Permissions"] as Shape;
const permissions: ShapeOf<readonly IntentionPermission[]> = {
  ...permissionsShape,
  storedAs: tested("a list of permissions without empty fields", arePermissions),
  toJson: (value: Json) => stringifyByShape(permissionsShape, value),
};

const jwtShape = l7IntentionShape.fields["JWT"] as Shape;
const jwt: ShapeOf<JwtRequirement> = {
  ...jwtShape,
  storedAs: pointer(tested("a JWT requirement without empty fields", (JWT) => areRequestRules({ JWT }))),
  // Inside a list, a requirement without fields does not count as empty.
  get: (intention: { readonly jwt?: JwtRequirement }) => intention.jwt && [intention.jwt],
  toJson: ([value]: readonly Json[]) => stringifyByShape(jwtShape, value),
};

const action = {
  ...choice<"allow" | "deny">("allow deny"),
  get: (row: { readonly action: string; readonly permissions: readonly unknown[] }) =>
    row.permissions.length > 0 ? "" : row.action,
};

export const intentionColumns = {
  /** A UUID, or "" if the intention was written by names or in an entry. Then it has no times. */
  id: omitEmpty("ID", text),
  ...endColumns,
  /** "deny" if there are permissions, because they cannot be enforced on an L4 connection. */
  action: omitEmpty("Action", action),
  /** Rules about HTTP requests, under Consul's key names. */
  permissions: omitEmpty("Permissions", permissions),
  /** The JWT requirement of the config entry. */
  jwt: omitEmpty("JWT", rare(jwt)),
  /** The index in the `Sources` of the config entry. */
  position: internalColumn(rare(uint)),
  description: omitEmpty("Description", text),
  /** For an intention without an ID, this is the `Meta` of the config entry. */
  meta: omitEmpty("Meta", map(text)),
  /** Consul stores these two, and uses neither. */
  defaultAddress: omitEmpty("DefaultAddr", text),
  defaultPort: omitEmpty("DefaultPort", { ...int, storedAs: tested("an integer", Number.isSafeInteger) }),
  /** Base64. A secondary datacenter of Consul copies an intention when its hash has changed. */
  hash: omitEmpty("Hash", base64),
  created: omitEmpty("CreatedAt", time),
  updated: omitEmpty("UpdatedAt", time),
};
