/**
 * This server's Raft node. It loads the stores, restores
 * the state machine from the newest snapshot, and then drives Raft.
 *
 *   new ──start(): load, restore──► running ──stop()──► at rest
 *                                     │ ▲
 *                                     └─┘ bootstrap(): the first configuration, where there is no data yet
 *
 *   other servers ◄──bytes──► core/protocols/peers ◄──► receive(), send: Raft's messages
 *
 * A single server (dev mode, -bootstrap without join addresses) bootstraps itself at its first
 * start. Any other server waits until its cluster is bootstrapped (core/agent/bootstrap), or until
 * a leader adds it. Without a configuration, a Raft machine votes but never campaigns.
 */

import { type Bytes, text } from "../../../base/bytes.ts";
import { AgentError, messageOf, noLeader, rejected } from "../../../base/errors/errors.ts";
import type { LogIndex, Millis, NodeId, Term } from "../../../base/types/ids.ts";
import type { WarningSink } from "../../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../../config/config.ts";
import { termAfterUndo, undoneMoveBackPath } from "../../../config/migration.ts";
import type { Logger, Runtime, Storage } from "../../../ports/mod.ts";
import type { SnapshotStore } from "../../../ports/storage.ts";
import type { Peers, TrafficClass } from "../../../protocols/peers/peers.ts";
import { type LeaderEvent, loadRaft, RaftDriver } from "../../../protocols/raft/driver.ts";
import {
  defaultLimits,
  entryCommand,
  entryPiece,
  type MembershipChange,
  type RaftMessage,
  type RaftServer,
  raftTiming,
} from "../../../protocols/raft/messages.ts";
import { splitIntoPieces, unsplitBytesMax } from "../../../protocols/raft/pieces.ts";
import type { RaftMachine } from "../../../protocols/raft/raft.ts";
import type { RecoveryRecord, StoredState } from "../../../protocols/raft/recovery.ts";
import { entryOverheadBytes, type SmallDisk } from "../../../protocols/raft/snapshots.ts";
import type { RaftStatus } from "../../../protocols/raft/status.ts";
import { decodeMessage, encodeMessage } from "../../../protocols/raft/wire.ts";
import { Turns } from "../../../scheduling/limits/turns.ts";
import { commandBytesMax } from "../../../scheduling/limits/work-limits.ts";
import type { Command, CommandResult } from "../../../state/catalog/model/commands.ts";
import { fenceFloorAt, newClusterId } from "../../../state/catalog/model/lineage.ts";
import type { NodeIdentityGuard } from "../../leader/identities.ts";
import { ElectionGuard, type ElectionGuardOptions } from "./election-guard.ts";
import { ElectionLog } from "./election-log.ts";
import { encodeCommand, type StateMachine } from "./fsm.ts";
import { LogMarker, lostLogMessage } from "./log-marker.ts";
import { persistLogConflict, recoverRaftConfiguration } from "./recovery.ts";
import { commonFormat, versionRejectReason } from "./version-check.ts";

/** Consul's default for `raft_snapshot_interval`. */
const snapshotInterval: Millis = 30_000;
/** How long a leader that leaves waits for another server to take over, and how often it checks. */
const handOverMax: Millis = 5000;
const handOverPause: Millis = 20;
/** The number of times that further smaller commands may go before a large one. */
const splitRoundsMax = 10_000;
/** Raft avoids a stalled disk early. Probes and alerts wait longer, since it may only be slow. */
const diskStallGrace: Millis = 10_000;
/** The time for an election itself, and for the new leader's first entry. */
const electionGrace: Millis = 2000;

export const restoreKinds: ReadonlySet<Command["kind"]> = new Set([
  "restoreBegin",
  "restoreChunk",
  "restoreEnd",
  "restoreDiscard",
]);

export interface RaftNodeOptions {
  readonly runtime: Runtime;
  readonly storage: Storage;
  readonly config: AgentConfig;
  readonly nodeId: NodeId;
  /** False if the first start bootstraps a cluster of this server alone. */
  readonly sockets: boolean;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly peers: Pick<Peers, "send" | "formatOf" | "reportOf"> & ElectionGuardOptions["peers"];
  readonly state: StateMachine;
  /** The most bytes of entries between two snapshots, and also behind the newest one. */
  readonly logBytesMax?: number;
  /** The limits that the disk sets now, if any. */
  readonly smallDisk?: () => SmallDisk | undefined;
}

