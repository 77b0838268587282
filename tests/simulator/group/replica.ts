/**
 * The process on a server of a simulated group, from its start to its end. It runs the Raft driver,
 * the catalog and the leader routines of an agent, and answers clients.
 *
 *   RaftDriver ──committed──► Catalog ──► answers
 *        └───────elected────► Leader: barrier, then sessions end in time
 *
 * A write is answered when it is applied here. A default read is answered at once while the lease
 * holds and the leader has applied its barrier, and a consistent read after the driver's read
 * index. core/agent/server/server-store.ts does the same, and also forwards requests to the leader.
 */
import { Leader } from "../../../core/agent/leader/leader.ts";
import { SessionExpiry } from "../../../core/agent/leader/sessions.ts";
import type { Bytes } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { LogIndex, Millis, NodeId, Term } from "../../../core/base/types/ids.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import { decode, encode } from "../../../core/formats/codec/cbor.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import { type Random, randomBetween } from "../../../core/ports/random.ts";
import type { LogEntry, SnapshotMeta } from "../../../core/ports/storage.ts";
import { type Logger, noMetrics } from "../../../core/ports/telemetry.ts";
import { type LeaderEvent, loadRaft, RaftDriver } from "../../../core/protocols/raft/driver.ts";
import { type Configuration, entryCommand, type RaftMessage } from "../../../core/protocols/raft/messages.ts";
import type { RaftMachine } from "../../../core/protocols/raft/raft.ts";
import type { SnapshottableFsm } from "../../../core/protocols/raft/snapshot-transfer.ts";
import type { AppliedProposal } from "../../../core/protocols/raft/waiters.ts";
import { Catalog } from "../../../core/state/catalog/catalog.ts";
import { defaultRetention } from "../../../core/state/catalog/model/changes.ts";
import type { Command, CommandResult } from "../../../core/state/catalog/model/commands.ts";
import type { KvRecord } from "../../../core/state/catalog/model/records.ts";
import { check } from "../checkers/violation.ts";
import type { GroupDisk, OpenDisk } from "./disk.ts";
import type { Reply, Request, Response } from "./requests.ts";
import type { Surroundings } from "./surroundings.ts";
import { type Happened, happened } from "./trace.ts";

const silent: Logger = { log() {}, enabled: () => false, child: () => silent };

/** The longest delay between two pieces of a state that is saved. */
const savePauseMax: Millis = 30;
/** Replacing a large state takes longer than an election. */
const replaceMax: Millis = 500;

const autopilotSettings: AgentConfig["autopilot"] = {
  cleanupDeadServers: true,
  lastContactThreshold: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: 10_000,
  redundancyZoneTag: "",
  disableUpgradeMigration: false,
  upgradeVersionTag: "",
};
const idle = { start() {}, poll() {}, stop() {}, onLeaving() {} };
/** The leader routines without gossip: the simulator itself changes the members of the group. */
const withoutGossip = {
  members: { members: () => [], lan: undefined, announceLeader() {}, announceRestore() {} },
  identities: { memberRejectReason: () => undefined, isServer: () => true },
  autopilot: idle,
  health: idle,
};

/** Memories are short, so that readers fall behind. Each leader brings other limits. */
function configOf({ id, number }: ReplicaOptions) {
  const retention = { ...defaultRetention, changesMax: 4 * number, versionsMax: 1 + number, isOnByDefault: true as const };
  return {
    config: { datacenter: "dc1", nodeName: id, acl: { isEnabled: false } },
    currentConfig: () => ({ autopilot: autopilotSettings, retention }),
  };
}

export interface ReplicaOptions {
  readonly group: Surroundings;
  readonly id: NodeId;
  /** Names the server in the trace. */
  readonly number: number;
  /** The number of this life of the server. */
  readonly bootId: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: GroupDisk;
  /** The group's first configuration; undefined for a server that is to be added. */
  readonly bootstrap: Configuration | undefined;
  /** False once the process has ended. Its unfinished work then has no effect. */
  readonly alive: () => boolean;
  /** Called when the driver has stopped. */
  readonly onFatal: (error: unknown) => void;
}

