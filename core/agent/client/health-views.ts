/**
 * Starts and ends the subscriptions of materialized views, and serves health queries from them. A
 * view has the instances of one service that one token may read. Its server sends only changes.
 *
 *   blocking, or `keepsView`   starts a view if there is none
 *   any other read             uses its token's view, or else a complete view of another token
 *
 * view-policy.ts decides whether a view may serve a read. Unless the read trusts the view, a server
 * must first confirm the view's index, and that the reader has the view's permissions.
 *
 * Invariant: a view serves reads only while its subscription lasts. After that, its readers query a
 * server as if there were no views. So errors and retries have only one implementation. The view
 * then passes to stale-views.ts, for reads that accept its last state if no server responds.
 */

import { copyOfText } from "../../base/bytes.ts";
import { type AgentError, hasErrorCode, isServerOutageError } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Value } from "../../formats/codec/msgpack.ts";
import {
  type BlockingOptions,
  type CachedResult,
  effectiveWait,
  type ReadMeta,
  type ReadOptions,
  type SharedRead,
} from "../../interfaces/api/store.ts";
import type { Call } from "../../interfaces/endpoints/dispatch/method.ts";
import {
  type CloseReason,
  decodeEvents,
  encodeSubscriptionKey,
  healthQueryForSubscription,
  readAllPermissionsKey,
  type ServiceIndexReply,
  type SubscriptionKey,
  serviceIndexCall,
  subscribeMethod,
} from "../../interfaces/endpoints/subscribe.ts";
import { tokenScopedCacheKey } from "../../interfaces/operations/read-key.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { type Random, randomBetween } from "../../ports/random.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import { LruCache } from "../../scheduling/limits/lru-cache.ts";
import { WorkQueue } from "../../scheduling/limits/scheduler.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { type Waiter, Waiters, type WaitOptions, withJitter } from "../../scheduling/limits/waiters.ts";
import { cacheKeyLengthMax } from "../../scheduling/limits/work-limits.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";
import type { CheckServiceNode } from "../../state/catalog/model/records.ts";
import { selectInstances } from "../../state/catalog/query/instances.ts";
import { SharedResponses } from "../acl/shared-responses.ts";
import type { ServerCalls } from "./calls.ts";
import { CoalescedReads } from "./coalesced-reads.ts";
import { estimatedBytesPerInstance, MaterializedView } from "./materialized-view.ts";
import { StaleViews, type StaleViewsOptions } from "./stale-views.ts";
import { isViewQuery, mayServeFromView, maySkipIndexConfirmation } from "./view-policy.ts";

type Request = SharedRead<QueryKind, object>;
type HealthRequest = SharedRead<"checkedInstances", object>;

export interface HealthViewsOptions extends Pick<StaleViewsOptions, "probe" | "grantsOf" | "send" | "clusterSize"> {
  readonly cacheBudget?: CacheBudget | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly config: () => Pick<AgentConfig, "acl" | "datacenter" | "dns" | "defaultQueryTime" | "maxQueryTime">;
  readonly calls: Pick<ServerCalls, "stream" | "avoid">;
  readonly call: <Reply>(call: Call<Reply>, options: ReadOptions) => Promise<Reply>;
  /** False while views are turned off, or a server is known not to offer subscriptions. */
  readonly isEnabled: () => boolean;
  readonly limits?: { readonly viewsMax: number; readonly bytesMax: number };
}

/**
 * The limits for all views together. Each view takes one of the 4,096 streams of a connection, and
 * calls need the others. The bytes include the encoded responses.
 */
const limitsDefault = { viewsMax: 2048, bytesMax: 256 * 1024 * 1024 };
/**
 * How many encoded responses of one view are kept. Queries with other tags or filters have their
 * own.
 */
const encodedResponsesMax = 64;
/**
 * The limits for the encoded responses of all views: the total, and the number of those that were
 * read only once.
 */
const allEncodedResponses = { sizeMax: 16_384, newEntriesMax: 64 };
/** A list of up to this many instances is encoded in one turn. */
const shortListMax = 128;
/**
 * A view is closed after this time without readers, because its server must send it every change.
 */
