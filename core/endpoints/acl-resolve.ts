/** The methods of ACL with which an agent learns the rights behind a secret. They need only that. */
import { denial, unknownToken } from "../acl/denial.ts";
import type { Consistency, ReadOptions } from "../api/store.ts";
import type { AclRecords, Grants, Link, TokenRecord } from "../catalog/acl-records.ts";
import { Fields } from "../codec/fields.ts";
import type { RpcHandler } from "../rpc/server.ts";
import { batchCall } from "./acl-reads.ts";
import { decodeAclRecord, encodeAclRecord, isLegacyToken, wireNames } from "./acl-wire.ts";
import { type Call, readCall } from "./method.ts";
import { decodeQueryOptions, encodeQueryMeta } from "./query-options.ts";
import { pointer, type Struct } from "./wire-values.ts";

export interface GrantsSource {
  /** Undefined unless a token that is valid here has this secret. */
  grants(secret: string, consistency: Consistency): Promise<Grants | undefined>;
}

type LinkedTable = "policies" | "roles";

/**
 * Asks servers for a token, then for its roles, then for the policies of both. Returns undefined
 * for an unknown secret. Rejects as `call` does: with `permission-denied` if the token lost a link
 * or ended between the calls. The caller must refuse a local token of another datacenter.
 */
export async function fetchGrants(
  call: <Reply>(call: Call<Reply>, options: Pick<ReadOptions, "token" | "consistency">) => Promise<Reply>,
  secret: string,
): Promise<Grants | undefined> {
  // Any server may answer, so that agents can check tokens during an election.
  const options = { token: secret, consistency: "stale" } as const;
  const linked = async <Table extends LinkedTable>(table: Table, links: readonly Link[]) =>
    links.length === 0 ? [] : call(resolveCall(table, [...new Set(links.map(({ id }) => id))]), options);
  const token = await call(ownTokenCall(secret), options);
  if (token === undefined) return undefined;
  const roles = await linked("roles", token.roles);
  return {
    token,
    roles,
    policies: await linked(
      "policies",
      [token, ...roles].flatMap((holder) => holder.policies),
    ),
  };
}

export function ownTokenCall(secret: string): Call<TokenRecord | undefined> {
  return readCall("ACL.TokenRead", { TokenID: secret, TokenIDType: "secret" }, (reply) => {
    const token = pointer(new Fields(reply), "Token");
    return token === undefined || isLegacyToken(token) ? undefined : decodeAclRecord("tokens", token);
  });
}

/** Reads records that the token of the call links to. */
export function resolveCall<Table extends LinkedTable>(table: Table, ids: readonly string[]): Call<readonly AclRecords[Table][]> {
  return { ...batchCall(table, ids), method: `ACL.${wireNames[table].one}Resolve` };
}

export function ownTokenHandler(source: GrantsSource, datacenter: string): RpcHandler {
  return async (args) => {
    const grants = await source.grants(args.text("TokenID"), decodeQueryOptions(args).consistency);
    const token = grants === undefined ? null : encodeAclRecord("tokens", grants.token);
    return { ...metaOf(grants), Token: token, SourceDatacenter: datacenter };
  };
}

export function resolveHandler(source: GrantsSource, table: LinkedTable): RpcHandler {
  const names = wireNames[table];
  return async (args) => {
    const { token, consistency } = decodeQueryOptions(args);
    const grants = await source.grants(token, consistency);
    if (grants === undefined) throw unknownToken();
    const wanted = new Set(args.texts(names.ids));
    const found = grants[table].filter(({ id }) => wanted.has(id));
    // A denial tells the agent that its copy of the token is out of date.
    if (found.length < wanted.size) throw denial(grants.token.id, { resource: "acl", action: "read" });
    return { ...metaOf(grants), [names.many]: found.map((record) => encodeAclRecord(table, record)) };
  };
}

/** The index is the token's own, so it tells nothing about other tokens. */
function metaOf(grants: Grants | undefined): Struct {
  return encodeQueryMeta({ index: grants?.token.modifyIndex ?? 1, knownLeader: true, lastContact: 0 });
}
