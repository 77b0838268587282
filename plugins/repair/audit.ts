/** Names the records that a repair affects, for the audit log. */

import type { AuditTarget } from "../../core/base/types/audit.ts";
import type { Repair } from "../../core/interfaces/api/repair.ts";
import { checkTarget, serviceTarget } from "../../core/interfaces/operations/audit.ts";
import type { AgentApi } from "../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../core/interfaces/plugin/rpc.ts";
import { localCheckTarget, localServiceTarget, maintenanceAction, removedServiceTargets } from "../http/local-audit.ts";

export interface RepairAuditContext {
  readonly agent: AgentApi;
  readonly server: ServerContext | undefined;
}

/** An agent knows the names on its own node, and a server knows those in the catalog. */
export function repairTargets({ agent, server }: RepairAuditContext, repair: Repair): readonly AuditTarget[] {
  const { kind, node, id, enable = false } = repair;
  const isLocal = node === agent.config.nodeName;
  const rows = server?.catalog.rows;
  if (kind === "maintenance") return [{ kind: "node", name: node, action: maintenanceAction(enable) }];

  if (kind.startsWith("check/")) {
    const action = kind.slice("check/".length);
    if (isLocal) return [localCheckTarget(agent, id, action)];
    return [checkTarget(node, rows?.check(node, id) ?? { checkId: id, name: "" }, action)];
  }

  if (kind === "service") return [serviceTarget(node, rows?.service(node, id) ?? { id, service: "" }, "read")];

  const action = kind === "service/deregister" ? "delete" : maintenanceAction(enable);
  if (!isLocal) return [serviceTarget(node, rows?.service(node, id) ?? { id, service: "" }, action)];
  return action === "delete" ? removedServiceTargets(agent, id) : [localServiceTarget(agent, id, action)];
}
