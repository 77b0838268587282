/** Makes the token of a login. */
import { unknownToken } from "../../acl/denial.ts";
import type { AclRequestOf } from "../../api/acl-admin.ts";
import type { AclFields } from "../../catalog/acl-records.ts";
import { refused } from "../../endpoints/method.ts";
import { jsonStringMap } from "../../go/json-write.ts";
import { AgentError } from "../../types/errors.ts";
import { sameData } from "../../types/same.ts";
import type { DraftGround } from "./drafts.ts";
import { newToken } from "../../acl/tokens.ts";
import { find, findByName } from "./records.ts";
import { checkedLinks, checkedSources } from "./sources.ts";

/** A login needs no right to write, so it may store only little. */
const metaLengthMax = 4096;

/** Rejects with `permission-denied` if the method is unknown or the bearer would get no rights. */
export async function loginToken(
  ground: DraftGround,
  { authMethod, bearer, meta, source }: AclRequestOf<"login">,
): Promise<AclFields<"tokens">> {
  const terms = () => ({
    method: find(ground, "authMethods", authMethod),
    rules: ground.catalog.evaluate<"aclBindingRules">({ kind: "aclBindingRules", authMethod }).answer,
  });
  const { method, rules } = terms();
  if (method === undefined) throw unknownToken();
  const noted = jsonStringMap(meta);
  if (noted.length > metaLengthMax) throw refused(`Cannot log in: Meta may have at most ${metaLengthMax} characters`);
  const bound = await (await ground.logins()).bind(method, rules, bearer, ground.config.datacenter, source);
  // Verifying may take seconds, in which an operator may have withdrawn the trust.
  if (!sameData({ method, rules }, terms())) throw refused("Cannot log in: the auth method has just changed. Try again");

  const isLocal = method.tokenLocality !== "global";
  const existing = (table: "policies" | "roles") =>
    bound[table].filter(({ name }) => findByName(ground, table, name) !== undefined);
  const rights = {
    ...checkedSources(ground, { ...bound, policies: existing("policies") }, { noun: "token", isLocal }),
    roles: checkedLinks(ground, "roles", existing("roles")),
  };
  if (Object.values(rights).every((list) => list.length === 0))
    throw new AgentError("permission-denied", { message: "Permission denied: no binding rule gives this identity any rights" });
  const created = Math.floor(ground.clock.wall());
  return newToken(ground, {
    ...rights,
    isLocal,
    created,
    expires: method.tokenTtlMax === 0 ? undefined : created + method.tokenTtlMax,
    authMethod: method.id,
    description: noted === "{}" ? "token created via login" : `token created via login: ${noted}`,
  });
}
