/** Checks that the token has the permissions for a whole plan, in few requests. */

import { goQuote } from "../../../core/formats/go/text.ts";
import type { Permission } from "../../../core/state/acl/authorizer.ts";
import type { Api } from "../api/api.ts";
import { findDenied, permissionsPerRequestMax } from "../api/authorize.ts";
import { keyPrefixesOf } from "./kinds/keys.ts";
import { throwIfAny } from "./report.ts";

/** Rejects with the permissions that the token lacks. */
export async function requirePermissions(api: Api, permissions: readonly Permission[]): Promise<void> {
  const uncertain = await withoutWritableTrees(api, permissions);
  const distinct = new Map(uncertain.map((permission) => [describePermission(permission), permission]));
  const denied = await findDenied(api, [...distinct.values()]);
  throwIfAny(denied.map((permission) => `The token lacks the permission ${describePermission(permission)}`));
}

export function describePermission(permission: Permission): string {
  const { resource, action, name } = permission;
  return name === undefined ? `${resource}:${action}` : `${resource}:${action} on ${goQuote(name)}`;
}

/** One check of a prefix saves those of its keys. */
async function withoutWritableTrees(api: Api, permissions: readonly Permission[]): Promise<readonly Permission[]> {
  if (permissions.length <= permissionsPerRequestMax) return permissions;

  const keys = permissions.flatMap(({ resource, name = "" }) => (resource === "key" ? [name] : []));
  const trees = keyPrefixesOf(keys).map((name) => ({ resource: "key", action: "write-prefix", name }) as const);
  const denied = await findDenied(api, trees);
  const isInDeniedTree = (key: string): boolean => denied.some(({ name = "" }) => key.startsWith(name));
  return permissions.filter(({ resource, name = "" }) => resource !== "key" || isInDeniedTree(name));
}