export interface RaftNodeEvents {
  /** Called when this server begins or ceases to lead. */
  readonly onLeading: (leading: boolean) => void;
  /** Called when another server leads, or none. */
  readonly onLeader: (leader: NodeId | undefined) => void;
  readonly onConfiguration: () => void;
  /** Called when {@link RaftNode.writeFailure} begins or ends. */
  readonly onWriteFailure: () => void;
  /** Called when Raft has stopped for good. */
  readonly onFatal: (error: unknown) => void;
}

/** The beginning of the log of a server that `consul migrate in` has prepared. */
export interface InitialRaftState {
  readonly servers: readonly RaftServer[];
  readonly term: Term;
}

/** Where a write can enter the log: only in the term `term`, and after the index `after`. */
export interface WritePosition {
  readonly term: Term;
  readonly after: LogIndex;
}

export class RaftNode {
  readonly #options: RaftNodeOptions;
  /** For messages that come from Consul's Raft library, and not from its server. */
  readonly #logger: Logger;
  readonly #guard: ElectionGuard;
  readonly #marker: LogMarker;
  #driver: RaftDriver | undefined;
  #machine: RaftMachine | undefined;
  #identities: Pick<NodeIdentityGuard, "rejectReasonOf" | "reserve"> | undefined;
  #pendingBytes = 0;
  #leading = false;
  #leader: NodeId | undefined;
  /** True if the process of the last leader has ended. The others then campaign at once. */
  #isLeaderGone = false;
  #defersBootstrap = false;
  /** The term in which the log continued after an operator gave up later writes, or 0. */
  #recoveryTerm: Term = 0;

  constructor(options: RaftNodeOptions) {
    this.#options = options;
    this.#logger = options.logger.child("raft");
    const { runtime, nodeId, peers } = options;
    this.#guard = new ElectionGuard({ clock: runtime.clock, logger: this.#logger, nodeId, peers, raft: this });
    this.#marker = new LogMarker({ files: options.storage.files, random: runtime.random.fork("log-id"), logger: this.#logger });
  }

  /** From now on, {@link write} refuses commands that would take the identity of a live node. */
  protect(identities: Pick<NodeIdentityGuard, "rejectReasonOf" | "reserve">): void {
    this.#identities = identities;
  }

