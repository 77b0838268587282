/**
 * Adds and removes accepted services and checks, so that the local state, the running checks and
 * the data directory agree. The API, the configuration files and the recovery all go through here.
 */

import { messageOf, rejected } from "../../base/errors/errors.ts";
import { sameName } from "../../base/text/names.ts";
import { checkCannotRun } from "../../base/warnings/configuration.ts";
import { checkKind } from "../../config/definitions/check-kind.ts";
import { checkDefinition } from "../../config/definitions/defaults.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { sidecarName } from "../../config/definitions/sidecar.ts";
import type { LocalCheck } from "../../interfaces/api/local.ts";
import { serviceMaintenanceId } from "../../state/catalog/model/check-ids.ts";
import type { CheckFields, CheckRecord } from "../../state/catalog/model/records.ts";
import type { ChecksDriver } from "../checks/driver.ts";
import type { AcceptedService } from "./acceptance.ts";
import { CheckResults, type CheckResultsOptions } from "./check-results.ts";
import { DamagedChecks } from "./damaged-checks.ts";
import { initialCheckFields, requireScriptAllowed } from "./definition.ts";
import { type DisplacedCheck, displacedCheckPrefix, replacementIdOf, replacementOf } from "./displaced-checks.ts";
import type { FileChanges, GroupCommit } from "./group-commit.ts";
import { checkKey, type LocalState, type Removal } from "./local.ts";
import { isMaintenance, maintenanceCheck } from "./maintenance.ts";

const unknownKindReason = "The saved check is of a kind that this agent does not know. Register it again";

/** What a registration does to the checks that its service has already. */
export interface CheckReplacement {
  readonly replacesChecks: boolean;
  readonly keepsMaintenance: boolean;
}

export class Registry {
  /** It is attached later, because it reports to `results`. */
  runner: ChecksDriver | undefined;
  readonly results: CheckResults;
  readonly #state: LocalState;
  readonly #options: CheckResultsOptions;
  readonly #sidecars = new Set<string>();
  /** The saved checks whose service could not be loaded, by their IDs. */
  readonly #orphanedChecks = new Map<string, CheckDefinition>();
  readonly #damagedChecks: DamagedChecks | undefined;

  constructor(options: CheckResultsOptions, commits: GroupCommit) {
    const { state, persisted, warnings } = options;
    this.#options = options;
    this.#state = state;
    this.results = new CheckResults(options, commits, () => this.runner);
    this.#damagedChecks = persisted && new DamagedChecks({ state, persisted, warnings, commits });
  }

  /** The IDs of the services that a `sidecar_service` has defined. */
  get sidecars(): ReadonlySet<string> {
    return this.#sidecars;
  }

