/**
 * Raft: a set of servers that agree on one log, so that each can apply the same commands in the
 * same order.
 *
 *                     ┌───────────────── RaftMachine ─────────────────┐
 *   messages ────────►│  election.ts    choosing a leader             ├─► takeMessages()   network lane
 *   proposals, reads ►│  replication.ts sending the log, committing   ├─► takeWrite(now)   disk lane, one in flight
 *   written, applied ►│  reads.ts       heartbeats, read index, lease ├─► takeCommitted()  state-machine lane
 *   the time ────────►│  snapshots.ts   keeping the log short         ├─► takeEvents()     notifications
 *                     └──── state.ts: log.ts, membership.ts, progress.ts ─┘
 *
 * Roles: follower → preCandidate → candidate → leader, see election.ts.
 *
 * Invariants, checked by `validate()` and by tests/core/protocols/raft/slow/cluster.test.ts over
 * whole clusters:
 *  - There is at most one leader per term. A server's term never falls, and it votes once per term.
 *  - A leader holds every committed entry. Two logs that agree at an entry agree on all before it.
 *  - A server sends no message of a term before it has stored that term durably. It acknowledges
 *    entries only once they are durable.
 *  - purged ≤ snapshot ≤ applied ≤ committed ≤ last
 *  - A leader hands over when its disk finishes no part of a write for an election timeout, if a
 *    majority can write without it. Otherwise its heartbeats would let it lead with a dead disk.
 *  - After a failed write, a server promises nothing until it can write again. Meanwhile it
 *    follows the leader in memory (disk.ts).
 *
 * Beyond the paper, all from Ongaro's dissertation: pre-vote (9.6), leases (6.4.1), membership
 * changes of one server at a time (4.1), leadership transfer (3.10), and writing to the leader's
 * disk while sending (10.2.1).
 */

import { AgentError, assert, unreachable } from "../../base/errors/errors.ts";
import type { EpochMillis, LogIndex, Millis, NodeId, Term } from "../../base/types/ids.ts";
import type { Random } from "../../ports/random.ts";
import type { HardState, LogEntry } from "../../ports/storage.ts";
import { corruptLogRemedy } from "../../ports/storage.ts";
import type { Machine } from "../machine.ts";
import { throwOnSnapshotConflict } from "./conflict.ts";
import {
  enterCannotWriteState,
  isWriteDue,
  onWriteFailed,
  onWriteProgress,
  onWritten,
  type TakenWrite,
  takeWrite,
} from "./disk.ts";
import {
  hasLeaderResigned,
  mayConsiderVoteRequest,
  onElectionTimeout,
  onLastLeaderAlive,
  onLeaderContact,
  onLeaderGone,
  onPeerConnected,
  onPreVote,
  onPreVoteReply,
  onStart,
  onTimeoutNow,
  onVote,
  onVoteReply,
  refuseVotesUntilLeaseEnd,
} from "./election.ts";
import { RaftLog } from "./log.ts";
import { encodeConfiguration } from "./membership.ts";
import {
  type Configuration,
  defaultLimits,
  entryConfiguration,
  type RaftEvent,
  type RaftInput,
  type RaftLimits,
  type RaftMessage,
  type RaftTiming,
  type Role,
  type SnapshotPoint,
} from "./messages.ts";
import { isNonFinalPiece } from "./pieces.ts";
import { checkQuorumContact, leaseValid, requestRead, sendHeartbeats, sendReadIndexHeartbeats } from "./reads.ts";
import { isLogLost, type RecoveryRecord, restoredMembership } from "./recovery.ts";
import {
  onAppend,
  onAppendReply,
  onConfigurationChanged,
  onHeartbeat,
  onHeartbeatReply,
  propose,
  proposeMembershipChange,
  replicate,
} from "./replication.ts";
import {
  idleSnapshotAt,
  onApplied,
  onSnapshotFailed,
  onSnapshotInstalled,
  onSnapshotSent,
  onSnapshotTaken,
  requestSnapshot,
} from "./snapshots.ts";
import { RaftState } from "./state.ts";
import { beginTransfer, onDiskDeadline, onTransferTimeout } from "./transfer.ts";

