/**
 * The leader routines. The leader keeps the catalog in sync with the members, expires sessions,
 * removes old tombstones, and runs autopilot.
 *
 *   follower ──elected──► barrier ──► establish (session timers, reconcile) ──► leading ──lost──► follower
 *                            ▲                  │
 *                            └── failed: 5 s ───┘
 *
 *   reconcile.ts    gossip's members appear in the catalog, failed ones turn critical, gone ones leave
 *   identities.ts   who holds a node ID or name, whatever gossip claims
 *   sessions.ts     a session ends when its time is over
 *   lock-delays.ts  so does a lock-delay
 *   tombstones.ts   deleted keys are forgotten after 15 minutes
 *   autopilot.ts    which servers are added to the Raft configuration, get a vote, or are removed
 *   health.ts       the health of the servers
 *   replication.ts  a secondary datacenter copies records
 *   leader-raft.ts  the Raft node as these files see it
 *
 * Every decision goes through the log, like the write of a client (Consul 1.8,
 * agent/consul/leader.go).
 */

import { messageOf } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import type { Millis } from "../../base/types/ids.ts";
import { leadershipFailing } from "../../base/warnings/servers.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import type { LeaderRoutine } from "../../interfaces/plugin/server.ts";
import type { Alarms, Clock, Counter, Logger, Metrics, Sample, Timer } from "../../ports/mod.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { BarrierCommand, Command, CommandResult } from "../../state/catalog/model/commands.ts";
import { configuredPrefixes, isHistoryEnabled, sortByLongestPrefix } from "../../state/catalog/tables/kv-history.ts";
import type { Members } from "../members/members.ts";
import { serverOf } from "../members/servers.ts";
import type { Autopilot } from "./autopilot.ts";
import type { ClusterHealthMonitor } from "./health.ts";
import type { LeaderRaft } from "./leader-raft.ts";
import { LockDelayTimers } from "./lock-delays.ts";
import { Reconciliation, type ReconciliationOptions } from "./reconcile.ts";
import type { SessionExpiry } from "./sessions.ts";
import { TombstoneGc } from "./tombstones.ts";

/** The delay after a failed attempt to establish leadership. */
const establishAgain: Millis = 5000;
/**
 * If the server that restores a snapshot is silent for this long, it is gone, and the restore has
 * ended.
 */
const restoreIdleMax: Millis = 60_000;
/** How often the leader of a cluster without an ID checks whether the last server was upgraded. */
const identifyAgain: Millis = 5000;

export interface LeaderOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  readonly alarms?: Alarms | undefined;
  readonly config: ReconciliationOptions["config"] & { readonly snapshotCopy?: boolean };
  readonly currentConfig: () => Pick<AgentConfig, "autopilot" | "retention">;
  readonly catalog: Catalog;
  readonly raft: Pick<LeaderRaft, "write" | "lastTerm">;
  /** Returns undefined while a server could not store an ID. */
  readonly newClusterId?: () => string | undefined;
  readonly members: Pick<Members, "members" | "lan" | "announceLeader" | "announceRestore">;
  readonly identities: ReconciliationOptions["identities"];
  /** Returns the plugins' leader routines. Plugins are set up after this object is created. */
  readonly routines: () => readonly LeaderRoutine[];
  readonly sessions: SessionExpiry;
  readonly autopilot: Pick<Autopilot, "start" | "poll" | "stop" | "onLeaving">;
  readonly health: Pick<ClusterHealthMonitor, "start" | "stop">;
  readonly initialRestore: ReconciliationOptions["initialRestore"] & { readonly mayBeNeeded: boolean; run(): Promise<void> };
}

export class Leader {
  readonly #options: LeaderOptions;
  readonly #reconciliation: Reconciliation;
  readonly #lockDelays: LockDelayTimers;
  readonly #tombstones: TombstoneGc;
  readonly #barriers: Counter;
  readonly #barrierTime: Sample;
  #leading = false;
  /**
   * Counts how often this server gained or lost leadership. Work from an earlier stage has no
   * effect.
   */
  #stage = 0;
  /** Cuts short the delay between two attempts to establish leadership. */
  #goOn: (() => void) | undefined;
  #restoreTimer: Timer | undefined;
  #identifyTimer: Timer | undefined;

  constructor(options: LeaderOptions) {
    this.#options = options;
    const { metrics } = options;
    this.#barriers = metrics.counter("raft.barrier");
    this.#barrierTime = metrics.sample("leader.barrier");
    this.#reconciliation = new Reconciliation(options);
    this.#lockDelays = new LockDelayTimers(options);
    this.#tombstones = new TombstoneGc(options);
  }

