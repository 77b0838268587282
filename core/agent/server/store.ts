/**
 * The store of a server. Writes go through the log. Reads wait until the catalog is as fresh as
 * their consistency demands.
 *
 *   write ──encode──► leader: group ──committed──► state machine ──► result to the proposer, watches to the waiters
 *                     follower: asks the leader to do so                     (leader-line.ts, large-writes.ts)
 *   read  ──► local-reads.ts ──fresh enough? (freshness.ts)──► shared-reads.ts, or one evaluation
 *   for another datacenter: asks one of its servers (datacenters.ts)
 */
import type {
  Blocking,
  CatalogView,
  Consistency,
  ReadMeta,
  ReadOptions,
  SharedRead,
  StoreApi,
  WriteOptions,
} from "../../api/store.ts";
import { directed } from "../../api/elsewhere.ts";
import type { Command, CommandResult } from "../../catalog/commands.ts";
import type { QueryKind, QueryOf } from "../../catalog/queries.ts";
import { requireWritable } from "../../config/snapshot-copy.ts";
import type { Bytes } from "../../types/bytes.ts";
import type { Cancel } from "../../types/cancel.ts";
import { unreachable } from "../../types/errors.ts";
import type { LogIndex, Millis, NodeId } from "../../types/ids.ts";
import type { Sessions } from "../leader/sessions.ts";
import { Freshness, readTimeout } from "./freshness.ts";
import type { Group } from "./group.ts";
import { WriteReceiver, WriteSender } from "./large-writes.ts";
import { forwardedPrefix, LeaderLine, mayTryAgain, noLeader } from "./leader-line.ts";
import { type LeaderContact, LocalReads, type LocalReadsOptions, type Prerequisite } from "./local-reads.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import type { PeerRequests, ServerRequest } from "./peer-requests.ts";
import { decodeCommand, encodeCommand } from "./state-machine.ts";

/** How long a write may take to enter the log, as in Consul 1.8. */
const writeTimeout: Millis = 30_000;

export interface ServerStoreOptions extends Omit<LocalReadsOptions, "freshness" | "contact"> {
  readonly group: Group;
  readonly budget: Pick<MemoryBudget, "admit">;
  readonly sessions: Pick<Sessions, "renew">;
  readonly requests: Pick<PeerRequests, "ask">;
}

const allowedInCopy: ReadonlySet<Command["kind"]> = new Set([
  "barrier",
  "restoreBegin",
  "restoreChunk",
  "restoreEnd",
  "restoreDiscard",
]);

type ServedRequest = Extract<ServerRequest, { readonly kind: "write" | "writePiece" | "readIndex" | "renewSession" }>;

export class ServerStore implements StoreApi {
  readonly #options: ServerStoreOptions;
  readonly #line: LeaderLine;
  readonly #freshness: Freshness;
  readonly #sender: WriteSender;
  readonly #receiver: WriteReceiver;
  readonly #reads: LocalReads;

