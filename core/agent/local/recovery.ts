/** Restores the registrations of earlier runs from the data directory, when the agent starts. */

import { sameName } from "../../base/text/names.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import type { LocalService } from "../../interfaces/api/local.ts";
import type { Logger } from "../../ports/telemetry.ts";
import type { PluginCheckTypes } from "../checks/plugin-types.ts";
import type { ConfigFiles, Obsolete } from "./config-files.ts";
import { serviceFields } from "./definition.ts";
import type { FileChanges } from "./group-commit.ts";
import type { LocalState } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";
import type { Registry } from "./registry.ts";

export interface RecoveryOptions {
  readonly state: LocalState;
  readonly pluginTypes: PluginCheckTypes;
  readonly logger: Logger;
  readonly persisted: LocalPersistence | undefined;
}

export class Recovery {
  readonly #state: LocalState;
  readonly #options: RecoveryOptions;
  readonly #configFiles: ConfigFiles;
  readonly #registry: Registry;

  constructor(options: RecoveryOptions, configFiles: ConfigFiles, registry: Registry) {
    this.#state = options.state;
    this.#options = options;
    this.#configFiles = configFiles;
    this.#registry = registry;
  }

  /**
   * Loads everything from the configuration files and from the data directory. If both have a
   * definition, that of the file wins. Rejects with `config-invalid`.
   */
  async load(files: FileChanges): Promise<void> {
    const { persisted } = this.#options;
    for (const definition of (await persisted?.services()) ?? []) this.#loadKeptService(files, definition);
    const checks = (await persisted?.checks()) ?? [];
    const ttlStates = (await persisted?.ttlStates()) ?? [];
    const fileProblems = await this.#configFiles.validatePluginChecks();

    const kept = new Map(this.#state.services);
    const obsolete = this.#configFiles.apply(this.#configFiles.acceptAll(""));
    const disowned = new Set(checks.filter((check) => this.#isDisowned(check, kept)).map(({ id }) => id));
    obsolete.checks.push(...disowned);
    for (const check of checks) if (!disowned.has(check.id)) this.#loadKeptCheck(check, obsolete);
    this.#registry.addChecksForDamagedFiles();

    // A file's check must not begin with a status that another service has set.
    const foreign = new Set([...disowned, ...obsolete.displaced.map(({ id }) => id)]);
    this.#registry.results.loadTtlStates([...ttlStates].filter(([id]) => !foreign.has(id)));
    this.#configFiles.dropObsolete(files, obsolete);
    this.#registry.runner?.resume();

    const restored = checks.filter(({ id }) => this.#state.checks.get(id)?.isFromFile === false);
    this.#registry.results.reportProblems(fileProblems);
    this.#registry.results.reportProblems(await this.#options.pluginTypes.problems(restored));
  }

  /** An agent of Consul may have left two services that are one to the catalog. */
  #loadKeptService(files: FileChanges, definition: ServiceDefinition): void {
    const fields = serviceFields(definition);
    const kept = this.#state.serviceId(fields.id);
    if (kept === fields.id) {
      this.#registry.setService({ definition, fields, checks: [], isFromFile: false });
      return;
    }
    this.#options.logger.log("warn", "Dropping a service whose ID differs from another only in case", {
      service: fields.id,
      kept,
    });
    files.forgetService(fields.id);
  }

  /**
   * True if the files give the ID of a kept check's service to another owner. `kept` are
   * the services of the data directory, before those of the files replaced any.
   */
  #isDisowned({ serviceId }: CheckDefinition, kept: ReadonlyMap<string, LocalService>): boolean {
    const owner = this.#state.services.get(serviceId)?.service.service ?? "";
    const formerOwner = kept.get(serviceId)?.service.service ?? owner;
    return this.#registry.changesOwner(formerOwner, owner);
  }

  #loadKeptCheck(definition: CheckDefinition, obsolete: Obsolete): void {
    // The operator may restore the service's file, and it must not come back without its checks.
    if (!this.#registry.hasOwner(definition) && this.#options.persisted?.hasDamagedServiceFile()) {
      this.#registry.holdOrphanedCheck(definition);
      return;
    }

    const loaded = this.#state.checks.get(definition.id)?.check;
    if (loaded === undefined && this.#registry.hasOwner(definition)) {
      this.#registry.restoreCheck(definition);
      return;
    }

    obsolete.checks.push(definition.id);
    const isMoved = loaded !== undefined && !sameName(loaded.serviceId, definition.serviceId);
    if (isMoved && this.#registry.hasOwner(definition)) obsolete.displaced.push(definition);
  }
}
