/** The methods of ACL with which an agent learns the rights behind a secret. They need only that. */
import { denial, unknownToken } from "../acl/denial.ts";
import type { AclAdminApi, AclResults } from "../api/acl-admin.ts";
import type { Consistency, ReadOptions } from "../api/store.ts";
import type { AclRecords, Grants, Link } from "../catalog/acl-records.ts";
import { Fields } from "../codec/fields.ts";
import type { Value } from "../codec/msgpack.ts";
import type { RpcHandler } from "../rpc/server.ts";
import { AgentError } from "../types/errors.ts";
import type { LogIndex } from "../types/ids.ts";
import { batchCall } from "./acl-reads.ts";
import { decodeAclRecord, encodeAclRecord, wireNames } from "./acl-wire.ts";
import { type Call, readCall } from "./method.ts";
import { decodeQueryOptions, encodeQueryMeta } from "./query-options.ts";
import { indexField, pointer, type Struct } from "./wire-values.ts";

export interface GrantsSource {
  /** Undefined unless a token that is valid here has this secret. */
  grants(secret: string, consistency: Consistency): Promise<Grants | undefined>;
}

type LinkedTable = "policies" | "roles";
type CallServer = <Reply>(call: Call<Reply>, options: Pick<ReadOptions, "token" | "consistency">) => Promise<Reply>;

/** A fetch begins again if the token lost a link between two of its calls. */
const attemptsMax = 3;

/**
 * Asks servers for a token, then for its roles, then for the policies of both. Returns undefined
 * unless the secret belongs to a token that is valid in `datacenter`. Rejects as `call` does.
 */
export async function fetchGrants(call: CallServer, secret: string, datacenter: string): Promise<Grants | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await fetchOnce(call, secret, datacenter);
    } catch (error) {
      if (!(error instanceof AgentError) || error.code !== "permission-denied") throw error;
      if (error.message.endsWith(unknownToken().message)) return undefined;
      if (attempt === attemptsMax) throw error;
    }
  }
}

async function fetchOnce(call: CallServer, secret: string, datacenter: string): Promise<Grants | undefined> {
  // Any server may answer, so that agents can check tokens during an election.
  const options = { token: secret, consistency: "stale" } as const;
  const linked = async <Table extends LinkedTable>(table: Table, links: readonly Link[]) =>
    links.length === 0 ? [] : call(resolveCall(table, [...new Set(links.map(({ id }) => id))]), options);
  const read = ownTokenCall(secret);
  const result = (reply: Value) => ({ ...read.result(reply), source: new Fields(reply).text("SourceDatacenter") });
  const { token, source } = await call({ ...read, result }, options);
  // The primary also answers for its own local tokens (CVE-2020-13170).
  if (token === undefined || (token.isLocal && source !== datacenter)) return undefined;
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

export function ownTokenCall(secret: string): Call<AclResults["self"]> {
  return readCall("ACL.TokenRead", { TokenID: secret, TokenIDType: "secret" }, (reply) => {
    const fields = new Fields(reply);
    const found = pointer(fields, "Token");
    const token = found === undefined ? undefined : decodeAclRecord("tokens", found);
    return { token, index: indexField(fields, "Index") };
  });
}

/** Reads records that the token of the call links to. */
function resolveCall<Table extends LinkedTable>(table: Table, ids: readonly string[]): Call<readonly AclRecords[Table][]> {
  return { ...batchCall(table, ids), method: `ACL.${wireNames[table].one}Resolve` };
}

export function ownTokenHandler(admin: AclAdminApi, datacenter: string): RpcHandler {
  return async (args, { cancel }) => {
    const { consistency, minIndex, wait } = decodeQueryOptions(args);
    const options = { token: args.text("TokenID"), consistency, cancel };
    const { token, index } = await admin.perform({ kind: "self", blocking: { minIndex, wait } }, options);
    return {
      ...metaAt(index),
      Token: token === undefined ? null : encodeAclRecord("tokens", token),
      SourceDatacenter: datacenter,
    };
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
    return { ...metaAt(grants.token.modifyIndex), [names.many]: found.map((record) => encodeAclRecord(table, record)) };
  };
}

/** An answer about one token has that token's own index, which tells nothing about others. */
export function metaAt(index: LogIndex): Struct {
  return encodeQueryMeta({ index, knownLeader: true, lastContact: 0 });
}
