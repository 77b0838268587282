/** Finds and completes records, and has those with which every cluster begins. */
import { readOnlyPolicyId } from "../../acl/acl.ts";
import { hashSecret } from "../../acl/secrets.ts";
import { newToken } from "../../acl/tokens.ts";
import {
  type AclFields,
  type AclRecordKind,
  type AclRecords,
  aclRecordQuery,
  type AclTable,
  type TokenRecord,
} from "../../catalog/acl-records.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import type { Clock, Crypto } from "../../ports/mod.ts";

/** The parts of a server against which a record is checked. */
export interface Ground {
  readonly catalog: Pick<Catalog, "evaluate">;
  readonly clock: Clock;
  readonly crypto: Crypto;
}

/** The IDs of built-in records begin like this. */
export const reservedPrefix = "00000000-0000-0000-0000-0000000000";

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
    named("query"),
    named("service", `\n\t${plain("intentions")}`),
    named("session"),
  ].join("\n");
}

const globalManagement: AclFields<"policies"> = {
  id: `${reservedPrefix}01`,
  name: "global-management",
  description: "Builtin Policy that grants unlimited access",
  rules: rulesForEverything("write"),
  datacenters: [],
  hash: "",
};

const globalReadOnly: AclFields<"policies"> = {
  ...globalManagement,
  id: readOnlyPolicyId,
  name: "builtin/global-read-only",
  description: "Builtin Policy that grants unlimited read-only access to all components",
  rules: rulesForEverything("read"),
};

/** By ID. Users may change only their names and descriptions. */
export const builtInPolicies: ReadonlyMap<string, AclFields<"policies">> = new Map(
  [globalManagement, globalReadOnly].map((policy) => [policy.id, policy]),
);

/** Also finds a token that has expired and is not deleted yet. */
export function find<Table extends AclTable>({ catalog }: Ground, table: Table, id: string): AclRecords[Table] | undefined {
  return catalog.evaluate<AclRecordKind>(aclRecordQuery(table, id)).answer as AclRecords[Table] | undefined;
}

export function findByName({ catalog }: Ground, table: "policies" | "roles", name: string) {
  return catalog.evaluate<"aclPolicy" | "aclRole">({ kind: table === "roles" ? "aclRole" : "aclPolicy", by: "name", value: name })
    .answer;
}

export function findBySecret({ catalog, crypto }: Ground, secret: string): TokenRecord | undefined {
  return catalog.evaluate<"aclGrants">({ kind: "aclGrants", by: "secretHash", value: hashSecret(crypto, secret) }).answer?.token;
}

export function managementToken(ground: Ground, given: Partial<AclFields<"tokens">>): AclFields<"tokens"> {
  const policies = [{ id: globalManagement.id, name: globalManagement.name }];
  return newToken(ground, { legacy: { type: "management", rules: "" }, ...given, policies });
}
