/**
 * Gives a critical check to each service that may lack a check because its file is damaged.
 * Otherwise the service would be listed as healthy.
 *
 * Only the file's name is left, which is a hash of the check's ID. A default ID reveals the
 * service. A check with any other ID may belong to any service, or to the node.
 */
import { serviceMaintenanceId } from "../../catalog/model/check-ids.ts";
import type { CheckFields } from "../../catalog/model/records.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { LocalState } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";

/** The ID of the critical check. It is not saved, and is synced with the token of its service. */
export function damagedCheckId(serviceId: string): string {
  return `_damaged_check:${serviceId}`;
}

export interface DamagedChecksOptions {
  readonly state: LocalState;
  readonly persisted: Pick<LocalPersistence, "checkFileNames" | "damagedCheckFiles" | "moveDamagedCheckFile">;
  readonly commits: Pick<GroupCommit, "alone">;
}

export class DamagedChecks {
  readonly #options: DamagedChecksOptions;
  /** By the ID of each critical check, the damaged files that may hold checks of its service. */
  readonly #files = new Map<string, readonly string[]>();

  constructor(options: DamagedChecksOptions) {
    this.#options = options;
  }

  /** Call this when all other services and checks are loaded. */
  addCriticalChecks(): void {
    const { state, persisted } = this.#options;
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
      if (files.length === 0) continue;
      this.#files.set(damagedCheckId(serviceId), files);
      state.setCheck(criticalCheck(serviceId, files), "");
    }
    this.#moveAsideIfUnclaimed(damaged);
  }

  /** A saved check replaces its damaged file. */
  onCheckSaved(checkId: string): void {
    if (this.#files.size === 0) return;

    const { state, persisted } = this.#options;
    const replaced = persisted.checkFileNames(checkId);
    for (const [criticalId, files] of this.#files) {
      const rest = files.filter((file) => !replaced.includes(file));
      this.#files.set(criticalId, rest);
      if (rest.length > 0) continue;
      this.#files.delete(criticalId);
      state.removeCheck(criticalId);
    }
  }

  /** A critical check is removed with its service, with all its checks, or by an operator. */
  onCheckRemoved(checkId: string): void {
    const files = this.#files.get(checkId);
    if (files === undefined) return;

    this.#files.delete(checkId);
    this.#moveAsideIfUnclaimed(files);
  }

  /** At the next start, a file whose service is gone would make all other services critical. */
  #moveAsideIfUnclaimed(files: readonly string[]): void {
    const { persisted, commits } = this.#options;
    const claims = [...this.#files.values()];
    for (const file of files) {
      const isClaimed = claims.some((claimed) => claimed.includes(file));
      if (!isClaimed) void commits.alone(() => persisted.moveDamagedCheckFile(file));
    }
  }
}

function defaultCheckIds(serviceId: string, checksMax: number): readonly string[] {
  const numbered = Array.from({ length: checksMax }, (_, index) => `service:${serviceId}:${index + 1}`);
  return [`service:${serviceId}`, ...numbered, serviceMaintenanceId(serviceId)];
}

function criticalCheck(serviceId: string, files: readonly string[]): CheckFields {
  return {
    checkId: damagedCheckId(serviceId),
    name: "Damaged Check File",
    status: "critical",
    notes: "",
    output: `The agent cannot decode its file ${files[0]}, which may hold a check of this service. Register the service's checks again. If none is missing, deregister this check.`,
    serviceId,
    type: "",
    definition: {},
  };
}