  get leading(): boolean {
    return this.#leading;
  }

  /**
   * Starts the routines. Calls `onLeading` when reads by this leader see everything that earlier
   * leaders committed. If a step fails, retries for as long as this server leads, because a leader
   * without its routines would neither expire sessions nor add servers. Resolves when all steps are
   * done, or when this server is no longer the leader. Never rejects.
   */
  async establish(onLeading: () => void): Promise<void> {
    const stage = ++this.#stage;
    for (;;) {
      try {
        await this.#attempt(stage, onLeading);
        if (stage === this.#stage) this.#options.warnings?.clear(leadershipFailing);
        return;
      } catch (error) {
        if (stage !== this.#stage) return;
        this.#options.logger.log("error", "failed to establish leadership", { error: messageOf(error) });
        this.#options.warnings?.raise(leadershipFailing, messageOf(error));
      }
      await this.#pause();
      if (stage !== this.#stage) return;
    }
  }

  async #attempt(stage: number, onLeading: () => void): Promise<void> {
    const { members, clock, initialRestore } = this.#options;
    if (initialRestore.mayBeNeeded) await initialRestore.run();
    if (stage !== this.#stage) return;
    const begun = clock.monotonic();
    this.#barriers.add(1);
    await this.#writeBarrier();
    this.#barrierTime.observe(clock.monotonic() - begun);
    if (stage !== this.#stage) return;
    if (!this.#leading) {
      this.#begin();
      onLeading();
    }
    await this.#initialize();
    if (stage !== this.#stage) return;
    await this.#reconciliation.all();
    if (stage !== this.#stage) return;
    members.announceLeader();
    this.#reconciliation.repeat();
  }

  /** Also switches on the history of each configured prefix about which no operator has decided. */
  async #writeBarrier(): Promise<void> {
    const { raft, catalog, currentConfig, logger } = this.#options;
    await raft.write(this.#barrier());

    const rules = sortByLongestPrefix(catalog.evaluate<"kvHistoryRules">({ kind: "kvHistoryRules" }).result);
    for (const prefix of configuredPrefixes(currentConfig().retention)) {
      if (isHistoryEnabled(rules, prefix) !== undefined) continue;

      const result = await raft.write({ kind: "kvHistorySet", prefix, isEnabled: true });
      if (result.kind === "rejected") logger.log("error", "failed to enable the KV history", { prefix, error: result.message });
    }
  }

  /** The last entry of a leader's log is always one of its own term. */
  #barrier(): BarrierCommand {
    const { config, currentConfig, raft, clock, catalog, newClusterId } = this.#options;
    const leader = { node: config.nodeName, term: raft.lastTerm };
    const leadership = { leader, time: clock.wall(), retention: currentConfig().retention };
    // A server that was down during the upgrade has missed the ID, so each leader repeats it.
    const candidate = newClusterId?.();
    return { kind: "barrier", leadership, ...(candidate !== undefined && { clusterId: catalog.clusterId ?? candidate }) };
  }

  /** A rolling upgrade need not end with an election. */
  #identifyAfterUpgrade(): void {
    const { catalog, clock, raft, newClusterId } = this.#options;
    if (newClusterId === undefined || catalog.clusterId !== undefined) return;
    this.#identifyTimer = clock.after(identifyAgain, () => {
      const barrier = this.#barrier();
      // The next round repeats a write that has failed.
      if (barrier.clusterId !== undefined && catalog.clusterId === undefined) raft.write(barrier).catch(() => {});
      this.#identifyAfterUpgrade();
    });
  }

  /** Called after a reload. Tells all servers if they are to keep more or less history. */
  async reconfigure(): Promise<void> {
    const { catalog, currentConfig, logger, routines } = this.#options;
    if (!this.#leading) return;
    for (const routine of routines()) await this.#logFailure("reconfigure", () => routine.reconfigure?.());
    if (deepEqual(catalog.past.retention, currentConfig().retention)) return;
    await this.#writeBarrier().catch((error: unknown) =>
      logger.log("warn", "failed to apply the retention limits for changes and KV history", { error: messageOf(error) }),
    );
  }

  /** Calls `work` at once. A failing routine must not keep the leader from its other work. */
  async #logFailure(method: string, work: () => void | Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#options.logger.log("error", "a leader routine failed", { method, error: messageOf(error) });
    }
  }

