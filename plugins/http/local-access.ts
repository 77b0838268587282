/**
 * The permissions for an agent's own services and checks. `LocalApi` trusts its callers, so the
 * HTTP API and repairs demand these first.
 */

import { hasErrorCode } from "../../core/base/errors/errors.ts";
import { sameName } from "../../core/base/text/names.ts";
import { type CheckDefinition, checkIdsOf, type ServiceDefinition } from "../../core/config/definitions/definitions.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import { type PermissionGuard, unknownIdError } from "../../core/interfaces/api/local.ts";
import type { Caller } from "../../core/state/acl/acl.ts";
import type { Permission } from "../../core/state/acl/authorizer.ts";
import { permissionsForService } from "../../core/state/acl/operations.ts";
import { maintenanceTargetOf } from "../../core/state/catalog/model/check-ids.ts";

type Holder = Pick<AgentApi, "local" | "config">;
type Action = "read" | "write";

/**
 * Checks permissions now, so that unauthorized callers are not queued. The returned guard checks
 * them again.
 */
export function createPermissionGuard(
  { acl, config }: Pick<AgentApi, "acl" | "config">,
  caller: Caller,
  needed: () => readonly Permission[],
): PermissionGuard {
  const permit = (): void => {
    for (const permission of needed()) acl.demand(caller, permission);
  };
  permit();
  return config.acl.isEnabled ? permit : () => {};
}

/**
 * Settles as `deregistration` does. A caller treats `not-found` as the success of its earlier
 * attempt, so that error is delayed until the removal is on disk and in the catalog.
 */
export function confirmDeregistration<Value>(
  { local }: Holder,
  { kind, id }: { readonly kind: "service" | "check"; readonly id: string },
  deregistration: () => Promise<Value>,
): Promise<Value> {
  return deregistration().catch(async (error: unknown) => {
    if (hasErrorCode(error, "not-found")) await local.awaitRemoval(kind, id);
    throw error;
  });
}

/** Throws `not-found`. */
export function permissionForLocalService({ local }: Holder, action: Action, id: string): Permission {
  const entry = local.services.get(id);
  if (entry === undefined) throw unknownIdError("service", id);
  return onService(action, { name: entry.service.service, givenId: id });
}

export function permissionForLocalNode({ config }: Holder, action: Action): Permission {
  return { resource: "node", action, name: config.nodeName };
}

/** Throws `not-found`. */
export function permissionForLocalCheck(holder: Holder, action: Action, id: string): Permission {
  const check = holder.local.checks.get(id)?.check;
  if (check === undefined) throw unknownIdError("check", id);
  return check.serviceId === ""
    ? permissionForLocalNode(holder, action)
    : onService(action, { name: check.serviceName, givenId: id });
}

function onService(action: Action, { name, givenId }: { readonly name: string; readonly givenId: string }): Permission {
  return { resource: "service", action, name, ...(name !== givenId && { isStored: true }) };
}

/** Includes the service and the checks that the definition would replace by naming their IDs. */
export function permissionsToRegisterService(holder: Holder, definition: ServiceDefinition): readonly Permission[] {
  const id = definition.id || definition.name;
  return [
    ...permissionsForService({ ...definition, id, service: definition.name }),
    ...(holder.local.services.has(id) ? [permissionForLocalService(holder, "write", id)] : []),
    ...checkIdsOf(definition).flatMap((checkId) => toTakeCheckId(holder, { id: checkId, serviceId: id })),
    ...definition.checks.flatMap((check) => toAlias(holder, check)),
  ];
}

/** An unknown service may be registered later, so its check needs the node's permission. */
export function permissionsToRegisterCheck(holder: Holder, check: CheckDefinition): readonly Permission[] {
  const ids = { id: check.id || check.name, serviceId: check.serviceId };
  return [toWriteOwner(holder, check.serviceId), ...toTakeCheckId(holder, ids), ...toAlias(holder, check)];
}

/**
 * An alias exposes the output of its target's checks. The servers check the token only if the
 * target is on another node.
 */
function toAlias(holder: Holder, { aliasNode, aliasService }: CheckDefinition): readonly Permission[] {
  const isLocal = aliasNode === "" || sameName(aliasNode, holder.config.nodeName);
  return isLocal && holder.local.services.has(aliasService) ? [permissionForLocalService(holder, "read", aliasService)] : [];
}

function toWriteOwner(holder: Holder, serviceId: string): Permission {
  return holder.local.services.has(serviceId)
    ? permissionForLocalService(holder, "write", serviceId)
    : permissionForLocalNode(holder, "write");
}

function toTakeCheckId(holder: Holder, { id, serviceId }: Pick<CheckDefinition, "id" | "serviceId">): readonly Permission[] {
  const owner = maintenanceTargetOf(id);
  // A check of another service would outlive the owner, and block the next service with that ID.
  const ifForeign = sameName(owner ?? serviceId, serviceId) ? [] : [permissionForLocalNode(holder, "write")];
  if (holder.local.checks.has(id)) return [permissionForLocalCheck(holder, "write", id), ...ifForeign];
  return owner === undefined ? [] : [toWriteOwner(holder, owner), ...ifForeign];
}