const idleMax: Millis = 300_000;
/** A view is closed at one to two times this age, so that subscriptions spread to new servers. */
const ageMin: Millis = 1_800_000;
const sweepInterval: Millis = 60_000;
const snapshotTimeout: Millis = 60_000;
/** How long a read waits for the view to reach the index that a server has reported. */
const catchUpTimeout: Millis = 250;
/** No view starts for this long after a failure, and for longer if a server lacks the method. */
const retryAfter: Millis = 5000;
const unsupportedRetryAfter: Millis = 300_000;

/** The views of one service for different tokens. They share equal instances. */
interface ViewGroup {
  readonly key: string;
  count: number;
  /** The most recently updated view. The others are about to receive the same instances. */
  latest: MaterializedView | undefined;
  /** A view from which ACLs have filtered nothing. */
  complete: Entry | undefined;
}

interface Entry {
  readonly key: string;
  readonly subject: SubscriptionKey;
  readonly token: string;
  readonly group: ViewGroup;
  readonly view: MaterializedView;
  /** Aborted with the `CloseReason`. */
  readonly ended: CancelSource;
  readonly waiters: Set<Waiter<Entry, WaitOptions, void>>;
  readonly rendered: Set<EncodedResponse>;
  readonly expiresAt: Millis;
  /** The name of the server. */
  server: string;
  usedAt: Millis;
}

interface EncodedResponse {
  readonly entry: Entry;
  /** The cache key: the token and the request's key. */
  readonly key: string;
  /**
   * `key` plus the view's index, so that a watcher's next response does not count as a repeated
   * read.
   */
  readonly versionKey: string;
  /** The bytes that this response has added to the memory usage of the views. */
  bytes: number;
  readonly made: Promise<CachedResult<object>>;
  /** The finished result, for synchronous reads. Set only if the request has `keepsView`. */
  now: CachedResult<object> | undefined;
}

