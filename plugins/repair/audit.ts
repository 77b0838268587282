/** Names the record that a repair affects, for the audit log. */
import { type AuditTarget, auditTarget, maintenanceAction, type Repair } from "../../core/agent/internal.ts";

export function repairTarget({ kind, node, id, enable = false }: Repair): AuditTarget {
  if (kind === "maintenance") return { kind: "node", name: node, action: maintenanceAction(enable) };
  if (kind.startsWith("check/")) return auditTarget({ kind: "check", name: "", id, action: kind.slice("check/".length), node });

  const action = kind === "service/deregister" ? "delete" : maintenanceAction(enable);
  return auditTarget({ kind: "service", name: "", id, action, node });
}
