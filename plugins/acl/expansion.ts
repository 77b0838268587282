/** The expansion of a token: the records that it links to, and the settings that apply. */

import type { ReadOptions } from "../../core/api/store.ts";
import {
  type AclRecordByTable,
  type AclRecordQueryKind,
  aclRecordQuery,
  type PolicyOrRoleLink,
  type TokenRecord,
} from "../../core/catalog/model/acl-records.ts";
import { Fields } from "../../core/codec/fields.ts";
import { type Call, readCall } from "../../core/endpoints/dispatch/method.ts";
import { decodeAclRecord, encodeAclRecord } from "../../core/endpoints/wire/acl.ts";
import { type Struct, structsField } from "../../core/endpoints/wire/values.ts";
import type { AgentConfig, StoreApi } from "../../core/plugin/mod.ts";

interface Expansion {
  readonly roles: readonly AclRecordByTable["roles"][];
  /** Those of the token and of its roles. */
  readonly policies: readonly AclRecordByTable["policies"][];
  readonly defaultPolicy: string;
  readonly downPolicy: string;
  /** The name of the agent that has these two settings. */
  readonly resolvedBy: string;
}

/** Expands a token with the settings of this agent. */
export async function expandToken(
  token: TokenRecord,
  { store, config }: { readonly store: StoreApi; readonly config: AgentConfig },
  options: ReadOptions,
): Promise<Expansion> {
  const linked = async <Table extends "policies" | "roles">(table: Table, links: readonly PolicyOrRoleLink[]) => {
    const found: AclRecordByTable[Table][] = [];
    for (const id of new Set(links.map((link) => link.id))) {
      const { result } = await store.read<AclRecordQueryKind>(aclRecordQuery(table, id), options);
      if (result !== undefined) found.push(result as AclRecordByTable[Table]);
    }
    return found;
  };
  const roles = await linked("roles", token.roles);
  const links = [token, ...roles].flatMap((holder) => holder.policies);
  const { defaultPolicy, downPolicy } = config.acl;
  return { roles, policies: await linked("policies", links), defaultPolicy, downPolicy, resolvedBy: config.nodeName };
}

export function encodeExpansion({ policies, roles, defaultPolicy, downPolicy, resolvedBy }: Expansion): Struct {
  return {
    ExpandedPolicies: policies.map((policy) => encodeAclRecord("policies", policy)),
    ExpandedRoles: roles.length === 0 ? null : roles.map((role) => encodeAclRecord("roles", role)),
    AgentACLDefaultPolicy: defaultPolicy,
    AgentACLDownPolicy: downPolicy,
    ResolvedByAgent: resolvedBy,
  };
}

/** Asks a server to expand a token. The result is undefined from Consul 1.8, which cannot. */
export function expansionCall(accessor: string): Call<Expansion | undefined> {
  return readCall("ACL.TokenRead", { TokenID: accessor, TokenIDType: "accessor", Expanded: true }, (reply) => {
    const fields = new Fields(reply);
    if (fields.text("ResolvedByAgent") === "") return undefined;
    return {
      roles: structsField(fields, "ExpandedRoles").map((role) => decodeAclRecord("roles", role)),
      policies: structsField(fields, "ExpandedPolicies").map((policy) => decodeAclRecord("policies", policy)),
      defaultPolicy: fields.text("AgentACLDefaultPolicy"),
      downPolicy: fields.text("AgentACLDownPolicy"),
      resolvedBy: fields.text("ResolvedByAgent"),
    };
  });
}
