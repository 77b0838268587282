/** Finds and completes records, and defines the built-in ones. */

import type { Clock, Crypto } from "../../core/interfaces/plugin/mod.ts";
import { managementPolicyId, readOnlyPolicyId } from "../../core/state/acl/acl.ts";
import { hashSecret } from "../../core/state/acl/secrets.ts";
import type { Catalog } from "../../core/state/catalog/catalog.ts";
import {
  type AclRecordByTable,
  type AclRecordQueryKind,
  type AclTable,
  aclRecordQuery,
  type TokenRecord,
  type UnindexedAclRecord,
} from "../../core/state/catalog/model/acl-records.ts";
import { newToken } from "../shared/acl-tokens.ts";

/** The parts of a server against which a record is checked. */
export interface AclRecordDependencies {
  readonly catalog: Pick<Catalog, "evaluate">;
  readonly clock: Clock;
  readonly crypto: Crypto;
}

/** The IDs of built-in records begin like this. */
export const reservedIdPrefix = "00000000-0000-0000-0000-0000000000";

function rulesForEverything(level: "read" | "write"): string {
  const plain = (word: string): string => `${word} = "${level}"`;
  const named = (resource: string, more = ""): string => `${resource}_prefix "" {\n\t${plain("policy")}${more}\n}`;
  return [
    "",
    plain("acl"),
    named("agent"),
    named("event"),
    named("key"),
    plain("keyring"),
    named("node"),
    plain("operator"),
    plain("mesh"),
    plain("peering"),
    named("query"),
    named("service", `\n\t${plain("intentions")}`),
    named("session"),
  ].join("\n");
}

const globalManagement: UnindexedAclRecord<"policies"> = {
  id: managementPolicyId,
  name: "global-management",
  description: "A built-in policy that grants read and write access to all Consul features",
  rules: rulesForEverything("write"),
  datacenters: [],
  hash: "",
};

const globalReadOnly: UnindexedAclRecord<"policies"> = {
  ...globalManagement,
  id: readOnlyPolicyId,
  name: "builtin/global-read-only",
  description: "A built-in policy that grants read-only access to all Consul features",
  rules: rulesForEverything("read"),
};

/** By ID. Users may change only their names and descriptions. */
export const builtInPolicies: ReadonlyMap<string, UnindexedAclRecord<"policies">> = new Map(
  [globalManagement, globalReadOnly].map((policy) => [policy.id, policy]),
);

/** Also finds a token that has expired and is not deleted yet. */
export function findRecord<Table extends AclTable>(
  { catalog }: AclRecordDependencies,
  table: Table,
  id: string,
): AclRecordByTable[Table] | undefined {
  return catalog.evaluate<AclRecordQueryKind>(aclRecordQuery(table, id)).result as AclRecordByTable[Table] | undefined;
}

export function findByName({ catalog }: AclRecordDependencies, table: "policies" | "roles", name: string) {
  return catalog.evaluate<"aclPolicy" | "aclRole">({ kind: table === "roles" ? "aclRole" : "aclPolicy", by: "name", value: name })
    .result;
}

export function findBySecret({ catalog, crypto }: AclRecordDependencies, secret: string): TokenRecord | undefined {
  return catalog.evaluate<"aclGrants">({ kind: "aclGrants", by: "secretHash", value: hashSecret(crypto, secret) }).result?.token;
}

export function newManagementToken(
  options: AclRecordDependencies,
  fields: Partial<UnindexedAclRecord<"tokens">>,
): UnindexedAclRecord<"tokens"> {
  const policies = [{ id: globalManagement.id, name: globalManagement.name }];
  return newToken(options, { legacy: { type: "management", rules: "" }, ...fields, policies });
}
