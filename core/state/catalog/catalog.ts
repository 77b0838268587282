/**
 * The catalog: nodes, services, checks, sessions, keys and coordinates, as every server of the
 * cluster holds them.
 *
 *   committed command ──apply──► tables ──touch──► watches ──flush──► waiting readers
 *                                  │
 *                        query ──evaluate──► answer, index, topics that may change them
 *                                  │
 *                              snapshot ──► bytes ──► restore
 *
 * Only commands change the tables, in the order of the log. They depend on no clock, no randomness
 * and no configuration. So the same log gives the same state on every server and after every
 * restart (`hash` compares states).
 *
 * Invariants
 * - A command takes effect as a whole. If it is refused, it changes nothing and wakes nobody.
 * - ModifyIndex and the index of a topic never fall, except when a snapshot is restored. Everything
 *   written after a restore has a higher index than everything in the snapshot.
 * - A command that changes nothing moves no index.
 * - Each lock has one holder, and the holder is a session that exists.
 * - Each check with a service and each session names a node that exists.
 *
 *   model/      records, commands, queries and their validation
 *   filter/     filter expressions
 *   health/     the rule that rates services
 *   tables/     the state, its watches and the change history
 *   apply/      the effects of commands
 *   query/      the answers to queries
 *   snapshot/   the state as bytes, and restoring it
 *
 * Tests: tests/core/state/catalog, tests/cases/catalog.
 */

import { AgentError, assert } from "../../base/errors/errors.ts";
import type { LogIndex, Term } from "../../base/types/ids.ts";
import { writeTxnTreesMax } from "../../scheduling/limits/work-limits.ts";
import { applyAcl } from "./apply/acl.ts";
import { setAutopilot } from "./apply/autopilot.ts";
import { checkCommandLimits } from "./apply/command-limits.ts";
import { updateCoordinates } from "./apply/coordinates.ts";
import { dependsOnFormat } from "./apply/format-changes.ts";
import { growsState } from "./apply/growth.ts";
import { findIntention } from "./apply/intentions.ts";
import { applyJoinCode } from "./apply/join-codes.ts";
import { applyKv } from "./apply/kv.ts";
import { deregister, findNodeById, register } from "./apply/nodes.ts";
import { endOutagesOfRecoveredServices } from "./apply/outages.ts";
import { PreconditionRecorder, preconditionsHold } from "./apply/preconditions.ts";
import { applyLeaderAndRetention, pruneKvHistory, recordChanges, setHistoryRule } from "./apply/record-changes.ts";
import { createSession, endSession } from "./apply/sessions.ts";
import { nextPreparatoryCommands } from "./apply/split.ts";
import { runTxn, TreeReadBudget } from "./apply/txn.ts";
import { applyConnect } from "./connect-commands.ts";
import { isMarked, type MarkedCommand, replayMarked } from "./migrations/replay.ts";
import type { CaRecord } from "./model/ca-records.ts";
import type { RecordChange, Retention } from "./model/changes.ts";
import { CommandRejected } from "./model/command-rejected.ts";
import type { Command, CommandResult, RestoreCommand } from "./model/commands.ts";
import type { JoinCodeRecord } from "./model/join-code-records.ts";
import { lostIndexesSkipped } from "./model/lineage.ts";
import type { Evaluation, Query, QueryKind, QueryOf, QueryResults, StreamedEvaluation } from "./model/queries.ts";
import type { AutopilotRecord, CheckRecord, LeaderTime, LockDelay, NodeRecord } from "./model/records.ts";
import type { ResultFilter } from "./model/result-filter.ts";
import type { RowLookup } from "./model/rows.ts";
import { idKey } from "./model/uuid.ts";
import { evaluate, evaluateLong, hasLongResult, lowestIndex } from "./query/definitions.ts";
import { rateCatalog } from "./query/health.ts";
import { type InstanceLookup, instanceLookup } from "./query/instances.ts";
import { PendingRestore } from "./snapshot/restore.ts";
import {
  type CatalogSnapshot,
  type DecodedSnapshot,
  estimateKeyBytes,
  estimateSnapshotBytes,
  SnapshotReader,
  stateHash,
  takeSnapshot,
} from "./snapshot/snapshot.ts";
import type { RemovalLog } from "./tables/removal-log.ts";
import { caseInsensitiveKey } from "./tables/table.ts";
import { Tables } from "./tables/tables.ts";
import { grantTopics, topics, Watches } from "./tables/watch.ts";

