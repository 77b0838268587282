/** Results that an agent caches, for callers that accept stale data (docs/guides/services.md). */

import type { Millis } from "../../base/types/ids.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import type { BlockingOptions, CachedResult, ReadMeta, ReadOptions, SharedRead } from "./store.ts";

export interface CacheMeta {
  /** Whether the result was cached before the request. A read that had to wait is not a hit. */
  readonly isHit: boolean;
  /**
   * For a read of the store: 0 while its watch works, and else the time since the watch failed. For
   * a fetched value: the time since it was loaded.
   */
  readonly age: Millis;
}

export type AgentCacheResult<Rendered extends object> = CachedResult<Rendered> & CacheMeta;

/** How far a result from the store or the cache may be behind the leader. */
export function stalenessOf(found: { readonly meta: ReadMeta; readonly age?: Millis }): Millis {
  return found.meta.lastContact + (found.age ?? 0);
}

export interface ReadResult<Kind extends QueryKind> {
  readonly meta: ReadMeta;
  readonly result: QueryResults[Kind];
}

export interface CacheFetchOptions {
  readonly token?: string | undefined;
  /** A caller that shares a load with others resumes in a turn of this address. */
  readonly source?: string | undefined;
  /** A value of this age is reloaded, so 0 always reloads. By default any age is accepted. */
  readonly maxAge?: Millis | undefined;
  /**
   * If loading fails, a value below this age is returned instead, unless the failure is a denial.
   */
  readonly staleIfError?: Millis | undefined;
  /**
   * The stale value is also returned once loading has taken this long, and immediately from then on
   * until a load succeeds. By default the caller waits for the load.
   */
  readonly waitMax?: Millis | undefined;
  /**
   * The value may depend on a token that only the servers know, such as a prepared query's own. It
   * is then reloaded after `acl.token_ttl`, but kept while no server responds.
   */
  readonly mayUseOtherToken?: boolean | undefined;
}

/** The agent's cache. Callers with different secrets never share a server's response. */
export interface CacheApi {
  /**
   * Returns a result from memory, and keeps it fresh with one watch. The watch uses the given
   * consistency. A server serves its own datacenter from its catalog, even without a leader.
   * Rejects as the store does if there is no result yet, or if the token is denied.
   */
  read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    blocking?: BlockingOptions,
  ): Promise<ReadResult<Kind> & CacheMeta>;

  /**
   * Like `read`, but keeps an encoded response. `bytes` is the memory that the encoded response
   * takes.
   */
  readShared<Kind extends QueryKind, Rendered extends { readonly bytes: number }>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<AgentCacheResult<Rendered>>;

  /** Returns the encoded response that `readShared` keeps under this key, if there is one. */
  sharedNow<Rendered extends object>(key: string, token?: string): AgentCacheResult<Rendered> | undefined;

  /**
   * Reports the first result and each later one, until the returned function is called. Retries
   * after each error. A result may equal the previous one. The callbacks must not throw.
   */
  follow<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    onResult: (found: ReadResult<Kind>) => void,
    onError: (error: unknown) => void,
  ): () => void;

  /**
   * Caches plain data that cannot be watched. Concurrent callers share one `load`, which therefore
   * must not be cancelled together with the request of one of them.
   */
  fetch<Value>(
    key: string,
    options: CacheFetchOptions,
    load: () => Promise<Value>,
  ): Promise<{ readonly value: Value } & CacheMeta>;
}