/** Reads the disk and resumes from it, like an agent. Rejects as {@link loadRaft} does. */
export async function startReplica(options: ReplicaOptions): Promise<Replica> {
  const { group, id, clock, random, disk, bootstrap } = options;
  const stores = await disk.open();
  const { machine, snapshot, writeFailure } = await loadRaft(stores.raft, stores.snapshots, {
    id,
    random,
    timing: group.faults.timing,
    limits: group.faults.limits,
    ...(bootstrap === undefined ? undefined : { bootstrap }),
    now: clock.monotonic(),
  });
  const replica = new Replica(options, machine, stores, writeFailure);
  await replica.start(snapshot);
  return replica;
}

export class Replica {
  readonly machine: RaftMachine;
  readonly catalog: Catalog;
  readonly driver: RaftDriver;
  readonly #options: ReplicaOptions;
  readonly #stores: OpenDisk;
  readonly #sessions: SessionExpiry;
  readonly #leaderRoutines: Leader;
  readonly #random: Random;
  /** When the disk was given a write, or last finished a part of it, by the own clock. */
  #writeSince: Millis | undefined;
  #behindSince: Millis | undefined;
  #commitAtTransfer = 0;
  /** True if the store has refused the last write. */
  #hasFailed = false;
  /** The last term in which it applied an entry as the leader. */
  #appliedTerm: Term = 0;

  /** `machine` was made from the content of the stores. The replica is not started yet. */
  constructor(options: ReplicaOptions, machine: RaftMachine, stores: OpenDisk, writeFailure: string | undefined) {
    const { group, id, clock, alive, onFatal } = options;
    const { raft: store, snapshots } = stores;
    this.#options = options;
    this.#stores = stores;
    this.#random = options.random.fork("content");
    this.machine = machine;
    this.catalog = new Catalog();
    this.driver = new RaftDriver({
      machine,
      clock,
      store: {
        ...store,
        write: async (write, onProgress) => {
          group.ledger.logged(id, machine, write.entries);
          await this.#timed(onProgress, (noted) => store.write(write, noted));
          this.#happened(happened.written, write.entries.length, 0, () => `wrote ${write.entries.length} entries`);
        },
        compact: async (index, onProgress) => {
          await this.#timed(onProgress, (noted) => store.compact(index, noted));
          group.delicate(id, "compacted");
        },
      },
      snapshots: { ...snapshots, save: (head, content) => this.#save(head, content) },
      logger: silent,
      content: this.#content(),
      apply: (entries) => this.#apply(entries),
      send: (message) => {
        if (alive()) this.#send(message);
      },
      onLeader: (event) => this.#onLeader(event),
      onConfiguration: (configuration) =>
        group.trace.trace(group.now, id, machine, `configuration ${describeConfiguration(configuration)}`),
      writeFailure,
      onWriteFailure: () => this.#onWriteFailure(),
      onFatal,
    });
    const { catalog } = this;
    const given = {
      metrics: noMetrics,
      catalog,
      clock,
      logger: silent,
      raft: {
        write: async (command: Command) => (await this.#propose(command)).result as CommandResult,
        get lastTerm() {
          return machine.lastTerm;
        },
      },
    };
    this.#sessions = new SessionExpiry(given);
    this.#leaderRoutines = new Leader({
      routines: () => [],
      initialRestore: { mayBeNeeded: false, run: async () => {}, awaitsMembers: false },
      ...given,
      ...withoutGossip,
      ...configOf(options),
      sessions: this.#sessions,
    });
  }

  /** Starts from the newest snapshot, if there is one, and the log. */
  async start(snapshot: SnapshotMeta | undefined): Promise<void> {
    const { group, id, disk } = this.#options;
    if (snapshot !== undefined) await this.#restore(this.#stores.snapshots.read(snapshot));
    const { hardState, entries } = disk;
    group.ledger.started(id, { hardState, entries, snapshotIndex: snapshot?.index ?? 0 });
    if (snapshot !== undefined) group.ledger.compare(id, snapshot.index, this.catalog);
    this.driver.start();
  }