/**
 * The content of the stores when the server started. The state machine must be restored from
 * `snapshot` before the first `step`.
 */
export interface RestoredRaftState {
  readonly hardState: HardState;
  readonly entries: readonly LogEntry[];
  readonly snapshot: SnapshotPoint | undefined;
  /** The store has removed entries up to this index, because a snapshot covers them; 0 for none. */
  readonly compacted?: LogIndex;
  /** The entries up to this index are known to be committed; 0 for none. */
  readonly committed?: LogIndex;
  /** True if the store could only be read. */
  readonly cannotWrite?: boolean;
  /** Size of the snapshot's file in bytes, if known. */
  readonly snapshotBytes?: number;
}

export interface RaftMachineOptions {
  /** This server's ID. */
  readonly id: NodeId;
  /** A generator that nothing else uses. */
  readonly random: Random;
  readonly timing: RaftTiming;
  readonly limits?: Partial<RaftLimits>;
  readonly restored: RestoredRaftState;
  /** The cluster's first configuration. Ignored when a log or a snapshot was restored. */
  readonly bootstrap?: Configuration;
  /**
   * The configuration that an operator set after the cluster had lost its majority; see
   * recovery.ts.
   */
  readonly recovered?: RecoveryRecord | undefined;
  /** The machine continues in this term if it has stored a lower one. */
  readonly termMin?: Term;
  /** The monotonic time. */
  readonly now: Millis;
}

/**
 * Messages with a higher term than this are ignored. Elections cannot have reached such a term, and
 * a server that adopted it would have no higher terms left for its own elections.
 */
const termMax: Term = 2 ** 50;

export class RaftMachine implements Machine<RaftInput> {
  readonly #raft: RaftState;

