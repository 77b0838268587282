/**
 * Serves blocking queries, and caches query results for all clients. Each change causes one
 * evaluation and one encoded response, however many clients ask or wait.
 *
 *   read(key) ──► entry: evaluation, encoded response ◄── now(key): a Map lookup and a freshness check
 *                  │  ▲
 *         waiters ─┘  └─ watches: a change of its rows
 *                           ├─ somebody waits: evaluate once, render once, answer all whose index is passed
 *                           └─ nobody waits:   forget the entry
 *
 * An entry lives while somebody waits on it, or while it has an encoded response. The number of
 * encoded responses is limited. Those that were read only once go first, and then the least
 * recently used ones. When many different queries arrive, the first read of each gets no entry.
 * A waiter's memory is freed as soon as it is answered, timed out or cancelled.
 *
 * long-reads.ts computes large results in turns. They are cached here like the others.
 *
 * Invariant: every result was the catalog's state at some moment between request and response.
 */

import { type AgentError, shuttingDown } from "../../base/errors/errors.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import {
  type BlockingOptions,
  type CachedResult,
  type ReadMeta,
  type SharedRead,
  withFilteredFlag,
} from "../../interfaces/api/store.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import { LruCache } from "../../scheduling/limits/lru-cache.ts";
import type { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import { turnAfterWait } from "../../scheduling/limits/scheduler.ts";
import { settleInBatches, type Waiter, Waiters, type WaitOptions, withJitter } from "../../scheduling/limits/waiters.ts";
import type { WatchMemory } from "../../scheduling/time/transfer.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import {
  isFound,
  type Query,
  type QueryKind,
  type QueryOf,
  type QueryResults,
  type Topic,
} from "../../state/catalog/model/queries.ts";
import type { Subscription, Unwatch } from "../../state/catalog/tables/watch.ts";
import { LargeReadQueue, type RenderedResult } from "./long-reads.ts";
import { ResultStreams } from "./result-streams.ts";

/** How many encoded responses are kept, and how many bytes they may have together. */
const renderedMaxDefault = 20_000;
const renderedBytesMaxDefault = 64 * 1024 * 1024;
/**
 * How many cached responses may have been read only once. During a scan, they survive the
 * young-generation collections that run every few hundred reads, and then stay in memory until a
 * full collection.
 */
const readOnceMax = 128;
/** How many may be negative (see {@link SharedRead.isNegative}). */
const negativeMax = 256;
/** The size of an encoded response that does not report its own. */
const defaultResponseBytes = 1024;

/**
 * The maximum wait of a query whose index is from a lost cluster. It is not 0, because a caller
 * that keeps its higher index would then poll in a busy loop.
 */
const futureIndexWaitMax: Millis = 1000;

export interface QueryCacheOptions {
  readonly cacheBudget?: CacheBudget | undefined;
  readonly catalog: Pick<Catalog, "evaluate" | "evaluateLong" | "isLong" | "watches" | "lastIndex" | "restoreIndex">;
  readonly clock: Clock;
  readonly random: Random;
  readonly refusals?: Pick<RefusalLog, "log">;
  readonly watchMemory?: WatchMemory;
  readonly limits: {
    readonly defaultWait: Millis;
    readonly maxWait: Millis;
    readonly renderedMax?: number;
    readonly renderedBytesMax?: number;
  };
  /** Returns the current metadata for a result of this index. */
  readonly meta: (index: LogIndex) => ReadMeta;
  /**
   * Called for each read that is answered or waits. `found` is false for an empty list. Must be
   * cheap.
   */
  readonly onQuery?: (query: QueryOf<QueryKind>, found: boolean) => void;
}

type Reader = Waiter<Entry, WaitOptions, CachedResult<object>>;

interface Entry {
  readonly request: SharedRead<QueryKind, object>;
  readonly waiters: Set<Reader>;
  index: LogIndex;
  /** True if there is a result, and it is not an empty list. */
  found: boolean;
  isFiltered: boolean | undefined;
  watchTopics: readonly Topic[];
  unwatch: Unwatch | undefined;
  follower: Subscription | undefined;
  cached: CachedResult<object> | undefined;
  /** Set while a change waits for its turn. "abandoned": a snapshot has replaced the state. */
  pendingChange: "changed" | "abandoned" | undefined;
}