export class HealthViews {
  readonly stale: StaleViews;
  readonly #options: HealthViewsOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #lru = new LruCache<string, Entry>(Number.POSITIVE_INFINITY, { onEvicted: (entry) => this.#end(entry, "cancelled") });
  readonly #bytesMax: number;
  readonly #groups = new Map<string, ViewGroup>();
  /** The encoded responses by token and request key. Each is dropped when its view changes. */
  readonly #encodedResponses = new Map<string, EncodedResponse>();
  /**
   * Decides which encoded responses stay cached until their view changes. Keyed by `versionKey`.
   */
  readonly #admitted = new LruCache<string, EncodedResponse>(allEncodedResponses.sizeMax, {
    newEntriesMax: allEncodedResponses.newEntriesMax,
    onEvicted: (response) => this.#dropEncodedResponse(response),
  });
  /** The last encoding in progress, by the key of its request alone. */
  readonly #pending = new Map<string, Promise<unknown>>();
  readonly #sharedResponses: SharedResponses;
  readonly #waiters: Waiters<Entry, WaitOptions, void>;
  readonly #indexes: CoalescedReads<ServiceIndexReply>;
  readonly #turns: WorkQueue;
  /**
   * Views are not evicted during an outage: they could not be fetched again, and any client could
   * force an eviction by filling the other caches.
   */
  readonly #memory = { bytes: 0, evict: (): boolean => !this.stale.isServing && (this.stale.evict() || this.#evict()) };
  /** The encoded responses whose memory a view has counted. Other views of its group skip them. */
  readonly #counted = new WeakSet<object>();
  #retryAt: Millis = 0;
  #sweep: Timer | undefined;

  constructor(options: HealthViewsOptions) {
    const { clock, cacheBudget, limits = limitsDefault } = options;
    this.#options = options;
    // Views with waiters cannot be evicted, so they must leave room for the other caches.
    this.#bytesMax = Math.min(limits.bytesMax, cacheBudget?.pinnedBytesMax ?? Number.POSITIVE_INFINITY);
    cacheBudget?.caches.push(this.#memory);
    this.#sharedResponses = new SharedResponses(cacheBudget);
    this.stale = new StaleViews({
      ...options,
      memory: this.#memory,
      bytesMax: this.#bytesMax,
      liveViewsOf: (token) => [...this.#entries.values()].flatMap((entry) => (entry.token === token ? [entry.view] : [])),
      onOutage: () => {
        for (const entry of this.#entries.values()) this.#end(entry, "cancelled");
      },
    });
    this.#indexes = new CoalescedReads(clock);
    this.#turns = new WorkQueue(clock, "normal");
    this.#waiters = new Waiters({
      clock,
      onDue: (waiter) => this.#waiters.resolve(waiter),
      onCancelled: (entry) => this.#release(entry),
    });
  }

  /** For metrics, and for finding leaks. */
  get counts(): { readonly views: number; readonly bytes: number; readonly waiters: number } {
    return { views: this.#entries.size, bytes: this.#memory.bytes, waiters: this.#waiters.size };
  }

  /**
   * Returns the encoded response of an earlier read with `keepsView`, unless the view has changed.
   */
  now(key: string, token: string | undefined): CachedResult<object> | undefined {
    const encodedResponse = this.#encodedResponses.get(tokenScopedCacheKey(key, token));
    if (encodedResponse !== undefined) {
      this.#admitted.get(encodedResponse.versionKey);
      this.#touch(encodedResponse.entry);
    }
    return encodedResponse?.now ?? this.stale.now(key, token);
  }

  /** Returns undefined if no view can serve the read. */
  read(request: Request, blocking: BlockingOptions): Promise<CachedResult<object>> | undefined {
    const { query, options } = request;
    if (query.kind !== "checkedInstances" || !isViewQuery(query, options, this.#options.config().datacenter)) return undefined;
    const { token = "" } = options;
    const subject = { service: query.service, isMesh: query.through === "connect" };
    const key = tokenScopedCacheKey(keyOf(subject), token);
    const startsView = blocking.minIndex > 0 || request.keepsView === true;
    const entry =
      this.#entries.get(key) ??
      (startsView ? this.#start(subject, copyOfText(token)) : this.#groups.get(keyOf(subject))?.complete);
    if (entry === undefined || (!startsView && entry.view.index === 0)) return undefined;
    return this.#serve(entry, request as unknown as HealthRequest, blocking).finally(() => this.#release(entry));
  }

  /** Closes the views fed by this server, without waiting for its connection to time out. */
  serverFailed(name: string): void {
    for (const entry of this.#entries.values()) if (entry.server === name) this.#end(entry, "cancelled");
    this.stale.suspect();
  }

  /** Closes all views of a token that a server has denied, or whose permissions have changed. */
  revoke(token: string): void {
    this.stale.revoke(token);
    for (const entry of this.#entries.values()) if (entry.token === token) this.#end(entry, "permissions-changed");
  }

  /** Rejects all waiters. */
  stop(closed: AgentError): void {
    this.stale.stop();
    this.#retryAt = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries.values()) {
      this.#waiters.rejectAll(entry, closed);
      this.#end(entry, "cancelled");
    }
    this.#waiters.stop();
  }

  async #serve(entry: Entry, request: HealthRequest, blocking: BlockingOptions): Promise<CachedResult<object>> {
    const { minIndex, wait, cancel, source } = blocking;
    const { clock, random, config, send } = this.#options;
    const { view, ended } = entry;
    const begun = clock.monotonic();
    const duration = effectiveWait(config(), wait);
    const deadline = begun + withJitter(random, duration);
    this.#touch(entry);
    if (!(await this.#waitForIndex(entry, { minIndex: 0, deadline: begun + snapshotTimeout, cancel })))
      this.#end(entry, "too-slow");
    const isTrusted = maySkipIndexConfirmation(request, minIndex);
    let meta = isTrusted ? view.meta : await this.#confirm(entry, request.options, cancel);
    if (meta !== undefined && minIndex === view.index) {
      const hasChanged = await this.#waitForIndex(entry, { minIndex, deadline, cancel });
      // After a timeout, a server must confirm that nothing has changed, as in any blocking query.
      meta = hasChanged ? view.meta : await this.#confirm(entry, request.options, cancel);
    }
    const state = { token: entry.token, index: view.index, isSubscribed: !ended.aborted };
    if (meta !== undefined && mayServeFromView(state, { token: request.options.token ?? "", minIndex, confirmed: meta })) {
      const { meta: shown, rendered } = await this.#render(entry, request, source);
      const { knownLeader, lastContact } = meta;
      return { meta: meta.isStreamed ? shown : { ...shown, knownLeader, lastContact }, rendered };
    }
    // After a restore or a change of permissions, the reader's index is not comparable.
    const isReset = ended.reason === "replaced" || ended.reason === "permissions-changed";
    const left = begun + duration - clock.monotonic();
    const blocks = minIndex > 0 && left > 0 && !isReset;
    return send(request as unknown as Request, { minIndex: blocks ? minIndex : 0, wait: left, ...(cancel && { cancel }) });
  }

  /**
   * Asks a server for the index of the service. Returns that server's metadata when the view has
   * reached the index, and undefined if it does not.
   */
  async #confirm(entry: Entry, options: ReadOptions, cancel: Cancel | undefined): Promise<ReadMeta | undefined> {
    const { clock, call } = this.#options;
    const { view } = entry;
    // A service without instances has no index of its own; its index changes with other services.
    if (entry.ended.aborted || view.size === 0) return undefined;
    const before = view.index;
    const { consistency, token = "" } = options;
    const send = (shared: Cancel | undefined) =>
      call(serviceIndexCall(entry.subject), { consistency, token, ...(shared && { cancel: shared }) });
    const found = await this.#indexes
      .read(consistency + tokenScopedCacheKey(entry.group.key, token), cancel, send)
      .catch((error: unknown) => {
        if (!hasErrorCode(error, "unknown-method")) throw error;
      });
    if (found === undefined || found.permissions !== view.permissions || found.meta.index < before) return undefined;
    const deadline = clock.monotonic() + catchUpTimeout;
    if (await this.#waitForIndex(entry, { minIndex: found.meta.index - 1, deadline, cancel }))
      return found.meta.isFiltered === view.meta.isFiltered ? found.meta : undefined;
    this.#end(entry, "too-slow");
    return undefined;
  }

  /** Resolves with true if the index exceeds `minIndex` before the deadline or the view's end. */
  async #waitForIndex(entry: Entry, wait: WaitOptions): Promise<boolean> {
    if (entry.view.index <= wait.minIndex && !entry.ended.aborted) {
      const error = this.#waiters.rejectReason(wait.cancel);
      if (error !== undefined) throw error;
      await this.#waiters.add(entry, wait);
    }
    return entry.view.index > wait.minIndex;
  }

  /** Renders the view as it is now. Equal requests share the result until the view changes. */
  #render(entry: Entry, request: HealthRequest, source: string | undefined): Promise<CachedResult<object>> {
    const key = tokenScopedCacheKey(request.key, entry.token);
    const known = this.#encodedResponses.get(key);
    if (known !== undefined) {
      this.#admitted.get(known.versionKey);
      return known.made;
    }
    const made = this.#make(request, entry.view, source);
    if (key.length > cacheKeyLengthMax) return made;
    if (entry.rendered.size >= encodedResponsesMax) this.#dropEncodedResponses(entry);
    const versionKey = `${entry.view.index} ${key}`;
    const encodedResponse: EncodedResponse = { entry, key, versionKey, bytes: 0, made, now: undefined };
    this.#encodedResponses.set(key, encodedResponse);
    entry.rendered.add(encodedResponse);
    const keep = (shared: CachedResult<{ readonly bytes?: number }>): void => {
      if (this.#encodedResponses.get(key) !== encodedResponse) return;
      if (request.keepsView) encodedResponse.now = shared;
      const bytes = this.#counted.has(shared.rendered)
        ? 0
        : (shared.rendered.bytes ?? entry.view.size * estimatedBytesPerInstance);
      this.#counted.add(shared.rendered);
      encodedResponse.bytes = bytes;
      this.#memory.bytes += bytes;
      this.#admitted.set(versionKey, encodedResponse, bytes);
      this.#keepWithinLimits(entry);
    };
    // The readers get the error, such as that of an invalid filter.
    made.then(keep, () => {});
    return made;
  }

  #make(request: HealthRequest, view: MaterializedView, source: string | undefined): Promise<CachedResult<object>> {
    const { key, defer } = request;
    const { meta, size } = view;
    const steps = renderSteps(this.#sharedResponses.around(request), view.instances(), meta);
    if (defer === undefined || size === 0) return this.#runInOrder(key, steps, source);

    const render = async (): Promise<object> => (await this.#runInOrder(key, steps, source)).rendered;
    return Promise.resolve({ meta, rendered: defer(render, size * estimatedBytesPerInstance) });
  }

  /** Waits for an equal request of another token, whose result may be the same. */
  #runInOrder(key: string, steps: Steps<CachedResult<object>>, source: string | undefined): Promise<CachedResult<object>> {
    const make = (): Promise<CachedResult<object>> => this.#turns.run(steps, source);
    const made = this.#pending.get(key)?.then(make, make) ?? make();
    const forget = (): void => void (this.#pending.get(key) === made && this.#pending.delete(key));
    this.#pending.set(key, made);
    made.then(forget, forget);
    return made;
  }

  #start(subject: SubscriptionKey, token: string): Entry | undefined {
    const key = tokenScopedCacheKey(keyOf(subject), token);
    const { clock, random, config, calls, isEnabled } = this.#options;
    const now = clock.monotonic();
    if (now < this.#retryAt || key.length > cacheKeyLengthMax || !isEnabled() || !this.#makeRoom(1)) return undefined;
    const group = this.#groups.get(keyOf(subject)) ?? {
      key: keyOf(subject),
      count: 0,
      latest: undefined,
      complete: undefined,
    };
    const entry: Entry = {
      key,
      subject,
      token,
      group,
      view: new MaterializedView(subject, this.#memory),
      ended: new CancelSource(),
      waiters: new Set(),
      rendered: new Set(),
      expiresAt: now + randomBetween(random, ageMin, 2 * ageMin),
      server: "",
      usedAt: now,
    };
    const args = { Datacenter: config().datacenter, Token: token, ...encodeSubscriptionKey(subject) };
    const stream = calls.stream({ method: subscribeMethod, args, cancel: entry.ended }, (reply) => this.#onReply(entry, reply));
    if (stream === undefined) return undefined;
    entry.server = stream.server;
    stream.ended.catch((error: unknown) => this.#onFailure(entry, error));
    this.#entries.set(key, entry);
    this.#lru.set(key, entry);
    this.#groups.set(group.key, group);
    group.count++;
    this.#sweepLater();
    return entry;
  }

  /** Resolves with whether more replies follow. */
  async #onReply(entry: Entry, reply: Value): Promise<boolean> {
    if (this.#turns.over) await this.#turns.next();
    if (entry.ended.aborted) return false;
    const events = decodeEvents(reply);
    if (typeof events === "string") {
      if (events === "no-leader") {
        this.#pause(retryAfter);
        this.#options.calls.avoid(entry.server);
      }
      if (events === "permissions-changed") this.revoke(entry.token);
      if (events === "hidden") this.stale.supersede(entry.token, healthQueryForSubscription(entry.subject));
      this.#end(entry, events);
      return false;
    }
    const { view, group } = entry;
    if (view.index === 0 && events.index > 0) this.stale.supersede(entry.token, healthQueryForSubscription(entry.subject));
    view.apply(events, group.latest);
    if (events.index > 0) group.latest = view;
    if (view.permissions === readAllPermissionsKey) group.complete = entry;
    if (events.index > 0) this.#dropEncodedResponses(entry);
    this.#keepWithinLimits(entry);
    if (events.index > 0 && view.size === 0) this.#release(entry);
    if (events.index > 0) this.#waiters.resolveAll(this.#waiters.wokenBy(entry, view.index));
    return true;
  }

  #onFailure(entry: Entry, error: unknown): void {
    if (entry.ended.aborted) return;
    // One reader's bad token must not pause the views of other tokens.
    if (!hasErrorCode(error, "permission-denied"))
      this.#pause(hasErrorCode(error, "unknown-method") ? unsupportedRetryAfter : retryAfter);
    if (isServerOutageError(error)) this.stale.suspect();
    this.#end(entry, "cancelled");
  }

  #pause(duration: Millis): void {
    this.#retryAt = Math.max(this.#retryAt, this.#options.clock.monotonic() + duration);
  }

  /** Called after a view has grown. Closes the view if it cannot be kept within the limits. */
  #keepWithinLimits(entry: Entry): void {
    this.#options.cacheBudget?.trim();
    if (this.#makeRoom(0)) return;
    this.#pause(sweepInterval);
    this.#end(entry, "cancelled");
  }

  /** Closes views without waiters, least recently used first, until `more` new views fit. */
  #makeRoom(more: number): boolean {
    const { viewsMax } = this.#options.limits ?? limitsDefault;
    this.stale.makeRoom();
    while (this.#entries.size + more > viewsMax || this.#memory.bytes > this.#bytesMax) if (!this.#evict()) return false;
    return true;
  }

  #evict(): boolean {
    return this.#lru.evict((entry) => entry.waiters.size > 0);
  }

  #touch(entry: Entry): void {
    entry.usedAt = this.#options.clock.monotonic();
    this.#lru.get(entry.key);
  }

  /**
   * Called when a reader or an instance has left. An empty view without waiters is closed, because
   * any client can query made-up service names.
   */
  #release(entry: Entry): void {
    this.#touch(entry);
    if (entry.view.size === 0 && entry.waiters.size === 0) this.#end(entry, "cancelled");
  }

  #end(entry: Entry, reason: CloseReason): void {
    if (entry.ended.aborted) return;
    entry.ended.abort(reason);
    this.#entries.delete(entry.key);
    this.#lru.delete(entry.key);
    const { group } = entry;
    if (group.latest === entry.view) group.latest = undefined;
    if (group.complete === entry) group.complete = undefined;
    if (--group.count === 0) this.#groups.delete(group.key);
    this.#dropEncodedResponses(entry);
    this.stale.retain(entry.token, healthQueryForSubscription(entry.subject), entry.view);
    this.#waiters.resolveAll([...entry.waiters]);
    if (this.#entries.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #dropEncodedResponses(entry: Entry): void {
    for (const response of entry.rendered) this.#dropEncodedResponse(response);
  }

  #dropEncodedResponse(response: EncodedResponse): void {
    response.entry.rendered.delete(response);
    this.#encodedResponses.delete(response.key);
    this.#admitted.delete(response.versionKey);
    this.#memory.bytes -= response.bytes;
  }

  #sweepLater(): void {
    const { clock } = this.#options;
    this.#sweep ??= clock.after(sweepInterval, () => {
      this.#sweep = undefined;
      this.#sweepLater();
      const now = clock.monotonic();
      for (const entry of this.#entries.values())
        if (now >= entry.expiresAt || (entry.waiters.size === 0 && now - entry.usedAt >= idleMax)) this.#end(entry, "cancelled");
    });
  }
}

function keyOf({ service, isMesh }: SubscriptionKey): string {
  return `${isMesh} ${service}`;
}

function* renderSteps(
  { query, render, renderLong }: HealthRequest,
  all: Steps<readonly CheckServiceNode[]>,
  meta: ReadMeta,
): Steps<CachedResult<object>> {
  const instances = yield* selectInstances(yield* all, query);
  const isLong = renderLong !== undefined && instances.length > shortListMax;
  return { meta, rendered: isLong ? yield* renderLong(instances, () => meta) : render(instances, meta) };
}