  /**
   * Throws `wal-corrupt` or `snapshot-corrupt` when the restored log and snapshot do not fit
   * together.
   */
  constructor(options: RaftMachineOptions) {
    const { id, random, timing, now, restored } = options;
    assert(timing.lease <= timing.heartbeat, "a lease ends before a new leader can be elected");
    assert((timing.readLease ?? timing.lease) <= (timing.heartbeatMin ?? timing.heartbeat), "votes are refused during a lease");
    const { snapshot } = restored;
    const membership = restoredMembership(restored, options.recovered);
    if (membership === undefined)
      throw new AgentError("snapshot-corrupt", {
        message: `Cannot resume: the snapshot at ${snapshot?.index} names no readable configuration`,
      });
    const { log, staleFrom } = RaftLog.restore(restored.entries, snapshot, restored.compacted ?? 0);
    membership.appended(log.slice(log.purged, log.last, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY));
    const limits = { ...defaultLimits, ...options.limits };
    const { hardState, snapshotBytes = 0 } = restored;
    if (isLogLost(restored) && options.recovered?.acceptsLostLog !== true)
      throw new AgentError("wal-corrupt", {
        message: `Cannot resume: the log is lost. It ends in term ${hardState.term}, but the newest snapshot is of term ${log.snapshotTerm}, and has the writes up to index ${log.snapshot}. ${corruptLogRemedy}`,
      });
    this.#raft = new RaftState({ id, random, timing, limits, hardState, log, membership, snapshotBytes, now });
    refuseVotesUntilLeaseEnd(this.#raft);
    this.#raft.truncateFrom = staleFrom;
    if (log.durable < log.snapshot) this.#raft.compactTo = log.snapshot;
    const since = Math.max(options.recovered?.term ?? 0, options.termMin ?? 0);
    // Messages of this term wait until the term is durable.
    if (this.#raft.term < since) this.#raft.changeHardState(since, undefined);
    const untouched = restored.entries.length === 0 && snapshot === undefined;
    if (options.bootstrap !== undefined && untouched) this.#bootstrap(options.bootstrap);
    this.#raft.drawElectionDeadline();
    // The survivors of a lost cluster may agree on a log without some committed entries.
    if (options.recovered === undefined) this.#raft.committedBefore = restored.committed ?? 0;
    if (restored.cannotWrite === true) enterCannotWriteState(this.#raft);
  }

  /** Throws `log-conflict` when a leader contradicts a committed entry; see conflict.ts. */
  step(now: Millis, input: RaftInput): void {
    const raft = this.#raft;
    raft.now = now;
    switch (input.kind) {
      case "start":
        onStart(raft);
        break;
      case "wake":
        if (now >= idleSnapshotAt(raft)) requestSnapshot(raft);
        if (now >= this.#leaderWorkAt) this.#onTime();
        break;
      case "clock":
        raft.wallLead = input.wall - now;
        break;
      case "message":
        this.#onMessage(input.message);
        break;
      case "propose":
        propose(raft, input.id, input.entries);
        break;
      case "change":
        proposeMembershipChange(raft, input.id, input.change);
        break;
      case "read":
        requestRead(raft, input.id);
        break;
      case "writing":
        onWriteProgress(raft, input.ticket);
        break;
      case "written":
        onWritten(raft, input.ticket);
        break;
      case "writeFailed":
        onWriteFailed(raft, input.ticket);
        break;
      case "applied":
        onApplied(raft, input.index);
        break;
      case "transfer":
        beginTransfer(raft, input.to, "higher-term");
        break;
      case "expectPauses":
        raft.adaptiveTimeout?.raise(now, raft.adaptiveTimeout.max);
        break;
      case "bootstrap":
        this.#onBootstrap(input.configuration, input.term);
        break;
      case "peerGone":
        if (raft.lastLeader === input.peer) raft.lastLeader = undefined;
        if (raft.leader === input.peer && raft.role !== "leader") onLeaderGone(raft);
        else raft.leadership?.progress.get(input.peer)?.forget();
        break;
      case "peerConnected":
        onPeerConnected(raft, input.peer);
        break;
      case "unreachable":
        this.#unreachable(input.peer);
        break;
      case "snapshotSent":
        onSnapshotSent(raft, input);
        break;
      case "snapshotTaken":
        onSnapshotTaken(raft, input.index, input.size ?? 0, input.keptBytesMax);
        break;
      case "snapshotFailed":
        onSnapshotFailed(raft);
        break;
      case "snapshotInstalled":
        onSnapshotInstalled(raft, input);
        break;
      default:
        unreachable(input);
    }
  }

  get wakeAt(): Millis {
    return Math.min(this.#leaderWorkAt, idleSnapshotAt(this.#raft));
  }

  /** When the current role has something to do. */
  get #leaderWorkAt(): Millis {
    const { leadership, electionDeadline, diskDeadline } = this.#raft;
    if (leadership === undefined) return electionDeadline;
    let at = diskDeadline;
    if (leadership.progress.size > 0) at = Math.min(at, leadership.nextHeartbeat);
    if (leadership.transfer !== undefined) at = Math.min(at, leadership.transfer.deadline);
    return at;
  }

  /** Network lane: call this once per turn. The returned messages may be sent at once. */
  takeMessages(): readonly RaftMessage[] {
    const raft = this.#raft;
    if (raft.leadership !== undefined && raft.leadership.progress.size > 0) {
      sendReadIndexHeartbeats(raft);
      replicate(raft);
    }
    if (raft.messages.length === 0) return nothing;
    const taken = raft.messages;
    raft.messages = [];
    return taken;
  }

  /** True if {@link takeWrite} would return a write. */
  get isWriteDue(): boolean {
    return isWriteDue(this.#raft);
  }

  /**
   * Disk lane: call this when the disk is idle. Returns everything since the last call as one
   * write, which `written` must confirm.
   */
  takeWrite(now: Millis, bytesMax = Number.POSITIVE_INFINITY): TakenWrite | undefined {
    return takeWrite(this.#raft, now, bytesMax);
  }

  /**
   * State-machine lane: call this when the state machine is idle. Returns consecutive entries, at
   * least one if there is any, which `applied` must confirm.
   */
  takeCommitted(
    bytesMax: number = this.#raft.limits.applyBytesMax,
    entriesMax: number = Number.POSITIVE_INFINITY,
  ): readonly LogEntry[] {
    const { log } = this.#raft;
    const applicable = this.applicableIndex;
    return log.applied === applicable ? nothing : log.slice(log.applied, applicable, entriesMax, bytesMax);
  }

  takeEvents(): readonly RaftEvent[] {
    const raft = this.#raft;
    if (raft.events.length === 0) return nothing;
    const taken = raft.events;
    raft.events = [];
    return taken;
  }

  get id(): NodeId {
    return this.#raft.id;
  }
  get role(): Role {
    return this.#raft.role;
  }
  get term(): Term {
    return this.#raft.term;
  }
  get votedFor(): NodeId | undefined {
    return this.#raft.votedFor;
  }
  get leader(): NodeId | undefined {
    return this.#raft.leader;
  }
  get lastIndex(): LogIndex {
    return this.#raft.log.last;
  }
  /** The size of the entries that are held in memory. */
  get logBytes(): number {
    const { log } = this.#raft;
    return log.bytesBetween(log.purged, log.last, Number.POSITIVE_INFINITY);
  }
  /** The size of the applied entries that no snapshot covers. */
  get appliedBytes(): number {
    return this.#raft.appliedBytes;
  }
  /** The size of the newest snapshot. */
  get snapshotBytes(): number {
    return this.#raft.snapshotBytes;
  }
  get lastTerm(): Term {
    return this.#raft.log.lastTerm;
  }
  get commitIndex(): LogIndex {
    return this.#raft.log.committed;
  }
  /** Like `commitIndex`, but also counts what was known before the start. */
  get knownCommitIndex(): LogIndex {
    return this.#raft.knownCommitted;
  }
  get appliedIndex(): LogIndex {
    return this.#raft.log.applied;
  }
  /**
   * The highest index that the state machine may apply now. A committed entry is durable on a
   * majority, so a follower does not wait for its own disk. A leader does: its clients then wait,
   * too, which limits the entries that it has only in memory. But it does not wait for a slow disk,
   * because all its reads would wait as well. snapshots.ts then limits these entries.
   */
  get applicableIndex(): LogIndex {
    const { log, lacksSnapshot, leadership, diskSlow } = this.#raft;
    const waitsForDisk = leadership !== undefined && !diskSlow;
    let index = waitsForDisk ? Math.min(log.committed, Math.max(log.durable, log.applied)) : log.committed;
    // No snapshot can be saved within a command. If the leader were lost there, this server could
    // neither write again nor help to elect the leader whose first entry ends the command.
    while (lacksSnapshot && index > log.applied && isNonFinalPiece(log.entryAt(index))) index--;
    return index;
  }
  get diskStallsAt(): Millis {
    return this.#raft.diskStallsAt;
  }
  get durableIndex(): LogIndex {
    return this.#raft.log.durable;
  }
  get firstIndex(): LogIndex {
    return this.#raft.log.first;
  }
  get snapshotIndex(): LogIndex {
    return this.#raft.log.snapshot;
  }
  get snapshotTerm(): Term {
    return this.#raft.log.snapshotTerm;
  }
  get configuration(): Configuration {
    return this.#raft.membership.configuration;
  }
  get configurationIndex(): LogIndex {
    return this.#raft.membership.index;
  }
  /** True when this server is the only voter and so decides alone. */
  get isSoleVoter(): boolean {
    return this.#raft.isSoleVoter;
  }
  /** True while this leader is handing over to another server. */
  get isTransferring(): boolean {
    return this.#raft.leadership?.transfer !== undefined;
  }
  /** True from a failed write until the store can continue the log again. */
  get cannotWrite(): boolean {
    return this.#raft.cannotWrite;
  }
  /** True if the server can write again only after it has saved a snapshot. */
  get lacksSnapshot(): boolean {
    return this.#raft.lacksSnapshot;
  }
  /**
   * False while the term of the applied entries may not be durable. A start refuses a snapshot of a
   * term that the log does not know.
   */
  get maySaveSnapshot(): boolean {
    const { log } = this.#raft;
    return log.applied <= log.durable || this.isTermDurable;
  }
  get isTermDurable(): boolean {
    return this.#raft.hardStateDurable === this.#raft.hardStateVersion;
  }
  get timing(): RaftTiming {
    return this.#raft.timing;
  }
  get limits(): RaftLimits {
    return this.#raft.limits;
  }

  /** The heartbeat timeout that this server announces or was told, and otherwise its fixed one. */
  heartbeatTimeout(now: Millis): Millis {
    const { adaptiveTimeout, announcedTimeout, role, timing } = this.#raft;
    return (role === "leader" ? adaptiveTimeout?.at(now) : announcedTimeout) ?? timing.heartbeat;
  }

  /** The term of the entry at `index`, if that is known. */
  termAt(index: LogIndex): Term | undefined {
    return this.#raft.log.termAt(index);
  }

  /** The entry at `index`, if it is retained. For tests and inspection. */
  entryAt(index: LogIndex): LogEntry | undefined {
    return this.#raft.log.entryAt(index);
  }

  /**
   * True while this server, as leader, may answer reads from its own state at once. Read `wall`
   * after `now`.
   */
  leaseValid(now: Millis, wall: EpochMillis): boolean {
    return leaseValid(this.#raft, now, wall);
  }

  /**
   * Milliseconds since this server last heard from a leader, even if that leader is gone. 0 for a
   * leader that has a majority, Infinity when there never was one.
   */
  lastContact(now: Millis): Millis {
    const raft = this.#raft;
    if (raft.leadership === undefined) return now - raft.lastLed;
    return now - (raft.leadership.majorityLostAt ?? now);
  }

  /** The leader's record of another server; undefined on servers that do not lead. */
  progressOf(
    id: NodeId,
  ): { readonly match: LogIndex; readonly next: LogIndex; readonly state: string; readonly lastContact: Millis } | undefined {
    return this.#raft.leadership?.progress.get(id);
  }

  /** The place in the log of a snapshot that is taken now, to be stored with it. */
  snapshotPoint(): SnapshotPoint {
    const { log, membership } = this.#raft;
    const { configuration, index } = membership.at(log.applied);
    const term = log.termAt(log.applied);
    assert(term !== undefined && log.applied > 0, "at least one entry was applied");
    return { index: log.applied, term, configuration: encodeConfiguration(configuration), configurationIndex: index };
  }

  /** Asserts the invariants. Tests call it after each step. */
  validate(): void {
    const raft = this.#raft;
    raft.log.validate();
    raft.membership.validate();
    assert((raft.role === "leader") === (raft.leadership !== undefined), "leader state exists only on a leader");
    assert(
      raft.hardStateDurable <= raft.hardStateWritten && raft.hardStateWritten <= raft.hardStateVersion,
      "durable ≤ written ≤ current",
    );
    assert(raft.written <= raft.log.last && raft.log.durable <= raft.written, "durable ≤ written ≤ last");
    assert(raft.log.purged <= raft.written, "purged ≤ written");
    assert(raft.role !== "leader" || raft.leader === raft.id, "a leader records itself as the leader");
    assert(raft.role !== "leader" || raft.hardStateDurable === raft.hardStateVersion, "a leader's term is durable");
    assert((raft.leadership?.uncommittedBytes ?? 0) >= 0, "uncommitted bytes ≥ 0");
    for (const progress of raft.leadership?.progress.values() ?? []) {
      progress.validate();
      assert(progress.match <= raft.log.last, "a follower's match index ≤ last");
    }
  }

  /**
   * Does the same as the option `bootstrap`, on a running machine. No other server can lead yet, so
   * this one campaigns without waiting for a timeout.
   */
  #onBootstrap(configuration: Configuration, term?: number): void {
    const raft = this.#raft;
    if (raft.log.last > 0 || raft.leader !== undefined) return;
    this.#bootstrap(configuration, term);
    onConfigurationChanged(raft);
    if (raft.isVoter) onElectionTimeout(raft);
  }

  #bootstrap(configuration: Configuration, term = 1): void {
    const raft = this.#raft;
    // The term is above 0 when this server has voted before, for a cluster that was then not
    // bootstrapped.
    if (raft.term < term) raft.changeHardState(term, undefined);
    const entry: LogEntry = { index: 1, term: 1, type: entryConfiguration, data: encodeConfiguration(configuration) };
    raft.log.append(entry);
    raft.membership.appended([entry]);
  }

  #onTime(): void {
    const raft = this.#raft;
    if (raft.leadership === undefined) {
      onElectionTimeout(raft);
      return;
    }
    onTransferTimeout(raft);
    checkQuorumContact(raft);
    if (raft.role !== "leader") return;
    if (raft.now >= raft.diskDeadline) onDiskDeadline(raft);
    if (raft.now >= raft.leadership.nextHeartbeat) sendHeartbeats(raft);
  }

  #onMessage(message: RaftMessage): void {
    const raft = this.#raft;
    if (message.to !== raft.id || message.from === raft.id || message.term > termMax) return;
    const leads = message.kind === "append" || message.kind === "heartbeat" || message.kind === "snapshotChunk";
    if (raft.cannotWrite && !leads) return;
    const followsSender = raft.role === "follower" && raft.leader === message.from;
    if (message.from === raft.lastLeader && !followsSender) onLastLeaderAlive(raft);
    switch (message.kind) {
      case "preVote":
        onPreVote(raft, message);
        return;
      case "preVoteReply":
        onPreVoteReply(raft, message);
        return;
      case "vote":
        if (message.term >= raft.term && !mayConsiderVoteRequest(raft, message)) return;
        break;
    }
    if (message.term < raft.term) {
      this.#replyToStaleTerm(message);
      return;
    }
    if (leads) {
      if (hasLeaderResigned(raft, message.term)) return;
      if (!this.#follow(message)) return;
    } else if (message.term > raft.term) {
      raft.becomeFollower(message.term, undefined);
    }
    const progress = raft.leadership?.progress.get(message.from);
    // A leader whose majority cannot write steps down, as if that majority were silent.
    if (progress !== undefined && !("cannotWrite" in message)) progress.lastContact = raft.now;
    switch (message.kind) {
      case "vote":
        onVote(raft, message);
        return;
      case "voteReply":
        onVoteReply(raft, message);
        return;
      case "append":
        onAppend(raft, message);
        return;
      case "appendReply":
        onAppendReply(raft, message);
        return;
      case "heartbeat":
        onHeartbeat(raft, message);
        return;
      case "heartbeatReply":
        onHeartbeatReply(raft, message);
        return;
      case "timeoutNow":
        onTimeoutNow(raft);
        return;
      case "snapshotChunk":
        throwOnSnapshotConflict(raft, message); // the driver stores it
        return;
      case "snapshotChunkReply":
        return; // handled by the driver; only the sender's contact time matters here
      default:
        unreachable(message);
    }
  }

  /**
   * Follows the server that sent a leader's message. False when this term already has another
   * leader, which happens only if there are two histories (conflict.ts). A leader then steps down,
   * so that the next term brings the conflict to light.
   */
  #follow(message: RaftMessage): boolean {
    const raft = this.#raft;
    const { term, from: leader } = message;
    if (term === raft.term && raft.leader !== undefined && raft.leader !== leader) {
      if (raft.role === "leader") raft.becomeFollower(term + 1, undefined);
      return false;
    }
    if (term > raft.term || raft.leader !== leader || raft.role !== "follower") raft.becomeFollower(term, leader);
    onLeaderContact(raft, message);
    return true;
  }

  /**
   * Answers a message of an earlier term. A sender that leads or campaigns in that term must learn
   * the current one; other senders need no answer.
   */
  #replyToStaleTerm(message: RaftMessage): void {
    const raft = this.#raft;
    const { term } = raft;
    if (message.kind === "vote") raft.send({ kind: "voteReply", from: raft.id, to: message.from, term, granted: false });
    else if (message.kind === "append" || message.kind === "heartbeat" || message.kind === "snapshotChunk")
      raft.send({
        kind: "appendReply",
        from: raft.id,
        to: message.from,
        term,
        accepted: false,
        index: 0,
        hintIndex: 0,
        hintTerm: 0,
      });
  }

  #unreachable(peer: NodeId): void {
    const progress = this.#raft.leadership?.progress.get(peer);
    if (progress === undefined) return;
    progress.probesSent = 0;
    if (progress.state === "replicate") progress.becomeProbe(progress.held + 1);
  }
}

const nothing: readonly never[] = Object.freeze([]);
