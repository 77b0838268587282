/**
 * The catalog as a client agent sees it: through the servers.
 *
 *   HTTP, DNS, anti-entropy ──StoreApi──► ClientStore ──┬─ reads ─► CoalescedReads ─────────► ServerCalls ──► RpcClient
 *                                                       ├─ blocking reads ─► CoalescedWatches ──┤
 *                                                       └─ service health ─► HealthViews ────┘
 *
 * Apart from the views, the store caches no results. The servers decide on consistency and
 * datacenters.
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, hasErrorCode, rejected, shuttingDown } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type {
  BlockingOptions,
  CachedResult,
  Consistency,
  ReadMeta,
  ReadOptions,
  SharedRead,
  StoreApi,
  StreamOptions,
  WriteOptions,
} from "../../interfaces/api/store.ts";
import { fetchGrants } from "../../interfaces/endpoints/acl-resolve.ts";
import { instancesByAddress, nodeServiceList } from "../../interfaces/endpoints/catalog.ts";
import { argsOf, type Call, type ListCall } from "../../interfaces/endpoints/dispatch/method.ts";
import type { ReadMethod } from "../../interfaces/endpoints/dispatch/read-method.ts";
import { fireEventCall } from "../../interfaces/endpoints/internal.ts";
import { readMethodOf, rpcCallsForCommand } from "../../interfaces/endpoints/methods.ts";
import { renewSessionCall } from "../../interfaces/endpoints/session.ts";
import { leaderCall, peersCall } from "../../interfaces/endpoints/status.ts";
import { encodeQueryOptions } from "../../interfaces/endpoints/wire/query-options.ts";
import { readCacheKey, tokenScopedCacheKey } from "../../interfaces/operations/read-key.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { ReadBody } from "../../protocols/rpc/codec.ts";
import { jitterMax } from "../../scheduling/limits/waiters.ts";
import { delayedCancel } from "../../scheduling/time/delayed-cancel.ts";
import { isUnknownTokenError } from "../../state/acl/denial.ts";
import type { TokenWithRolesAndPolicies } from "../../state/catalog/model/acl-records.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import type { FilterAndSortOptions, Query, QueryKind, QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import type { SessionRecord } from "../../state/catalog/model/records.ts";
import { newestTestedConsul } from "../../version.ts";
import type { ServerCalls } from "./calls.ts";
import { CoalescedReads } from "./coalesced-reads.ts";
import { HealthViews, type HealthViewsOptions } from "./health-views.ts";
import { ResponseDecoder } from "./response-decoder.ts";
import { CoalescedWatches } from "./watches.ts";

export interface ClientStoreOptions extends Pick<HealthViewsOptions, "cacheBudget" | "clusterSize"> {
  readonly calls: ServerCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly config: () => AgentConfig;
  /** Whether the store may start materialized views now. By default it never does. */
  readonly usesViews?: (() => boolean) | undefined;
  /** False if the servers are known to have no ACLs. By default they may have. */
  readonly hasAcls?: (() => boolean) | undefined;
  /** Resolves with whether a server answers stale reads. Never rejects. */
  readonly probe: () => Promise<boolean>;
}

/**
 * The RPC timeout. It exceeds both the time for which a server holds a request while there is no
 * leader, and the time that a write may take to enter the log.
 */
const callTimeout: Millis = 60_000;
/** The timeout of a call that may block for `wait`. */
export const blockingCallTimeout = (wait: Millis): Millis => callTimeout + wait + jitterMax(wait);

type Found<Kind extends QueryKind> = { readonly meta: ReadMeta; readonly result: QueryResults[Kind] };

export class ClientStore implements StoreApi {
  readonly views: HealthViews;
  readonly #options: ClientStoreOptions;
  readonly #watches: CoalescedWatches;
  readonly #merged: CoalescedReads<object>;
  readonly #decoder: ResponseDecoder;

