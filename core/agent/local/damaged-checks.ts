/**
 * Finds the services that may lack a check because its file is damaged. They would be listed as
 * healthy, so the agent keeps them in maintenance mode until the check is registered again.
 *
 * Only the file's name is left, which is a hash of the check's ID. A default ID reveals the
 * service. A check with any other ID may belong to any service, or to the node.
 */
import { serviceMaintenanceId } from "../../catalog/model/check-ids.ts";
import type { LocalState } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";

export class DamagedChecks {
  readonly #persisted: Pick<LocalPersistence, "checkFileNames" | "damagedCheckFiles">;
  /** By the ID of a service, the damaged files that may hold its checks. */
  readonly #filesByService = new Map<string, readonly string[]>();

  /** Call this when all other services and checks are loaded. */
  constructor(persisted: LocalPersistence, state: LocalState) {
    this.#persisted = persisted;
    const damaged = persisted.damagedCheckFiles();
    if (damaged.length === 0) return;

    // A configuration file may define the same check.
    const loaded = new Set([...state.checks.keys()].flatMap((id) => persisted.checkFileNames(id)));
    const missing = damaged.filter((file) => !loaded.has(file));

    const owners = new Map<string, string>();
    for (const serviceId of state.services.keys()) {
      const checkIds = defaultCheckIds(serviceId, state.checksOf(serviceId).length + missing.length);
      for (const file of checkIds.flatMap((id) => persisted.checkFileNames(id))) owners.set(file, serviceId);
    }

    for (const serviceId of state.services.keys()) {
      const files = missing.filter((file) => (owners.get(file) ?? serviceId) === serviceId);
      if (files.length > 0) this.#filesByService.set(serviceId, files);
    }
  }

  get filesByService(): ReadonlyMap<string, readonly string[]> {
    return this.#filesByService;
  }

  /** Called when a check is saved. Returns the IDs of the services that are complete again. */
  onSaved(checkId: string): readonly string[] {
    if (this.#filesByService.size === 0) return [];

    const replaced = this.#persisted.checkFileNames(checkId);
    const complete: string[] = [];
    for (const [serviceId, files] of this.#filesByService) {
      const rest = files.filter((file) => !replaced.includes(file));
      if (rest.length > 0) this.#filesByService.set(serviceId, rest);
      else complete.push(serviceId);
    }
    for (const serviceId of complete) this.#filesByService.delete(serviceId);
    return complete;
  }
}

function defaultCheckIds(serviceId: string, checksMax: number): readonly string[] {
  const numbered = Array.from({ length: checksMax }, (_, index) => `service:${serviceId}:${index + 1}`);
  return [`service:${serviceId}`, ...numbered, serviceMaintenanceId(serviceId)];
}
