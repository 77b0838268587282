/** Registers the services and checks that the configuration files define. */

import { AgentError, messageOf, rejected } from "../../base/errors/errors.ts";
import { NameMap, sameName } from "../../base/text/names.ts";
import { allChecksOf, type CheckDefinition } from "../../config/definitions/definitions.ts";
import { sidecarName } from "../../config/definitions/sidecar.ts";
import { validateCheckType } from "../../config/definitions/validate.ts";
import type { LocalService } from "../../interfaces/api/local.ts";
import type { CheckProblem } from "../../interfaces/plugin/check-types.ts";
import { type Acceptance, type AcceptanceOptions, type AcceptedService, idOf } from "./acceptance.ts";
import { pluginChecksInFiles, type SidecarPortUsage } from "./definition.ts";
import type { DisplacedCheck } from "./displaced-checks.ts";
import type { FileChanges } from "./group-commit.ts";
import type { LocalState } from "./local.ts";
import type { Registry } from "./registry.ts";

/** The definitions in the configuration files, by ID. Includes the checks of the services. */
interface FileDefinitions {
  readonly services: ReadonlyMap<string, AcceptedService>;
  readonly checks: ReadonlyMap<string, CheckDefinition>;
}

/** IDs of registrations that the data directory need not hold any longer. */
export interface Obsolete {
  readonly services: string[];
  readonly checks: string[];
  /** Those of `checks` whose service stays, and has lost them to another owner. */
  readonly displaced: DisplacedCheck[];
}

export class ConfigFiles {
  readonly #state: LocalState;
  readonly #options: AcceptanceOptions;
  readonly #acceptance: Acceptance;
  readonly #registry: Registry;

  constructor(options: AcceptanceOptions, acceptance: Acceptance, registry: Registry) {
    this.#state = options.state;
    this.#options = options;
    this.#acceptance = acceptance;
    this.#registry = registry;
  }

  /**
   * Takes over what the configuration files define now. Other registrations stay, and so do the
   * status and the timers of every check. If a definition is wrong, nothing changes, whereas Consul
   * 1.8 keeps only the definitions before the wrong one. Rejects with `config-invalid`.
   */
  async reload(files: FileChanges): Promise<void> {
    const problems = await this.validatePluginChecks();
    this.dropObsolete(files, this.apply(this.acceptAll("Failed reloading ")));
    this.#registry.results.reportProblems(problems);
  }

  /** Rejects as a start would for the configuration files, and changes nothing. */
  async validate(): Promise<void> {
    await this.validatePluginChecks();
    this.acceptAll("");
  }

  /**
   * Rejects with `config-invalid` for wrong settings. Returns the checks whose plugin is missing or
   * has failed, which must not keep the agent from starting or reloading.
   */
  async validatePluginChecks(): Promise<ReadonlyMap<CheckDefinition, CheckProblem>> {
    const problems = await this.#options.pluginTypes.problems(pluginChecksInFiles(this.#options.config()));
    for (const [{ id }, { kind, message }] of problems)
      if (kind === "invalid") throw invalid(`Failed to register check '${id}': ${message}`);
    return problems;
  }

