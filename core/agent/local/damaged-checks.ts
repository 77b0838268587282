/**
 * Gives a critical check to each service that may lack a check because its file is damaged.
 * Otherwise the service would be listed as healthy.
 *
 * Only the file's name is left, which is a hash of the check's ID. A default ID reveals the
 * service. A check with any other ID may belong to any service, or to the node.
 */

import { registrationNotLoaded } from "../../base/warnings/configuration.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import { defaultCheckId } from "../../config/definitions/definitions.ts";
import { serviceMaintenanceId } from "../../state/catalog/model/check-ids.ts";
import type { CheckFields } from "../../state/catalog/model/records.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { LocalState } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";

/** The ID of the critical check. It is not saved, and is synced with the token of its service. */
export function damagedCheckId(serviceId: string): string {
  return `_damaged_check:${serviceId}`;
}

export interface DamagedChecksOptions {
  readonly state: LocalState;
  readonly persisted: Pick<
    LocalPersistence,
    "checkFileNames" | "damagedCheckFiles" | "hasDamagedServiceFile" | "moveDamagedCheckFile"
  >;
  readonly warnings: WarningSink | undefined;
  readonly commits: Pick<GroupCommit, "alone" | "failure">;
}

/** The damaged files that may hold checks of a service. */
interface Claim {
  readonly serviceId: string;
  readonly files: readonly string[];
}

export class DamagedChecks {
  readonly #options: DamagedChecksOptions;
  /** By the ID of each critical check. */
  readonly #claims = new Map<string, Claim>();

  constructor(options: DamagedChecksOptions) {
    this.#options = options;
  }

  /** Call this when all other services and checks are loaded. */
  addCriticalChecks(): void {
    const { state, persisted } = this.#options;
    const damaged = persisted.damagedCheckFiles();
    if (damaged.length === 0) return;

    this.#claimFor([...state.services.keys()]);
    this.#moveAsideIfUnclaimed(damaged);
  }

  /** Call this when a service whose own file is damaged has been registered with its checks. */
  onServiceRestored(serviceId: string): void {
    this.#claimFor([serviceId]);
  }

  /** Call this when a damaged service file is replaced or deleted. It may have been the last. */
  onServiceFileReplaced(): void {
    const { persisted, commits } = this.#options;
    // This runs after the service's file has been written or deleted.
    void commits.alone(() => this.#moveAside(this.#unclaimed(persisted.damagedCheckFiles())));
  }

  /** A saved check replaces its damaged file. Returns true if that file made a service critical. */
  onCheckSaved(checkId: string): boolean {
    if (this.#claims.size === 0) return false;

    const { state, persisted } = this.#options;
    const replaced = persisted.checkFileNames(checkId);
    const affected = [...this.#claims.values()].filter(({ files }) => files.some((file) => replaced.includes(file)));
    for (const { serviceId, files } of affected) {
      const rest = files.filter((file) => !replaced.includes(file));
      if (rest.length > 0) this.#claim({ serviceId, files: rest });
      else {
        this.#claims.delete(damagedCheckId(serviceId));
        state.removeCheck(damagedCheckId(serviceId));
      }
    }
    return affected.length > 0;
  }

  /** A critical check is removed with its service, with all its checks, or by an operator. */
  onCheckRemoved(checkId: string): void {
    const claim = this.#claims.get(checkId);
    if (claim === undefined) return;

    this.#claims.delete(checkId);
    for (const file of this.#moveAsideIfUnclaimed(claim.files)) this.#options.warnings?.clear(registrationNotLoaded, file);
  }

  #claimFor(serviceIds: readonly string[]): void {
    const { state, persisted } = this.#options;
    // A configuration file or a new registration may define the same check.
    const loaded = new Set([...state.checks.keys()].flatMap((id) => persisted.checkFileNames(id)));
    const missing = persisted.damagedCheckFiles().filter((file) => !loaded.has(file));

    const owners = new Map<string, string>();
    for (const serviceId of state.services.keys()) {
      const checkIds = possibleCheckIds(serviceId, state.checksOf(serviceId).length + missing.length);
      for (const file of checkIds.flatMap((id) => persisted.checkFileNames(id))) owners.set(file, serviceId);
    }

    for (const serviceId of serviceIds) {
      const files = missing.filter((file) => (owners.get(file) ?? serviceId) === serviceId);
      if (files.length > 0) this.#claim({ serviceId, files });
    }
  }

  #claim(claim: Claim): void {
    this.#claims.set(damagedCheckId(claim.serviceId), claim);
    this.#options.state.setCheck(criticalCheck(claim), "");
  }

  /**
   * At the next start, a file whose service is gone would make all other services critical. Returns
   * the files that no service claims.
   */
  #moveAsideIfUnclaimed(files: readonly string[]): readonly string[] {
    const unclaimed = this.#unclaimed(files);
    if (unclaimed.length > 0) void this.#options.commits.alone(() => this.#moveAside(unclaimed));
    return unclaimed;
  }

  async #moveAside(files: readonly string[]): Promise<void> {
    const { persisted, commits } = this.#options;
    // The checks that replace these files may not be on disk yet.
    if (commits.failure !== undefined) return;

    for (const file of files) await persisted.moveDamagedCheckFile(file);
  }

  #unclaimed(files: readonly string[]): readonly string[] {
    // The service may only have failed to load, and may come back.
    if (this.#options.persisted.hasDamagedServiceFile()) return [];

    const claims = [...this.#claims.values()];
    return files.filter((file) => !claims.some((claim) => claim.files.includes(file)));
  }
}

function possibleCheckIds(serviceId: string, checksMax: number): readonly string[] {
  const numbered = Array.from({ length: checksMax }, (_, index) => defaultCheckId(serviceId, index + 1));
  return [defaultCheckId(serviceId), ...numbered, serviceMaintenanceId(serviceId)];
}

function criticalCheck({ serviceId, files }: Claim): CheckFields {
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
