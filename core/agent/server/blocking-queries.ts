/**
 * Serves blocking queries, and caches query results for all clients. Each change causes one
 * evaluation and one rendering, however many clients ask or wait.
 *
 *   read(key) ──► entry: evaluation, rendering ◄── now(key): a Map lookup and a freshness check
 *                  │  ▲
 *         waiters ─┘  └─ watches: a change of its rows
 *                           ├─ somebody waits: evaluate once, render once, answer all whose index is passed
 *                           └─ nobody waits:   forget the entry
 *
 * An entry lives while somebody waits on it, or while it has a rendering. The number of renderings
 * is limited. The least recently used ones go first. A waiter's memory is freed as soon as it is
 * answered, timed out or cancelled.
 *
 * long-reads.ts makes the answers that take long. They are kept here like the others.
 *
 * Invariant: every answer was the catalog's state at some moment between question and answer.
 */
import type { Catalog } from "../../catalog/catalog.ts";
import type { Answers, Query, QueryKind, QueryOf, Topic } from "../../catalog/model/queries.ts";
import type { Subscription, Unwatch } from "../../catalog/tables/watch.ts";
import { filteredIf, type Blocking, type ReadMeta, type Shared, type SharedRead } from "../../api/store.ts";
import { type Clock, runSoon } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import { shuttingDown } from "../../types/errors.ts";
import type { LogIndex, Millis } from "../../types/ids.ts";
import { type Waiter, Waiters, type WaitOptions, withJitter } from "../../time/waiters.ts";
import { LongReads, type RenderedResult } from "./long-reads.ts";
import { LruCache } from "../../structures/lru-cache.ts";

/** How many renderings are kept, and how many bytes they may have together. */
const renderedMaxDefault = 20_000;
const renderedBytesMaxDefault = 64 * 1024 * 1024;
/** How many of them may be negative (see {@link SharedRead.isNegative}). */
const negativeMax = 256;
/**
 * How many waiters are answered in one go. Other work has its turn before the next ones, such as
 * the answer to the writer.
 */
const wokenAtOnceMax = 128;
/** The size of a rendering that does not report its own. */
const unknownRenderingBytes = 1024;

export interface QueryCacheOptions {
  readonly catalog: Pick<Catalog, "evaluate" | "evaluateLong" | "isLong" | "watches">;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: {
    readonly defaultWait: Millis;
    readonly maxWait: Millis;
    readonly renderedMax?: number;
    readonly renderedBytesMax?: number;
    readonly waitersMax?: number;
  };
  /** Returns the current metadata for a result of this index. */
  readonly meta: (index: LogIndex) => ReadMeta;
  /**
   * Called for each read that is answered or waits. `found` is false for an empty list. Must be
   * cheap.
   */
  readonly onQuery?: (query: QueryOf<QueryKind>, found: boolean) => void;
}

type Reader = Waiter<Entry, WaitOptions, Shared<object>>;

interface Entry {
  readonly request: SharedRead<QueryKind, object>;
  readonly waiters: Set<Reader>;
  index: LogIndex;
  /** True if there is an answer, and it is not an empty list. */
  found: boolean;
  isFiltered: boolean | undefined;
  wakes: readonly Topic[];
  unwatch: Unwatch | undefined;
  follower: Subscription | undefined;
  shared: Shared<object> | undefined;
}

export class QueryCache {
  readonly #options: QueryCacheOptions;
  readonly #renderedMax: number;
  readonly #renderedBytesMax: number;
  readonly #entries = new Map<string, Entry>();
  /** The entries with a rendering. */
  readonly #rendered = new LruCache<Entry>((entry) => this.#evict(entry));
  /** The negative ones among them, in the order of their creation. */
  readonly #negative = new LruCache<Entry>((entry) => this.#evict(entry));
  readonly #waiters: Waiters<Entry, WaitOptions, Shared<object>>;
  readonly #long: LongReads;

