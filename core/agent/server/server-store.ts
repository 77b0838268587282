/**
 * The store of a server. Writes go through the log. Reads wait until the catalog is as fresh as
 * their consistency demands.
 *
 *   write ──encode──► leader: Raft ───committed──► state machine ──► result to the proposer, watches to the waiters
 *                     follower: asks the leader to do so                     (forward.ts, large-writes.ts)
 *   read  ──fresh enough? (read-barrier.ts)──► blocking-queries.ts, or one evaluation
 *   for another datacenter: asks one of its servers (datacenters.ts)
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, badRequest, noLeader, unreachable } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex, Millis, NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { requireWritable } from "../../config/snapshot-copy.ts";
import { tryDecodeZeroCopy } from "../../formats/codec/cbor.ts";
import {
  type BlockingOptions,
  type CachedResult,
  type Consistency,
  type FilteredCatalog,
  type ReadMeta,
  type ReadOptions,
  type SharedRead,
  type StoreApi,
  type WriteOptions,
  withFilteredFlag,
} from "../../interfaces/api/store.ts";
import { readCacheKey } from "../../interfaces/operations/read-key.ts";
import { routeGlobalWrite } from "../../interfaces/operations/remote-datacenter.ts";
import type { QueryPrerequisite } from "../../interfaces/plugin/server.ts";
import type { Clock } from "../../ports/mod.ts";
import type { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import { turnAfterWait } from "../../scheduling/limits/scheduler.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import { restrictedKeyMessage, restrictedKeysOf } from "../../state/catalog/model/kv-names.ts";
import {
  type Query,
  type QueryKind,
  type QueryOf,
  type QueryResults,
  type ResultItemOf,
  resultFromItems,
} from "../../state/catalog/model/queries.ts";
import type { SessionRecord } from "../../state/catalog/model/records.ts";
import type { SessionExpiry } from "../leader/sessions.ts";
import { QueryCache, type QueryCacheOptions } from "./blocking-queries.ts";
import { CheckOwnerGuard } from "./check-owners.ts";
import {
  type CancelMode,
  forwardedErrorPrefix,
  LeaderForwarder,
  type LeaderForwarderOptions,
  mayTryAgain,
  throwIfAbandoned,
} from "./forward.ts";
import type { LagMonitor } from "./lag.ts";
import { WriteReceiver, WriteSender } from "./large-writes.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import type { PeerRequests, ServerRequest } from "./peer-requests.ts";
import { encodeCommand } from "./raft/fsm.ts";
import { type RaftNode, restoreKinds } from "./raft/raft-node.ts";
import type { RequestAndApplyMetrics } from "./raft/store-metrics.ts";
import { ReadBarrier, readTimeout } from "./read-barrier.ts";
import type { RequestLimiter } from "./request-limiter.ts";

/** How long a write may take to enter the log, as in Consul 1.8. */
const writeTimeout: Millis = 30_000;

/** The last-contact time that Consul reports if there has never been a leader. */
const lastContactMax: Millis = 9_223_372_036_854;

/** The estimated memory of one item of a collected result, in bytes. */
const itemBytes = 500;

/** A large result, in the form in which it is cached for other readers. */
interface Collected<Kind extends QueryKind> {
  readonly result: QueryResults[Kind];
  readonly bytes: number;
}

export interface ServerStoreOptions {
  readonly clock: Clock;
  readonly currentConfig: () => AgentConfig;
  readonly catalog: Catalog;
  /** True while the catalog may still be replaced (initial-restore.ts). Requests wait meanwhile. */
  readonly isNew: () => boolean;
  readonly queryCache: QueryCache;
  readonly datacenters: { store(datacenter: string): StoreApi };
  readonly metrics: RequestAndApplyMetrics;
  readonly raft: RaftNode;
  readonly lag: Pick<LagMonitor, "isBehind" | "isOutage" | "lastContact">;
  readonly budget: Pick<MemoryBudget, "admit">;
  readonly sessions: Pick<SessionExpiry, "renew">;
  readonly requests: Pick<PeerRequests, "send">;
  readonly refusals?: Pick<RefusalLog, "log">;
  readonly isolationReason?: LeaderForwarderOptions["isolationReason"];
  /** Limits the requests that followers forward. All others were counted before they got here. */
  readonly requestLimiter?: Pick<RequestLimiter, "admitCommand" | "admitMethod">;
}