  #begin(): void {
    const { autopilot, health } = this.#options;
    this.#leading = true;
    this.#tendState();
    this.#watchRestore();
    this.#identifyAfterUpgrade();
    autopilot.start();
    health.start();
  }

  /**
   * A cluster that runs as a snapshot copy keeps its nodes and sessions, although it never hears
   * from them.
   */
  #tendState(): void {
    const { catalog, sessions, config } = this.#options;
    if (config.snapshotCopy) return;
    sessions.start();
    this.#lockDelays.start();
    for (const routine of this.#options.routines()) void this.#logFailure("start", () => routine.start?.());
    this.#tombstones.note(catalog.lastIndex);
    this.#reconciliation.start();
  }

  /**
   * Writes the records of the features and the settings of autopilot, if the catalog lacks them.
   */
  async #initialize(): Promise<void> {
    const { catalog, raft, currentConfig, routines } = this.#options;
    for (const routine of routines()) await routine.initialize?.();
    if (catalog.autopilot !== undefined) return;
    await raft.write({ kind: "autopilot", settings: currentConfig().autopilot, index: 0 });
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(establishAgain, resolve);
      this.#goOn = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Called when this server begins to leave its cluster. */
  onLeaving(): void {
    this.#options.autopilot.onLeaving();
  }

  /** Stops the routines, because this server has lost leadership or is shutting down. */
  resign(): void {
    const { sessions, autopilot, health } = this.#options;
    this.#stage++;
    this.#leading = false;
    this.#options.warnings?.clear(leadershipFailing);
    this.#goOn?.();
    this.#goOn = undefined;
    this.#restoreTimer?.cancel();
    this.#identifyTimer?.cancel();
    this.#reconciliation.stop();
    this.#tombstones.stop();
    sessions.stop();
    this.#lockDelays.stop();
    for (const routine of this.#options.routines()) void this.#logFailure("stop", () => routine.stop?.());
    autopilot.stop();
    health.stop();
  }

  /** Called when a member has changed. `reaped` means that gossip has forgotten it. */
  onMember(member: Member, reaped: boolean): void {
    const { autopilot, config, logger } = this.#options;
    if (serverOf(member, config.datacenter) !== undefined) autopilot.poll();
    this.#reconciliation
      .one(member, reaped)
      .catch((error: unknown) =>
        logger.log("error", "failed to reconcile member", { member: member.name, error: messageOf(error) }),
      );
  }

  /** Called for each command as it is applied, with its result. */
  onApplied(command: Command, result: CommandResult): void {
    this.#lockDelays.onApplied(command.kind === "lockDelaysEnd" ? command.delays : undefined);
    if (!this.#leading) return;
    const { sessions, catalog } = this.#options;
    // This is the index that clients and tombstones use. After a restore, it is ahead of the log.
    const index = catalog.lastIndex;
    switch (command.kind) {
      case "sessionCreate":
        if (result.kind === "session") sessions.add(command.session);
        return;
      case "sessionDestroy":
        if (result.kind === "done") sessions.remove(command.id);
        this.#tombstones.note(index);
        return;
      case "kv":
        if (command.op.op.startsWith("delete")) this.#tombstones.note(index);
        return;
      case "txn":
      case "deregister":
        this.#tombstones.note(index);
        return;
      case "restoreBegin":
      case "restoreChunk":
      case "restoreDiscard":
        this.#watchRestore();
        return;
      case "restoreEnd":
        this.#watchRestore();
        if (result.kind === "done") this.#startAfresh();
        return;
      default:
        return;
    }
  }

  /** Restarts the timer of a restore. Called after each of its steps, until it has ended. */
  #watchRestore(): void {
    const { catalog, clock, logger, raft } = this.#options;
    this.#restoreTimer?.cancel();
    const id = catalog.restoringId;
    if (id === undefined) return;
    this.#restoreTimer = clock.after(restoreIdleMax, () => {
      logger.log("warn", "a restore of a snapshot was left unfinished; discarding it", { id });
      raft.write({ kind: "restoreDiscard", id }).catch((error: unknown) => {
        logger.log("warn", "failed to discard an unfinished restore", { error: messageOf(error) });
        if (this.#leading) this.#watchRestore();
      });
    });
  }

  /**
   * Called when the whole state was replaced. Each session's TTL restarts, and all members are
   * reconciled again. The agents send what has changed since the snapshot.
   */
  #startAfresh(): void {
    const { logger, members, raft } = this.#options;
    // The history takes the time of the restore from this entry, or else from the next leader's.
    raft.write(this.#barrier()).catch(() => {});
    this.#tendState();
    this.#reconciliation.onRestore();
    members.announceRestore();
    this.#initialize().catch((error: unknown) =>
      logger.log("warn", "failed to write the autopilot's settings", { error: messageOf(error) }),
    );
    void this.#reconciliation.all();
  }
}