  constructor(options: QueryCacheOptions) {
    this.#options = options;
    this.#long = new LongReads({ ...options, onMade: (request, made) => this.#keep(request, made) });
    this.#waiters = new Waiters({
      clock: options.clock,
      waitersMax: options.limits.waitersMax,
      onDue: ({ entry }, now) => this.#onDue(entry, now),
      onCancelled: (entry) => this.#dropIfUnused(entry),
    });
    this.#renderedMax = options.limits.renderedMax ?? renderedMaxDefault;
    this.#renderedBytesMax = options.limits.renderedBytesMax ?? renderedBytesMaxDefault;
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
  now<Rendered extends object>(key: string, blocks?: (query: Query) => boolean): Shared<Rendered> | undefined {
    const entry = this.#entries.get(key);
    if (entry?.shared === undefined || entry.follower?.changed !== false || blocks?.(entry.request.query)) return undefined;
    this.#rendered.touch(entry);
    this.#options.onQuery?.(entry.request.query, entry.found);
    return this.#withMeta(entry, entry.shared) as Shared<Rendered>;
  }

  /**
   * Answers at once. With `blocking`, answers when the index passes `minIndex`, when the wait ends,
   * or when a snapshot replaces the state. Rejects with `rejected` (the query is invalid),
   * `cancelled`, `rate-limited` or `closed`.
   */
  read<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: Blocking,
  ): Promise<Shared<Rendered>> {
    // Not `async`, because that would add two promises to each of thousands of waiters.
    try {
      const any = request as unknown as SharedRead<QueryKind, object>;
      const minIndex = blocking?.minIndex ?? 0;
      if (minIndex > 0 && any.view !== undefined) this.#invalidateBelow(any, minIndex);
      if (this.#takesLong(any, minIndex))
        return this.#readLong(any, this.#blockingWait(blocking ?? { minIndex, wait: 0 })) as Promise<Shared<Rendered>>;
      const { entry, answer } = this.#current(any);
      this.#options.onQuery?.(request.query, entry.found);
      if (blocking === undefined || minIndex <= 0 || entry.index > minIndex)
        return Promise.resolve(this.#shared(entry, answer) as Shared<Rendered>);
      return this.#wait(entry, this.#blockingWait(blocking)) as Promise<Shared<Rendered>>;
    } catch (error) {
      return Promise.reject(error);
    }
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

  /** Returns true if an answer must be made, and takes long. */
  #takesLong(request: SharedRead<QueryKind, object>, minIndex: LogIndex): boolean {
    if (request.renderLong === undefined) return false;
    const known = this.#entries.get(request.key);
    const isReady = known?.shared !== undefined || (minIndex > 0 && known !== undefined && known.index <= minIndex);
    return !(isReady && known?.follower?.changed === false) && (request.view ?? this.#options.catalog).isLong(request.query);
  }

  async #readLong(request: SharedRead<QueryKind, object>, blockingWait: WaitOptions): Promise<Shared<object>> {
    const { clock, onQuery, meta } = this.#options;
    const { minIndex, deadline, cancel } = blockingWait;
    for (let first = true; ; first = false) {
      const made = await this.#long.make(request, cancel, minIndex <= 0 ? Number.NEGATIVE_INFINITY : deadline);
      if (first) onQuery?.(request.query, made.found);
      if (minIndex <= 0 || made.index > minIndex || clock.monotonic() >= deadline)
        return { meta: filteredIf(made.meta.isFiltered, meta(made.index)), rendered: made.rendered };
      // If there is no entry, something has changed meanwhile that the waiter must see.
      const entry = this.#entries.get(request.key);
      if (entry !== undefined && entry.index <= minIndex) return this.#wait(entry, blockingWait);
    }
  }

  /** Keeps a long answer like any other, unless it is out of date already. */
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
    // The answer is good enough for those who wait, but not for new readers.
    entry.follower?.close();
    entry.follower = undefined;
  }

  /** Answers the waiters of a long answer. With `due`, any index will do. */
  #handOver(entry: Entry, waiters: readonly Reader[], due: boolean): void {
    this.#discard(entry);
    for (const waiter of waiters) {
      this.#waiters.free(waiter);
      waiter.resolve(this.#readLong(entry.request, due ? { ...waiter.terms, minIndex: 0 } : waiter.terms));
    }
    this.#dropIfUnused(entry);
  }

  /**
   * Returns the entry for a request, brought up to date. `answer` is there if the entry had to be
   * evaluated.
   */
  #current(request: SharedRead<QueryKind, object>): {
    readonly entry: Entry;
    readonly answer: { readonly value: unknown } | undefined;
  } {
    const known = this.#entries.get(request.key);
    if (known !== undefined)
      return { entry: known, answer: known.follower?.changed === false ? undefined : this.#evaluate(known) };
    const entry = newEntry(request);
    const answer = this.#evaluate(entry);
    this.#entries.set(request.key, entry);
    return { entry, answer };
  }

  /**
   * Evaluates an entry again, and drops its rendering. If that throws, forgets the entry and throws
   * the same error.
   */
  #evaluate(entry: Entry): { readonly value: unknown } {
    this.#discard(entry);
    try {
      const { query, view } = entry.request;
      const evaluation = view?.evaluate<QueryKind>(query) ?? this.#options.catalog.evaluate<QueryKind>(query);
      entry.isFiltered = evaluation.isFiltered;
      const { answer } = evaluation;
      entry.found = Array.isArray(answer) ? answer.length > 0 : answer !== undefined;
      this.#follow(entry, evaluation);
      return { value: answer };
    } catch (error) {
      this.#waiters.rejectAll(entry, error);
      this.#drop(entry);
      throw error;
    }
  }

  /** Sets the index of an entry, and follows the rows on which it depends. */
  #follow(entry: Entry, { index, wakes, stales }: Pick<RenderedResult, "index" | "wakes" | "stales">): void {
    const { watches } = this.#options.catalog;
    entry.index = index;
    if (entry.unwatch === undefined || !sameTopics(entry.wakes, wakes)) {
      entry.unwatch?.();
      entry.unwatch = watches.watch(wakes, (abandoned) => this.#onChange(entry, abandoned));
      entry.wakes = wakes;
    }
    entry.follower?.close();
    entry.follower = watches.follow(stales.length === 0 ? wakes : [...wakes, ...stales]);
  }

  #onChange(entry: Entry, abandoned: boolean): void {
    if (entry.waiters.size === 0) {
      this.#drop(entry);
      return;
    }
    // This server may have reached the index of such a reader only now.
    if (entry.request.view !== undefined)
      for (const { terms } of entry.waiters)
        if (terms.minIndex > entry.index) this.#invalidateBelow(entry.request, terms.minIndex);
    if (this.#takesLong(entry.request, 0)) {
      this.#handOver(entry, [...entry.waiters], abandoned);
      return;
    }
    try {
      const answer = this.#evaluate(entry);
      this.#answerWaiters(entry, answer, this.#waiters.wokenBy(entry, entry.index, abandoned));
    } catch (error) {
      // The query or its rendering fails. Only its own waiters get the error, and everybody else
      // goes on.
      this.#waiters.rejectAll(entry, error);
      this.#drop(entry);
    }
  }

  #answerWaiters(entry: Entry, answer: { readonly value: unknown } | undefined, woken: readonly Reader[]): void {
    if (woken.length > 0) {
      const shared = this.#shared(entry, answer);
      for (const waiter of woken) this.#waiters.free(waiter);
      this.#resolve(woken, shared);
    }
    this.#dropIfUnused(entry);
  }

  #resolve(woken: readonly Reader[], shared: Shared<object>): void {
    for (const { resolve } of woken.slice(0, wokenAtOnceMax)) resolve(shared);
    if (woken.length > wokenAtOnceMax) runSoon(this.#options.clock, () => this.#resolve(woken.slice(wokenAtOnceMax), shared));
  }

  /** Returns the rendering, and makes it if there is none. */
  #shared(entry: Entry, answer: { readonly value: unknown } | undefined): Shared<object> {
    this.#rendered.touch(entry);
    if (entry.shared !== undefined) return this.#withMeta(entry, entry.shared);
    const { value } = answer ?? this.#evaluate(entry);
    const meta = filteredIf(entry.isFiltered, this.#options.meta(entry.index));
    let rendered: object & { readonly bytes?: unknown };
    try {
      rendered = entry.request.render(value as Answers[QueryKind] as never, meta);
    } catch (error) {
      this.#dropIfUnused(entry);
      throw error;
    }
    return this.#store(entry, { meta, rendered });
  }

  #store(entry: Entry, shared: Shared<object & { readonly bytes?: unknown }>): Shared<object> {
    const { rendered } = shared;
    entry.shared = shared;
    this.#rendered.set(entry, typeof rendered.bytes === "number" ? rendered.bytes : unknownRenderingBytes);
    if (entry.request.isNegative?.(rendered)) this.#negative.set(entry);
    this.#negative.evictWhile(() => this.#negative.size > negativeMax);
    const isFull = () => this.#rendered.size > this.#renderedMax || this.#rendered.bytes > this.#renderedBytesMax;
    this.#rendered.evictWhile(isFull, (other) => other === entry);
    return shared;
  }

  /**
   * Adds the metadata. Returns the same object while the metadata are the same, which is always so
   * on a leader.
   */
  #withMeta(entry: Entry, shared: Shared<object>): Shared<object> {
    const meta = this.#options.meta(entry.index);
    if (meta.knownLeader === shared.meta.knownLeader && meta.lastContact === shared.meta.lastContact) return shared;
    return { meta: filteredIf(entry.isFiltered, meta), rendered: shared.rendered };
  }

  #blockingWait({ minIndex, wait, cancel }: Blocking): WaitOptions {
    const { clock, random, limits } = this.#options;
    const asked = wait > 0 ? Math.min(wait, limits.maxWait) : limits.defaultWait;
    return { minIndex, deadline: clock.monotonic() + withJitter(random, asked), cancel };
  }

  #wait(entry: Entry, blockingWait: WaitOptions): Promise<Shared<object>> {
    const refusal = this.#waiters.refusal(blockingWait.cancel);
    if (refusal === undefined) return this.#waiters.add(entry, blockingWait);
    this.#dropIfUnused(entry);
    return Promise.reject(refusal);
  }

  #onDue(entry: Entry, now: Millis): void {
    const due = [...entry.waiters].filter((waiter) => waiter.deadline <= now);
    try {
      if (this.#takesLong(entry.request, 0)) this.#handOver(entry, due, true);
      else this.#answerWaiters(entry, entry.follower?.changed === false ? undefined : this.#evaluate(entry), due);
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
    if (entry.shared === undefined) return;
    entry.shared = undefined;
    this.#rendered.delete(entry);
    this.#negative.delete(entry);
  }

  #dropIfUnused(entry: Entry): void {
    if (entry.waiters.size === 0 && entry.shared === undefined) this.#drop(entry);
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
    request,
    waiters: new Set(),
    index: 0,
    found: false,
    isFiltered: undefined,
    wakes: [],
    unwatch: undefined,
    follower: undefined,
    shared: undefined,
  };
}

function sameTopics(left: readonly Topic[], right: readonly Topic[]): boolean {
  return left.length === right.length && left.every((topic, at) => topic === right[at]);
}
