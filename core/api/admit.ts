/** Admits a request for something that only servers do, and that is no matter of the store. */
import type { Permission } from "../acl/authorizer.ts";
import type { AgentApi } from "./agent.ts";
import { tokenForRemote } from "./remote-datacenter.ts";
import type { WriteOptions } from "./store.ts";

export type AuthorizationContext = Pick<AgentApi, "acl" | "tokens" | "config">;

/**
 * Returns `where` with the token to pass on. A server of the target datacenter demands the
 * permissions; other agents leave that to the server that they ask. Rejects with
 * `permission-denied`.
 */
export async function authorizeRequest<Where extends WriteOptions>(
  { acl, tokens, config }: AuthorizationContext,
  where: Where,
  permissions: readonly Permission[],
): Promise<Where> {
  const token = tokens.toSend(where.token);
  const isHere = (where.datacenter || config.datacenter) === config.datacenter;
  if (config.server && isHere) await requirePermissions(acl, token, permissions);
  if (token === "") return where;
  return { ...where, token: config.server && !isHere ? await tokenForRemote(acl, token) : token };
}

/** Rejects with `permission-denied` unless the secret has all the permissions. */
export async function requirePermissions(
  acl: AgentApi["acl"],
  secret: string | undefined,
  permissions: readonly Permission[],
): Promise<void> {
  const caller = await acl.resolve(secret);
  for (const permission of permissions) acl.demand(caller, permission);
}
