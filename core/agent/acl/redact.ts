/** Takes expired tokens out of answers, and secrets unless the reader may write ACLs. */
import type { Authorizer } from "../../acl/authorizer.ts";
import type { AuthMethodRecord, Grants, TokenRecord } from "../../catalog/model/acl-records.ts";
import type { Clock } from "../../ports/clock.ts";
import { hasExpired } from "./callers.ts";
import { hiddenSecret } from "../../acl/secrets.ts";

export type WithSecret = TokenRecord | Grants | AuthMethodRecord;

/** Undefined for an expired token. */
export function redact(item: WithSecret, authorizer: Authorizer, clock: Pick<Clock, "wall">): WithSecret | undefined {
  if ("token" in item) {
    const token = redact(item.token, authorizer, clock) as TokenRecord | undefined;
    return token && { ...item, token };
  }
  if ("secret" in item && hasExpired(item, clock)) return undefined;
  if (authorizer.allows("acl", "write")) return item;
  if ("secret" in item) return { ...item, secret: hiddenSecret, secretHash: "" };
  // The names in a method's configuration are read without regard to case.
  const config = Object.entries(item.config).map(([name, value]) => [
    name,
    /^ServiceAccountJWT$/iu.test(name) ? hiddenSecret : value,
  ]);
  return { ...item, config: Object.fromEntries(config) };
}