  /** Validates the files' definitions without applying them. `task` prefixes error messages. */
  acceptAll(task: string): FileDefinitions {
    // A check in a file may belong to a service that came through the API.
    const all = new NameMap<Pick<LocalService, "service">>([...this.#state.services].filter(([, entry]) => !entry.isFromFile));
    const services = prefixed(task && `${task}services: `, () => this.#acceptFileServices(all));
    const checks = prefixed(task && `${task}checks: `, () => this.#acceptFileChecks(all));
    const allChecks = [...services.flatMap((service) => service.checks), ...checks];
    return {
      services: new NameMap(services.map((service) => [service.fields.id, service])),
      checks: new NameMap(allChecks.map((check) => [check.id, { ...check, serviceId: all.spellingOf(check.serviceId) }])),
    };
  }

  /** Returns the services of the files with their sidecars, and adds them to `all`. */
  #acceptFileServices(all: NameMap<Pick<LocalService, "service">>): readonly AcceptedService[] {
    const earlier = new Map<string, number>();
    const accepted = this.#options.config().services.map((definition) => {
      const id = idOf(definition);
      for (const error of allChecksOf(definition).map(validateCheckType))
        if (error !== undefined) throw invalid(`Failed to validate checks for service ${JSON.stringify(id)}: ${error}`);
      const sidecar = definition.sidecar && this.#state.services.get(sidecarName(id))?.service;
      if (sidecar !== undefined) earlier.set(sidecar.id, sidecar.port);
      return prefixed(`Failed to register service ${JSON.stringify(id)}: `, () => {
        if (definition.name === "") throw rejected("Service name missing");
        return this.#acceptance.acceptService(definition, "file");
      });
    });
    for (const { fields } of accepted) all.set(fields.id, { service: fields });
    // Ports are chosen last, when all those are known that a definition names.
    const choosesPort = ({ definition }: AcceptedService): number => Number(definition.sidecar?.port === 0);
    for (const service of [...accepted].sort((left, right) => choosesPort(left) - choosesPort(right))) {
      const prefix = `Failed to register sidecar for service ${JSON.stringify(service.fields.id)}: `;
      const sidecar = prefixed(prefix, () => this.#acceptance.acceptSidecar(service, { services: all, earlier }));
      if (sidecar === undefined) continue;
      all.set(sidecar.fields.id, { service: sidecar.fields });
      accepted.push(sidecar);
    }
    return accepted;
  }

  #acceptFileChecks(services: SidecarPortUsage["services"]): readonly CheckDefinition[] {
    return this.#options.config().checks.map((definition) =>
      prefixed(`Failed to register check '${idOf(definition)}': `, () => {
        if (idOf(definition) === "") throw rejected("CheckID missing");
        const error = validateCheckType(definition);
        if (error !== undefined) throw rejected(`Check is not valid: ${error}`);
        return this.#acceptance.acceptCheck(definition, "file", services);
      }),
    );
  }

  /** Never waits, so that no reader finds only half of the change. */
  apply(files: FileDefinitions): Obsolete {
    const { services, checks } = this.#state;
    const obsolete: Obsolete = { services: [], checks: [], displaced: [] };
    const foreign = [...files.services.values()].flatMap((service) => this.#registry.checksOfFormerOwner(service));
    const disowned = new Set(foreign.map(({ check }) => check.checkId));
    for (const [id, { isFromFile }] of [...services]) {
      const defined = files.services.get(id)?.fields.id;
      if (!isFromFile && defined !== undefined) obsolete.services.push(id);
      if (defined === undefined ? isFromFile : defined !== id) this.#registry.removeService(id);
    }
    for (const service of files.services.values()) this.#registry.setService(service);
    // The next service to take the ID of its parent could remove such a sidecar.
    for (const id of this.#registry.sidecars) {
      if (services.has(id.slice(0, -sidecarName("").length))) continue;
      obsolete.services.push(id);
      this.#registry.removeService(id);
    }
    for (const [id, { check, token, isFromFile }] of [...checks]) {
      const defined = files.checks.get(id);
      // A file's check must not begin with a status that another service has set.
      const isMoved = defined !== undefined && !sameName(check.serviceId, defined.serviceId);
      const isDisowned = disowned.has(id);
      const isGone =
        isMoved || isDisowned || (defined === undefined ? isFromFile || !this.#registry.hasOwner(check) : defined.id !== id);
      if (isMoved && !isFromFile && !isDisowned && this.#registry.hasOwner(check))
        obsolete.displaced.push({ id, serviceId: check.serviceId, token });
      if (!isFromFile && (isGone || defined !== undefined)) obsolete.checks.push(id);
      if (isGone) this.#registry.removeCheck(id);
    }
    for (const definition of files.checks.values()) {
      this.#registry.setCheck(definition, checks.get(definition.id)?.check, true);
      this.#registry.runner?.update(definition);
    }
    return obsolete;
  }

  dropObsolete(files: FileChanges, { services, checks, displaced }: Obsolete): void {
    for (const id of services) files.forgetService(id);
    for (const id of checks) files.forgetCheck(id);

    for (const check of displaced) this.#registry.replaceDisplaced(files, check);
  }
}

/** Does `act`. Its errors become `config-invalid`, with `prefix` before their message. */
function prefixed<Result>(prefix: string, act: () => Result): Result {
  try {
    return act();
  } catch (error) {
    throw invalid(prefix + messageOf(error), error);
  }
}

function invalid(message: string, cause?: unknown): AgentError {
  return new AgentError("config-invalid", { message, cause });
}