  /**
   * `address` is the advertised address. An empty log begins with `readInitial`, whatever the
   * settings for bootstrap say. `restore` is the digest of the snapshot that a new cluster would
   * restore. Rejects with `config-invalid`, `storage-failed` or `wal-corrupt`.
   */
  async start(
    address: string,
    events: RaftNodeEvents,
    readInitial?: () => Promise<InitialRaftState>,
    restore?: string,
  ): Promise<void> {
    const { runtime, storage, nodeId, peers, state, smallDisk = () => undefined } = this.#options;
    const { machine, writeFailure } = await this.#load(address, readInitial === undefined, restore);
    this.#machine = machine;
    const initial = this.lastIndex <= 1 && !this.#marker.wasLost ? await readInitial?.() : undefined;
    if (initial !== undefined) this.#guard.onInitialTerm(initial.term);
    const log = new ElectionLog(this.#logger, { id: nodeId, address }, () => this.servers());
    this.#driver = new RaftDriver({
      machine,
      clock: runtime.clock,
      store: storage.raft,
      snapshots: withPruneBeforeSave(storage.snapshots, smallDisk),
      smallDisk,
      logger: this.#logger,
      warnings: this.#options.warnings,
      metrics: runtime.metrics,
      content: state,
      apply: (entries, awaitedFrom) => {
        this.#marker.onCommitted();
        return state.apply(entries, awaitedFrom);
      },
      send: (message) => peers.send(message.to, encodeMessage(message), trafficClassOf(message), mayWait(message)),
      onConfiguration: () => {
        if (this.#leading) log.onFollowers(this.lastIndex);
        events.onConfiguration();
      },
      onLeader: (event) => this.#onLeader(event, log, events),
      writeFailure,
      onWriteFailure: events.onWriteFailure,
      onFatal: (error) =>
        void persistLogConflict({ files: storage.files, logger: this.#logger }, error).then(() => events.onFatal(error)),
    });
    log.onStart();
    this.#driver.start();
    if (initial !== undefined) this.bootstrap(initial.servers, initial.term);
    events.onConfiguration();
  }

  async stop(): Promise<void> {
    await this.#driver?.stop();
    await this.#marker.stop();
  }

  /** True when the stores have been read. */
  get started(): boolean {
    return this.#driver !== undefined;
  }

  /** True if this server belongs, or has belonged, to a cluster. */
  get hasData(): boolean {
    const status = this.status();
    return status === undefined || status.lastIndex > 0 || status.snapshotIndex > 0;
  }

  /** Like {@link LogMarker.logId}. */
  get logId(): number | undefined {
    return this.#marker.logId;
  }

  /** Set while this server has lost its log, and no leader has replaced it. */
  get lostLogReason(): string | undefined {
    return this.#marker.wasLost && !this.hasData ? `Cannot resume: ${lostLogMessage}` : undefined;
  }

  /** True if this server should bootstrap a cluster alone, unless its join addresses have one. */
  get defersBootstrap(): boolean {
    return this.#defersBootstrap && !this.hasData && !this.#marker.wasLost;
  }

  /**
   * Writes the cluster's first configuration, and campaigns. Does nothing if there is data. All
   * servers of a cluster that do this must write the same one.
   */
  bootstrap(servers: readonly RaftServer[], term: Term = 1): void {
    this.#driver?.feed({ kind: "bootstrap", configuration: { servers }, term });
  }

  /**
   * Takes a message of another server. Drops bytes that are no message, and messages that name
   * another sender.
   */
  receive(from: NodeId, bytes: Bytes): void {
    const message = decodeMessage(bytes);
    if (message?.from !== from) return;
    if (this.#guard.admits(message)) this.#driver?.receive(message);
  }

  /** Like {@link ElectionGuard.rejectReason}. Undefined while a leader is known. */
  get voteRejectReason(): string | undefined {
    return this.#leader === undefined ? this.#guard.rejectReason : undefined;
  }

  /** Entries up to here are committed and on this server's disk. */
  get keptIndex(): LogIndex {
    return Math.min(this.commitIndex, this.#machine?.durableIndex ?? 0);
  }

  /** Called when the process of another server has ended. */
  peerGone(peer: NodeId): void {
    this.#isLeaderGone ||= peer === this.#leader;
    this.#guard.onGone(peer);
    this.#driver?.feed({ kind: "peerGone", peer });
  }

  /** Called when the connection to another server has opened. */
  peerConnected(peer: NodeId): void {
    this.#driver?.feed({ kind: "peerConnected", peer });
  }

  /** Called when messages to another server may be lost. */
  peerUnreachable(peer: NodeId): void {
    this.#guard.onUnreachable();
    this.#driver?.feed({ kind: "unreachable", peer });
  }

  /**
   * Proposes an encoded command of any size to this server's own log. Resolves when it is applied
   * here. Rejects with `no-leader` if this server does not lead, and with `too-large`, `timeout` or
   * `closed`.
   */
  #propose(command: Bytes): Promise<{ readonly index: LogIndex; readonly result: unknown }> {
    const driver = this.#running();
    if (command.length <= unsplitBytesMax) return driver.propose(command, entryCommand);
    if (command.length > commandBytesMax)
      return Promise.reject(
        new AgentError("too-large", { message: `A command of ${command.length} bytes exceeds the limit of ${commandBytesMax}` }),
      );
    this.#options.logger.child("rpc").log("warn", "Attempting to apply large raft entry", { size_in_bytes: command.length });
    return driver.proposeAll(splitIntoPieces(command).map((piece) => ({ type: entryPiece, data: piece })));
  }

  /**
   * Writes a command. Rejects like `#propose`, and with `bad-request` if it is malformed. Refuses a
   * command that would return too much, and writes smaller ones before one with a large effect.
   */
  write(command: Command): Promise<CommandResult> {
    try {
      return this.writeEncoded(command, encodeCommand(command));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Like {@link write}, for the store, which already has `data` from {@link encodeCommand}. */
  async writeEncoded(command: Command, data: Bytes): Promise<CommandResult> {
    const { catalog } = this.#options.state;
    const rejectReason = catalog.checkCommandLimits(command) ?? versionRejectReason(command, this.servers(), this.#options.peers);
    if (rejectReason !== undefined) return rejectReason;
    const conflict = this.#identities?.rejectReasonOf(command);
    if (conflict !== undefined) return { kind: "rejected", message: conflict };
    // A restore keeps all servers busy, and a change of the leader would make it fail.
    if (restoreKinds.has(command.kind)) this.#driver?.feed({ kind: "expectPauses" });
    const release = this.#identities?.reserve(command);
    this.#pendingBytes += data.length + entryOverheadBytes;
    try {
      const first = catalog.splitCommand(command);
      if (first.length > 0) await this.#writeSplit(command, first);
      return (await this.#propose(this.#encodeWithFormat(command) ?? data)).result as CommandResult;
    } finally {
      this.#pendingBytes -= data.length + entryOverheadBytes;
      release?.();
    }
  }

  /**
   * Where a command can enter the log if it is sent to the leader now, with the current term.
   * Undefined for a command that is sent in pieces, which carry no term.
   */
  positionOfWrite(command: Bytes): WritePosition | undefined {
    if (command.length > unsplitBytesMax) return undefined;
    const { term } = this;
    // The leader has appended the entries of its term that are here before it gets the command.
    return { term, after: this.lastTerm === term ? this.lastIndex : this.commitIndex };
  }

  /** True if no entry will ever be committed at this position, because a later term has it. */
  isSuperseded({ term, after }: WritePosition): boolean {
    const committedTerm = this.#machine?.termAt(Math.min(this.commitIndex, after + 1));
    return committedTerm !== undefined && committedTerm > term;
  }

  /** The room in the log of the commands that wait in {@link write}. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Like {@link RaftDriver.onDiskMeasured}. */
  onDiskMeasured(): void {
    this.#driver?.onDiskMeasured();
  }

  /** Undefined while a server of an earlier release could not store it. */
  newClusterId(): string | undefined {
    return this.commonFormat >= 3 ? newClusterId(this.#options.runtime.crypto) : undefined;
  }

  /** Undefined for a command whose effect is the same in all data formats. */
  #encodeWithFormat(command: Command): Bytes | undefined {
    if (!this.#options.state.catalog.dependsOnFormat(command)) return undefined;
    return encodeCommand({ ...command, format: this.commonFormat });
  }

  async #writeSplit(command: Command, first: readonly Command[]): Promise<void> {
    const turns = new Turns(this.#options.runtime.clock, "normal");
    let parts = first;
    for (let round = 0; parts.length > 0 && round < splitRoundsMax; round++) {
      await Promise.all(parts.map((part) => this.#propose(this.#encodeWithFormat(part) ?? encodeCommand(part))));
      // A log in memory never waits for a disk, so nobody else would have a turn.
      if (turns.over) await turns.next();
      parts = this.#options.state.catalog.splitCommand(command);
    }
  }

  /** Like {@link RaftDriver.readIndex}. */
  readIndex(): Promise<LogIndex> {
    return this.#running().readIndex();
  }

  /** Like {@link RaftDriver.whenApplied}. */
  whenApplied(index: LogIndex, timeout: Millis): Promise<void> {
    return this.#running().whenApplied(index, timeout);
  }

  /** Like {@link RaftDriver.change}. */
  async change(change: MembershipChange): Promise<void> {
    await this.#running().change(change);
  }

  /**
   * Lets another server lead, so that nobody waits for an election when this leader leaves or is
   * removed. Resolves when another one leads, or after five seconds.
   */
  async handOver(): Promise<void> {
    if (!this.isLeader() || this.#successors().length === 0) return;
    if (await this.#letLead(undefined)) return;
    this.#options.logger.log("warn", "failed to transfer leadership before leaving the cluster; leaving anyway");
  }

  /**
   * Lets the server `to` lead or, if undefined, the first that has the whole log. Rejects with
   * `rejected` if no such server has a vote, and with `timeout` if it did not take over.
   */
  async transferLeadership(to: NodeId | undefined): Promise<void> {
    const others = this.#successors();
    const refuse = (why: string): AgentError => rejected(`Cannot transfer the leadership: ${why}`);
    if (to === this.#options.nodeId) throw refuse("that server is already the leader");
    if (to !== undefined && this.#isReadReplica(to)) throw refuse("that server is a read replica");
    if (to !== undefined && this.#isUnfitToLead(to)) throw refuse("that server is leaving");
    if (others.length === 0) throw refuse("no other server is a voter");
    if (to !== undefined && !others.some(({ id }) => id === to)) throw refuse(`no server with the ID "${to}" is a voter`);
    if (!(await this.#letLead(to)))
      throw new AgentError("timeout", { message: "Cannot transfer the leadership: no other server took over in time" });
  }

  /** The servers that may take over. A read replica may still be a voter, until it is demoted. */
  #successors(): readonly RaftServer[] {
    return this.servers().filter(({ id, voter }) => voter && id !== this.#options.nodeId && !this.#isUnfitToLead(id));
  }

  /** Undefined leaves the choice to Raft, which is right unless it could choose an unfit server. */
  #chosenSuccessor(): NodeId | undefined {
    if (!this.servers().some(({ id, voter }) => voter && this.#isUnfitToLead(id))) return undefined;
    const lastContact = ({ id }: RaftServer): Millis => this.progressOf(id)?.lastContact ?? 0;
    // Raft ignores a transfer to the leader itself.
    return this.#successors().toSorted((left, right) => lastContact(right) - lastContact(left))[0]?.id ?? this.#options.nodeId;
  }

  #isUnfitToLead(id: NodeId): boolean {
    return this.#isReadReplica(id) || this.#options.peers.reportOf(id)?.isLeaving === true;
  }

  #isReadReplica(id: NodeId): boolean {
    return this.#options.peers.reportOf(id)?.isReadReplica === true;
  }

  /** Resolves to false if nobody else leads in the end. */
  async #letLead(to: NodeId | undefined): Promise<boolean> {
    const { config, runtime, nodeId } = this.#options;
    const { clock } = runtime;
    const deadline = clock.monotonic() + handOverMax;
    let again: Millis = 0;
    while (clock.monotonic() < deadline) {
      if (this.#leader !== undefined && this.#leader !== nodeId) return true;
      // An attempt ends after one election timeout, because the chosen server may have died at that
      // moment.
      if (clock.monotonic() >= again) {
        this.#driver?.transferLeadership(to ?? this.#chosenSuccessor());
        again = clock.monotonic() + raftTiming(config.raftMultiplier, config.devMode).election;
      }
      await new Promise<void>((resolve) => void clock.after(handOverPause, resolve));
    }
    return false;
  }

  /** Returns the current configuration. */
  servers(): readonly RaftServer[] {
    return this.#machine?.configuration.servers ?? [];
  }

  /**
   * Returns the servers of this one's cluster, for a leader whose log ends at `leaderIndex`. One
   * that lacks committed entries leads another cluster, even if it has the ID of a server here.
   */
  clusterFor(leaderIndex: LogIndex): readonly NodeId[] {
    if (leaderIndex < (this.#machine?.knownCommitIndex ?? 0)) return [this.#options.nodeId];
    return this.servers().map(({ id }) => id);
  }

  /** Returns the leader, if it is known here. */
  leader(): NodeId | undefined {
    return this.#leader;
  }

  isLeader(): boolean {
    return this.#driver?.isLeader() === true;
  }

  isSoleVoter(): boolean {
    return this.#driver?.isSoleVoter() === true;
  }

  /**
   * Returns true if no other server can lead now, and this one has everything that earlier leaders
   * committed. It may still have to apply some of that.
   */
  leaseValid(): boolean {
    return this.#driver?.leaseValid() === true;
  }

  /** Returns the time since the last contact with the leader. 0 on a leader with a majority. */
  lastContact(): Millis {
    return this.#driver?.lastContact() ?? 0;
  }

  /** If the last leader stays silent, an ordinary election has replaced it after this time. */
  electionTimeLeft(): Millis {
    if (this.#machine === undefined || this.#isLeaderGone) return 0;
    return Math.max(0, 2 * this.#machine.timing.heartbeat + electionGrace - this.lastContact());
  }

  /**
   * Returns what the leader knows of another server. Undefined if this server does not lead.
   * `lastContact` is a moment of the monotonic clock, not an age.
   */
  progressOf(id: NodeId): { readonly match: LogIndex; readonly lastContact: Millis } | undefined {
    return this.#machine?.progressOf(id);
  }

  /** Like {@link RaftDriver.writeFailure}. */
  get writeFailure(): string | undefined {
    return this.#driver?.writeFailure;
  }

  /** Why this server stores no entries for a majority: a write has failed, hangs or is slow. */
  get diskFailure(): string | undefined {
    const machine = this.#machine;
    if (this.writeFailure !== undefined || machine === undefined) return this.writeFailure;
    if (this.#options.runtime.clock.monotonic() >= machine.diskStallsAt) return "A write to the Raft log hangs";
    return machine.cannotWrite ? "The disk is too slow for the Raft log, which waits for a snapshot" : undefined;
  }

  /** True if the log cannot go on, or a write hangs. A sole voter keeps its lease in a hang. */
  get cannotWrite(): boolean {
    if (this.writeFailure !== undefined || this.#machine?.cannotWrite === true) return true;
    return this.#machine !== undefined && this.#options.runtime.clock.monotonic() >= this.#machine.diskStallsAt + diskStallGrace;
  }

  get lastIndex(): LogIndex {
    return this.#machine?.lastIndex ?? 0;
  }

  /** The size of the entries that are held in memory. */
  get logBytes(): number {
    return this.#machine?.logBytes ?? 0;
  }

  /** The term of the last entry. */
  get lastTerm(): Term {
    return this.#machine?.lastTerm ?? 0;
  }

  get term(): Term {
    return this.#machine?.term ?? 0;
  }

  get appliedIndex(): LogIndex {
    return this.#machine?.appliedIndex ?? 0;
  }

  /** The latest data format that all servers know. */
  get commonFormat(): number {
    return commonFormat(this.servers(), this.#options.peers);
  }

  /** The last index that this server knows to be committed. */
  get commitIndex(): LogIndex {
    return this.#machine?.commitIndex ?? 0;
  }

  /** Returns undefined before the stores are read. */
  status(): RaftStatus | undefined {
    return this.#driver?.state();
  }

  #running(): RaftDriver {
    if (this.#driver === undefined) throw noLeader();
    return this.#driver;
  }

  async #load(address: string, mayBootstrap: boolean, restore: string | undefined): ReturnType<typeof loadRaft> {
    const { runtime, storage, config, nodeId, sockets, logger, state } = this.#options;
    const isAlone = (config.bootstrap && mayBootstrap) || config.devMode || !sockets;
    if (isAlone && config.readReplica)
      throw new AgentError("config-invalid", {
        message: "A read replica needs sockets to reach the voters. Remove read_replica",
      });
    this.#defersBootstrap = isAlone && sockets && !config.devMode && config.retryJoin.length > 0;
    const bootstrapsNow = isAlone && !this.#defersBootstrap;
    const undoneMove = config.dataDir === undefined ? undefined : await storage.files.get(undoneMoveBackPath);
    const termMin = undoneMove === undefined ? 0 : termAfterUndo(text(undoneMove));
    const recover = async (held: StoredState): Promise<RecoveryRecord | undefined> => {
      await this.#marker.load(held, { restore, isAlone: bootstrapsNow });
      if (config.dataDir === undefined) return undefined;
      const recovered = await recoverRaftConfiguration({ files: storage.files, logger, nodeId }, held);
      this.#recoveryTerm = Math.max(termMin, recovered?.term ?? 0);
      return recovered;
    };
    const { machine, snapshot, writeFailure } = await loadRaft(storage.raft, storage.snapshots, {
      id: nodeId,
      random: runtime.random.fork("raft"),
      timing: raftTiming(config.raftMultiplier, config.devMode),
      limits: limitsOf(config, this.#options.logBytesMax),
      ...(bootstrapsNow ? { bootstrap: { servers: [{ id: nodeId, address, voter: true }] } } : {}),
      termMin,
      now: runtime.clock.monotonic(),
      recover,
    }).catch(startFailed);
    if (snapshot !== undefined) {
      await state.restore(storage.snapshots.read(snapshot));
      this.#logger.log("info", "restored from snapshot", { id: snapshot.id });
    }
    this.#checkMembership(machine, isAlone);
    return { machine, snapshot, writeFailure };
  }

  /**
   * Refuses to start a single server that is not in its own configuration. In a larger cluster, a
   * leader adds it again, but here nobody would.
   */
  #checkMembership(machine: RaftMachine, isAlone: boolean): void {
    const { nodeId } = this.#options;
    const { servers } = machine.configuration;
    const described = describeServers(servers);
    this.#logger.log("info", "initial configuration", { index: machine.configurationIndex, servers: described });
    if (servers.length === 0 || servers.some((server) => server.id === nodeId)) return;
    if (isAlone)
      throw new AgentError("config-invalid", {
        message: `The data directory belongs to another server: its Raft configuration is ${described} and this one is ${nodeId}. Restore the file node-id to keep the data. To start without the data, move the data directory aside`,
      });
    this.#logger.log("warn", "this server is not in its own Raft configuration", { servers: described });
  }

  #onLeader(event: LeaderEvent, log: ElectionLog, events: RaftNodeEvents): void {
    log.onRole(event);
    if (event.isLeader) log.onFollowers(this.lastIndex);
    if (event.isLeader !== this.#leading) {
      this.#leading = event.isLeader;
      if (event.isLeader) this.#skipLostIndexes();
      events.onLeading(event.isLeader);
    }
    if (event.leader === this.#leader) return;
    this.#leader = event.leader;
    if (event.leader !== undefined) this.#isLeaderGone = false;
    if (event.leader !== undefined) this.#guard.onLeader(event.leader);
    events.onLeader(event.leader);
  }

  /**
   * A recovery may lose entries whose indexes were fencing tokens. Its first leader skips them with
   * its first command, before any client can write.
   */
  #skipLostIndexes(): void {
    const { runtime, state } = this.#options;
    // Each leader records its term after this step.
    if (state.catalog.leaderTerm >= this.#recoveryTerm) return;

    const warn = (error: string): void => this.#logger.log("warn", "failed to advance the indexes after a recovery", { error });
    const floor = fenceFloorAt(runtime.clock.wall());
    const clusterId = this.newClusterId();
    // A server of data format 2 has no fence offset, so the indexes themselves must jump.
    const jump = clusterId === undefined ? { indexMin: floor } : { fenceMin: floor, clusterId };
    this.write({ kind: "barrier", ...jump }).then(
      (result) => result.kind === "rejected" && warn(result.message),
      (error: unknown) => warn(messageOf(error)),
    );
  }
}

/** Even an empty `append` must not overtake earlier entries, and neither must `timeoutNow`. */
function trafficClassOf({ kind }: RaftMessage): TrafficClass {
  return kind === "append" || kind === "snapshotChunk" || kind === "timeoutNow" ? "bulk" : "control";
}

/** The responses to writers go before the news of their commit, which wakes followers' watchers. */
function mayWait(message: RaftMessage): boolean {
  return message.kind === "append" && message.isCommitOnly === true;
}

/** The same store, but on a small disk a save first removes all snapshots but the newest. */
function withPruneBeforeSave(snapshots: SnapshotStore, smallDisk: () => SmallDisk | undefined): SnapshotStore {
  return {
    latest: () => snapshots.latest(),
    read: (meta) => snapshots.read(meta),
    save: (meta, content) =>
      smallDisk() === undefined || snapshots.removeOlder === undefined
        ? snapshots.save(meta, content)
        : snapshots.removeOlder().then(() => snapshots.save(meta, content)),
  };
}

function limitsOf(
  { raftSnapshotInterval, raftSnapshotThreshold, raftTrailingLogs }: AgentConfig,
  logBytesMax = Number.POSITIVE_INFINITY,
) {
  return {
    snapshotBytesThreshold: Math.min(defaultLimits.snapshotBytesThreshold, logBytesMax),
    trailingBytesMax: Math.min(defaultLimits.trailingBytesMax, logBytesMax),
    snapshotInterval: raftSnapshotInterval > 0 ? raftSnapshotInterval : snapshotInterval,
    ...(raftSnapshotThreshold > 0 ? { snapshotThreshold: raftSnapshotThreshold } : {}),
    ...(raftTrailingLogs > 0 ? { trailingEntries: raftTrailingLogs } : {}),
  };
}

/** Throws the error with Consul's words before it. */
function startFailed(error: unknown): never {
  if (!(error instanceof AgentError) || error.code !== "config-invalid") throw error;
  throw new AgentError(error.code, {
    message: `Failed to start Consul server: Failed to start Raft: ${error.message}`,
    cause: error,
  });
}

/** Formats a configuration like Consul. */
export function describeServers(servers: readonly RaftServer[]): string {
  return `[${servers.map(({ id, address, voter }) => `{Suffrage:${voter ? "Voter" : "Nonvoter"} ID:${id} Address:${address}}`).join(" ")}]`;
}
