/** Asks the agent whether the token has permissions, so that a run does not fail halfway. */

import { utf8 } from "../../../core/base/bytes.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { Permission } from "../../../core/state/acl/authorizer.ts";
import { type Api, ApiError, parseJsonBody } from "../api/api.ts";
import { recordListOf } from "../api/fields.ts";
import { keyPrefixesOf } from "./kinds/keys.ts";
import { throwIfAny } from "./report.ts";

/** The limit of one request. */
const permissionsPerRequestMax = 64;

/** Rejects with the permissions that the token lacks. */
export async function requirePermissions(api: Api, permissions: readonly Permission[]): Promise<void> {
  const distinct = new Map(permissions.map((permission) => [describe(permission), permission]));
  const denied = await findDenied(api, await withoutWritableTrees(api, [...distinct.values()]));
  throwIfAny(denied.map((permission) => `The token lacks the permission ${describePermission(permission)}`));
}

export function describePermission(permission: Permission): string {
  const { resource, action, name } = permission;
  return name === undefined ? `${resource}:${action}` : `${resource}:${action} on ${goQuote(name)}`;
}

const describe = ({ resource, action, name }: Permission): string => `${resource} ${action} ${name}`;

/** One question about a prefix saves those about its keys. */
async function withoutWritableTrees(api: Api, permissions: readonly Permission[]): Promise<readonly Permission[]> {
  if (permissions.length <= permissionsPerRequestMax) return permissions;

  const keys = permissions.flatMap(({ resource, name = "" }) => (resource === "key" ? [name] : []));
  const trees = keyPrefixesOf(keys).map((name) => ({ resource: "key", action: "write-prefix", name }) as const);
  const denied = await findDenied(api, trees);
  const isInDeniedTree = (key: string): boolean => denied.some(({ name = "" }) => key.startsWith(name));
  return permissions.filter(({ resource, name = "" }) => resource !== "key" || isInDeniedTree(name));
}

async function findDenied(api: Api, permissions: readonly Permission[]): Promise<readonly Permission[]> {
  const denied: Permission[] = [];
  for (let at = 0; at < permissions.length; at += permissionsPerRequestMax) {
    const batch = permissions.slice(at, at + permissionsPerRequestMax);
    const allowed = await authorize(api, batch);
    denied.push(...batch.filter((_, position) => !allowed[position]));
  }
  return denied;
}

async function authorize(api: Api, permissions: readonly Permission[]): Promise<readonly boolean[]> {
  const requests = permissions.map(({ resource, action, name }) => ({ Resource: resource, Access: action, Segment: name }));
  try {
    const response = await api.post("/v1/internal/acl/authorize", {}, utf8(JSON.stringify(requests)));
    return recordListOf(parseJsonBody(response)).map(({ Allow }) => Allow === true);
  } catch (error) {
    if (isFeatureOff(error)) return permissions.map(() => true);
    if (!permissions.some(({ resource }) => resource === "mesh")) throw error;

    // Before Consul 1.11, the rule for "operator" stands for "mesh", which is unknown there.
    return authorize(
      api,
      permissions.map((each) => (each.resource === "mesh" ? { ...each, resource: "operator" } : each)),
    );
  }
}

const aclsDisabled = 401;
const notImplemented = 501;

/** True if the request has failed because the cluster runs without ACLs or another feature. */
export function isFeatureOff(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  return error.status === aclsDisabled || error.status === notImplemented || error.message.includes("Connect must be enabled");
}
