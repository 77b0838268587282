/**
 * Encoded responses that watches keep fresh. Blocking reads wait here, and cost the servers
 * nothing.
 *
 *   first read ──► empty ──answer──► fresh ──error──► ageing ──answer──► fresh
 *                    └─ error, or nobody waits ──► gone ◄── a denial or an eviction, in any state
 */

import { hasErrorCode, shuttingDown } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AclApi } from "../../interfaces/api/acl.ts";
import type { AgentCacheResult } from "../../interfaces/api/cache.ts";
import { type BlockingOptions, type CachedResult, effectiveWait } from "../../interfaces/api/store.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import { type Waiter, Waiters, type WaitOptions } from "../../scheduling/limits/waiters.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import { DeferredResponse, type SharedReadWithSize, type Sized, withDeferredEncoding } from "./deferred-response.ts";
import { CacheEntries, type CacheKey } from "./entries.ts";
import { type CacheWatchOptions, watch } from "./watch.ts";

export interface BackgroundRefreshOptions extends CacheWatchOptions {
  readonly acl: Pick<AclApi, "resolve">;
}

interface Entry extends CacheKey {
  readonly request: SharedReadWithSize;
  readonly waiters: Set<Waiter<Entry, WaitOptions, CachedResult<Sized>>>;
  readonly cancel: CancelSource;
  hit: AgentCacheResult<Sized> | undefined;
  /** When the watch began to fail. Undefined while it works. */
  failedAt: Millis | undefined;
  /** True if the last response that was encoded is not negative. */
  isAdmitted: boolean;
}

export class BackgroundRefreshCache {
  readonly #options: BackgroundRefreshOptions;
  readonly #entries: CacheEntries<Entry>;
  readonly #waiters: Waiters<Entry, WaitOptions, CachedResult<Sized>>;

  constructor(options: BackgroundRefreshOptions, budget: CacheBudget | undefined) {
    this.#options = options;
    this.#entries = new CacheEntries(options.clock, budget, (entry) => this.#onEvicted(entry));
    this.#waiters = new Waiters({
      clock: options.clock,
      onDue: (waiter, now) => this.#onDue(waiter, now),
      onCancelled: (entry) => {
        if (entry.hit === undefined && entry.waiters.size === 0) this.#end(entry, undefined);
      },
    });
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Like that of {@link wait}, the result may have a `DeferredResponse`. See {@link encode}. */
  now(secret: string, key: string): AgentCacheResult<Sized> | undefined {
    const entry = this.#entries.get(secret, key);
    if (entry?.hit === undefined || entry.failedAt === undefined) return entry?.hit;
    return { ...entry.hit, age: this.#options.clock.monotonic() - entry.failedAt };
  }

  /** Waits for the first answer or for a newer one. The caller has looked at {@link now} before. */
  wait(secret: string, request: SharedReadWithSize, { minIndex, wait, cancel }: BlockingOptions): Promise<CachedResult<Sized>> {
    const rejection = this.#waiters.rejectReason(cancel);
    if (rejection !== undefined) return Promise.reject(rejection);
    const { clock, config } = this.#options;
    const entry = this.#entries.get(secret, request.key) ?? this.#begin(secret, request);
    return this.#waiters.add(entry, { minIndex, cancel, deadline: clock.monotonic() + effectiveWait(config(), wait) });
  }

  /** Encodes a deferred response, and keeps the result for the entry's next readers. */
  async encode({ secret, key }: CacheKey, deferred: DeferredResponse): Promise<Sized> {
    const entry = this.#entries.get(secret, key);
    const rendered = await deferred.encode().catch((error: unknown) => {
      // The query is invalid, such as by its filter.
      if (entry !== undefined) this.#end(entry, error);
      throw error;
    });
    if (entry?.hit?.rendered !== deferred) return rendered;

    entry.hit = { ...entry.hit, rendered };
    this.#weigh(entry, rendered);
    return rendered;
  }

  stop(): void {
    const closed = shuttingDown();
    for (const entry of this.#entries.entries()) this.#end(entry, closed);
    this.#waiters.stop();
  }

  #begin(secret: string, original: SharedReadWithSize): Entry {
    const request = withDeferredEncoding({ ...original, options: { ...original.options, token: secret } });
    const cancel = new CancelSource();
    const entry: Entry = {
      secret,
      key: original.key,
      request,
      cancel,
      waiters: new Set(),
      hit: undefined,
      failedAt: undefined,
      isAdmitted: false,
    };
    void watch(this.#options, request, {
      cancel,
      onResult: (cached) => this.#onResult(entry, cached),
      onError: (error) => this.#onError(entry, error),
    });
    return this.#entries.add(entry);
  }

  /** No server checks an ageing entry, so the token's expiry and `down_policy` decide here. */
  #onError(entry: Entry, error: unknown): void {
    const { acl, clock } = this.#options;
    if (entry.hit === undefined || hasErrorCode(error, "permission-denied")) {
      this.#end(entry, error);
      return;
    }
    entry.failedAt ??= clock.monotonic();
    acl.resolve(entry.secret).catch((denial: unknown) => {
      if (entry.failedAt !== undefined && hasErrorCode(denial, "permission-denied")) this.#end(entry, denial);
    });
  }

  #onResult(entry: Entry, cached: CachedResult<Sized>): void {
    const { meta, rendered } = cached;
    // The agent can prolong only a token that it still knows, and hits do not use the token.
    this.#options.acl.resolve(entry.secret).catch(() => {});
    const wentBack = entry.hit !== undefined && meta.index < entry.hit.meta.index;
    entry.hit = { meta, rendered, isHit: true, age: 0 };
    entry.failedAt = undefined;
    this.#waiters.resolveAll(this.#waiters.wokenBy(entry, meta.index, wentBack), cached);
    this.#weigh(entry, rendered);
  }

  #weigh(entry: Entry, rendered: Sized): void {
    if (!(rendered instanceof DeferredResponse)) entry.isAdmitted = !entry.request.isNegative?.(rendered);
    this.#entries.weigh(entry, rendered.bytes, entry.isAdmitted);
  }

  #onDue(waiter: Waiter<Entry, WaitOptions, CachedResult<Sized>>, now: Millis): void {
    const { entry, options } = waiter;
    // A short wait may end before the first result. The store bounds the time for that result.
    const deadline = now + this.#options.config().maxQueryTime;
    this.#waiters.resolve(waiter, entry.hit ?? this.#waiters.add(entry, { ...options, minIndex: 0, deadline }));
  }

  /** Hands the waiters to the store, so that a full cache costs speed and nothing else. */
  #onEvicted(entry: Entry): void {
    const { store, clock } = this.#options;
    entry.cancel.abort();
    for (const waiter of entry.waiters) {
      const { minIndex, deadline, cancel } = waiter.options;
      const wait = Math.max(1, deadline - clock.monotonic());
      this.#waiters.free(waiter);
      waiter.resolve(store.readShared(entry.request, { minIndex, wait, ...(cancel && { cancel }) }));
    }
  }

  #end(entry: Entry, error: unknown): void {
    this.#entries.delete(entry);
    entry.cancel.abort();
    this.#waiters.rejectAll(entry, error);
  }
}
