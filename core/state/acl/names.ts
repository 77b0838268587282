/** The valid names of ACL records and identities. */

import { goQuote } from "../../formats/go/text.ts";
import { templates } from "./templates.ts";

/** The names that users may give to records. */
export const namePatterns = {
  /** Consul allows one "/" since 1.16. */
  Policy: /^(?=.{1,128}$)[\w-]+(?:\/[\w-]*)?$/,
  Role: /^[\w-]{1,256}$/,
  "Auth Method": /^[\w-]{1,128}$/,
} as const;

/** True if a service identity, a node identity or a template may have this name. */
export function isIdentityName(name: string): boolean {
  return /^[a-z0-9](?:[a-z0-9_-]{0,254}[a-z0-9])?$/.test(name);
}

/** The reason why a templated policy cannot be used; undefined if it can. */
export function validateTemplatedPolicy({
  template,
  name,
}: {
  readonly template: string;
  readonly name: string;
}): string | undefined {
  const found = templates.get(template);
  if (found === undefined) {
    return `no such ACL templated policy with Name ${goQuote(template)}; use one of ${[...templates.keys()].join(", ")}`;
  }
  if (!found.takesName || isIdentityName(name)) return undefined;
  const error = `${goQuote(name)} is an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`;
  return `validation error for templated policy ${goQuote(template)}: ${name === "" ? "name is required" : error}`;
}

/** What servers store as the `TokenNameFormat` of an auth method that has none. */
// biome-ignore lint/suspicious/noTemplateCurlyInString: these are variables of the format
export const defaultTokenNameFormat = "${auth_method_type}-${auth_method_name}";

/**
 * The policy or role without which a binding rule denies the login. A name with a variable is not
 * required, because a record may exist for only some of its values.
 */
export function recordRequiredBy({ bindType, bindName }: { readonly bindType: string; readonly bindName: string }) {
  if ((bindType !== "policy" && bindType !== "role") || bindName.includes("${")) return undefined;
  return { table: bindType === "policy" ? "policies" : "roles", name: bindName } as const;
}
