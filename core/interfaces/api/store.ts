/** Queries and commands of the catalog, in this datacenter or in another. */

import type { AuditDetails } from "../../base/audit-details.ts";
import type { Bytes } from "../../base/bytes.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import type {
  Evaluation,
  Query,
  QueryKind,
  QueryOf,
  QueryResults,
  ResultItemOf,
  StreamedEvaluation,
} from "../../state/catalog/model/queries.ts";
import type { SessionRecord } from "../../state/catalog/model/records.ts";

export type Consistency = "default" | "consistent" | "stale";

export interface ReadOptions {
  readonly consistency: Consistency;
  /**
   * "" and undefined mean this agent's own datacenter. If another datacenter cannot be reached, the
   * call rejects with `no-datacenter`.
   */
  readonly datacenter?: string;
  readonly token?: string;
  /**
   * The `lastContact` above which the caller of a stale read will reject the answer. The store then
   * uses no source that could be older than this without knowing it.
   */
  readonly maxStale?: Millis;
  /**
   * Aborted when the client no longer needs the answer. A read that waits for a leader or for a
   * server then ends within a moment, and rejects with `cancelled`. `readShared` ignores this field
   * and uses the one in {@link BlockingOptions}.
   */
  readonly cancel?: Cancel;
  /** @unstable The caller's IP address, for fair scheduling and for a rate limit's warning. */
  readonly source?: string | undefined;
}

export interface WriteOptions {
  /** As in {@link ReadOptions}. */
  readonly datacenter?: string;
  readonly token?: string;
  /** As in {@link ReadOptions}. The write may be carried out anyway. */
  readonly cancel?: Cancel;
  /**
   * @unstable True if `cancel` always means that the caller has given up, and never that it has
   * half-closed its connection. A server then begins no further attempt, which could overwrite the
   * caller's next write.
   */
  readonly isCancelFinal?: boolean;
  /** @unstable As in {@link ReadOptions}. */
  readonly source?: string | undefined;
  /** @unstable `agent.store.write` adds the command's targets and outcome to it. */
  readonly audit?: AuditDetails | undefined;
}

export interface BlockingOptions {
  /**
   * Wait until the index of the result is greater than this. With 0 the read does not wait, and
   * `cancel` has the same meaning as in {@link ReadOptions}.
   */
  readonly minIndex: LogIndex;
  /** 0 means the default. The maximum is `maxQueryTime`. Up to a sixteenth is added at random. */
  readonly wait: Millis;
  /** When this is aborted, the waiting read ends at once and rejects with `cancelled`. */
  readonly cancel?: Cancel;
  /** @unstable As in {@link ReadOptions}, for a read whose options several callers share. */
  readonly source?: string | undefined;
}

export interface ReadMeta {
  readonly index: LogIndex;
  readonly knownLeader: boolean;
  /**
   * The time since this server last heard from the leader or, if it is behind, since its state was
   * last current. 0 on the leader.
   */
  readonly lastContact: Millis;
  /** A fencing token is the `ModifyIndex` of a lock's key plus this. Absent if it is 0. */
  readonly fenceOffset?: number;
  /** Set if rows were left out that the token may not read. */
  readonly isFiltered?: true;
  /** Set if a client agent has answered from a materialized view. */
  readonly isStreamed?: true;
  /**
   * Set if no server has answered a read with `servesStale`. `lastContact` then includes the time
   * since a server did.
   */
  readonly isStale?: true;
}

/** A server counts as behind if its state was last known to be current this long ago. */
export const behindAfter: Millis = 3000;

/**
 * How long a consistent read waits for a leader after blocking queries have failed for lack of one.
 * A lock holder of Consul's Go library repeats its failed watch with such reads, and runs on
 * meanwhile. With `rpc_hold_timeout` for each, another program would have the lock by then.
 */
export const outageHoldTimeout: Millis = 500;

/**
 * How long a write still waits for a former leader once a successor leads. Only the former leader
 * can tell the write's outcome, and it does so if it was merely paused.
 */
export function formerLeaderTimeout(rpcHoldTimeout: Millis): Millis {
  return rpcHoldTimeout / 2;
}

/**
 * How far a materialized view can be behind the leader without knowing it. Before that, the view's
 * server notices that it has no leader, or the client that its connection is dead.
 */
export const viewStalenessMax: Millis = 60_000;