export class QueryCache {
  readonly #options: QueryCacheOptions;
  readonly #entries = new Map<string, Entry>();
  /** The entries with an encoded response. */
  readonly #rendered: LruCache<string, Entry>;
  /** The entries with a negative response, in order of creation. */
  readonly #negative = new LruCache<string, Entry>(negativeMax, { onEvicted: (entry) => this.#evict(entry) });
  readonly #waiters: Waiters<Entry, WaitOptions, CachedResult<object>>;
  readonly #long: LargeReadQueue;
  readonly #streams: ResultStreams;
  #futureIndexLimitUntil: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: QueryCacheOptions) {
    this.#options = options;
    this.#long = new LargeReadQueue({ ...options, onMade: (request, made) => this.#keep(request, made) });
    this.#streams = new ResultStreams(options);
    this.#waiters = new Waiters({
      clock: options.clock,
      onDue: ({ entry }, now) => this.#onDue(entry, now),
      onCancelled: (entry) => this.#dropIfUnused(entry),
    });
    const { renderedMax = renderedMaxDefault, renderedBytesMax: bytesMax = renderedBytesMaxDefault } = options.limits;
    const retention = { budget: options.cacheBudget, bytesMax, entryBytes: 1024, newEntriesMax: readOnceMax };
    this.#rendered = new LruCache(renderedMax, { ...retention, onEvicted: (entry) => this.#evict(entry) });
  }

  /** For metrics, and for finding leaks. */
  get counts(): {
    readonly entries: number;
    readonly waiters: number;
    readonly rendered: number;
    readonly renderedBytes: number;
  } {
    return {
      entries: this.#entries.size,
      waiters: this.#waiters.size,
      rendered: this.#rendered.size,
      renderedBytes: this.#rendered.bytes,
    };
  }

  /**
   * Returns the result of an earlier {@link read} with this key, if nothing it depends on has
   * changed.
   */
  now<Rendered extends object>(key: string, blocks?: (query: Query) => boolean): CachedResult<Rendered> | undefined {
    const entry = this.#entries.get(key);
    if (entry?.cached === undefined || entry.follower?.changed !== false || blocks?.(entry.request.query)) return undefined;
    this.#rendered.get(entry.request.key);
    this.#options.onQuery?.(entry.request.query, entry.found);
    return this.#withMeta(entry, entry.cached) as CachedResult<Rendered>;
  }

  /**
   * Runs a query. With `blocking`, resolves when the index exceeds `minIndex`, when the wait times
   * out, or when a snapshot replaces the state. Rejects with `rejected` (the query is invalid),
   * `cancelled`, `rate-limited` or `closed`.
   */
  read<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>> {
    // Not `async`, because that would add two promises to each of thousands of waiters.
    try {
      const any = request as unknown as SharedRead<QueryKind, object>;
      if (any.stream !== undefined)
        return this.#streams.open(any, any.stream, blocking?.cancel) as Promise<CachedResult<Rendered>>;
      const minIndex = blocking?.minIndex ?? 0;
      if (minIndex > 0 && any.view !== undefined) this.#invalidateBelow(any, minIndex);
      if (this.#takesLong(any, minIndex))
        return this.#readLong(any, this.#blockingWait(blocking ?? { minIndex, wait: 0 })) as Promise<CachedResult<Rendered>>;
      if (minIndex <= 0 && !any.mustCache && !this.#entries.has(any.key) && !this.#rendered.admits(any.key))
        return Promise.resolve(this.#readUncached(any) as CachedResult<Rendered>);
      const { entry, result } = this.#current(any);
      this.#options.onQuery?.(request.query, entry.found);
      if (blocking === undefined || minIndex <= 0 || entry.index > minIndex)
        return Promise.resolve(this.#cachedResult(entry, result) as CachedResult<Rendered>);
      return this.#wait(entry, this.#blockingWait(blocking)) as Promise<CachedResult<Rendered>>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Called while this server is behind (lag.ts). Rejects all default and consistent queries with
   * `error`. Stale ones are answered once, so that their clients see the age in the metadata.
   */
  onBehind(error: AgentError, isFirst: boolean): void {
    const isStale = (entry: Entry): boolean => entry.request.options.consistency === "stale";
    const entries = [...this.#entries.values()].filter((entry) => entry.waiters.size > 0 && (isFirst || !isStale(entry)));
    settleInBatches(this.#options.clock, entries, (entry) => {
      if (entry.waiters.size === 0) return;
      if (isStale(entry)) this.#endWaitsInTurn(entry);
      else this.#reject(entry, error);
    });
  }

  /** The response may have to be evaluated and encoded first. */
  #endWaitsInTurn(entry: Entry): void {
    const endWaits = (): void => {
      if (entry.waiters.size > 0) this.#onDue(entry, Number.POSITIVE_INFINITY);
    };
    const turn = this.#turnFor(entry);
    if (turn === undefined) endWaits();
    else void turn.then(endWaits);
  }

  /** The oldest waiter pays for the work that it shares with the others. */
  #turnFor({ waiters: [oldest] }: Entry): Promise<void> | undefined {
    return turnAfterWait(this.#options.clock, { source: oldest?.options.source });
  }

  #reject(entry: Entry, error: AgentError): void {
    this.#waiters.rejectAll(entry, error);
    this.#dropIfUnused(entry);
  }

  /** Rejects all waiters with `closed`, and forgets everything. */
  stop(): void {
    for (const entry of [...this.#entries.values()]) {
      this.#waiters.rejectAll(entry, shuttingDown());
      this.#drop(entry);
    }
    this.#waiters.stop();
    this.#long.stop();
  }

  /**
   * Invalidates a filtered result whose index is below the reader's. The reader got its index from
   * another server, where it may have seen a row that was added and removed since this evaluation.
   */
  #invalidateBelow({ key, query, view }: SharedRead<QueryKind, object>, minIndex: LogIndex): void {
    const known = this.#entries.get(key);
    if (known !== undefined && known.index >= minIndex) return;
    view?.forgetBelow(query, minIndex);
    known?.follower?.close();
    if (known !== undefined) known.follower = undefined;
  }

  #readUncached(request: SharedRead<QueryKind, object>): CachedResult<object> {
    const { result, index, isFiltered } = this.#evaluationOf(request);
    this.#options.onQuery?.(request.query, isFound(result));
    const meta = withFilteredFlag(isFiltered, this.#options.meta(index));
    return { meta, rendered: request.render(result as never, meta) };
  }

  #evaluationOf({ query, view }: SharedRead<QueryKind, object>) {
    return view?.evaluate<QueryKind>(query) ?? this.#options.catalog.evaluate<QueryKind>(query);
  }

  /** Whether the result has to be computed, and is large enough to be computed in turns. */
  #takesLong(request: SharedRead<QueryKind, object>, minIndex: LogIndex): boolean {
    if (request.renderLong === undefined) return false;
    const known = this.#entries.get(request.key);
    const isReady = known?.cached !== undefined || (minIndex > 0 && known !== undefined && known.index <= minIndex);
    return !(isReady && known?.follower?.changed === false) && (request.view ?? this.#options.catalog).isLong(request.query);
  }

  async #readLong(request: SharedRead<QueryKind, object>, blockingWait: WaitOptions): Promise<CachedResult<object>> {
    const { clock, onQuery, meta } = this.#options;
    const { minIndex, deadline, cancel } = blockingWait;
    for (let first = true; ; first = false) {
      const made = await this.#long.make(request, cancel, minIndex <= 0 ? Number.NEGATIVE_INFINITY : deadline);
      if (first) onQuery?.(request.query, made.found);
      if (minIndex <= 0 || made.index > minIndex || clock.monotonic() >= deadline)
        return { meta: withFilteredFlag(made.meta.isFiltered, meta(made.index)), rendered: made.rendered };
      // If there is no entry, something has changed meanwhile that the waiter must see.
      const entry = this.#entries.get(request.key);
      if (entry !== undefined && entry.index <= minIndex) return this.#wait(entry, blockingWait);
    }
  }

  /** Caches a large result like any other, unless it is already out of date. */
  #keep(request: SharedRead<QueryKind, object>, made: RenderedResult): void {
    if (!made.current) return;
    const entry = this.#entries.get(request.key) ?? newEntry(request);
    this.#discard(entry);
    this.#follow(entry, made);
    entry.found = made.found;
    entry.isFiltered = made.meta.isFiltered;
    this.#entries.set(request.key, entry);
    if (made.fresh) {
      this.#store(entry, { meta: made.meta, rendered: made.rendered });
      return;
    }
    // The result is fresh enough for the current waiters, but not for new readers.
    entry.follower?.close();
    entry.follower = undefined;
  }

  /** Serves the waiters of a large result. With `due`, they are served whatever its index is. */
  #handOver(entry: Entry, waiters: readonly Reader[], due: boolean): void {
    this.#discard(entry);
    for (const waiter of waiters) {
      this.#waiters.free(waiter);
      waiter.resolve(this.#readLong(entry.request, due ? { ...waiter.options, minIndex: 0 } : waiter.options));
    }
    this.#dropIfUnused(entry);
  }

  /**
   * Returns the entry for a request, brought up to date. `result` is there if the entry had to be
   * evaluated.
   */
  #current(request: SharedRead<QueryKind, object>): {
    readonly entry: Entry;
    readonly result: { readonly value: unknown } | undefined;
  } {
    const known = this.#entries.get(request.key);
    if (known !== undefined)
      return { entry: known, result: known.follower?.changed === false ? undefined : this.#evaluate(known) };
    const entry = newEntry(request);
    const result = this.#evaluate(entry);
    this.#entries.set(request.key, entry);
    return { entry, result };
  }

  /**
   * Evaluates an entry again, and drops its encoded response. If that throws, forgets the entry and
   * throws the same error.
   */
  #evaluate(entry: Entry): { readonly value: unknown } {
    this.#discard(entry);
    try {
      const evaluation = this.#evaluationOf(entry.request);
      entry.isFiltered = evaluation.isFiltered;
      const { result } = evaluation;
      entry.found = isFound(result);
      this.#follow(entry, evaluation);
      return { value: result };
    } catch (error) {
      this.#waiters.rejectAll(entry, error);
      this.#drop(entry);
      throw error;
    }
  }

  /** Sets the index of an entry, and follows the rows on which it depends. */
  #follow(
    entry: Entry,
    { index, watchTopics, invalidationTopics }: Pick<RenderedResult, "index" | "watchTopics" | "invalidationTopics">,
  ): void {
    const { watches } = this.#options.catalog;
    entry.index = index;
    if (entry.unwatch === undefined || !sameTopics(entry.watchTopics, watchTopics)) {
      entry.unwatch?.();
      entry.unwatch = watches.watch(watchTopics, (abandoned) => this.#onChange(entry, abandoned));
      entry.watchTopics = watchTopics;
    }
    entry.follower?.close();
    entry.follower = watches.follow(invalidationTopics.length === 0 ? watchTopics : [...watchTopics, ...invalidationTopics]);
  }

  /** One write may change thousands of entries, and one caller's must not delay all others. */
  #onChange(entry: Entry, abandoned: boolean): void {
    if (entry.pendingChange !== undefined) {
      if (abandoned) entry.pendingChange = "abandoned";
      return;
    }
    const turn = entry.waiters.size === 0 ? undefined : this.#turnFor(entry);
    if (turn === undefined) {
      this.#refresh(entry, abandoned);
      return;
    }

    entry.pendingChange = abandoned ? "abandoned" : "changed";
    void turn.then(() => {
      const isAbandoned = entry.pendingChange === "abandoned";
      entry.pendingChange = undefined;
      this.#refresh(entry, isAbandoned);
    });
  }

  #refresh(entry: Entry, abandoned: boolean): void {
    if (entry.waiters.size === 0) {
      this.#drop(entry);
      return;
    }
    // This server may have reached the index of such a reader only now.
    if (entry.request.view !== undefined)
      for (const { options } of entry.waiters)
        if (options.minIndex > entry.index) this.#invalidateBelow(entry.request, options.minIndex);
    if (this.#takesLong(entry.request, 0)) {
      this.#handOver(entry, [...entry.waiters], abandoned);
      return;
    }
    try {
      const result = this.#evaluate(entry);
      this.#respondToWaiters(entry, result, this.#waiters.wokenBy(entry, entry.index, abandoned));
    } catch (error) {
      // The query or its encoding has failed. Reject only its own waiters, and continue with the
      // rest.
      this.#waiters.rejectAll(entry, error);
      this.#drop(entry);
    }
  }

  #respondToWaiters(entry: Entry, result: { readonly value: unknown } | undefined, woken: readonly Reader[]): void {
    if (woken.length > 0) this.#waiters.resolveAll(woken, this.#cachedResult(entry, result));
    this.#dropIfUnused(entry);
  }

  /** Returns the encoded response, and creates it if there is none. */
  #cachedResult(entry: Entry, result: { readonly value: unknown } | undefined): CachedResult<object> {
    this.#rendered.get(entry.request.key);
    if (entry.cached !== undefined) return this.#withMeta(entry, entry.cached);
    const { value } = result ?? this.#evaluate(entry);
    const meta = withFilteredFlag(entry.isFiltered, this.#options.meta(entry.index));
    let rendered: object & { readonly bytes?: unknown };
    try {
      rendered = entry.request.render(value as QueryResults[QueryKind] as never, meta);
    } catch (error) {
      this.#dropIfUnused(entry);
      throw error;
    }
    return this.#store(entry, { meta, rendered });
  }

  #store(entry: Entry, cached: CachedResult<object & { readonly bytes?: unknown }>): CachedResult<object> {
    const { rendered } = cached;
    entry.cached = cached;
    const { key, isNegative } = entry.request;
    const bytes = typeof rendered.bytes === "number" ? rendered.bytes : defaultResponseBytes;
    // Negative responses have their own limit, so they need not displace others from A1in.
    const skipsA1in = isNegative?.(rendered) === true;
    if (skipsA1in) this.#negative.set(key, entry);
    this.#rendered.set(key, entry, bytes, skipsA1in);
    return cached;
  }

  /**
   * Adds the metadata. Returns the same object while the metadata are the same, which is always so
   * on a leader.
   */
  #withMeta(entry: Entry, cached: CachedResult<object>): CachedResult<object> {
    const meta = this.#options.meta(entry.index);
    if (meta.knownLeader === cached.meta.knownLeader && meta.lastContact === cached.meta.lastContact) return cached;
    return { meta: withFilteredFlag(entry.isFiltered, meta), rendered: cached.rendered };
  }

  #blockingWait({ minIndex, wait, cancel, source }: BlockingOptions): WaitOptions {
    const { clock, random, limits } = this.#options;
    const requestedWait = wait > 0 ? Math.min(wait, limits.maxWait) : limits.defaultWait;
    return { minIndex, deadline: clock.monotonic() + withJitter(random, requestedWait), cancel, source };
  }

  #wait(entry: Entry, blockingWait: WaitOptions): Promise<CachedResult<object>> {
    const rejection = this.#waiters.rejectReason(blockingWait.cancel);
    if (rejection === undefined) return this.#waiters.add(entry, this.#shortenedIfAhead(entry, blockingWait));
    this.#dropIfUnused(entry);
    return Promise.reject(rejection);
  }

  /**
   * Call this when a new cluster was started from a snapshot. Agents reconnect with indexes from
   * the lost cluster, and would keep its state until their blocking queries time out. So until the
   * monotonic time `deadline`, a query whose index is above that of its result returns early, with
   * the lower index.
   */
  limitFutureIndexWaits(deadline: Millis): void {
    this.#futureIndexLimitUntil = deadline;
  }

  #shortenedIfAhead(entry: Entry, wait: WaitOptions): WaitOptions {
    if (wait.minIndex <= entry.index) return wait;
    const { clock, catalog } = this.#options;
    const now = clock.monotonic();
    // An index that a restored cluster has not reached is suspect however late it arrives.
    const mayBeLost = now < this.#futureIndexLimitUntil || (wait.minIndex > catalog.lastIndex && catalog.restoreIndex > 0);
    return mayBeLost ? { ...wait, deadline: Math.min(wait.deadline, now + futureIndexWaitMax) } : wait;
  }

  #onDue(entry: Entry, now: Millis): void {
    const due = [...entry.waiters].filter((waiter) => waiter.deadline <= now);
    try {
      if (this.#takesLong(entry.request, 0)) this.#handOver(entry, due, true);
      else this.#respondToWaiters(entry, entry.follower?.changed === false ? undefined : this.#evaluate(entry), due);
    } catch (error) {
      this.#waiters.rejectAll(entry, error);
      this.#drop(entry);
    }
  }

  #evict(entry: Entry): void {
    this.#discard(entry);
    this.#dropIfUnused(entry);
  }

  #discard(entry: Entry): void {
    if (entry.cached === undefined) return;
    entry.cached = undefined;
    this.#rendered.delete(entry.request.key);
    this.#negative.delete(entry.request.key);
  }

  #dropIfUnused(entry: Entry): void {
    if (entry.waiters.size === 0 && entry.cached === undefined) this.#drop(entry);
  }

  #drop(entry: Entry): void {
    this.#discard(entry);
    entry.unwatch?.();
    entry.unwatch = undefined;
    entry.follower?.close();
    entry.follower = undefined;
    if (this.#entries.get(entry.request.key) === entry) this.#entries.delete(entry.request.key);
  }
}

function newEntry(request: SharedRead<QueryKind, object>): Entry {
  return {
    // Drop the first reader's token and connection, because the entry outlives them.
    request: { ...request, options: { consistency: request.options.consistency } },
    waiters: new Set(),
    index: 0,
    found: false,
    isFiltered: undefined,
    watchTopics: [],
    unwatch: undefined,
    follower: undefined,
    cached: undefined,
    pendingChange: undefined,
  };
}

function sameTopics(left: readonly Topic[], right: readonly Topic[]): boolean {
  return left.length === right.length && left.every((topic, at) => topic === right[at]);
}
