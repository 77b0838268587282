/** Names an agent's own services and checks for the audit log. Call these before the change. */

import { NameMap, sameName } from "../../core/base/text/names.ts";
import type { AuditTarget } from "../../core/base/types/audit.ts";
import { checkIdsOf, type ServiceDefinition } from "../../core/config/definitions/definitions.ts";
import { sidecarName, sidecarOf } from "../../core/config/definitions/sidecar.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import { checkTarget, serviceTarget } from "../../core/interfaces/operations/audit.ts";
import { serviceMaintenanceId } from "../../core/state/catalog/model/check-ids.ts";

type Holder = Pick<AgentApi, "local" | "config">;

export function maintenanceAction(enable: boolean): string {
  return enable ? "enable-maintenance" : "disable-maintenance";
}

export function localServiceTarget({ local, config }: Holder, id: string, action: string): AuditTarget {
  return serviceTarget(config.nodeName, local.services.get(id)?.service ?? { id, service: "" }, action);
}

export function localCheckTarget({ local, config }: Holder, id: string, action: string): AuditTarget {
  return checkTarget(config.nodeName, local.checks.get(id)?.check ?? { checkId: id, name: "" }, action);
}

/**
 * Returns the service, the instance of another service that had its ID, its sidecar and its checks.
 */
export function registeredServiceTargets(holder: Holder, definition: ServiceDefinition): readonly AuditTarget[] {
  const node = holder.config.nodeName;
  const id = definition.id || definition.name;
  const formerName = holder.local.services.get(id)?.service.service ?? definition.name;
  const sidecar = sidecarOf(definition, () => 0);
  return [
    serviceTarget(node, { id, service: definition.name }, "set"),
    ...(sameName(formerName, definition.name) ? [] : [localServiceTarget(holder, id, "delete")]),
    ...(sidecar === undefined ? [] : registeredServiceTargets(holder, sidecar)),
    ...checkIdsOf(definition).map((checkId, index) =>
      checkTarget(node, { checkId, name: definition.checks[index]?.name ?? "" }, "set"),
    ),
  ];
}

/** Returns the checks that a registration with `replace-existing-checks` removes. */
export function replacedCheckTargets(
  holder: Holder,
  definition: ServiceDefinition,
  keepsMaintenance: boolean,
): readonly AuditTarget[] {
  const sidecar = sidecarOf(definition, () => 0);
  const services = sidecar === undefined ? [definition] : [definition, sidecar];
  const kept = new NameMap(services.flatMap(checkIdsOf).map((id) => [id, true]));
  for (const { id, name } of keepsMaintenance ? services : []) kept.set(serviceMaintenanceId(id || name), true);
  const isOwner = (serviceId: string): boolean => services.some(({ id, name }) => sameName(id || name, serviceId));
  const removed = [...holder.local.checks.values()].filter(({ check }) => isOwner(check.serviceId) && !kept.has(check.checkId));
  return removed.map(({ check }) => checkTarget(holder.config.nodeName, check, "delete"));
}

/** Returns the service, and the sidecar that is removed with it. */
export function removedServiceTargets(holder: Holder, id: string): readonly AuditTarget[] {
  const ids = holder.local.isSidecar(sidecarName(id)) ? [id, sidecarName(id)] : [id];
  return ids.map((removed) => localServiceTarget(holder, removed, "delete"));
}
