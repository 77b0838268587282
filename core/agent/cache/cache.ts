/**
 * The agent's cache.
 *
 *   read, readShared ─┬─ at a server, its own datacenter ──► the store's shared reads: no second copy
 *                     └─ else ──► watched.ts ──► watch.ts ──► one blocking read for each entry
 *   follow ────────────────────────────────────► watch.ts
 *   fetch ──────────────────────► fetched.ts     values that grow old until somebody wants a newer one
 *
 *   entries.ts             holds entries within a number, a size and an idle time
 *   deferred-response.ts   encodes a changed list of instances only when somebody reads it
 *
 * An entry belongs to one secret, and ends as soon as a server denies that secret, or the agent
 * does while no server answers. An unused cache has no timer and makes no call.
 */

import { copyOfText } from "../../base/bytes.ts";
import type { AgentTokensApi } from "../../interfaces/api/acl.ts";
import type { AgentCacheResult, CacheApi, CacheFetchOptions, CacheMeta, ReadResult } from "../../interfaces/api/cache.ts";
import type { BlockingOptions, ReadOptions, SharedRead } from "../../interfaces/api/store.ts";
import { readCacheKey } from "../../interfaces/operations/read-key.ts";
import type { Metrics } from "../../ports/telemetry.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import { cacheKeyLengthMax } from "../../scheduling/limits/work-limits.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { Caller } from "../../state/acl/acl.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import { sizeOf } from "../../state/catalog/model/size.ts";
import { secretOrAnonymous } from "../acl/resolver.ts";
import { DeferredResponse, type SharedReadWithSize } from "./deferred-response.ts";
import { MaxAgeCache } from "./fetched.ts";
import { CacheMetrics } from "./metrics.ts";
import { watch } from "./watch.ts";
import { BackgroundRefreshCache, type BackgroundRefreshOptions } from "./watched.ts";

export interface AgentCacheOptions extends Omit<BackgroundRefreshOptions, "metrics"> {
  readonly tokens: Pick<AgentTokensApi, "get">;
  readonly metrics: Metrics;
}

export class AgentCache implements CacheApi {
  readonly #options: BackgroundRefreshOptions & Pick<AgentCacheOptions, "tokens">;
  readonly #watched: BackgroundRefreshCache;
  readonly #fetched: MaxAgeCache;
  readonly #stopping = new CancelSource();

  constructor(options: AgentCacheOptions, budget?: CacheBudget) {
    this.#options = { ...options, metrics: new CacheMetrics(options.metrics) };
    this.#watched = new BackgroundRefreshCache(this.#options, budget);
    this.#fetched = new MaxAgeCache(options.clock, budget);
  }