  constructor(options: ClientStoreOptions) {
    this.#options = options;
    this.#decoder = new ResponseDecoder(options.clock);
    this.#merged = new CoalescedReads(options.clock);
    this.#watches = new CoalescedWatches({
      clock: options.clock,
      config: options.config,
      send: (request, blocking) => this.#rendered(request, blocking),
    });
    this.views = new HealthViews({
      ...options,
      isEnabled: options.usesViews ?? (() => false),
      call: (call, where) => this.call(call, where),
      send: (request, blocking) => this.#readShared(request, blocking),
      grantsOf: (secret) => (options.hasAcls?.() === false ? Promise.resolve("acls-disabled") : this.grantsOf(secret)),
    });
  }

  /** Asks a server for a token with its roles and policies. Undefined if there is no such token. */
  async grantsOf(secret: string): Promise<TokenWithRolesAndPolicies | undefined> {
    const grants = await fetchGrants((call, where) => this.call(call, where), secret, this.#options.config().datacenter);
    if (grants === undefined) this.views.revoke(secret);
    return grants;
  }

  now(): number {
    return this.#options.clock.wall();
  }

  read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions): Promise<Found<Kind>> {
    const key = readCacheKey(query, options, ["answer", options.token ?? ""]);
    const send = (cancel: Cancel | undefined) => this.#query<Kind>(query, withCancel(options, cancel));
    return this.#merged.read(key, delayedCancel(this.#options.clock, options.cancel), send, options.source) as Promise<
      Found<Kind>
    >;
  }

  async readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>> {
    const any = request as unknown as SharedRead<QueryKind, object>;
    const cancel = blocking?.cancel ?? request.options.cancel;
    const blockingOptions = { minIndex: 0, wait: 0, ...blocking, ...(cancel && { cancel }) };
    if (any.stream !== undefined) return (await this.#streamed(any, any.stream, blockingOptions)) as CachedResult<Rendered>;
    const send = () => this.views.read(any, blockingOptions) ?? this.#readShared(any, blockingOptions);
    return (await (request.servesStale ? this.views.stale.read(any, send) : send())) as CachedResult<Rendered>;
  }

  /**
   * Returns a cached result synchronously, but only for reads with `keepsView` or `servesStale`.
   */
  sharedNow<Rendered extends object>(key: string, consistency: Consistency, token?: string): CachedResult<Rendered> | undefined {
    return consistency === "stale" ? (this.views.now(key, token) as CachedResult<Rendered> | undefined) : undefined;
  }

  async write(command: Command, options: WriteOptions = {}): Promise<CommandResult> {
    if (command.kind === "barrier") return this.#barrier();
    const calls = rpcCallsForCommand(command);
    if (calls.length === 0)
      throw new AgentError("not-supported", { message: `Only a server may propose this Raft command: ${command.kind}` });
    // Only commands prefer the leader. A follower serves other calls itself, or retries them at the
    // next leader.
    const prefersLeader = this.#target(options).datacenter === this.#options.config().datacenter;
    let result: CommandResult = { kind: "done" };
    for (const call of calls) {
      try {
        result = await this.call(call, options, prefersLeader);
      } catch (error) {
        if (error instanceof AgentError && error.code === "rejected") return { kind: "rejected", message: error.message };
        throw error;
      }
    }
    return result;
  }

  renewSession(id: string, options: WriteOptions = {}): Promise<SessionRecord | undefined> {
    return this.call(renewSessionCall(id), options);
  }

  /** Asks a server for the leader and all servers of a datacenter, each as "ip:port". */
  async statusOf(datacenter: string): Promise<{ readonly leader: string; readonly peers: readonly string[] }> {
    return { leader: await this.call(leaderCall, { datacenter }), peers: await this.call(peersCall, { datacenter }) };
  }

  /** Asks a server to gossip a user event. */
  fireEvent(name: string, payload: Bytes, where: { readonly datacenter?: string; readonly token?: string }): Promise<void> {
    return this.call(fireEventCall(name, payload), { ...where, consistency: "stale" });
  }

  /**
   * Ends all waiting reads with `reason`, or with `closed` by default. The RPC client stays open;
   * its owner closes it.
   */
  stop(reason: AgentError = shuttingDown()): void {
    this.views.stop(reason);
    this.#watches.stop(reason);
  }

  /**
   * Reads are coalesced only if they have the same token, because only servers know its
   * permissions.
   */
  #readShared(original: SharedRead<QueryKind, object>, blocking: BlockingOptions): Promise<CachedResult<object>> {
    const request = { ...original, key: tokenScopedCacheKey(original.key, original.options.token) };
    if (original.servesStale)
      request.render = (result, meta) => {
        this.views.stale.retainResult(original, result, meta);
        return original.render(result, meta);
      };
    if (blocking.minIndex > 0) return this.#watches.wait(request, blocking);
    const send = (cancel: Cancel | undefined) =>
      this.#rendered({ ...request, options: withCancel(request.options, cancel) }, undefined);
    const cancel = delayedCancel(this.#options.clock, blocking.cancel);
    return this.#merged.read(request.key, cancel, send, blocking.source) as Promise<CachedResult<object>>;
  }

  async #rendered(request: SharedRead<QueryKind, object>, blocking: BlockingOptions | undefined): Promise<CachedResult<object>> {
    const { query, options } = request;
    if (query.kind === "byAddress") {
      const { meta, result } = await this.#byAddress(query, options);
      return { meta, rendered: (request.render as (result: unknown, meta: ReadMeta) => object)(result, meta) };
    }
    const method = methodOf(query);
    return this.#read(method, query, options, blocking, this.#decoder.rendered(method, request));
  }

  #streamed(
    request: SharedRead<QueryKind, object>,
    stream: StreamOptions<unknown>,
    blocking: BlockingOptions,
  ): Promise<CachedResult<object>> {
    const query = request.query as Exclude<Query, QueryOf<"byAddress">>;
    const method = methodOf(query);
    return this.#decoder.streamed(method, request, stream, (readBody) =>
      this.#read(method, query, request.options, blocking, readBody),
    );
  }

  async #query<Kind extends QueryKind>(query: Query, options: ReadOptions): Promise<Found<Kind>> {
    if (query.kind === "byAddress") return (await this.#byAddress(query, options)) as unknown as Found<Kind>;
    const method = methodOf(query);
    return (await this.#read(method, query, options, undefined, this.#decoder.whole(method, query))) as Found<Kind>;
  }

  #read<Reply extends { readonly meta: ReadMeta }>(
    method: ReadMethod,
    query: Query,
    options: ReadOptions,
    blocking: BlockingOptions | undefined,
    readBody: ReadBody<Reply>,
  ): Promise<Reply> {
    const { datacenter, token } = this.#target(options);
    const wait = blocking?.wait ?? 0;
    const { filter } = query as Pick<FilterAndSortOptions, "filter">;
    const args = {
      Datacenter: datacenter,
      ...encodeQueryOptions({ consistency: options.consistency, token, minIndex: blocking?.minIndex ?? 0, wait }, filter),
      // Distances are measured from a node in the target datacenter.
      ...method.encode(query, datacenter),
    };
    const timeout = blockingCallTimeout(wait);
    const cancel = blocking?.cancel ?? options.cancel;
    const { calls } = this.#options;
    const needsLeader = this.#needsLeader(options);
    const failsFast = needsLeader && options.consistency === "consistent" && !blocking?.minIndex;
    const isBlocking = (blocking?.minIndex ?? 0) > 0;
    const call = { method: method.method, args, isRead: true, isBlocking, needsLeader, failsFast, timeout, cancel };
    return calls.receive(call, readBody).then(
      (reply) => {
        calls.onResponse(reply.meta);
        return reply;
      },
      (error: unknown) => {
        // Another datacenter does not know the local tokens of this one.
        const isHere = datacenter === this.#options.config().datacenter;
        if (isHere && hasErrorCode(error, "permission-denied") && isUnknownTokenError(error)) this.views.revoke(token);
        throw error;
      },
    );
  }

  /** Makes two calls, because no method finds nodes by address. */
  async #byAddress(query: QueryOf<"byAddress">, options: ReadOptions): Promise<Found<"byAddress">> {
    const nodes = await this.#query<"nodes">({ kind: "nodes" }, options);
    const method = instancesByAddress as unknown as ReadMethod;
    const readBody = this.#decoder.whole(method, query);
    const instances = (await this.#read(method, query, options, undefined, readBody)) as unknown as Found<"byAddress">;
    const found = nodes.result.filter((node) => node.address === query.address);
    return { meta: nodes.meta, result: { nodes: found, services: instances.result.services } };
  }

  /**
   * Resolves when all earlier writes are visible to later reads. A consistent read guarantees that,
   * because a majority confirms it. The query used here needs no ACL permission.
   */
  async #barrier(): Promise<CommandResult> {
    await this.#query<"nodeSessions">(
      { kind: "nodeSessions", node: this.#options.config().nodeName },
      { consistency: "consistent" },
    );
    return { kind: "done" };
  }

  /** Makes one call to a server. */
  call<Reply>(call: Call<Reply>, options: Partial<ReadOptions> = {}, prefersLeader = false): Promise<Reply> {
    const { readUnknownFields } = call;
    const mayLoseFields = readUnknownFields !== undefined && this.#options.calls.hasConsulSince(newestTestedConsul);
    if (!mayLoseFields) return this.#call(call, options, prefersLeader);
    return this.#requireNoFieldLost(readUnknownFields(), options).then(() => this.#call(call, options, prefersLeader));
  }

  async #requireNoFieldLost(read: Call<readonly string[]>, options: Partial<ReadOptions>): Promise<void> {
    const unknown = await this.#call(read, { ...options, consistency: "default" }, false).catch((error: unknown) => {
      // The record does not exist or may not be read, so the caller has not edited a copy of it.
      if (hasErrorCode(error, "rejected") || hasErrorCode(error, "permission-denied")) return [];
      throw error;
    });
    if (unknown.length > 0)
      throw rejected(
        `This write would delete ${unknown.join(", ")}, which this agent does not know. Send it to an agent of Consul`,
      );
  }

  #call<Reply>(call: Call<Reply>, options: Partial<ReadOptions>, prefersLeader: boolean): Promise<Reply> {
    const { calls, clock } = this.#options;
    const { datacenter, token } = this.#target(options);
    const where = { datacenter, token, consistency: options.consistency ?? "default" };
    const args = argsOf(call, where);
    const { method, repeatable: isRead, result } = call;
    return calls.call(
      {
        method,
        args,
        since: call.since && { version: call.since.version, args: { ...args, ...call.since.args } },
        isRead,
        isBlocking: (call.blocking?.minIndex ?? 0) > 0,
        needsLeader: this.#needsLeader(options),
        prefersLeader,
        timeout: blockingCallTimeout(call.blocking?.wait ?? 0),
        cancel: delayedCancel(clock, options.cancel),
      },
      result,
    );
  }

  callForList<Item, Reply>(call: ListCall<Item, Reply>, options: ReadOptions): Promise<Reply> {
    const { calls, clock } = this.#options;
    const args = argsOf({ ...call, carries: "options" }, { ...options, ...this.#target(options) });
    const cancel = delayedCancel(clock, options.cancel);
    return calls.receive({ method: call.method, args, isRead: true, timeout: callTimeout, cancel }, this.#decoder.listed(call));
  }

  #needsLeader(options: Partial<ReadOptions>): boolean {
    return options.consistency !== "stale" && this.#target(options).datacenter === this.#options.config().datacenter;
  }

  #target({ datacenter, token }: { readonly datacenter?: string; readonly token?: string }): {
    readonly datacenter: string;
    readonly token: string;
  } {
    return { datacenter: datacenter || this.#options.config().datacenter, token: token ?? "" };
  }
}

function methodOf(query: Exclude<Query, QueryOf<"byAddress">>): ReadMethod {
  const needsList = query.kind === "nodeServices" && query.mergesDefaults;
  return needsList ? (nodeServiceList as unknown as ReadMethod) : readMethodOf(query.kind);
}

function withCancel(options: ReadOptions, cancel: Cancel | undefined): ReadOptions {
  return cancel === undefined ? options : { ...options, cancel };
}
