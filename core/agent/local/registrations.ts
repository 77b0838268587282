/**
 * The API that registers services and checks with this agent. Each change is validated, waits for
 * its turn at the disk (group-commit.ts), and returns when the catalog has it.
 *
 *   registrations.ts ─┬─► acceptance.ts ─┬─► registry.ts ─┬─► LocalState, which anti-entropy sends to the catalog
 *   config-files.ts ──┘                  │                ├─► ChecksDriver, whose results go to check-results.ts
 *   recovery.ts ─────────────────────────┘                └─► the data directory, for what came through the API
 *
 * Consul 1.8: agent.AddService, AddCheck, loadServicesFromFile, loadChecks.
 */

import { badRequest, rejected } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { NameMap, sameName } from "../../base/text/names.ts";
import { redactUrls } from "../../base/text/redact-url.ts";
import { allChecksOf, type CheckDefinition, type ServiceDefinition } from "../../config/definitions/definitions.ts";
import { sidecarName } from "../../config/definitions/sidecar.ts";
import { validateCheckDefinition, validateServiceDefinition } from "../../config/definitions/validate.ts";
import { requireWritable } from "../../config/snapshot-copy.ts";
import {
  type CheckRunReport,
  type LocalApi,
  type LocalCheck,
  type LocalService,
  type PermissionGuard,
  unknownIdError,
} from "../../interfaces/api/local.ts";
import {
  checkIdRepeatedMessage,
  checkIdTakenMessage,
  nodeMaintenanceId,
  serviceMaintenanceId,
} from "../../state/catalog/model/check-ids.ts";
import type { CheckFields } from "../../state/catalog/model/records.ts";
import { sizeOf } from "../../state/catalog/model/size.ts";
import type { ChecksDriver } from "../checks/driver.ts";
import { truncateOutput } from "../checks/output.ts";
import { Acceptance, type AcceptanceOptions, type AcceptedService, idOf } from "./acceptance.ts";
import type { CentralConfig } from "./central-config.ts";
import type { CheckResultsOptions } from "./check-results.ts";
import { ConfigFiles } from "./config-files.ts";
import { type FileChanges, GroupCommit } from "./group-commit.ts";
import { checkKey, type LocalState, serviceKey } from "./local.ts";
import { nodeMaintenanceCheck, serviceMaintenanceCheck } from "./maintenance.ts";
import { Recovery } from "./recovery.ts";
import { type CheckReplacement, Registry } from "./registry.ts";
import { redactDefinition } from "./shown-definition.ts";

/** The web UI polls the runs of a check through gossip datagrams, so the answer has to be small. */
const polledOutputBytesMax = 512;

export interface RegistrationsOptions extends AcceptanceOptions, CheckResultsOptions {
  /** Throws if there is no room for a registration of this size. */
  readonly admit?: (bytes: number) => void;
  readonly central?: Pick<CentralConfig, "settled"> | undefined;
  /** Resolves when the catalog has these services and checks, or cannot get them now. */
  readonly sent?: (keys: readonly string[]) => Promise<void>;
}

export class Registrations implements LocalApi {
  readonly #state: LocalState;
  readonly #options: RegistrationsOptions;
  readonly #commits: GroupCommit;
  readonly #acceptance: Acceptance;
  readonly #registry: Registry;
  readonly #configFiles: ConfigFiles;

  constructor(options: RegistrationsOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#commits = new GroupCommit(options);
    this.#acceptance = new Acceptance(options);
    this.#registry = new Registry(options, this.#commits);
    this.#configFiles = new ConfigFiles(options, this.#acceptance, this.#registry);
  }

  get services(): ReadonlyMap<string, LocalService> {
    return this.#state.services;
  }

  get checks(): ReadonlyMap<string, LocalCheck> {
    return this.#state.checks;
  }

  get version(): number {
    return this.#state.version;
  }

  /** The error of the disk, as long as it lacks a change that is in effect. */
  get writeFailure(): string | undefined {
    return this.#commits.failure;
  }

