/**
 * An agent refuses a check ID that another owner has, except where that would cause an outage:
 *
 * - A configuration file wins, because a caller of the API must not keep the agent from starting.
 * - A new instance of the same service wins, because the former one has often crashed.
 *
 * The former owner then gets a critical check in exchange. Otherwise it would be listed as healthy.
 */

import { checkDefinition } from "../../config/definitions/defaults.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { describeCheckOwner } from "../../state/catalog/model/check-ids.ts";

export type DisplacedCheck = Pick<CheckDefinition, "id" | "serviceId" | "token">;

export const displacedCheckPrefix = "_displaced_check:";

/** The ID of the critical check. `serviceId` is "" for the node. */
export function replacementIdOf({ id, serviceId }: Pick<DisplacedCheck, "id" | "serviceId">): string {
  return `${displacedCheckPrefix}${serviceId}:${id}`;
}

/** The critical check has nothing to run. It is saved like any other, and its notes say why. */
export function replacementOf(displaced: DisplacedCheck): CheckDefinition {
  const { id, serviceId, token } = displaced;
  return checkDefinition({
    id: replacementIdOf(displaced),
    name: "Displaced Check",
    notes: `The check "${id}" of ${describeCheckOwner(serviceId)} was removed, because another instance or a configuration file has taken its ID. Register it under another ID, and deregister this check.`,
    serviceId,
    token,
  });
}