  addAndPersist(files: FileChanges, accepted: AcceptedService, { replacesChecks, keepsMaintenance }: CheckReplacement): void {
    const { definition, fields, checks } = accepted;
    const kept = new Set(checks.map(({ id }) => this.#state.checkId(id)));
    if (replacesChecks && keepsMaintenance) kept.add(this.#state.checkId(serviceMaintenanceId(fields.id)));
    for (const { check } of replacesChecks ? this.#state.checksOf(fields.id) : this.checksOfFormerOwner(accepted))
      if (!kept.has(check.checkId)) this.deregisterCheck(files, check.checkId, { requester: definition.token });
    this.setService(accepted);
    files.saveService(definition, fields.id);
    for (const given of checks) {
      const check = { ...given, id: this.#state.checkId(given.id) };
      this.#takeId(files, check);
      this.#addCheck(check, this.#state.checks.get(check.id)?.check);
      this.#saveCheck(files, check);
      this.#damagedChecks?.onCheckSaved(check.id);
    }
    if (this.isFileDamaged(fields.id)) this.#replaceDamagedFile(files, fields.id, { keepsChecks: !replacesChecks });
  }

  addAndPersistCheck(files: FileChanges, definition: CheckDefinition): void {
    const isNew = !this.#state.checks.has(definition.id);
    this.#takeId(files, definition);
    this.#addCheck(definition);
    const replacesDamaged = this.#damagedChecks?.onCheckSaved(definition.id);
    // An undo would delete the damaged file, and the service would be healthy after a restart.
    if (isNew && !replacesDamaged) files.onFailure((undone) => this.deregisterCheck(undone, definition.id));
    this.#saveCheck(files, definition);
  }

  /** Leaves a former owner of the ID critical, and ends that state for an owner that returns. */
  #takeId(files: FileChanges, check: CheckDefinition): void {
    const { id, serviceId } = check;
    const known = this.#state.checks.get(id);
    if (known !== undefined && !sameName(known.check.serviceId, serviceId)) {
      this.replaceDisplaced(files, { id, serviceId: known.check.serviceId, token: known.token });
      this.deregisterCheck(files, id);
    }

    const own = this.#state.checks.get(replacementIdOf(check))?.check;
    if (own?.serviceId === serviceId) this.deregisterCheck(files, own.checkId);
  }

  setMaintenance(files: FileChanges, enable: boolean, check: CheckFields, token: string): void {
    const known = this.#state.checks.has(check.checkId);
    if (enable === known) files.dependOn(checkKey(this.#state.checkId(check.checkId)));
    else if (enable) {
      this.#state.setCheck(check, token);
      this.#options.logger.log(
        "info",
        check.serviceId === "" ? "Node entered maintenance mode" : "Service entered maintenance mode",
        check.serviceId === "" ? {} : { service: check.serviceId },
      );
      const { checkId: id, name, notes, serviceId } = check;
      this.#saveCheck(files, checkDefinition({ id, name, notes, serviceId, token }));
      this.#damagedChecks?.onCheckSaved(id);
    } else this.deregisterCheck(files, this.#state.checkId(check.checkId), { requester: token });
  }

  deregisterService(files: FileChanges, id: string, removal: Removal = {}): void {
    const sidecar = this.#state.serviceId(sidecarName(id));
    if (this.#sidecars.has(sidecar)) this.deregisterService(files, sidecar, { requester: removal.requester });
    files.forgetService(id, this.#sidecars.delete(id));
    const known = this.#state.removeService(id, removal);
    for (const { check } of this.#state.checksOf(id)) this.deregisterCheck(files, check.checkId);
    if (this.isFileDamaged(id)) this.#replaceDamagedFile(files, id, { keepsChecks: false });
    if (!known) this.#options.logger.log("warn", "Failed to deregister service: Service does not exist", { service: id });
  }

  deregisterCheck(files: FileChanges, id: string, removal?: Removal): void {
    this.removeCheck(id, removal);
    this.#orphanedChecks.delete(id);
    files.forgetCheck(id);
  }

  setService({ definition, fields, isFromFile }: AcceptedService): void {
    this.#state.setService(fields, definition.token, isFromFile);
    if (definition.isSidecar === true) this.#sidecars.add(fields.id);
    else this.#sidecars.delete(fields.id);
  }

  removeService(id: string): void {
    this.#sidecars.delete(id);
    this.#state.removeService(id);
  }

  /** Starts a check registered through the API, with the status of `earlier` until it has run. */
  #addCheck(definition: CheckDefinition, earlier?: CheckFields): void {
    this.runner?.remove(definition.id);
    this.setCheck(definition, earlier, false);
    this.runner?.add(definition);
  }

  setCheck(definition: CheckDefinition, earlier: CheckFields | undefined, isFromFile: boolean): void {
    const fields = initialCheckFields(definition);
    const { status, output } = earlier ?? fields;
    if (earlier === undefined) this.#state.untestedChecks.add(definition.id);
    this.#state.setCheck({ ...fields, status, output }, definition.token, isFromFile);
    this.#options.warnings?.clear(checkCannotRun, definition.id);
  }

  removeCheck(id: string, removal?: Removal): void {
    this.runner?.remove(id);
    this.results.forget(id);
    this.#state.removeCheck(id, removal);
    this.#damagedChecks?.onCheckRemoved(id);
    this.#options.warnings?.clear(checkCannotRun, id);
  }

  /** A check that cannot run stays critical. Without it, its service would be healthy. */
  restoreCheck(definition: CheckDefinition): void {
    const { id, name, notes, serviceId, token } = definition;
    if (isMaintenance(definition)) {
      this.#state.setCheck({ ...maintenanceCheck, checkId: id, name, notes, serviceId }, token);
      return;
    }

    // After a restart, nobody knows how the service is. So the check begins as critical, whatever
    // its definition says.
    const critical = { ...definition, status: "critical" };
    try {
      requireScriptAllowed(definition, "persisted", this.#options.config());
      if (checkKind(definition) === "") throw rejected(id.startsWith(displacedCheckPrefix) ? notes : unknownKindReason);
      this.#addCheck(critical);
    } catch (error) {
      this.setCheck(critical, undefined, false);
      this.results.reportCannotRun(id, messageOf(error));
    }
  }

  replaceDisplaced(files: FileChanges, check: DisplacedCheck): void {
    const replacement = replacementOf(check);
    this.restoreCheck(replacement);
    this.#saveCheck(files, replacement);
  }

  #saveCheck(files: FileChanges, definition: CheckDefinition): void {
    files.saveCheck(definition, this.#recordOf(definition));
  }

  /** The record of a check as its file has it. */
  #recordOf(definition: CheckDefinition): CheckRecord {
    const { service: serviceName = "", tags: serviceTags = [] } = this.#state.services.get(definition.serviceId)?.service ?? {};
    const fields = { ...initialCheckFields(definition), ...(isMaintenance(definition) && { type: maintenanceCheck.type }) };
    return { ...fields, node: this.#options.config().nodeName, serviceName, serviceTags, createIndex: 0, modifyIndex: 0 };
  }

  /** Keeps a saved check whose service has a damaged file, until that file is replaced. */
  holdOrphanedCheck(definition: CheckDefinition): void {
    this.#orphanedChecks.set(definition.id, definition);
  }

  /** Keeps the services critical whose checks may have been in a damaged file. */
  addChecksForDamagedFiles(): void {
    this.#damagedChecks?.addCriticalChecks();
  }

  isFileDamaged(serviceId: string): boolean {
    return this.#options.persisted?.isServiceFileDamaged(serviceId) === true;
  }

  /** Decides about the checks of a service whose damaged file is being overwritten or deleted. */
  #replaceDamagedFile(files: FileChanges, serviceId: string, { keepsChecks }: { readonly keepsChecks: boolean }): void {
    for (const check of this.#takeOrphanedChecks(serviceId)) {
      if (keepsChecks) this.restoreCheck(check);
      else files.forgetCheck(check.id);
    }
    if (keepsChecks) this.#damagedChecks?.onServiceRestored(serviceId);
    this.#damagedChecks?.onServiceFileReplaced();
  }

  /** Leaves out the checks whose ID has been registered again. */
  #takeOrphanedChecks(serviceId: string): readonly CheckDefinition[] {
    const checks = [...this.#orphanedChecks.values()].filter((check) => check.serviceId === serviceId);
    for (const check of checks) this.#orphanedChecks.delete(check.id);
    return checks.filter(({ id }) => !this.#state.checks.has(id));
  }

  /**
   * If an ID passes to a service of another name, returns the checks that others have registered
   * for it. Their tokens were tested for the old name, so they must not fail or remove the new one.
   */
  checksOfFormerOwner({ definition, fields, isFromFile }: AcceptedService): readonly LocalCheck[] {
    return this.#state
      .checksOf(fields.id)
      .filter((entry) => !entry.isFromFile && this.changesOwner(entry.check.serviceName, fields.service))
      .filter(({ token }) => isFromFile || token !== definition.token);
  }

  changesOwner(formerName: string, name: string): boolean {
    return !sameName(formerName, name) && this.#options.config().acl.isEnabled;
  }

  /** False if a check's service is gone, or one with another spelling of the ID has replaced it. */
  hasOwner({ serviceId }: Pick<CheckFields, "serviceId">): boolean {
    return serviceId === "" || this.#state.services.get(serviceId)?.service.id === serviceId;
  }
}
