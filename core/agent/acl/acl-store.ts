/**
 * ACL enforcement in front of a server's store. It is not used if ACLs are disabled.
 *
 *   secret ──resolver──► caller ──┬─ command ── commands.ts: allowed? ─────────────► store
 *                                 └─ query ──── queries.ts: allowed? ─┬─ sees all ─► store
 *                                                                     └─ view.ts ──► store
 *
 * Invariants
 * - A result is returned only if the caller's permissions are unchanged after computing it.
 * - Readers share a result only if they see all of it, or have the same permissions. Others
 *   share the rows before their filters, and an encoded response if the filtered ones are equal.
 * - A command takes effect only on rows with the names that it was allowed for.
 * - A denial is never shared, because it names the token.
 *
 *   resolver.ts                 from a secret to a caller: catalog-, remote- and secondary-resolver.ts
 *   callers.ts, secret-map.ts   the callers that are already resolved
 *   caller-watches.ts           revocation while a request waits
 *   writes.ts                   the checks of commands
 *   gets.ts                     hidden rows in transactions
 *   last-removal.ts             the index of a filtered answer
 *   shared-responses.ts         one encoded response for equal filtered answers
 *   acl.ts                      the agent's own tokens
 */

import { AgentError } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import type {
  BlockingOptions,
  CachedResult,
  Consistency,
  FilteredCatalog,
  ReadMeta,
  ReadOptions,
  SharedRead,
  StoreApi,
  WriteOptions,
} from "../../interfaces/api/store.ts";
import { routeGlobalWrite, tokenForRemote } from "../../interfaces/operations/remote-datacenter.ts";
import { LruCache } from "../../scheduling/limits/lru-cache.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { Caller } from "../../state/acl/acl.ts";
import { permissionDeniedError } from "../../state/acl/denial.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import { requireVisible } from "../../state/catalog/model/connect-records.ts";
import type { Query, QueryKind, QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import type { SessionRecord } from "../../state/catalog/model/records.ts";
import type { CatalogFreshness } from "./catalog-resolver.ts";
import { missingForChanges } from "./changes.ts";
import { serverOnlyError } from "./commands.ts";
import { mayQuery, mayReadAllRows, type RequiredPermissions, requiredPermissions } from "./queries.ts";
import { type Resolver, reauthorizeAttemptsMax, secretOrAnonymous, unstablePermissionsError } from "./resolver.ts";
import { SharedResponses } from "./shared-responses.ts";
import { FilteredCatalogs, type FilteredCatalogsOptions } from "./view.ts";
import { AclWrites, type AclWritesOptions } from "./writes.ts";

const authorizedReadsMax = 16_384;
/**
 * Reads with a longer cache key are authorized every time, which also bounds the cache's memory.
 */
const keyLengthMax = 512;

/**
 * The maximum number of times that a command is authorized, if its preconditions keep changing
 * before it is applied.
 */
const decisionsMax = 16;

type Found<Kind extends QueryKind> = { readonly meta: ReadMeta; readonly result: QueryResults[Kind] };

/** A server's underlying store, which does not check tokens. */
export interface UnauthenticatedStore extends StoreApi, CatalogFreshness {
  read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions, view?: FilteredCatalog): Promise<Found<Kind>>;
  meta(index: LogIndex): ReadMeta;
  /** Resolves when the catalog has the leader's tokens, roles and policies. */
  freshAcls(cancel?: Cancel, source?: string): Promise<void>;
}

export interface AclStoreOptions extends FilteredCatalogsOptions, Pick<AclWritesOptions, "acl"> {
  readonly store: UnauthenticatedStore;
  readonly resolver: Resolver;
}

/** Enforces ACLs on a store. A request without a token uses the anonymous token. */
export class AclStore implements StoreApi {
  readonly #options: AclStoreOptions;
  readonly #store: UnauthenticatedStore;
  readonly #resolver: Resolver;
  readonly #views: FilteredCatalogs;
  /**
   * Caches authorized reads: maps the view's prefix and the read's key to the underlying store's
   * key. Authorization depends only on the permissions and the query, so a repeated read skips the
   * check.
   */
  readonly #authorizedReads: LruCache<string, string>;
  readonly #sharedResponses: SharedResponses;
  readonly #writes: AclWrites;