  constructor(options: ServerStoreOptions) {
    const { clock, requests } = options;
    this.#options = options;
    this.#line = new LeaderLine(options);
    this.#freshness = new Freshness({ ...options, line: this.#line });
    this.#reads = new LocalReads({ ...options, freshness: this.#freshness, contact: contactOf(options.group) });
    this.#sender = new WriteSender(requests);
    this.#receiver = new WriteReceiver({
      clock,
      write: (command) => this.#proposeStamped(command),
    });
  }

  /** The prerequisite writes through this store, so it arrives after the constructor. */
  dependOn(prerequisite: Prerequisite): void {
    this.#reads.dependOn(prerequisite);
  }

  now(): number {
    return this.#options.clock.wall();
  }

  meta(index: LogIndex): ReadMeta {
    return this.#reads.meta(index);
  }

  read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions, view?: CatalogView) {
    return this.#reads.read<Kind>(query, options, view);
  }

  readNow<Kind extends QueryKind>(query: QueryOf<Kind>, consistency: Consistency) {
    return this.#reads.viewNow<Kind>(query, consistency);
  }

  viewNow<Kind extends QueryKind>(query: QueryOf<Kind>, consistency: Consistency, view?: CatalogView) {
    return this.#reads.viewNow<Kind>(query, consistency, view);
  }

  readShared<Kind extends QueryKind, Rendered extends object>(request: SharedRead<Kind, Rendered>, blocking?: Blocking) {
    return this.#reads.readShared(request, blocking);
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency) {
    return this.#reads.sharedNow<Rendered>(key, consistency);
  }

  async write(command: Command, given: WriteOptions = {}): Promise<CommandResult> {
    const options = directed(command, given, this.#options.currentConfig());
    const remote = this.#reads.remote(options.datacenter);
    if (remote !== undefined) return remote.write(command, options);
    if (!allowedInCopy.has(command.kind)) requireWritable(this.#options.currentConfig());
    const data = encodeCommand(command);
    if (this.#options.group.isLeader()) {
      try {
        return (await this.#propose(command, data)) as CommandResult;
      } catch (error) {
        if (!mayTryAgain(error, { here: true, repeatable: false })) throw error;
      }
    }
    const { here, value } = await this.#line.act<CommandResult>({
      here: async () => (await this.#proposeStamped(data)) as CommandResult,
      there: (leader) =>
        this.#line.ask(leader, false, () => this.#sender.send(leader, data, writeTimeout) as Promise<CommandResult>),
      repeatable: false,
      ends: { cancel: options.cancel, at: "soon" },
    });
    if (here || value.kind !== "rejected") return value;
    return { ...value, message: forwardedPrefix + value.message };
  }

  async renewSession(id: string, options: WriteOptions = {}): Promise<boolean> {
    const remote = this.#reads.remote(options.datacenter);
    if (remote !== undefined) return remote.renewSession(id, options);
    requireWritable(this.#options.currentConfig());
    const { requests } = this.#options;
    const { value } = await this.#line.act({
      here: async () => this.#renewHere(id),
      there: async (leader) =>
        (await this.#line.ask(leader, true, () => requests.ask(leader, { kind: "renewSession", id }, readTimeout))) === true,
      repeatable: true,
      ends: { cancel: options.cancel, at: "soon" },
    });
    return value;
  }

  fresh(consistency: Consistency, cancel?: Cancel): Promise<void> {
    return this.#reads.fresh(consistency, cancel);
  }

  isFresh(consistency: Consistency): boolean {
    return this.#reads.isFresh(consistency);
  }

  hasLeader(): boolean {
    return this.#reads.hasLeader();
  }

  /** Answers a request of a follower. Rejects with `no-leader` if this server does not lead. */
  async serve(request: ServedRequest, from: NodeId): Promise<unknown> {
    if (!this.#options.group.isLeader()) throw noLeader();
    switch (request.kind) {
      case "writePiece":
        return this.#receiver.take(from, request);
      case "write":
        return this.#proposeStamped(request.command);
      case "readIndex":
        return this.#freshness.readIndex(request.consistent);
      case "renewSession":
        return this.#renewHere(request.id);
      default:
        return unreachable(request);
    }
  }

  /** Called when another server leads, or none. */
  onLeader(): void {
    this.#line.onLeader();
    this.#freshness.onLeader();
  }

  stop(): void {
    this.#receiver.stop();
    this.#line.stop();
  }

  /**
   * Puts this leader's time into a command that came from another server or has waited. So a single
   * clock decides how long locks are held back.
   */
  #proposeStamped(data: Bytes): Promise<unknown> {
    const given = decodeCommand(data);
    if (!("now" in given)) return this.#propose(given, data);
    const command = { ...given, now: this.now() };
    return this.#propose(command, encodeCommand(command));
  }

  /** `data` is the encoded command. */
  async #propose(command: Command, data: Bytes): Promise<unknown> {
    const { group, budget, clock, metrics } = this.#options;
    const admitted = budget.admit(command, data.length);
    const begun = clock.monotonic();
    const result = await group.write(admitted, admitted === command ? data : encodeCommand(admitted));
    metrics.onRequest(command.kind, begun, clock.monotonic());
    return result;
  }

  /**
   * Renews a session if this server certainly leads. A leader that was replaced and does not know
   * it must not promise that a session goes on. So a leader without a lease asks a majority first.
   * It may have none for the rest of its term, after an attempt to hand over leadership that failed.
   */
  async #renewHere(id: string): Promise<boolean> {
    const { sessions, group, clock, metrics } = this.#options;
    if (!group.leaseValid()) await group.readIndex();
    const begun = clock.monotonic();
    const renewed = sessions.renew(id);
    metrics.renew.observe(clock.monotonic() - begun);
    return renewed;
  }
}

export function contactOf(group: Pick<Group, "isLeader" | "leader" | "lastContact">): LeaderContact {
  return {
    isLeader: () => group.isLeader(),
    hasLeader: () => group.leader() !== undefined,
    lastContact: () => group.lastContact(),
  };
}