  follow(follower: () => void): () => void {
    return this.#state.follow(follower);
  }

  attach(runner: ChecksDriver): void {
    this.#registry.runner = runner;
  }

  async registerService(given: ServiceDefinition, options: Parameters<LocalApi["registerService"]>[1] = {}): Promise<void> {
    refuseIf(validateServiceDefinition(given));
    const pluginChecks = allChecksOf(given).filter((check) => check.type);
    if (pluginChecks.length > 0) await this.#requireRunnable(pluginChecks);

    const replacesChecks = options.replaceExistingChecks === true;
    let ids: readonly string[] = [];
    const register = (files: FileChanges): void => {
      ids = this.#registerService(files, given, { replacesChecks, keepsMaintenance: options.keepsMaintenance === true });
    };
    await this.#change(register, options.permit, async () => {
      if (given.kind !== "" || given.sidecar !== undefined) await this.#options.central?.settled();
      const checks = ids.flatMap((id) => this.#state.checksOf(id));
      const removed = replacesChecks ? this.#state.removedChecks.values() : [];
      for (const entry of removed) if (entry !== undefined && ids.includes(entry.check.serviceId)) checks.push(entry);
      await this.#sent(...ids.map(serviceKey), ...checks.map(({ check }) => checkKey(check.checkId)));
    });
  }

  deregisterService(id: string, permit?: PermissionGuard, requester?: string): Promise<void> {
    const sent = () => this.#sent(this.#serviceKey(id), this.#serviceKey(sidecarName(id)));
    return this.#change(
      (files) => this.#registry.deregisterService(files, this.#state.serviceId(id), { requester }),
      permit,
      sent,
    );
  }

  isSidecar(id: string): boolean {
    return this.#registry.sidecars.has(this.#state.serviceId(id));
  }

  async registerCheck(given: CheckDefinition, permit?: PermissionGuard): Promise<void> {
    refuseIf(validateCheckDefinition(given));
    if (given.type) await this.#requireRunnable([given]);

    const sent = () => this.#sent(this.#checkKey(idOf(given)));
    return this.#change((files) => this.#registerCheck(files, given), permit, sent);
  }

  deregisterCheck(id: string, permit?: PermissionGuard, requester?: string): Promise<void> {
    const sent = () => this.#sent(this.#checkKey(id));
    return this.#change((files) => this.#registry.deregisterCheck(files, this.#state.checkId(id), { requester }), permit, sent);
  }

  async awaitRemoval(kind: "service" | "check", id: string): Promise<void> {
    const keys = kind === "service" ? [this.#serviceKey(id), this.#serviceKey(sidecarName(id))] : [this.#checkKey(id)];
    await this.#commits.add((files) => files.dependOn(keys[0] as string));
    await this.#sent(...keys);
  }

  async updateTtl(id: string, status: "passing" | "warning" | "critical", output: string): Promise<void> {
    const checkId = this.#state.checkId(id);
    if (!["passing", "warning", "critical"].includes(status))
      refuseIf(`Invalid check status: '${status}'. Give passing, warning or critical`);
    if (this.#registry.runner?.updateTtl(checkId, status, output) !== true)
      throw rejected(`CheckID ${JSON.stringify(checkId)} does not have associated TTL`);
    await this.#registry.results.ttlStateWritten(checkId).finally(() => this.#sent(checkKey(checkId)));
  }

  checkRuns(id: string): CheckRunReport {
    const checkId = this.#state.checkId(id);
    const check = this.#state.checks.get(checkId)?.check;
    const since = this.#state.since(checkId);
    if (check === undefined || since === undefined) throw unknownIdError("check", checkId);
    const { failuresInARow = 0, successesMissing = 0, lastRun, nextRun } = this.#registry.runner?.progress(checkId) ?? {};
    const definition = redactDefinition(check.type, this.#registry.runner?.definitionOf(checkId));
    const output = truncateOutput(redactUrls(check.output), polledOutputBytesMax);
    return { checkId, status: check.status, since, failuresInARow, successesMissing, lastRun, nextRun, output, definition };
  }

  async runCheck(checkId: string): Promise<CheckRunReport> {
    if (!this.#state.checks.has(checkId)) throw unknownIdError("check", checkId);
    const output = await this.#registry.runner?.demand(this.#state.checkId(checkId));
    if (output === undefined) {
      const message = `The check ${JSON.stringify(checkId)} has nothing to run: its status is set from outside.`;
      throw badRequest(message);
    }
    const runs = this.checkRuns(checkId);
    await this.#sent(this.#checkKey(checkId));
    return { ...runs, output: this.#options.config().discardCheckOutput ? "" : redactUrls(output) };
  }

  setServiceMaintenance(id: string, enable: boolean, reason: string, token = "", permit?: PermissionGuard): Promise<boolean> {
    const sent = () => this.#sent(this.#checkKey(serviceMaintenanceId(id)));
    return this.#change(
      (files) => this.#setServiceMaintenance(files, this.#state.serviceId(id), enable, reason, token),
      permit,
      sent,
    );
  }

  #setServiceMaintenance(files: FileChanges, id: string, enable: boolean, reason: string, token: string): boolean {
    if (!this.#state.services.has(id)) return false;
    this.#registry.setMaintenance(files, enable, serviceMaintenanceCheck(id, reason), token);
    return true;
  }

  setNodeMaintenance(enable: boolean, reason: string, token = ""): Promise<void> {
    const check = nodeMaintenanceCheck(reason);
    const sent = () => this.#sent(this.#checkKey(nodeMaintenanceId));
    return this.#change((files) => this.#registry.setMaintenance(files, enable, check, token), undefined, sent);
  }

  /** Loads the configuration files and the data directory. Rejects with `config-invalid`. */
  loadAll(): Promise<void> {
    const recovery = new Recovery(this.#options, this.#configFiles, this.#registry);
    return this.#commits.alone((files) => recovery.load(files));
  }

  /** Takes over what the configuration files define now. Rejects with `config-invalid`. */
  reloadAll(): Promise<void> {
    return this.#commits.alone((files) => this.#configFiles.reload(files));
  }

  /** Rejects as `loadAll` would for the configuration files, and changes nothing. */
  validateFiles(): Promise<void> {
    return this.#configFiles.validate();
  }

  onCheckResult(checkId: string, status: CheckFields["status"], output: string): void {
    this.#registry.results.record(checkId, status, output);
  }

  /**
   * Removes a service of which one check was critical for longer than
   * `deregister_critical_service_after`.
   */
  async onReap(serviceId: string, checkId: string): Promise<void> {
    const reap = (files: FileChanges): void => {
      // The service may have recovered, or have been replaced, while this waited for the disk.
      if (this.#registry.runner?.isDueForReap(checkId) !== true) return;
      this.#options.logger.log("info", "Check for service has been critical for too long; deregistering service", {
        service: serviceId,
        check: checkId,
      });
      this.#registry.deregisterService(files, serviceId, { isReaped: true });
    };
    // A failed write is logged and tried again.
    await this.#commits.add(reap).catch(() => undefined);
  }

  /** Ends all checks at once. Resolves when the disk has all changes, or has refused them again. */
  stop(): Promise<void> {
    this.#registry.results.stop();
    this.#registry.runner?.stop();
    return this.#commits.stop();
  }

  /** Runs before a change takes its turn, so that a slow plugin delays no other registration. */
  async #requireRunnable(checks: readonly CheckDefinition[]): Promise<void> {
    const [problem] = (await this.#options.pluginTypes.problems(checks)).values();
    if (problem !== undefined) throw badRequest(`Invalid check: ${problem.message}`);
  }

  /** Waits for `sent` also if the disk has failed, because the catalog gets the change anyway. */
  async #change<Value>(
    act: (files: FileChanges) => Value,
    permit: PermissionGuard | undefined,
    sent: () => Promise<void>,
  ): Promise<Value> {
    let isMade = false;
    try {
      return await this.#commits.add((files) => {
        requireWritable(this.#options.config());
        permit?.();
        const value = act(files);
        isMade = true;
        return value;
      });
    } finally {
      if (isMade) await sent();
    }
  }

  async #sent(...keys: readonly string[]): Promise<void> {
    await this.#options.sent?.(keys);
  }

  /** The key of the present or just removed service that has this ID in any spelling. */
  #serviceKey(id: string): string {
    return serviceKey(this.#state.serviceId(this.#state.removedServices.spellingOf(id)));
  }

  #checkKey(id: string): string {
    return checkKey(this.#state.checkId(this.#state.removedChecks.spellingOf(id)));
  }

  #admit(bytes: number): void {
    this.#options.admit?.(bytes);
    this.#commits.admit();
  }

  /** Returns the IDs of the service and its sidecar. */
  #registerService(files: FileChanges, given: ServiceDefinition, replacement: CheckReplacement): readonly string[] {
    const accepted = this.#acceptance.acceptService(given, "remote");
    const sidecar = this.#acceptance.acceptSidecar(accepted, { services: this.#state.services, earlier: new Map() });
    const isNew = !this.#state.services.has(accepted.fields.id) && !this.#registry.isFileDamaged(accepted.fields.id);
    const services = sidecar === undefined ? [accepted] : [accepted, sidecar];
    requireDistinctIds(services.flatMap(({ checks }) => checks));
    for (const { fields, checks } of services) for (const check of checks) this.#requireAvailableId(check, fields.service);
    if (services.some((service) => this.#addsData(service))) this.#admit(sizeOf(given));
    // The client is told that it failed, and the next start would not find the service.
    if (isNew) files.onFailure((undone) => this.#registry.deregisterService(undone, accepted.fields.id));
    for (const service of services) this.#registry.addAndPersist(files, service, replacement);
    return services.map(({ fields }) => fields.id);
  }

  #registerCheck(files: FileChanges, given: CheckDefinition): void {
    const ids = { id: this.#state.checkId(idOf(given)), serviceId: this.#state.serviceId(given.serviceId) };
    const definition = this.#acceptance.acceptCheck({ ...given, ...ids }, "remote", this.#state.services);
    this.#requireAvailableId(definition, this.#state.services.get(definition.serviceId)?.service.service);
    const isNew = !this.#state.checks.has(definition.id);
    if (isNew) this.#admit(sizeOf(definition));
    this.#registry.addAndPersistCheck(files, definition);
  }

  /** Throws if another owner has the check's ID, and keeps it (displaced-checks.ts). */
  #requireAvailableId({ id, serviceId }: CheckDefinition, serviceName: string | undefined): void {
    const known = this.#state.checks.get(id);
    if (known === undefined || sameName(known.check.serviceId, serviceId)) return;

    const isSuccessor = !known.isFromFile && serviceName !== undefined && sameName(known.check.serviceName, serviceName);
    if (!isSuccessor) throw badRequest(checkIdTakenMessage(id, known.check.serviceId));
  }

  #addsData({ fields, checks }: AcceptedService): boolean {
    const known = this.#state.services.get(fields.id)?.service;
    return known === undefined || sizeOf(fields) > sizeOf(known) || checks.some(({ id }) => !this.#state.checks.has(id));
  }
}

/** An exact repetition loses nothing, so it is accepted. */
function requireDistinctIds(checks: readonly CheckDefinition[]): void {
  const given = new NameMap<CheckDefinition>();
  for (const check of checks) {
    const earlier = given.get(check.id);
    if (earlier !== undefined && !deepEqual(earlier, check)) throw badRequest(checkIdRepeatedMessage(check.id));
    given.set(check.id, check);
  }
}

/** The HTTP API has validated its input already, but plugins and embedding programs have not. */
function refuseIf(error: string | undefined): void {
  if (error !== undefined) throw badRequest(error);
}