type ServedRequest = Extract<ServerRequest, { readonly kind: "write" | "writePiece" | "readIndex" | "renewSession" }>;

export class ServerStore implements StoreApi {
  readonly #options: ServerStoreOptions;
  readonly #forwarder: LeaderForwarder;
  readonly #readBarrier: ReadBarrier;
  readonly #sender: WriteSender;
  readonly #receiver: WriteReceiver;
  readonly #checkOwners: CheckOwnerGuard;
  #prerequisites: readonly QueryPrerequisite[] = [];
  #restoreRejectReason: string | undefined;

  constructor(options: ServerStoreOptions) {
    const { clock, requests } = options;
    this.#options = options;
    this.#forwarder = new LeaderForwarder(options);
    this.#readBarrier = new ReadBarrier({ ...options, forwarder: this.#forwarder });
    this.#checkOwners = new CheckOwnerGuard(options.catalog.rows);
    this.#sender = new WriteSender(requests);
    this.#receiver = new WriteReceiver({
      clock,
      write: (command, from) => this.#proposeStamped(command, from),
    });
  }

  /** Sets the query prerequisites. They write through this store, so they are created after it. */
  dependOn(prerequisites: readonly QueryPrerequisite[]): void {
    this.#prerequisites = prerequisites;
  }

  /**
   * While `reason` is set, rejects every snapshot restore on this server, through any interface.
   */
  refuseRestores(reason: string | undefined): void {
    this.#restoreRejectReason = reason;
  }

  now(): number {
    return this.#options.clock.wall();
  }

  /** Returns the current metadata for a result with this index. */
  meta(index: LogIndex): ReadMeta {
    const lastContact = Math.min(Math.floor(this.#options.lag.lastContact()), lastContactMax);
    return this.#withFenceOffset({ index, knownLeader: this.hasLeader(), lastContact });
  }

  #withFenceOffset(meta: ReadMeta): ReadMeta {
    const { fenceOffset } = this.#options.catalog;
    return fenceOffset === 0 ? meta : { ...meta, fenceOffset };
  }

  async read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    view?: FilteredCatalog,
  ): Promise<{ meta: ReadMeta; result: QueryResults[Kind] }> {
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.read<Kind>(query, options);
    return this.#options.metrics.timed(query, this.#options.clock, this.#read<Kind>(query, options, view));
  }

  async #read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    { consistency, cancel, source }: ReadOptions,
    view: FilteredCatalog | undefined,
  ): Promise<{ meta: ReadMeta; result: QueryResults[Kind] }> {
    await this.#prepareRead(query, consistency, { cancel, at: "soon", source });
    const rows: Pick<FilteredCatalog, "isLong" | "evaluate"> = view ?? this.#options.catalog;
    if (rows.isLong(query)) return this.#readLong<Kind>(query, consistency, cancel, view);
    const { index, result, isFiltered } = rows.evaluate<Kind>(query);
    this.#noteQuery(query, result);
    return { meta: this.#metaFor(consistency, { index, isFiltered }), result };
  }

  /** Collects the items of a large result in turns. */
  async #readLong<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    consistency: Consistency,
    cancel: Cancel | undefined,
    view: FilteredCatalog | undefined,
  ): Promise<{ meta: ReadMeta; result: QueryResults[Kind] }> {
    const options = { consistency };
    const { meta, rendered } = await this.#options.queryCache.read<Kind, Collected<Kind>>(
      {
        key: (view?.keyPrefix ?? "") + readCacheKey(query, options, ["whole"]),
        view,
        query,
        options,
        render: (result) => ({ result, bytes: 0 }),
        *renderLong(items) {
          const found: ResultItemOf<Kind>[] = [];
          for (const item of items) {
            if (item !== undefined) found.push(item);
            yield;
          }
          return { result: resultFromItems<Kind>(query.kind as Kind, found), bytes: found.length * itemBytes };
        },
      },
      { minIndex: 0, wait: 0, ...(cancel && { cancel }) },
    );
    return { meta: this.#metaFor(consistency, meta), result: rendered.result };
  }

  async readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>> {
    const remote = this.#remote(request.options.datacenter);
    if (remote !== undefined) return remote.readShared(request, blocking);
    const at = blocking !== undefined && blocking.minIndex > 0 ? "once" : "soon";
    const { query, options } = request;
    const ends: CancelMode = { cancel: blocking?.cancel, at, source: blocking?.source ?? options.source };
    await this.#prepareRead(query, options.consistency, ends);
    let cached = await this.#options.queryCache.read(request, blocking);
    // The server has fallen behind during the wait, so it cannot tell that nothing has changed.
    if (at === "once" && options.consistency !== "stale" && this.#options.lag.isBehind) {
      await this.#readBarrier.reach(options.consistency, ends);
      cached = await this.#options.queryCache.read(request, { ...blocking, minIndex: 0, wait: 0 });
    }
    // The change that ended the wait may be the first of several that belong together.
    if (at === "once" && this.#blocks(query)) return this.readShared(request, { ...blocking, minIndex: 0, wait: 0 });
    if (options.consistency === "stale" || this.#options.raft.isLeader()) return cached;
    return { meta: this.#metaFor(options.consistency, cached.meta), rendered: cached.rendered };
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency): CachedResult<Rendered> | undefined {
    return this.isFresh(consistency) ? this.#options.queryCache.now<Rendered>(key, this.#blocks) : undefined;
  }

  /** Waits for the prerequisites of a query, and then until the catalog is fresh enough. */
  #prepareRead(query: Query, consistency: Consistency, ends: CancelMode): Promise<void> {
    const reach = (): Promise<void> => this.#readBarrier.reach(consistency, ends);
    return this.#blocks(query) ? this.#meetPrerequisites(query, ends).then(reach) : reach();
  }

  async #meetPrerequisites(query: Query, ends: CancelMode): Promise<void> {
    for (const prerequisite of this.#prerequisites)
      if (prerequisite.blocks(query)) await prerequisite.prepare().finally(() => turnAfterWait(this.#options.clock, ends));
  }

  readonly #blocks = (query: Query): boolean => {
    for (const prerequisite of this.#prerequisites) if (prerequisite.blocks(query)) return true;
    return false;
  };

  /**
   * Resolves when this server's catalog is fresh enough for `consistency`. Rejects with
   * `no-leader`. After a wait, it resolves in a turn of `source`.
   */
  fresh(consistency: Consistency, cancel?: Cancel, source?: string): Promise<void> {
    return this.#readBarrier.reach(consistency, { cancel, at: "soon", source });
  }

  /** Like {@link fresh}, for the token of a session renewal: only the ACLs need to be fresh. */
  freshAcls(cancel?: Cancel, source?: string): Promise<void> {
    return this.#readBarrier.reachAcls({ cancel, at: "soon", source, priority: "critical" });
  }

  /** Like {@link fresh}, for the default consistency of a blocking query that is waiting. */
  stillFresh(cancel: Cancel): Promise<void> {
    return this.#readBarrier.reach("default", { cancel, at: "once", priority: "critical" });
  }

  isFresh(consistency: Consistency): boolean {
    return this.#readBarrier.mayReadNow(consistency);
  }

  hasLeader(): boolean {
    return this.#options.raft.leader() !== undefined;
  }

  async write(command: Command, given: WriteOptions = {}): Promise<CommandResult> {
    // This comes first, so that a malformed command is not sent to another datacenter either.
    const data = encodeCommand(command);
    const options = routeGlobalWrite(command, given, this.#options.currentConfig());
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.write(command, options);
    if (command.kind !== "barrier" && !restoreKinds.has(command.kind)) requireWritable(this.#options.currentConfig());
    if (command.kind === "restoreBegin" && this.#restoreRejectReason !== undefined)
      throw new AgentError("permission-denied", { message: this.#restoreRejectReason });

    const ends: CancelMode = { cancel: options.cancel, at: options.isCancelFinal ? "once" : "soon", source: options.source };
    throwIfAbandoned(ends);
    if (this.#options.raft.isLeader()) {
      try {
        return (await this.#propose(command, data)) as CommandResult;
      } catch (error) {
        if (!mayTryAgain(error, { here: true, repeatable: false })) throw error;
      }
    }
    const { here, value } = await this.#forwarder.forward<CommandResult>({
      here: async () => (await this.#proposeStamped(data)) as CommandResult,
      there: (leader) => this.#writeAt(leader, data),
      repeatable: false,
      ends,
    });
    if (here || value.kind !== "rejected") return value;
    return { ...value, message: forwardedErrorPrefix + value.message };
  }

  /**
   * Like {@link write}, but rejects with `no-leader` instead of forwarding the command. A decision
   * made by one leader must not be forwarded to its successor, which may have decided differently
   * by then.
   */
  async writeAsLeader(command: Command): Promise<CommandResult> {
    requireWritable(this.#options.currentConfig());
    return (await this.#propose(command, encodeCommand(command))) as CommandResult;
  }

  #writeAt(leader: NodeId, data: Bytes): Promise<CommandResult> {
    const position = this.#options.raft.positionOfWrite(data);
    const send = () => this.#sender.send(leader, data, writeTimeout, position?.term) as Promise<CommandResult>;
    return this.#forwarder.sendToLeader(leader, false, send, position);
  }

  async renewSession(id: string, options: WriteOptions = {}): Promise<SessionRecord | undefined> {
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.renewSession(id, options);
    requireWritable(this.#options.currentConfig());

    const { requests, catalog } = this.#options;
    const find = () => catalog.evaluate({ kind: "session", id }).result;
    // Only a new session needs a fresh catalog, which may take long behind large writes.
    if (find() === undefined) await this.fresh("default", options.cancel, options.source);
    const session = find();
    if (session === undefined) return undefined;

    const { value: isRenewed } = await this.#forwarder.forward({
      here: async () => this.#renewHere(id),
      there: async (leader) =>
        (await this.#forwarder.sendToLeader(leader, true, () =>
          requests.send(leader, { kind: "renewSession", id }, readTimeout),
        )) === true,
      repeatable: true,
      ends: { cancel: options.cancel, at: "soon", source: options.source, priority: "critical" },
    });
    return isRenewed ? session : undefined;
  }

  /**
   * Handles a request from a follower. Rejects with `no-leader` if this server is not the leader.
   */
  async serve(request: ServedRequest, from: NodeId): Promise<unknown> {
    if (!this.#options.raft.isLeader()) throw noLeader();
    switch (request.kind) {
      case "writePiece":
        return this.#receiver.take(from, request);
      case "write":
        // Reject a write from an earlier term: its sender may already have resent it to another
        // leader.
        if (request.term !== undefined && request.term !== this.#options.raft.term) throw noLeader();
        return this.#proposeStamped(request.command, from);
      case "readIndex":
        return request.isForAcls === true ? this.#readBarrier.aclIndex() : this.#readBarrier.readIndex(request.consistent);
      case "renewSession":
        this.#options.requestLimiter?.admitMethod("Session.Renew", from);
        return this.#renewHere(request.id);
      default:
        return unreachable(request);
    }
  }

  /** Called when the leader changes, or is lost. */
  onLeader(): void {
    this.#forwarder.onLeader();
    this.#readBarrier.onLeader();
    void this.#forwarder.settleWritesAtFormerLeader(() => this.#readBarrier.reach("default"));
  }

  stop(): void {
    this.#receiver.stop();
    this.#forwarder.stop();
  }

  /**
   * Stamps a forwarded or delayed command with this leader's current time, and proposes it. The
   * timestamps in records then come from a single clock.
   */
  #proposeStamped(data: Bytes, follower?: NodeId): Promise<unknown> {
    const command = tryDecodeZeroCopy(data)?.value as Command | null | undefined;
    if (typeof command?.kind !== "string") throw badRequest("malformed command from another server");

    if ("now" in command) Object.assign(command, { now: this.now() });
    // The command has a new time, and encoding it also validates what the other server has sent.
    const validated = encodeCommand(command);
    if (follower !== undefined) this.#options.requestLimiter?.admitCommand(command.kind, follower);
    return this.#propose(command, validated);
  }

  /** `data` is the encoded command. */
  async #propose(command: Command, data: Bytes): Promise<unknown> {
    const { raft, budget, clock, metrics, isNew } = this.#options;
    if (isNew() && !restoreKinds.has(command.kind)) throw noLeader();
    const restrictedKey = this.#newRestrictedKeyOf(command);
    if (restrictedKey !== undefined) return { kind: "rejected", message: restrictedKeyMessage(restrictedKey) };

    const admitted = budget.admit(command, data.length);
    const begun = clock.monotonic();
    const reservation = this.#checkOwners.reserve(command);
    if ("kind" in reservation) return reservation;

    try {
      const result = await raft.writeEncoded(admitted, admitted === command ? data : encodeCommand(admitted));
      metrics.onRequest(command, begun, clock.monotonic());
      return result;
    } finally {
      reservation.release();
    }
  }

  /** A write that arrives by RPC may come from an agent that does not validate keys. */
  #newRestrictedKeyOf(command: Command): string | undefined {
    const { catalog, currentConfig } = this.#options;
    if (!currentConfig().http.kvKeyValidation) return undefined;
    return restrictedKeysOf(command).find((key) => catalog.evaluate<"kvGet">({ kind: "kvGet", key }).result === undefined);
  }

  /**
   * Renews a session, but only if this server is certain to be the leader. A deposed leader that
   * has not noticed yet must not promise that a session stays valid. So a leader without a lease
   * first confirms its leadership with a majority. After a failed leadership transfer, it may have
   * no lease for the rest of its term.
   */
  async #renewHere(id: string): Promise<boolean> {
    const { sessions, raft, clock, metrics } = this.#options;
    if (!this.#readBarrier.mayReadNow("default")) {
      // Restart the TTL now, so that the session does not expire during the wait.
      sessions.renew(id);
      // The followers may have committed the end of the session before this server has applied it.
      const index = await this.#readBarrier.readIndex(false);
      await raft.whenApplied(index, readTimeout);
    }

    const begun = clock.monotonic();
    const renewed = sessions.renew(id);
    metrics.renew.observe(clock.monotonic() - begun);
    return renewed;
  }

  #noteQuery(query: QueryOf<QueryKind>, result: unknown): void {
    this.#options.metrics.onQuery(query, Array.isArray(result) ? result.length > 0 : undefined);
  }

  /**
   * Returns a result's metadata. A result that the leader confirmed is as fresh as the leader's.
   */
  #metaFor(consistency: Consistency, { index, isFiltered }: { index: LogIndex; isFiltered?: boolean | undefined }): ReadMeta {
    return withFilteredFlag(
      isFiltered,
      consistency === "stale" ? this.meta(index) : this.#withFenceOffset({ index, knownLeader: true, lastContact: 0 }),
    );
  }

  /** Returns the store of another datacenter, and undefined for this one. */
  #remote(datacenter: string | undefined): StoreApi | undefined {
    if (datacenter === undefined || datacenter === "" || datacenter === this.#options.currentConfig().datacenter)
      return undefined;
    return this.#options.datacenters.store(datacenter);
  }
}

interface SharingOptions
  extends Pick<ServerStoreOptions, "catalog" | "clock" | "metrics">,
    Pick<QueryCacheOptions, "random" | "cacheBudget" | "meta" | "refusals" | "watchMemory"> {
  readonly config: AgentConfig;
}

/** Creates the `queryCache` of {@link ServerStoreOptions}. */
export function createQueryCache({ metrics, config, random, ...options }: SharingOptions): QueryCache {
  return new QueryCache({
    ...options,
    random: random.fork("shared-reads"),
    limits: { defaultWait: config.defaultQueryTime, maxWait: config.maxQueryTime },
    onQuery: (query, found) => metrics.onQuery(query, found),
  });
}