/** Reads and writes the replicated state, in this datacenter or in another one. */
export interface StoreApi {
  /**
   * Evaluates a query once. Rejects with `no-leader`, with `no-datacenter`, or with `rejected` and
   * Consul's text (for example for a broken filter).
   */
  read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
  ): Promise<{ readonly meta: ReadMeta; readonly result: QueryResults[Kind] }>;

  /**
   * Reads and renders once for many callers. All callers with the same `key` (read-key.ts) and
   * the same permissions get the same `Rendered`, which is made once per change. If `blocking` asks
   * for it, the read waits. All waiting reads of one key cost one evaluation per change, and each
   * of them costs a few hundred bytes.
   * @unstable
   */
  readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>>;

  /**
   * Returns what an earlier `readShared` with this key rendered, if it is still fresh and this
   * agent can answer by itself. Costs one lookup in a Map. HTTP and DNS answer most requests this
   * way.
   * @unstable
   */
  sharedNow<Rendered extends object>(key: string, consistency: Consistency, token?: string): CachedResult<Rendered> | undefined;

  /**
   * Sends a command to the leader, and waits until it is applied. Rejects with `no-leader`,
   * `timeout` or `too-large`. A command that the catalog refuses is no error: its result is
   * `rejected`.
   */
  write(command: Command, options?: WriteOptions): Promise<CommandResult>;

  /** Restarts the TTL of a session, and returns it. Returns undefined if it does not exist. */
  renewSession(id: string, options?: WriteOptions): Promise<SessionRecord | undefined>;

  /** The current time for commands, in milliseconds since 1970. */
  now(): number;
}

export interface SharedRead<Kind extends QueryKind, Rendered extends object> {
  readonly key: string;
  readonly query: QueryOf<Kind>;
  readonly options: ReadOptions;
  /**
   * For a stale read of a service's instances that will be repeated. A client agent may then keep a
   * materialized view, and answer from it without asking a server (see {@link viewStalenessMax}).
   */
  readonly keepsView?: true;
  /**
   * For DNS: a stale read that does not block, of a service's instances by tags and health, or of a
   * node without its services. If no server answers, a client agent may answer with the last state
   * that it knew, within the limits of `dns_config`. If it has none, the read fails at once.
   */
  readonly servesStale?: true;
  /**
   * Whether a result says that a name does not exist. An agent caches only a few of these, so that
   * invented names do not evict other results.
   */
  readonly isNegative?: ((rendered: object) => boolean) | undefined;
  /** The caller has asked for caching, so the result is kept even if this is its first read. */
  readonly mustCache?: true;
  /**
   * Only the agent's cache sets this. A materialized view then responds with the result of this
   * function, and renders that state of itself when `render` is called. `bytes` is an estimate.
   */
  readonly defer?: (render: () => Promise<object>, bytes: number) => Rendered;
  /** Only the ACL store sets this. */
  readonly view?: FilteredCatalog | undefined;
  readonly render: (result: QueryResults[Kind], meta: ReadMeta) => Rendered;
  /**
   * Renders a list that is too long for a single turn. It takes the items one by one, and yields
   * after every few kilobytes and at every undefined item, so that other work can go on. `meta` may
   * be called only after the last item. Without this function, `render` renders long lists, too.
   */
  readonly renderLong?:
    | ((items: Iterable<ResultItemOf<Kind> | undefined>, meta: () => ReadMeta) => Generator<undefined, Rendered, undefined>)
    | undefined;
  /** Only `readAsStream` sets this. Such a read is not shared, and never blocks. */
  readonly stream?: StreamOptions<ResultItemOf<Kind>>;
}

export interface StreamOptions<Item> {
  /**
   * The metadata of the read that was too large. Consul's servers send the index after the list.
   */
  readonly earlier: ReadMeta;
  /** Adds pieces to `out`, and yields as {@link SharedRead.renderLong} does. */
  encode(
    items: Iterable<Item | undefined>,
    out: Bytes[],
    list: { readonly meta: ReadMeta; readonly count: number },
  ): Generator<undefined, unknown, undefined>;
}

/** The catalog as readers with certain permissions see it. The methods are those of the catalog. */
export interface FilteredCatalog {
  /** Separates the keys of this view's shared reads from all others. */
  readonly keyPrefix: string;
  evaluate<Kind extends QueryKind>(query: QueryOf<Kind>): Evaluation<QueryResults[Kind]>;
  isLong(query: Query): boolean;
  evaluateLong(query: Query): StreamedEvaluation | undefined;
  /** Stops holding the index of the answer steady, if it is below an `index` of the past. */
  forgetBelow(query: Query, index: LogIndex): void;
}

export interface CachedResult<Rendered extends object> {
  readonly meta: ReadMeta;
  readonly rendered: Rendered;
}

export function withFilteredFlag(isFiltered: boolean | undefined, meta: ReadMeta): ReadMeta {
  return isFiltered === true ? { ...meta, isFiltered } : meta;
}

/** Returns how long a read that requests `wait` blocks, before jitter is added. */
export function effectiveWait(
  config: { readonly defaultQueryTime: Millis; readonly maxQueryTime: Millis },
  wait: Millis,
): Millis {
  return Math.min(wait || config.defaultQueryTime, config.maxQueryTime);
}
