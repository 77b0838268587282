/**
 * Answers that an agent caches, for callers that accept an old one (docs/reference/cache.md).
 */
import type { QueryKind, QueryOf, QueryResults } from "../catalog/model/queries.ts";
import type { Millis } from "../types/ids.ts";
import type { BlockingOptions, CachedResult, ReadMeta, ReadOptions, SharedRead } from "./store.ts";

export interface CacheMeta {
  /** Whether the answer was there before the question. A read that has waited is no hit. */
  readonly isHit: boolean;
  /**
   * For a read of the store: 0 while its watch works, and else the time since the watch failed. For
   * a fetched value: the time since it was loaded.
   */
  readonly age: Millis;
}

export type AgentCacheResult<Rendered extends object> = CachedResult<Rendered> & CacheMeta;

/** How far an answer of the store or of the cache may be behind the leader. */
export function stalenessOf(found: { readonly meta: ReadMeta; readonly age?: Millis }): Millis {
  return found.meta.lastContact + (found.age ?? 0);
}

export interface ReadResult<Kind extends QueryKind> {
  readonly meta: ReadMeta;
  readonly result: QueryResults[Kind];
}

export interface CacheFetchOptions {
  readonly token?: string | undefined;
  /** A value of this age is loaded again, so 0 always loads. By default any age will do. */
  readonly maxAge?: Millis | undefined;
  /** A value below this age is the answer if loading fails, unless the failure is a denial. */
  readonly staleIfError?: Millis | undefined;
  /**
   * Such a value is also the answer once loading has taken this long, and at once from then on
   * until a load succeeds. By default the caller waits for the outcome.
   */
  readonly waitMax?: Millis | undefined;
}

/** Callers with different secrets never share what a server has answered. */
export interface CacheApi {
  /**
   * Answers from memory, and keeps the answer fresh with one watch. The watch asks with the given
   * consistency; a server answers for its own datacenter from its catalog, also without a leader.
   * Rejects as the store does if there is no answer yet, or if the token is denied.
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
   * Reports the first answer and each later one, until the returned function is called. Tries again
   * after each error. An answer may equal the one before. The callbacks must not throw.
   */
  follow<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    onResult: (found: ReadResult<Kind>) => void,
    onError: (error: unknown) => void,
  ): () => void;

  /**
   * Keeps plain data that no watch can follow. Callers that ask at the same time share one `load`,
   * which therefore must not end with the request of one of them.
   */
  fetch<Value>(
    key: string,
    options: CacheFetchOptions,
    load: () => Promise<Value>,
  ): Promise<{ readonly value: Value } & CacheMeta>;
}
