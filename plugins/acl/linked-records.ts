import { type AclRecordKind, aclRecordQuery, type AclRecords, type Link, type TokenRecord } from "../../core/agent/extension.ts";
import type { ReadOptions, StoreApi } from "../../core/plugin/mod.ts";

/** Reads the roles of a token, and its policies together with those of its roles. */
export async function linkedRecords(store: StoreApi, token: TokenRecord, options: ReadOptions) {
  const linked = async <Table extends "policies" | "roles">(table: Table, links: readonly Link[]) => {
    const found: AclRecords[Table][] = [];
    for (const id of new Set(links.map((link) => link.id))) {
      const { answer } = await store.read<AclRecordKind>(aclRecordQuery(table, id), options);
      if (answer !== undefined) found.push(answer as AclRecords[Table]);
    }
    return found;
  };
  const roles = await linked("roles", token.roles);
  const links = [token, ...roles].flatMap((holder) => holder.policies);
  return { roles, policies: await linked("policies", links) };
}