  constructor(options: AclStoreOptions) {
    this.#options = options;
    this.#store = options.store;
    this.#resolver = options.resolver;
    this.#views = new FilteredCatalogs(options);
    this.#authorizedReads = new LruCache(authorizedReadsMax, {
      budget: options.cacheBudget,
      entryBytes: 256,
      newEntriesMax: 512,
    });
    this.#sharedResponses = new SharedResponses(options.cacheBudget);
    this.#writes = new AclWrites({ ...options, views: this.#views });
  }

  now(): number {
    return this.#store.now();
  }

  async read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions): Promise<Found<Kind>> {
    if (this.#isRemote(options)) return this.#store.read<Kind>(query, await this.#leaving(options));
    return this.#checked(query, options, options.cancel, async (caller, view) => {
      const found = this.#deniedTxn<Kind>(caller, query) ?? (await this.#store.read<Kind>(query, options, view));
      requireVisible(found.result);
      return found;
    });
  }

  readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>> {
    const { query, options } = request;
    if (this.#isRemote(options))
      return this.#leaving(options).then((leaving) => this.#store.readShared({ ...request, options: leaving }, blocking));
    return this.#checked(query, options, blocking?.cancel, (caller, view, isFirst) => {
      const denied = this.#deniedTxn<Kind>(caller, query);
      if (denied !== undefined)
        return Promise.resolve({ meta: denied.meta, rendered: request.render(denied.result, denied.meta) });
      const key = this.#views.keyPrefixOf(caller) + request.key;
      const isKept = request.key.length <= keyLengthMax && (request.mustCache || this.#authorizedReads.admits(key));
      // An unfiltered result is shared by all callers that may see all of it.
      if (isKept) this.#authorizedReads.set(key, view === undefined ? request.key : key);
      const filteredRequest = view === undefined ? request : { ...this.#sharedResponses.around(request), key, view };
      if (blocking === undefined || blocking.minIndex <= 0) return this.#store.readShared(filteredRequest, blocking);
      return isFirst
        ? this.#wait(caller, filteredRequest, blocking)
        : this.#store.readShared(filteredRequest, { ...blocking, minIndex: 0 });
    });
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency, token?: string): CachedResult<Rendered> | undefined {
    // A stale token lookup is safe here: the store returns a result only if its catalog meets the
    // requested consistency, and the token was read from the same catalog.
    const caller = this.#resolver.resolveNow(secretOrAnonymous(token), "stale");
    const storeKey = caller && this.#authorizedReads.get(this.#views.keyPrefixOf(caller) + key);
    if (caller === undefined || storeKey === undefined) return undefined;

    // A filtered result keeps its index only while its view knows a valid token.
    if (storeKey !== key) this.#views.of(caller);
    return this.#store.sharedNow<Rendered>(storeKey, consistency);
  }

  write(command: Command, given: WriteOptions = {}): Promise<CommandResult> {
    const options = routeGlobalWrite(command, given, this.#options.config);
    if (this.#isRemote(options)) return this.#leaving(options).then((leaving) => this.#store.write(command, leaving));
    return this.#decideAndWrite(command, options, decisionsMax);
  }

  /** Not `async`, because the extra promises would be a tenth of the cost of ACL enforcement. */
  #decideAndWrite(command: Command, options: WriteOptions, decisionsLeft: number): Promise<CommandResult> {
    const isFirst = decisionsLeft === decisionsMax;
    let written: Promise<CommandResult>;
    try {
      const known = this.#writerNow(options);
      written =
        known === undefined
          ? this.#writer(options).then((caller) => this.#writes.write(caller, command, options, isFirst))
          : Promise.resolve(this.#writes.write(known, command, options, isFirst));
    } catch (error) {
      return Promise.reject(error);
    }
    // The write of a key has no preconditions.
    if (command.kind === "kv" || decisionsLeft === 1) return written;
    return written.then((result) =>
      result.kind === "rejected" && result.isOutdated ? this.#decideAndWrite(command, options, decisionsLeft - 1) : result,
    );
  }

  /** Checks permissions as `write` would, without writing. For commands that are batched first. */
  async permit(command: Extract<Command, { readonly kind: "coordinates" }>, options: WriteOptions): Promise<void> {
    this.#writes.check(await this.#writer(options), command);
  }

  async renewSession(id: string, options: WriteOptions = {}): Promise<SessionRecord | undefined> {
    if (this.#isRemote(options)) return this.#store.renewSession(id, await this.#leaving(options));

    // The node of a session never changes, so a follower need not wait for unrelated writes.
    const isKnown = this.#options.catalog.evaluate({ kind: "session", id }).result !== undefined;
    const { cancel, source } = options;
    await (isKnown ? this.#store.freshAcls(cancel, source) : this.#store.fresh("default", cancel, source));
    return this.#writes.renewSession(await this.#resolveLocally(options), id, options);
  }

  /**
   * Repeats a read until the caller's permissions are the same before and after it. The read brings
   * the catalog up to date, so a follower does not need a second round trip to the leader for the
   * token.
   */
  async #checked<Result>(
    query: Query,
    { token, consistency }: ReadOptions,
    cancel: Cancel | undefined,
    read: (caller: Caller, view: FilteredCatalog | undefined, isFirst: boolean) => Promise<Result | undefined>,
  ): Promise<Result> {
    const secret = secretOrAnonymous(token);
    const required = this.#permissionsOf(query);
    let caller = this.#resolver.resolveNow(secret, "stale");
    // A denied request performs no read that would refresh the catalog, so resolve the token again
    // before denying it.
    if (caller === undefined || !mayQuery(caller.authorizer, required) || query.kind === "txnRead")
      caller = await this.#resolver.resolve(secret, cancel, consistency);
    for (let attempt = 0; attempt < reauthorizeAttemptsMax; attempt++) {
      if (required.demands === "server") throw serverOnlyError(query.kind);
      if (required.demands !== undefined) this.#options.acl.demand(caller, required.demands);
      for (const permission of required.demandsEach ?? []) this.#options.acl.demand(caller, permission);
      const missing = required.changes && missingForChanges(caller.authorizer, required.changes);
      if (missing !== undefined) this.#options.acl.demand(caller, missing);
      let made: Result | undefined;
      try {
        made = await read(caller, this.#viewFor(caller, required), attempt === 0);
      } catch (error) {
        throw withAccessor(error, caller, required);
      }
      const permissions = caller.authorizer.id;
      caller = this.#resolver.resolveNow(secret, "stale") ?? (await this.#resolver.resolve(secret, cancel, "stale"));
      if (made !== undefined && caller.authorizer.id === permissions) return made;
    }
    throw unstablePermissionsError();
  }

  /** Resolves with undefined as soon as the caller's permissions change. */
  async #wait<Kind extends QueryKind, Rendered extends object>(
    caller: Caller,
    request: SharedRead<Kind, Rendered>,
    { minIndex, wait, cancel: given, source }: BlockingOptions,
  ): Promise<CachedResult<Rendered> | undefined> {
    const cancel = new CancelSource();
    const end = abortWith(given, cancel);
    const unwatch = this.#resolver.watch(caller, end);
    const { origin } = this.#views.of(caller);
    origin.waiters++;
    try {
      return await this.#store.readShared(request, { minIndex, wait, cancel, source });
    } catch (error) {
      if (cancel.aborted && given?.aborted !== true) return undefined;
      throw error;
    } finally {
      origin.waiters--;
      unwatch();
      end();
    }
  }

  /** A transaction reports denials in its result, and does not reject. */
  #deniedTxn<Kind extends QueryKind>(caller: Caller, query: Query): Found<Kind> | undefined {
    if (query.kind !== "txnRead") return undefined;
    const result: QueryResults["txnRead"] = {
      results: [],
      errors: this.#writes.denialsOf(caller, query.ops, this.#options.catalog.rows),
    };
    return result.errors.length === 0 ? undefined : { meta: this.#store.meta(1), result: result as QueryResults[Kind] };
  }

  #permissionsOf(query: Query): RequiredPermissions {
    return requiredPermissions(query, this.#options.config.acl.demandsKeyList);
  }

  #viewFor(caller: Caller, permissions: RequiredPermissions): FilteredCatalog | undefined {
    return mayReadAllRows(caller.authorizer, permissions) ? undefined : this.#views.of(caller);
  }

  #writerNow({ token }: WriteOptions): Caller | undefined {
    return this.#store.isFresh("default") ? this.#resolver.resolveNow(secretOrAnonymous(token), "stale") : undefined;
  }

  /** The rows that a command replaces must be fresh, even for a token of a remote datacenter. */
  async #writer(options: WriteOptions): Promise<Caller> {
    await this.#store.fresh("default", options.cancel, options.source);
    return this.#resolveLocally(options);
  }

  #resolveLocally({ token, cancel }: WriteOptions): Caller | Promise<Caller> {
    const secret = secretOrAnonymous(token);
    return this.#resolver.resolveNow(secret, "stale") ?? this.#resolver.resolve(secret, cancel, "stale");
  }

  #isRemote({ datacenter }: WriteOptions): boolean {
    return datacenter !== undefined && datacenter !== "" && datacenter !== this.#options.config.datacenter;
  }

  async #leaving<Options extends WriteOptions>(options: Options): Promise<Options> {
    return { ...options, token: await tokenForRemote(this.#resolver, options.token) };
  }
}

/**
 * Adds the caller's accessor ID to a denial. Readers with equal permissions share the error for a
 * hidden row, but each denial must name its own token.
 */
function withAccessor(error: unknown, { accessor }: Caller, { rows: [resource] }: RequiredPermissions): unknown {
  if (!(error instanceof AgentError) || error.cause !== "hidden" || resource === undefined || resource === "secret") return error;
  return permissionDeniedError(accessor, { resource: resource === "jwt-provider" ? "mesh" : resource, action: "read" });
}
