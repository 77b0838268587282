/** The critical checks that put this node or one of its services into maintenance mode. */

import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { nodeMaintenanceId, serviceMaintenanceId } from "../../state/catalog/model/check-ids.ts";
import type { CheckFields } from "../../state/catalog/model/records.ts";

const nodeMaintenanceReason = "Maintenance mode is enabled for this node, but no reason was provided. This is a default message.";
const serviceMaintenanceReason =
  "Maintenance mode is enabled for this service, but no reason was provided. This is a default message.";

export const maintenanceCheck: CheckFields = {
  checkId: "",
  name: "",
  status: "critical",
  notes: "",
  output: "",
  serviceId: "",
  type: "maintenance",
  definition: {},
};

export function nodeMaintenanceCheck(reason: string): CheckFields {
  const notes = reason === "" ? nodeMaintenanceReason : reason;
  return { ...maintenanceCheck, checkId: nodeMaintenanceId, name: "Node Maintenance Mode", notes, serviceId: "" };
}

export function serviceMaintenanceCheck(serviceId: string, reason: string): CheckFields {
  const notes = reason === "" ? serviceMaintenanceReason : reason;
  return { ...maintenanceCheck, checkId: serviceMaintenanceId(serviceId), name: "Service Maintenance Mode", notes, serviceId };
}

export function isMaintenance({ id, serviceId }: CheckDefinition): boolean {
  return id === nodeMaintenanceId || id === serviceMaintenanceId(serviceId);
}