  /** Undefined if it has no lease. */
  get leaseTerm(): Term | undefined {
    return this.driver.isLeader() && this.driver.leaseValid() ? this.machine.term : undefined;
  }

  /**
   * How long the disk has finished no part of a write while others have committed more than it
   * holds, by its own clock. An attempt to hand over stops that time until the next commit. Call
   * this after each event.
   */
  diskMillis(): Millis {
    const now = this.#options.clock.monotonic();
    const { commitIndex, durableIndex, isTransferring } = this.machine;
    if (isTransferring) this.#commitAtTransfer = commitIndex;
    this.#behindSince = commitIndex > Math.max(durableIndex, this.#commitAtTransfer) ? (this.#behindSince ?? now) : undefined;
    return now - Math.max(this.#writeSince ?? now, this.#behindSince ?? now);
  }

  /**
   * Called when any server has acknowledged a write. If this server would answer a read now, it
   * must have applied that write.
   */
  checkLease(): void {
    if (!this.#leads || !this.driver.leaseValid()) return;
    const { ledger } = this.#options.group;
    ledger.read(this.#options.id, ledger.acknowledged, this.machine.appliedIndex);
  }

  /**
   * Checks a stale read while committed entries are not applied yet. Clients seldom read at that
   * moment.
   */
  checkUnapplied(): void {
    if (this.machine.commitIndex > this.machine.appliedIndex) this.#checkStaleRead();
  }

  /** Checks the rules for a server whose last write has failed. */
  checkUnwritable(): void {
    if (!this.#hasFailed) return;
    const { id } = this.#options;
    const { role, commitIndex, applicableIndex } = this.machine;
    check(role === "follower", "a server that cannot write only follows", () => `${id} is ${role} after a failed write`);
    const tell = () => `${id} knows that ${commitIndex} is committed, and applies only up to ${applicableIndex}`;
    check(applicableIndex === commitIndex, "stale reads go on", tell);
  }

  /** Reads without waiting for the barrier. Raft's own promise must hold without it. */
  probe(): void {
    if (!this.driver.isLeader()) return;
    this.checkLease();
    this.#read("", () => {});
  }

  /**
   * Handles a client's request. `reply` is called at most once, and never if the server crashes
   * before.
   */
  request(request: Request, reply: Reply): void {
    const { group, id } = this.#options;
    const { machine } = this;
    // The checks need the history of every key, which the first leader's barrier turns on.
    if (request.kind === "write" && this.catalog.past.retention.isOnByDefault === true) {
      const { command } = request;
      if (command.kind === "sessionDestroy") group.ledger.endRequested(command.id);
      const stamped = "now" in command ? { ...command, now: this.#options.clock.wall() } : command;
      this.#respond(this.#propose(stamped), reply, ({ index, result }) => ({
        kind: "done",
        index,
        result: result as CommandResult,
      }));
      return;
    }
    if (request.kind === "read" && request.consistency === "stale") {
      this.#readStale(request.key, reply);
      return;
    }
    if (!this.#leads || request.kind === "write") {
      reply({ kind: "refused", leader: machine.leader === id ? undefined : machine.leader });
      return;
    }
    if (request.kind === "renew") {
      const { session, ttl } = request;
      const begun = group.now;
      const renew = (): Response => {
        const effect = this.#sessions.renew(session);
        if (effect) group.ledger.renewed(session, ttl, begun);
        return { kind: "done", index: 0, result: { kind: "conditional", isApplied: effect } };
      };
      if (this.driver.leaseValid()) reply(renew());
      else this.#respond(this.driver.readIndex(), reply, renew);
      return;
    }
    if (request.consistency === "default" && this.driver.leaseValid()) {
      group.ledger.read(id, group.ledger.acknowledged, machine.appliedIndex);
      reply({ kind: "value", record: this.#value(request.key) });
      return;
    }
    this.#read(request.key, reply);
  }

  /** True if it leads and has applied everything that earlier leaders acknowledged. */
  get #leads(): boolean {
    return this.#leaderRoutines.leading && this.driver.isLeader();
  }

  #happened(what: Happened, first: number, second: number, tell: () => string): void {
    const { group, id, number } = this.#options;
    group.trace.mark(group.now, what, number, first, second);
    if (group.trace.isEnabled) group.trace.trace(group.now, id, this.machine, tell());
  }

  async #timed(onProgress: (() => void) | undefined, write: (noted: () => void) => Promise<void>): Promise<void> {
    const { clock } = this.#options;
    this.#writeSince = clock.monotonic();
    try {
      await write(() => {
        this.#writeSince = clock.monotonic();
        onProgress?.();
      });
      this.#hasFailed = false;
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      this.#writeSince = undefined;
    }
  }

  #onWriteFailure(): void {
    const { group, id } = this.#options;
    const { writeFailure } = this.driver;
    this.#happened(happened.writeFailed, writeFailure === undefined ? 0 : 1, 0, () => writeFailure ?? "writes again");
    group.delicate(id, "write failed");
  }

