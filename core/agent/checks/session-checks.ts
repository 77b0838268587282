/** Finds the checks whose failure can invalidate a session. */

import { NameMap } from "../../base/text/names.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { sidecarName } from "../../config/definitions/sidecar.ts";
import type { AliasInput } from "./alias.ts";

/** The sessions of this agent's node. */
export interface SessionsInput {
  /** Changes when a session is created or destroyed. */
  index(): LogIndex;
  /** Whether a session names this check. */
  hasSession(checkId: string): boolean;
}

/**
 * Returns the IDs of the checks that a session names, and of those that these depend on:
 *
 * - An alias fails with the checks of its target and of the node.
 * - A service's check is removed if `deregister_critical_service_after` of another check removes
 *   the service. A sidecar is removed with its parent.
 *
 * Takes linear time, because it visits each service once.
 */
export function findSessionChecks(
  checks: readonly CheckDefinition[],
  sessions: SessionsInput,
  aliases: Pick<AliasInput, "targetOf">,
): ReadonlySet<string> {
  const unvisited = new NameMap<CheckDefinition[]>();
  for (const check of checks) {
    const siblings = unvisited.get(check.serviceId) ?? [];
    siblings.push(check);
    unvisited.set(check.serviceId, siblings);
  }

  const found = new Set(checks.filter(({ id }) => sessions.hasSession(id)));
  const sidecarSuffix = sidecarName("");
  function visit(serviceId: string): void {
    for (const check of unvisited.get(serviceId) ?? []) found.add(check);
    unvisited.delete(serviceId);
  }
  function visitWithParent(serviceId: string): void {
    visit(serviceId);
    if (serviceId.endsWith(sidecarSuffix)) visit(serviceId.slice(0, -sidecarSuffix.length));
  }

  // The loop also reaches the checks that it adds.
  for (const check of found) {
    if (check.serviceId !== "") visitWithParent(check.serviceId);
    const target = aliases.targetOf(check.id);
    if (target === undefined) continue;
    visit("");
    visitWithParent(target.service);
  }
  return new Set([...found].map(({ id }) => id));
}
