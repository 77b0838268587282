/** Records the results of checks, in the local state and, for TTL checks, on the disk. */

import { checkCannotRun } from "../../base/warnings/configuration.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { CheckProblem } from "../../interfaces/plugin/check-types.ts";
import type { Clock, Random, Timer } from "../../ports/mod.ts";
import { randomBetween } from "../../ports/random.ts";
import type { Logger } from "../../ports/telemetry.ts";
import type { CheckFields } from "../../state/catalog/model/records.ts";
import type { ChecksDriver } from "../checks/driver.ts";
import type { PersistedTtlState } from "./file-formats.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { LocalState } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";
import { TtlStateWriter } from "./ttl-states.ts";

export interface CheckResultsOptions {
  readonly state: LocalState;
  readonly config: () => AgentConfig;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly persisted: LocalPersistence | undefined;
}

export class CheckResults {
  readonly #state: LocalState;
  readonly #options: CheckResultsOptions;
  readonly #runner: () => ChecksDriver | undefined;
  readonly #deferred = new Map<string, Timer>();
  readonly #ttlStates: TtlStateWriter;
  /** False while the states are loaded. To write them again would prolong them at each restart. */
  #savesTtlStates: boolean;

  constructor(options: CheckResultsOptions, commits: GroupCommit, runner: () => ChecksDriver | undefined) {
    this.#runner = runner;
    this.#options = options;
    this.#state = options.state;
    this.#ttlStates = new TtlStateWriter(commits);
    this.#savesTtlStates = options.persisted !== undefined;
  }

  /**
   * Takes the result of a check. If only the output has changed, the catalog gets it after up to
   * 1.5 times check_update_interval.
   */
  record(checkId: string, status: CheckFields["status"], output: string): void {
    const config = this.#options.config();
    if (status !== "critical") this.#options.warnings?.clear(checkCannotRun, checkId);
    const syncUrgency = this.#state.updateCheck(checkId, status, config.discardCheckOutput ? "" : output);
    const interval = config.checkUpdateInterval;
    if (syncUrgency === "later" && !this.#deferred.has(checkId)) {
      if (interval === 0) this.#state.flushOutput(checkId);
      else {
        const delay = interval / 2 + randomBetween(this.#options.random, 0, interval);
        this.#deferred.set(
          checkId,
          this.#options.clock.after(delay, () => {
            this.#deferred.delete(checkId);
            this.#state.flushOutput(checkId);
          }),
        );
      }
    }
    if (syncUrgency === "now") this.#cancelDeferred(checkId);
    const ttl = this.#runner()?.definitionOf(checkId)?.ttl ?? 0;
    if (ttl > 0 && this.#savesTtlStates && !this.#runner()?.persistsStatuses)
      this.#ttlStates.save(checkId, { status, output, ttl }, this.#options.clock.wall());
  }

  reportCannotRun(id: string, reason: string): void {
    this.#options.logger.log("warn", "Check cannot run", { check: id, error: reason });
    this.#options.warnings?.raise(checkCannotRun, `The check "${id}" is critical: ${reason}`, id);
    this.record(id, "critical", reason);
  }

  /** The first run would report the same, but up to an interval later. */
  reportProblems(problems: ReadonlyMap<CheckDefinition, CheckProblem>): void {
    for (const [{ id, type }, { message }] of problems) {
      const isOverridden = this.#state.checks.get(id)?.check.type !== type;
      if (!isOverridden) this.reportCannotRun(id, message);
    }
  }

  /** Resolves when the disk has the last result of a TTL check. */
  ttlStateWritten(checkId: string): Promise<void> {
    return this.#ttlStates.written(checkId);
  }

  /** Gives TTL checks the results of an earlier run, unless those have expired. */
  loadTtlStates(states: readonly (readonly [string, PersistedTtlState])[]): void {
    this.#savesTtlStates = false;
    for (const [id, state] of states) this.#loadTtlState(id, state);
    this.#savesTtlStates = this.#options.persisted !== undefined;
  }

  #loadTtlState(checkId: string, { status, output, expires, savedAt }: PersistedTtlState): void {
    const ttl = this.#runner()?.definitionOf(checkId)?.ttl ?? 0;
    const end = savedAt === undefined ? expires : savedAt + ttl;
    const remaining = end - this.#options.clock.wall();
    if (ttl > 0 && remaining > 0) this.#runner()?.updateTtl(checkId, status, output, remaining);
  }

  /** Drops what is pending for a check that has been removed. */
  forget(checkId: string): void {
    this.#cancelDeferred(checkId);
    this.#ttlStates.forget(checkId);
  }

  stop(): void {
    for (const timer of this.#deferred.values()) timer.cancel();
    this.#deferred.clear();
    this.#ttlStates.writeTrueEnds();
  }

  #cancelDeferred(checkId: string): void {
    this.#deferred.get(checkId)?.cancel();
    this.#deferred.delete(checkId);
  }
}
