/**
 * The leader of a secondary datacenter keeps a copy of the primary's policies and roles, and with
 * `enable_token_replication` of its global tokens.
 *
 *   a round (acl-copy.ts) ──► a blocking query for each table ──one answers──► the next round
 *
 * A round compares contents and not indexes. So a new leader, a restore on either side and a round
 * that broke off need no special care.
 */
import type { AgentTokensApi } from "../../api/acl.ts";
import type { AclReplication } from "../../api/acl-admin.ts";
import { isPrimary } from "../../config/acl.ts";
import { pause } from "../../ports/clock.ts";
import type { Logger } from "../../ports/mod.ts";
import { CancelSource } from "../../time/cancel-source.ts";
import type { Cancel } from "../../types/cancel.ts";
import { messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { AclCopy, type AclCopyOptions, type CopiedTable } from "./acl-copy.ts";

export interface AclReplicatorOptions extends AclCopyOptions {
  readonly tokens: Pick<AgentTokensApi, "get">;
  readonly logger: Logger;
}

/** A burst of changes in the primary datacenter shares one round. */
const roundPauseMin: Millis = 500;
/** Short, because a token that was revoked during an outage works here until the next round. */
const retryPauseMax: Millis = 8000;

export class AclReplicator {
  readonly #options: AclReplicatorOptions;
  #running: CancelSource | undefined;
  #progress: Omit<AclReplication, "isRunning" | "source" | "includesTokens"> = {
    indexes: { policies: 0, roles: 0, tokens: 0 },
    lastSuccess: undefined,
    lastError: undefined,
    lastErrorMessage: "",
  };

  constructor(options: AclReplicatorOptions) {
    this.#options = options;
  }

  /** Undefined if this datacenter copies nothing. */
  status(): AclReplication | undefined {
    const { config } = this.#options;
    if (!config.acl.isEnabled || isPrimary(config)) return undefined;
    const { primaryDatacenter: source, replicatesTokens: includesTokens } = config.acl;
    return { ...this.#progress, source, includesTokens, isRunning: this.#running !== undefined };
  }

  /** Begins a round at once, also if it runs already: a restore may have replaced the copy. */
  start(): void {
    this.stop();
    if (this.status() === undefined) return;
    this.#running = new CancelSource();
    void this.#run(this.#running);
  }

  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
  }

  async #run(cancel: Cancel): Promise<void> {
    const { clock, tokens } = this.#options;
    // A query outlasts the rounds that other tables cause, as the primary would keep it anyway.
    const waiting = new Map<CopiedTable, Promise<unknown>>();
    for (let failures = 0; !cancel.aborted; ) {
      const token = tokens.get("replication");
      try {
        if (token === "") throw new Error('There is no replication token. Set one with "consul acl set-agent-token replication"');
        const copy = new AclCopy(this.#options, { token, cancel });
        const indexes = await copy.update();
        this.#progress = { ...this.#progress, indexes, lastSuccess: clock.wall() };
        if (failures > 0) this.#options.logger.log("info", "ACL replication has caught up");
        failures = 0;
        for (const table of copy.tables.filter((table) => !waiting.has(table)))
          waiting.set(
            table,
            copy.changeOf(table, indexes[table]).finally(() => waiting.delete(table)),
          );
        await Promise.all([Promise.race(waiting.values()), pause(clock, roundPauseMin, cancel)]);
      } catch (error) {
        if (cancel.aborted) return;
        this.#noteFailure(messageOf(error), failures === 0);
        await pause(clock, Math.min(retryPauseMax, roundPauseMin * 2 ** failures), cancel);
        // An attempt without a token costs nothing, so its pause does not grow.
        failures = token === "" ? 1 : failures + 1;
      }
    }
  }

  #noteFailure(message: string, isFirst: boolean): void {
    const { clock, logger } = this.#options;
    if (isFirst || message !== this.#progress.lastErrorMessage)
      logger.log("warn", "ACL replication error (will retry if still leader)", { error: message });
    this.#progress = { ...this.#progress, lastError: clock.wall(), lastErrorMessage: message };
  }
}