/**
 * The maximum number of snapshots that are read at the same time. Each of them makes writes a
 * little slower.
 */
const snapshotsMax = 8;
/**
 * The maximum number of rows of deleted trees that are freed, or copied into the history, before
 * each command. That takes about a millisecond at most.
 */
const sweptPerCommand = 1000;

/** Estimates of the memory that the indexes of the tables take. */
const indexBytesOfRow = 320;
const indexBytesOfKey = 96;

const done: CommandResult = { kind: "done" };
const applied: CommandResult = { kind: "conditional", isApplied: true };
const notApplied: CommandResult = { kind: "conditional", isApplied: false };
const outdated: CommandResult = {
  kind: "rejected",
  message: "Cannot write: concurrent requests keep replacing the same nodes, services or checks. Try again",
  isOutdated: true,
};

export class Catalog {
  /** Call `watches.flush()` after each batch of `apply`. */
  readonly watches: Watches = new Watches();
  readonly rows: RowLookup = rowsOf(() => this.#tables);
  readonly instances: InstanceLookup = instanceLookup(() => this.#tables);
  /**
   * Each is called after each command that has changed records, whatever the retention of changes.
   * It runs inside the state machine, so it must be quick, and must not throw.
   */
  readonly observers: Set<(effects: readonly RecordChange[]) => void> = new Set();
  /**
   * Called when {@link sweep} may have new work, because a snapshot or a long read has ended. That
   * can happen during a command, so it must not sweep at once.
   */
  onSweepable: (() => void) | undefined;
  #tables = this.#createTables();
  /** Log index of the last command applied. */
  #logIndex: LogIndex = 0;
  /**
   * How far the index that clients see is ahead of the log's. It is part of the state, and grows
   * when an operator restores a snapshot or recovers the cluster. If the index went back instead,
   * an old ModifyIndex could stand for new content.
   */
  #offset = 0;
  #restoring: PendingRestore | undefined;
  #snapshots = 0;
  #isInconsistent = false;

  /** Index of the last command applied, as clients see it. It is at least the log's. */
  get lastIndex(): LogIndex {
    return this.#logIndex + this.#offset;
  }

  /** True until the first leader of the cluster has begun its work, or a snapshot is restored. */
  get isNew(): boolean {
    // A restored snapshot has no record of its leaders, but it has the settings of autopilot.
    return this.#tables.changes.leader === undefined && this.autopilot === undefined;
  }

  /** The term of the last leader that has begun its work, or 0. */
  get leaderTerm(): Term {
    return this.#tables.changes.leader?.term ?? 0;
  }

  /** Undefined until a leader has chosen one. A recovery replaces it. */
  get clusterId(): string | undefined {
    return this.#tables.cluster?.id;
  }

  /** A fencing token is the `ModifyIndex` of a lock's key plus this. */
  get fenceOffset(): number {
    return this.#tables.fenceOffset;
  }

  /** The index of the last restore or recovery, or 0. */
  get restoreIndex(): LogIndex {
    return lowestIndex(this.#tables);
  }

  /** ID of the restore that has begun and has not ended. */
  get restoringId(): string | undefined {
    return this.#restoring?.id;
  }

  /** Autopilot's settings. Undefined until a leader has written those of its own configuration. */
  get autopilot(): AutopilotRecord | undefined {
    return this.#tables.autopilot.get("");
  }

  /** The certificate authority with its private key, for the signer alone. */
  get ca(): CaRecord | undefined {
    return this.#tables.ca.get("");
  }

  get joinCodes(): readonly JoinCodeRecord[] {
    return this.#tables.joinCodes.rows();
  }

  /** Undefined until the catalog has ACLs. */
  get removalLog(): RemovalLog | undefined {
    return this.#tables.changes.removalLog;
  }

  /**
   * The unfiltered lists that readers share, whatever their permissions. A restore replaces them.
   */
  get sharedRows(): Tables["sharedRows"] {
    return this.#tables.sharedRows;
  }

  /** The lock-delays that have not ended. A snapshot or a restore replaces this object. */
  get lockDelays(): { all(): readonly LockDelay[]; begunAt(index: LogIndex): readonly LockDelay[] } {
    return this.#tables.lockDelays;
  }

  /** The retention limits of the history, and its current size. */
  get past(): {
    readonly retention: Retention;
    readonly changes: number;
    readonly changesBytes: number;
    readonly versionsBytes: number;
  } {
    const { changes, history } = this.#tables;
    return { retention: changes.retention, changes: changes.length, changesBytes: changes.bytes, versionsBytes: history.bytes };
  }

  /** Number of records of each kind, for `consul info` and metrics. */
  get sizes(): {
    readonly nodes: number;
    readonly services: number;
    readonly checks: number;
    readonly sessions: number;
    readonly keys: number;
    readonly tombstones: number;
  } {
    const { nodes, services, checks, sessions, kv } = this.#tables;
    return {
      nodes: nodes.size,
      services: services.size,
      checks: checks.size,
      sessions: sessions.size,
      keys: kv.size,
      tombstones: kv.tombstoneCount,
    };
  }

  /** The number of different service names. */
  countServiceNames(): number {
    return this.#tables.services.countKeys("name");
  }

  /** The checks with this ID, at most one for each node. Yields undefined for a node without it. */
  *checksWithId(checkId: string): Generator<CheckRecord | undefined> {
    for (const { node } of this.#tables.nodes.freeze().values()) yield this.checkOfNode(node, checkId);
  }

  /** Ignores the letter case of both arguments. */
  checkOfNode(node: string, checkId: string): CheckRecord | undefined {
    return this.#tables.checks.get(caseInsensitiveKey(node, checkId));
  }

  /** Rates all services as they are at the first step. Commands may be applied between steps. */
  rateServices(now: LeaderTime): ReturnType<typeof rateCatalog> {
    return rateCatalog(this.#tables, now);
  }

  nodeNamed(name: string): NodeRecord | undefined {
    return this.#tables.nodes.get(caseInsensitiveKey(name));
  }

  /** The index at which a token was last written. Undefined if there is no such token. */
  tokenIndex(accessor: string): LogIndex | undefined {
    return this.#tables.acl.tokens.get(caseInsensitiveKey(accessor))?.modifyIndex;
  }

  nodeWithId(id: string): NodeRecord | undefined {
    return findNodeById(this.#tables, id);
  }

  /**
   * The result of a command that must not enter the log, because it would return or change too
   * much. Undefined for every other command.
   */
  checkCommandLimits(command: Command): CommandResult | undefined {
    const rejection = checkCommandLimits(this.#tables, command);
    // A rejection may reveal rows, so the ACL layer must first have authorized the current ones.
    return rejection === undefined || preconditionsHold(command, this.rows) ? rejection : outdated;
  }

  /**
   * The additional memory that restoring this state would need, because sharing.ts cannot share it.
   */
  get unsharedBytes(): { readonly indexes: number; readonly values: number } {
    const { nodes, services, checks, sessions, kv } = this.#tables;
    const rows = nodes.size + services.size + checks.size + sessions.size;
    return unsharedBytesOf({ rows, keys: kv.size + kv.tombstoneCount, nameLength: kv.nameLength, valueBytes: kv.valueBytes });
  }

  /** A rough size of a server's snapshot, with the restore that is under way. */
  get estimatedSnapshotBytes(): number {
    return estimateSnapshotBytes(this.#tables) + this.restoringBytes;
  }

  /** The bytes received so far for the restore in progress. */
  get restoringBytes(): number {
    return this.#restoring?.length ?? 0;
  }

  /** A rough size of the records that locks consist of. */
  get keyAndSessionBytes(): number {
    return estimateKeyBytes(this.#tables) + this.#tables.sessions.bytes;
  }

  /**
   * Whether a leader has created or found this entry of `config_entries.bootstrap`. A restore
   * replaces this record, because an archive from before a deny intention must get that intention.
   */
  isEntryBootstrapped(kind: string, name: string): boolean {
    return this.#tables.indexOf(topics.entryBootstrapped(kind, name)) !== undefined;
  }

  /** Whether a command may have another effect with the current `format` than without. */
  dependsOnFormat(command: Command): boolean {
    return dependsOnFormat(this.#tables, command);
  }

  /** Whether a command would add a record or make one larger. */
  isGrownBy(command: Command): boolean {
    return growsState(this.#tables, this.rows, command);
  }

  /**
   * The next commands that must be applied before `command`, because its effect would be too large
   * for one entry of the log. None when it may be applied itself.
   */
  splitCommand(command: Command): readonly Command[] {
    const parts = nextPreparatoryCommands(this.#tables, command);
    if (command.preconditions === undefined || parts.length === 0) return parts;
    const rows = new PreconditionRecorder(this.rows);
    return preconditionsHold(command, rows) ? parts.map((part) => ({ ...part, preconditions: rows.preconditions })) : [];
  }

  /**
   * Applies the command at `logIndex` of the log. Indexes grow from call to call, but with gaps,
   * because not all entries are for the catalog. If nobody awaits the result, it may lack what a
   * transaction has read.
   */
  apply(logIndex: LogIndex, command: Command, isAwaited = true): CommandResult {
    assert(logIndex > this.#logIndex, "commands are applied in the order of the log");
    this.#logIndex = logIndex;
    this.#tables.advance(this.lastIndex, "now" in command ? command.now : 0, command.format ?? 1);
    this.sweep();
    try {
      if (!preconditionsHold(command, this.rows)) return outdated;
      const index = logIndex + this.#offset;
      if (isMarked(command)) return this.#replay(index, command);
      return this.#apply(index, command, isAwaited);
    } catch (error) {
      if (this.#tables.journal.open) this.#tables.journal.rollback();
      if (error instanceof CommandRejected) return { kind: "rejected", message: error.message };
      throw error;
    } finally {
      const { effects } = this.#tables;
      endOutagesOfRecoveredServices(this.#tables);
      recordChanges(this.#tables, this.rows);
      if (effects.length > 0) for (const observe of this.observers) observe(effects);
    }
  }

  /** The index at which a session was last created or ended. */
  get sessionsIndex(): LogIndex {
    return this.#tables.maxIndex(topics.sessions);
  }

  /** The log index at which a token, role or policy last changed, or a snapshot was restored. */
  get aclLogIndex(): LogIndex {
    const index = this.#tables.maxIndex(...grantTopics, topics.restore);
    return Math.max(index - this.#offset, 0);
  }

  /** Whether a session would be invalidated if this check became critical. */
  hasSessionOnCheck(node: string, checkId: string): boolean {
    return this.#tables.sessionChecks.exceeds(0, undefined, caseInsensitiveKey(node), caseInsensitiveKey(checkId));
  }

  /** Call this if `apply` throws. It may have left partial effects, which no snapshot may keep. */
  markInconsistent(): void {
    this.#isInconsistent = true;
  }

  /**
   * Copies some deleted keys into the history, or frees their memory; true when more is left to do.
   * Each command does a part, so this matters only when no command follows.
   */
  sweep(): boolean {
    return this.#tables.history.catchUp(sweptPerCommand) || this.#tables.kv.sweep(sweptPerCommand);
  }

  /** Whether keys of deleted trees still take memory, and count towards the catalog's size. */
  get hasUnsweptKeys(): boolean {
    return this.#tables.kv.hasUnsweptKeys;
  }

  #createTables(): Tables {
    return new Tables(this.watches, () => this.onSweepable?.());
  }

  #replay(index: LogIndex, command: MarkedCommand): CommandResult {
    return replayMarked(this.#tables, index, command, (current) => this.#apply(index, current, false));
  }

  #apply(index: LogIndex, command: Command, isAwaited: boolean): CommandResult {
    const tables = this.#tables;
    switch (command.kind) {
      case "kv":
        tables.author = command.author;
        // A refused operation has changed nothing, so it needs no journal.
        return applyKv(tables, index, command.op) ? applied : notApplied;
      case "register":
        tables.journal.begin();
        register(tables, index, command);
        tables.commit();
        return done;
      case "deregister":
        deregister(tables, index, command);
        return done;
      case "sessionCreate":
        return { kind: "session", id: createSession(tables, index, command.session).id };
      case "sessionDestroy":
        return endSession(tables, index, command.id, command.locksMax) ? done : notApplied;
      case "txn": {
        tables.author = command.author;
        tables.journal.begin();
        const outcome = runTxn(
          tables,
          index,
          command.ops,
          command.now,
          new TreeReadBudget(isAwaited ? writeTxnTreesMax : { rows: 0, bytes: 0 }),
        );
        if (outcome.errors.length > 0) tables.journal.rollback();
        else tables.commit();
        return { kind: "txn", ...outcome };
      }
      case "coordinates":
        updateCoordinates(tables, index, command.updates);
        return done;
      case "kvHistorySet":
        setHistoryRule(tables, index, command);
        return done;
      case "autopilot":
        return setAutopilot(tables, index, command) ? applied : notApplied;
      case "inviteCreate":
      case "inviteUse":
      case "inviteRevoke":
        return applyJoinCode(tables, command) ? applied : notApplied;
      case "aclPut":
      case "aclDelete":
      case "aclBootstrap":
      case "aclRevoke":
        return applyAcl(tables, index, command) ? applied : notApplied;
      case "lockDelaysEnd":
        for (const delay of command.delays) tables.lockDelays.end(delay);
        return done;
      case "tombstonesReap":
        tables.kv.reap(command.index);
        tables.touch(topics.tombstones);
        return done;
      case "restoreBegin":
      case "restoreChunk":
      case "restoreEnd":
      case "restoreDiscard":
        return this.#restore(command);
      case "barrier":
        if (command.indexMin !== undefined) this.#skipLostIndexes(command.indexMin);
        if (command.fenceMin !== undefined) this.#recover(command.fenceMin);
        if (command.clusterId !== undefined) tables.cluster ??= { id: command.clusterId, since: this.lastIndex };
        applyLeaderAndRetention(tables, command);
        return done;
      default:
        return applyConnect(tables, index, command);
    }
  }

  /** The lost entries may have had any index, so the cluster does not remain the same one. */
  #recover(fenceMin: number): void {
    const tables = this.#tables;
    this.#skipLostIndexes(this.lastIndex + lostIndexesSkipped);
    tables.fenceOffset = Math.max(tables.fenceOffset, fenceMin - this.lastIndex);
    tables.cluster = undefined;
  }

  /** Readers may have seen the lost writes, so all of them get the whole state again. */
  #skipLostIndexes(indexMin: LogIndex): void {
    const tables = this.#tables;
    this.#offset = Math.max(this.#offset, indexMin - this.#logIndex);
    tables.lastIndex = this.lastIndex;
    for (const { queue } of Object.values(tables.changes.tracks)) queue.forgetUpTo(this.lastIndex, tables.changes.lastTime);
    tables.bump(topics.restore, this.lastIndex);
    this.watches.abandon();
  }

  /**
   * Carries out one step of a restore. A restore that fails is forgotten, and all servers forget it
   * at the same entry of the log.
   */
  #restore(command: RestoreCommand): CommandResult {
    if ("onlyIfNew" in command && !this.isNew) throw new CommandRejected("Cannot restore: the cluster has state already");
    if (command.kind === "restoreBegin") {
      this.#restoring = new PendingRestore(command.id, this.#createTables(), this.#tables);
      return done;
    }
    const restoring = this.#restoring;
    if (restoring === undefined || restoring.id !== command.id) {
      if (command.kind === "restoreDiscard") return done;
      throw new CommandRejected("The restore was aborted or replaced by another restore: start it again");
    }
    if (command.kind === "restoreChunk") {
      const error = restoring.push(command.at, command.bytes);
      if (error === undefined) return done;
      this.#restoring = undefined;
      throw new CommandRejected(error);
    }
    this.#restoring = undefined;
    if (command.kind === "restoreDiscard") return done;
    const outcome = restoring.finish(command.length);
    if ("error" in outcome) throw new CommandRejected(outcome.error);
    if (command.fenceMin !== undefined) this.#continueLineage(outcome, command.fenceMin);
    else this.#offset = Math.max(this.#offset, Math.max(outcome.lastIndex, command.indexMin ?? 0) - this.#logIndex);
    outcome.tables.lastIndex = this.lastIndex;
    outcome.tables.changes.beginAt(this.lastIndex, this.#tables.changes);
    outcome.tables.changes.addRestore(this.#tables.changes);
    outcome.tables.bump(topics.restore, this.lastIndex);
    // An archive that has never known such a secret would let the leader create its token again.
    for (const topic of this.#tables.topicsWithPrefix(topics.aclRevoked(""))) outcome.tables.bump(topic, this.lastIndex);
    pruneKvHistory(outcome.tables);
    this.#tables = outcome.tables;
    this.watches.abandon();
    return done;
  }

  /**
   * Lets neither indexes nor fencing tokens go back. A `fenceMin` of 0 says that nothing was lost.
   */
  #continueLineage({ tables: restored, lastIndex }: DecodedSnapshot, fenceMin: number): void {
    const { cluster, fenceOffset } = this.#tables;
    const isOwn = cluster !== undefined && cluster.id === restored.cluster?.id && lastIndex <= this.lastIndex;
    const mayHaveLostWrites = !isOwn && fenceMin > 0;
    const skipped = mayHaveLostWrites ? lostIndexesSkipped : 0;
    this.#offset = Math.max(this.#offset, lastIndex + skipped - this.#logIndex);

    restored.cluster = cluster;
    restored.fenceOffset = Math.max(fenceOffset, restored.fenceOffset, mayHaveLostWrites ? fenceMin - this.lastIndex : 0);
  }

  /**
   * Answers a query from the current state. Throws `rejected` with Consul's text for an invalid
   * filter or session ID. The first overload infers the answer's type from the query.
   * `resultFilter` narrows the lists of keys, nodes, services, checks, sessions, coordinates and
   * changes.
   */
  evaluate<Kind extends QueryKind>(
    query: { readonly kind: Kind } & QueryOf<Kind>,
    resultFilter?: ResultFilter,
  ): Evaluation<QueryResults[Kind]>;
  evaluate<Kind extends QueryKind>(query: QueryOf<Kind>, resultFilter?: ResultFilter): Evaluation<QueryResults[Kind]>;
  evaluate<Kind extends QueryKind>(query: QueryOf<Kind>, resultFilter?: ResultFilter): Evaluation<QueryResults[Kind]> {
    return evaluate<Kind>(this.#tables, query, resultFilter);
  }

  /**
   * Whether the result may be so large that computing it at once would block other requests; see
   * {@link evaluateLong}. This test takes microseconds.
   */
  isLong(query: Query): boolean {
    return hasLongResult(this.#tables, query);
  }

  /**
   * Answers a query from the current state item by item, while commands are applied. Must be
   * released. Undefined when the answer is short or not a list. Throws as {@link evaluate} does.
   */
  evaluateLong(query: Query, resultFilter?: ResultFilter): StreamedEvaluation | undefined {
    return evaluateLong(this.#tables, query, resultFilter);
  }

  /**
   * The whole state at this moment, taken in O(1). Queries and commands continue meanwhile. The
   * snapshot must be read to its end or released. An operator's snapshot leaves out a restore that
   * is under way. Throws `rate-limited`, and `closed` after {@link markInconsistent}.
   */
  snapshot(reader: "server" | "operator" = "server"): CatalogSnapshot {
    if (this.#isInconsistent)
      throw new AgentError("closed", { message: "Cannot take a snapshot: this server has failed to apply a log entry" });
    if (this.#snapshots >= snapshotsMax) {
      throw new AgentError("rate-limited", {
        message: `Cannot take a snapshot: ${snapshotsMax} snapshots are being read already`,
      });
    }
    this.#snapshots++;
    const restoring = reader === "server" ? (this.#restoring?.rows() ?? []) : [];
    const extras = { lastIndex: this.lastIndex, offset: this.#offset, restoring, isForArchive: reader === "operator" };
    return takeSnapshot(this.#tables, extras, () => {
      this.#snapshots--;
    });
  }

  /**
   * Replaces the whole state by a snapshot: push its bytes, then call `finish`. The old state
   * answers queries until then. Afterwards, `watches.flush()` wakes all waiting readers. Both
   * methods throw `snapshot-corrupt`, and then leave the state as it was.
   */
  restore(): { push(chunk: Uint8Array): void; finish(): void } {
    const restored = this.#createTables();
    const reader = new SnapshotReader(restored, "trusted", this.#tables);
    let restoring: PendingRestore | undefined;
    return {
      push: (chunk) => {
        reader.push(chunk);
        restoring = PendingRestore.resume(
          restoring,
          reader.takeRestoring(),
          (id) => new PendingRestore(id, this.#createTables(), restored),
        );
      },
      finish: () => {
        const { tables, lastIndex, offset } = reader.finish();
        this.#restoring = restoring;
        this.#tables = tables;
        this.#logIndex = lastIndex - offset;
        this.#offset = offset;
        this.watches.abandon();
      },
    };
  }

  /** Equal on two servers exactly when their states are equal. Reads the whole state. */
  hash(): string {
    return stateHash(this.#tables, { offset: this.#offset, restoring: this.#restoring?.rows() ?? [] });
  }
}

/**
 * {@link RowLookup} over the tables of a catalog.
 *
 * `tables` is a function, because a restore replaces the tables.
 */
function rowsOf(tables: () => Tables): RowLookup {
  return {
    node: (name) => tables().nodes.get(caseInsensitiveKey(name)),
    nodeById: (id) => (id === "" ? undefined : findNodeById(tables(), id)),
    service: (node, id) => tables().services.get(caseInsensitiveKey(node, id)),
    check: (node, id) => tables().checks.get(caseInsensitiveKey(node, id)),
    preparedQuery: (id) => tables().preparedQueries.get(idKey(id)),
    intention: (id) => findIntention(tables(), id),
  };
}

export interface StateCounts {
  /** Nodes, services, checks and sessions. */
  readonly rows: number;
  /** Keys and their tombstones. */
  readonly keys: number;
  readonly nameLength: number;
  readonly valueBytes: number;
}

/** See {@link Catalog.unsharedBytes}. */
export function unsharedBytesOf({ rows, keys, nameLength, valueBytes }: StateCounts): Catalog["unsharedBytes"] {
  return { indexes: rows * indexBytesOfRow + keys * indexBytesOfKey + nameLength, values: valueBytes + nameLength };
}
