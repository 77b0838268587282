/** Makes the token of a login. */

import { rejected } from "../../../core/base/errors/errors.ts";
import { jsonStringMap } from "../../../core/formats/go/json-write.ts";
import { AgentError, type Crypto, deepEqual } from "../../../core/interfaces/plugin/mod.ts";
import { unknownTokenError } from "../../../core/state/acl/denial.ts";
import { recordRequiredBy } from "../../../core/state/acl/names.ts";
import type { UnindexedAclRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { newToken } from "../../shared/acl-tokens.ts";
import { findByName, findRecord } from "../records.ts";
import type { AclRequestOf } from "../requests.ts";
import type { DraftDependencies } from "./drafts.ts";
import { normalizeRuleSources, resolveLinks } from "./sources.ts";

/** A login needs no `acl:write`, so the amount of data that it can store is limited. */
const metaLengthMax = 4096;

/**
 * Rejects with `permission-denied` if the method is unknown, would grant the bearer nothing, or
 * lacks a policy or role that a matching rule requires.
 */
export async function buildLoginToken(
  options: DraftDependencies,
  { authMethod, bearer, meta, source }: AclRequestOf<"login">,
): Promise<UnindexedAclRecord<"tokens">> {
  const readMethodAndRules = () => ({
    method: findRecord(options, "authMethods", authMethod),
    rules: options.catalog.evaluate<"aclBindingRules">({ kind: "aclBindingRules", authMethod }).result,
  });
  const { method, rules } = readMethodAndRules();
  if (method === undefined) throw unknownTokenError();
  const metaJson = jsonStringMap(meta);
  if (metaJson.length > metaLengthMax) throw rejected(`Cannot log in: Meta may have at most ${metaLengthMax} characters`);
  const bound = await (await options.logins()).bind(method, rules, bearer, options.config.datacenter, source);
  // Verifying may take seconds, in which an operator may have changed the auth method or its rules.
  if (!deepEqual({ method, rules }, readMethodAndRules()))
    throw rejected("Cannot log in: the auth method has just changed. Try again");

  // The missing record may be the one that denies. Its name is hidden, as it needs `acl:read`.
  for (const rule of bound.rules) {
    const required = recordRequiredBy(rule);
    if (required === undefined || findByName(options, required.table, required.name) !== undefined) continue;
    throw new AgentError("permission-denied", {
      message: `Permission denied: the ${rule.bindType} of the binding rule ${rule.id} does not exist. An operator must create it, or update or delete the rule`,
    });
  }

  const isLocal = method.tokenLocality !== "global";
  const existing = (table: "policies" | "roles") =>
    bound[table].filter(({ name }) => findByName(options, table, name) !== undefined);
  const links = {
    ...normalizeRuleSources(options, { ...bound, policies: existing("policies") }, { noun: "token", isLocal }),
    roles: resolveLinks(options, "roles", existing("roles")),
  };
  if (Object.values(links).every((list) => list.length === 0))
    throw new AgentError("permission-denied", {
      message: "Permission denied: no binding rule grants this identity anything",
    });
  const created = Math.floor(options.clock.wall());
  return newToken(options, {
    ...links,
    ...(bound.tokenName !== undefined && { name: `${bound.tokenName}-${randomDecimal(options.crypto)}` }),
    isLocal,
    created,
    expires: method.tokenTtlMax === 0 ? undefined : created + method.tokenTtlMax,
    authMethod: method.id,
    description: metaJson === "{}" ? "token created via login" : `token created via login: ${metaJson}`,
  });
}

/** A number of 64 bits. */
function randomDecimal(crypto: Crypto): string {
  return String(BigInt(`0x${crypto.randomBytes(8).toHex()}`));
}