  async read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    blocking?: BlockingOptions,
  ): Promise<ReadResult<Kind> & CacheMeta> {
    const { cancel } = options;
    const blockingWait = { minIndex: 0, wait: 0, ...(cancel && { cancel }), ...blocking };
    const { rendered, ...found } = await this.readShared(plainRead<Kind>(query, options), blockingWait);
    if (query.kind === "caRoots")
      this.#options.metrics.onRootsRead({ isHit: found.isHit, isBlocking: blockingWait.minIndex > 0 });
    return { ...found, result: rendered.result };
  }

  async readShared<Kind extends QueryKind, Rendered extends { readonly bytes: number }>(
    request: SharedRead<Kind, Rendered>,
    blocking: BlockingOptions = { minIndex: 0, wait: 0 },
  ): Promise<AgentCacheResult<Rendered>> {
    const { key, options } = request;
    const secret = this.#secretOf(options.token);
    const kept = this.#kept(key, options.token);
    const isHit = kept !== undefined && (blocking.minIndex <= 0 || kept.meta.index > blocking.minIndex);
    const found = isHit ? kept : await this.#readMissing(secret, request as unknown as SharedReadWithSize, blocking);

    const rendered =
      found.rendered instanceof DeferredResponse ? await this.#watched.encode({ secret, key }, found.rendered) : found.rendered;
    return this.#counted({ ...found, rendered: rendered as Rendered });
  }

  async #readMissing(secret: string, request: SharedReadWithSize, blocking: BlockingOptions): Promise<AgentCacheResult<object>> {
    const { key, options } = request;
    const { server, datacenter } = this.#options.config();
    const isHere = server && (options.datacenter || datacenter) === datacenter;
    const isStale = isHere || this.#stopping.aborted;
    const isWatched = !isStale && key.length + secret.length <= cacheKeyLengthMax;
    const effectiveRequest: SharedReadWithSize = isStale
      ? { ...request, mustCache: true, options: { ...options, consistency: "stale" } }
      : request;
    const cached = await (isWatched
      ? this.#watched.wait(copyOfText(secret), request, blocking)
      : this.#options.store.readShared(effectiveRequest, blocking));
    return { meta: cached.meta, rendered: cached.rendered, isHit: false, age: 0 };
  }

  sharedNow<Rendered extends object>(key: string, token?: string): AgentCacheResult<Rendered> | undefined {
    const kept = this.#kept(key, token) as AgentCacheResult<Rendered> | undefined;
    return kept === undefined || kept.rendered instanceof DeferredResponse ? undefined : this.#counted(kept);
  }

  follow<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    onResult: (found: ReadResult<Kind>) => void,
    onError: (error: unknown) => void,
  ): () => void {
    const cancel = new CancelSource();
    const end = abortWith(this.#stopping, cancel);
    // A follower keeps its answer itself, and the store merges the waits of equal followers.
    void watch(this.#options, plainRead<Kind>(query, options), {
      cancel,
      onResult: ({ meta, rendered }) => onResult({ meta, result: rendered.result }),
      onError,
    });
    return end;
  }

  async fetch<Value>(
    key: string,
    options: CacheFetchOptions,
    load: () => Promise<Value>,
  ): Promise<{ readonly value: Value } & CacheMeta> {
    // No watch reports that the token has lost a permission, so each request checks.
    const permissions = permissionsVersionOf(await this.#options.acl.resolve(options.token));
    const secret = copyOfText(this.#secretOf(options.token));
    const { acl } = this.#options.config();
    const limits = { ...options, recheckAge: acl.isEnabled && options.mayUseOtherToken ? acl.tokenTtl : undefined };
    return this.#counted(await this.#fetched.fetch(secret, `${permissions}\n${key}`, limits, () => this.#load(load)));
  }

  /** Called once a second. */
  emitMetrics(): void {
    this.#options.metrics.onEntries(this.#watched.size + this.#fetched.size);
  }

  /** Ends all watches, and rejects waiting reads with `closed`. */
  stop(): void {
    this.#stopping.abort();
    this.#watched.stop();
    this.#fetched.stop();
  }

  #load<Value>(load: () => Promise<Value>): Promise<Value> {
    const { metrics } = this.#options;
    const loading = load();
    loading.then(
      () => metrics.onFetched(undefined, true),
      () => metrics.fetchErrors.add(1),
    );
    return loading;
  }

  #kept(key: string, token: string | undefined): AgentCacheResult<object> | undefined {
    const watched = this.#watched.now(this.#secretOf(token), key);
    if (watched !== undefined) return watched;
    const own = this.#options.store.sharedNow(key, "stale", token);
    return own && { meta: own.meta, rendered: own.rendered, isHit: true, age: 0 };
  }

  /** Never empty, so that a watch keeps its permissions when the default token changes. */
  #secretOf(token: string | undefined): string {
    return secretOrAnonymous(token || this.#options.tokens.get("default"));
  }

  #counted<Found extends CacheMeta>(found: Found): Found {
    const { hits, misses } = this.#options.metrics;
    (found.isHit ? hits : misses).add(1);
    return found;
  }
}

/** The authorizer has only the rules of this datacenter, but a value may come from another one. */
function permissionsVersionOf({ authorizer, grants }: Caller): string {
  const records = grants === undefined ? [] : [grants.token, ...grants.roles, ...grants.policies];
  return `${authorizer.id} ${records.map(({ modifyIndex }) => modifyIndex).join()}`;
}

/** A shared read that keeps its result unencoded. It outlives its first caller's `cancel`. */
function plainRead<Kind extends QueryKind>(
  query: QueryOf<Kind>,
  { cancel: _, ...options }: ReadOptions,
): SharedRead<Kind, { readonly result: QueryResults[Kind]; readonly bytes: number }> {
  return {
    key: readCacheKey(query, options, ["cache"]),
    query,
    options,
    render: (result) => ({ result, bytes: sizeOf(result) }),
  };
}