  #send(message: RaftMessage): void {
    const { group, disk } = this.#options;
    // A transfer promises nothing: the acknowledgement that follows it does.
    if (message.kind !== "snapshotChunkReply" || this.driver.writeFailure === undefined)
      group.strictly(() => group.ledger.said(message, disk));
    group.send(message);
  }

  #onLeader({ role, term, leader }: LeaderEvent): void {
    const { group, id } = this.#options;
    this.#happened(happened.role, term, role.length, () => `is ${role}${leader === undefined ? "" : `, led by ${leader}`}`);
    if (role === "leader") {
      group.delicate(id, "leads");
      void this.#leaderRoutines.establish(() => {}); // tries again by itself
      return;
    }
    this.#leaderRoutines.resign();
    if (role === "candidate") group.delicate(id, "campaigns");
  }

  /** The catalog as the driver saves and replaces it. */
  #content(): SnapshottableFsm {
    return {
      capture: () => {
        const index = this.machine.appliedIndex;
        this.#options.group.ledger.captured.add(index);
        this.#happened(happened.snapshotTaken, index, 0, () => `saves a snapshot of ${index}`);
        return this.#checked(this.catalog.snapshot(), this.catalog.hash());
      },
      restore: async (content) => {
        this.#happened(happened.snapshotInstalled, this.machine.appliedIndex, 0, () => "replaces its state by a snapshot");
        await this.#whileOthersWork(replaceMax);
        await this.#restore(content);
      },
    };
  }

  /** Few snapshots are ever read again, so a wrong index must be found when one is saved. */
  async #save(head: Omit<SnapshotMeta, "size" | "id">, content: AsyncIterable<Bytes>): Promise<SnapshotMeta> {
    const { group, id } = this.#options;
    const saved = await this.#stores.snapshots.save(head, content);
    const tell = () => `${id} saves one of index ${head.index}, at which no state was captured`;
    group.strictly(() => check(group.ledger.captured.has(head.index), "snapshots hold the state", tell));
    return saved;
  }

  async #restore(content: AsyncIterable<Bytes>): Promise<void> {
    const restoring = this.catalog.restore();
    for await (const part of content) restoring.push(part);
    restoring.finish();
    this.catalog.watches.flush();
  }

  /**
   * Checks that a snapshot holds the state as it was when it was taken, however late it is read.
   */
  async *#checked(snapshot: Iterable<Bytes>, hash: string): AsyncGenerator<Bytes> {
    const again = new Catalog();
    const restoring = again.restore();
    for (const part of snapshot) {
      restoring.push(part);
      yield part;
      await this.#whileOthersWork(savePauseMax);
    }
    restoring.finish();
    const { group, id } = this.#options;
    group.strictly(() => check(again.hash() === hash, "snapshots hold the state", () => `one of ${id} is another state`));
  }

  /**
   * A large state is saved and replaced piece by piece. This lets others have their turns between.
   */
  #whileOthersWork(pauseMax: Millis): Promise<void> {
    const { clock, group, id } = this.#options;
    return new Promise((resolve) => {
      clock.after(randomBetween(this.#random, 0, group.healed(id) ? 1 : pauseMax), resolve);
    });
  }

  async #propose(command: Command): Promise<AppliedProposal> {
    const proposed = await this.driver.propose(encode(command));
    if (this.#options.alive()) this.#options.group.strictly(() => this.#acknowledge(proposed.index));
    return proposed;
  }

  #read(key: string, reply: Reply): void {
    const { group, id } = this.#options;
    const floor = group.ledger.acknowledged;
    this.#respond(this.driver.readIndex(), reply, () => {
      group.ledger.read(id, floor, this.machine.appliedIndex);
      return { kind: "value", record: this.#value(key) };
    });
  }

  #readStale(key: string, reply: Reply): void {
    const index = this.#checkStaleRead();
    this.#happened(happened.readStale, index, 0, () => `answers a stale read of ${key}`);
    reply({ kind: "value", record: this.#value(key) });
  }

  /** Checks what a stale read would return now, and returns its index. */
  #checkStaleRead(): LogIndex {
    const { group, id, bootId } = this.#options;
    const staleIndex = this.machine.appliedIndex;
    group.ledger.readStale(id, bootId, staleIndex, (key) => this.#value(key));
    return staleIndex;
  }

  /** Tells a client how its request ended, if the process still lives. */
  #respond<Value>(outcome: Promise<Value>, reply: Reply, respond: (value: Value) => Response): void {
    const { group, alive } = this.#options;
    const tell = (response: () => Response): void => {
      if (alive()) group.strictly(() => reply(response()));
    };
    outcome.then(
      (value) => tell(() => respond(value)),
      (error: unknown) => tell(() => errorResponse(error, this.machine.leader)),
    );
  }

  #acknowledge(index: LogIndex): void {
    const { group } = this.#options;
    if (index <= group.ledger.acknowledged) return;
    group.ledger.acknowledged = index;
    group.acknowledged();
  }

  #apply(entries: readonly LogEntry[]): readonly unknown[] {
    const { group, id } = this.#options;
    const results = entries.map((entry) => this.#applyEntry(entry));
    if (this.machine.role === "leader" && this.#appliedTerm !== this.machine.term) {
      this.#appliedTerm = this.machine.term;
      group.delicate(id, "leads");
    }
    const last = entries[entries.length - 1]?.index ?? 0;
    this.#happened(happened.applied, last, entries.length, () => `applies up to ${last}`);
    return results;
  }

  #applyEntry(entry: LogEntry): CommandResult | undefined {
    const { group, id } = this.#options;
    const command = entry.type === entryCommand ? (decode(entry.data) as Command) : undefined;
    const result = command === undefined ? undefined : this.catalog.apply(entry.index, command);
    if (command !== undefined && result !== undefined) this.#leaderRoutines.onApplied(command, result);
    const isFirst = entry.index > group.ledger.applied.length;
    if (isFirst && command?.kind === "sessionDestroy") group.ledger.ended(command.id, entry.index, group.now);
    if (isFirst && command?.kind === "lockDelaysEnd")
      for (const delay of command.delays) group.ledger.delayEnded(delay, group.now);
    this.catalog.watches.flush();
    const isDurable = entry.index <= this.machine.durableIndex;
    group.ledger.took(id, this.machine.term, entry, result, this.catalog, isDurable);
    return result;
  }

  #value(key: string): KvRecord | undefined {
    return this.catalog.evaluate({ kind: "kvGet", key }).result;
  }
}

/** "refused" for a write that certainly did not happen, and "unknown" for any other. */
function errorResponse(error: unknown, leader: NodeId | undefined): Response {
  if (!(error instanceof AgentError)) throw error;
  const open = error.code !== "no-leader" && error.code !== "rate-limited";
  return open ? { kind: "unknown" } : { kind: "refused", leader };
}

export function describeConfiguration({ servers }: Configuration): string {
  return servers.map(({ id, voter }) => (voter ? id : `(${id})`)).join(" ");
}
