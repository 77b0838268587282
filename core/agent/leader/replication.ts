/**
 * The leader of a secondary datacenter keeps a copy of the primary's records.
 *
 *   a round ──► a blocking query for each table ──one answers──► the next round
 *
 * A round compares contents rather than indexes, so a new leader, a restore on either side and an
 * interrupted round need no special handling.
 */

import { cancelledError } from "../../base/errors/cancellation.ts";
import { hasErrorCode, messageOf } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { EpochMillis, LogIndex, Millis } from "../../base/types/ids.ts";
import { replicationFailing } from "../../base/warnings/servers.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import { isPrimaryDatacenter } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AgentTokensApi } from "../../interfaces/api/acl.ts";
import type { ReadOptions, StoreApi } from "../../interfaces/api/store.ts";
import { pause } from "../../ports/clock.ts";
import type { Clock, Logger } from "../../ports/mod.ts";
import { backoffDelay } from "../../scheduling/limits/backoff.ts";
import { Turns } from "../../scheduling/limits/turns.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import type { Query, QueryKind } from "../../state/catalog/model/queries.ts";
import type { LeaderRaft } from "./leader-raft.ts";

/** The options of all reads at the primary datacenter. */
export type PrimaryReadOptions = Required<Omit<ReadOptions, "maxStale" | "source">>;

/** One round. */
export interface ReplicationRound<Table extends string> {
  readonly tables: readonly Table[];
  /** Resolves with the primary's indexes that the copy has reached. */
  update(): Promise<Readonly<Record<Table, LogIndex>>>;
  /** See {@link waitForPrimaryChange}. */
  changeOf(table: Table, minIndex: LogIndex): Promise<unknown>;
}

interface Progress<Table extends string> {
  readonly indexes?: Readonly<Record<Table, LogIndex>>;
  readonly lastSuccess: EpochMillis | undefined;
  readonly lastError: EpochMillis | undefined;
  readonly lastErrorMessage: string;
}

export interface SecondaryReplicatorOptions {
  readonly clock: Clock;
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  readonly tokens: Pick<AgentTokensApi, "get">;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
}

/** A burst of changes in the primary datacenter shares one round. */
const roundPauseMin: Millis = 500;
/**
 * Short, because a token that was revoked during an outage stays valid here until the next round.
 */
const retryPauseMax: Millis = 8000;
const concurrentWritesMax = 64;
const loggedFieldsMax = 256;
/**
 * A primary that was restored to a lower index wakes no blocking query, so a new round starts after
 * this time in any case.
 */
const waitMax: Millis = 60_000;

export class SecondaryReplicator<Table extends string> {
  readonly #options: SecondaryReplicatorOptions;
  readonly #subject: string;
  readonly #round: (readOptions: PrimaryReadOptions) => ReplicationRound<Table>;
  #running: CancelSource | undefined;
  #progress: Progress<Table> = { lastSuccess: undefined, lastError: undefined, lastErrorMessage: "" };

  /** `subject` names the records in the log. */
  constructor(
    options: SecondaryReplicatorOptions,
    subject: string,
    round: (readOptions: PrimaryReadOptions) => ReplicationRound<Table>,
  ) {
    this.#options = options;
    this.#subject = subject;
    this.#round = round;
  }

  status(): Progress<Table> & { readonly isRunning: boolean } {
    return { ...this.#progress, isRunning: this.#running !== undefined };
  }

  /** Starts a round at once, even if already running, as a restore may have replaced the copy. */
  start(): void {
    this.stop();
    if (isPrimaryDatacenter(this.#options.config)) return;
    this.#running = new CancelSource();
    void this.#run(this.#running);
  }

  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#options.warnings?.clear(replicationFailing, this.#subject);
  }

  async #run(cancel: Cancel): Promise<void> {
    const { clock, config, tokens } = this.#options;
    // A blocking query stays open across the rounds that other tables trigger, because the primary
    // would keep it open anyway.
    const waiting = new Map<Table, Promise<unknown>>();
    for (let failures = 0; !cancel.aborted;) {
      const token = tokens.get("replication");
      const lacksToken = token === "" && config.acl.isEnabled;
      try {
        if (lacksToken) throw new Error('There is no replication token. Set one with "consul acl set-agent-token replication"');
        // A stale response could bring a revoked token back.
        const copy = this.#round({ token, cancel, datacenter: config.acl.primaryDatacenter, consistency: "default" });
        const indexes = await copy.update();
        this.#progress = { ...this.#progress, indexes, lastSuccess: clock.wall() };
        if (failures > 0) this.#options.logger.log("info", `${this.#subject} replication has caught up`);
        this.#options.warnings?.clear(replicationFailing, this.#subject);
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
        await pause(clock, backoffDelay({ min: roundPauseMin, max: retryPauseMax }, failures), cancel);
        // An attempt without a token costs nothing, so its pause does not grow.
        failures = lacksToken ? 1 : failures + 1;
      }
    }
  }

  #noteFailure(message: string, isFirst: boolean): void {
    const { clock, logger, warnings } = this.#options;
    warnings?.raise(replicationFailing, `${this.#subject} replication fails: ${message}`, this.#subject);
    if (isFirst || message !== this.#progress.lastErrorMessage)
      logger.log("warn", `${this.#subject} replication error (will retry if still leader)`, { error: message });
    this.#progress = { ...this.#progress, lastError: clock.wall(), lastErrorMessage: message };
  }
}

/** Returns a function that logs each field once. Its records are replicated without it. */
export function unknownFieldLogger(logger: Logger): (field: string) => void {
  const logged = new Set<string>();
  return (field) => {
    if (logged.has(field) || logged.size >= loggedFieldsMax) return;
    logged.add(field);
    logger.log(
      "warn",
      `Replicating without ${field}, which the primary datacenter has, and this release of Proconsul cannot store`,
    );
  };
}

/** Resolves when the primary's index has passed `minIndex`, or after a minute at the latest. */
export function waitForPrimaryChange(
  primary: Pick<StoreApi, "readShared">,
  query: Query,
  minIndex: LogIndex,
  readOptions: PrimaryReadOptions,
): Promise<unknown> {
  const request = { key: `replication ${JSON.stringify(query)}`, query, options: readOptions, render: () => ({}) };
  return primary.readShared<QueryKind, object>(request, { minIndex, wait: waitMax, cancel: readOptions.cancel });
}

/**
 * Writes the records in order, yielding to the event loop. A rejected record does not block the
 * others. Resolves with the last rejection.
 */
export async function writeReplicatedRecords<Item>(
  { raft, clock }: { readonly raft: Pick<LeaderRaft, "write">; readonly clock: Clock },
  items: readonly Item[],
  commandOf: (item: Item) => Command | undefined,
  cancel: Cancel,
): Promise<string | undefined> {
  const turns = new Turns(clock);
  let lastError: string | undefined;
  for (let at = 0; at < items.length; at += concurrentWritesMax) {
    if (turns.over) await turns.next();
    if (cancel.aborted) throw cancelledError();
    const commands = items.slice(at, at + concurrentWritesMax).flatMap((item) => commandOf(item) ?? []);
    for (const result of await Promise.all(commands.map((command) => raft.write(command).catch(rejectedIfMalformed))))
      if (result.kind === "rejected") lastError = `Failed to replicate a record: ${result.message}`;
  }
  return lastError;
}

function rejectedIfMalformed(error: unknown): CommandResult {
  if (!hasErrorCode(error, "bad-request")) throw error;
  return { kind: "rejected", message: messageOf(error) };
}
