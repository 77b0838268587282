/** Resolves secrets from a server's own catalog. A change of a token or a policy holds at once. */

import { AgentError, hasErrorCode, messageOf, tooManyHeldError } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import { isPrimaryDatacenter } from "../../config/acl.ts";
import type { Consistency } from "../../interfaces/api/store.ts";
import { turnAfterWait } from "../../scheduling/limits/scheduler.ts";
import { anonymousToken, type Caller } from "../../state/acl/acl.ts";
import { aclNotBootstrappedError, uncheckedTokenPrefix, unknownTokenError } from "../../state/acl/denial.ts";
import { hashSecret, hiddenSecret } from "../../state/acl/secrets.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { TokenWithRolesAndPolicies } from "../../state/catalog/model/acl-records.ts";
import { grantTopics, type Subscription, topics } from "../../state/catalog/tables/watch.ts";
import { PermissionWatches } from "./caller-watches.ts";
import { CallerFactory, type CallerFactoryOptions, hasExpired } from "./callers.ts";
import { type Resolver, reauthorizeAttemptsMax, unstablePermissionsError } from "./resolver.ts";
import { TokenSecretCache } from "./secret-map.ts";

const knownMax = 16_384;
/** A change in these tables may affect any token. A restore changes all tables. */
const sharedGrantTopics = [topics.acl("roles"), topics.acl("policies")];

interface KnownCaller {
  readonly caller: Caller;
  /** The resolver's `#generation` when the caller's token was last seen in the catalog. */
  readonly generation: number;
}

/** Says whether a server's catalog is fresh enough for a consistency, and waits until it is. */
export interface CatalogFreshness {
  isFresh(consistency: Consistency): boolean;
  /** Resolves in a turn of `source` if it has to wait. Rejects with `no-leader` or `cancelled`. */
  fresh(consistency: Consistency, cancel?: Cancel, source?: string): Promise<void>;
  hasLeader(): boolean;
}

export interface CatalogResolverOptions extends CallerFactoryOptions {
  readonly catalog: Pick<Catalog, "evaluate" | "tokenIndex" | "watches">;
  readonly store: CatalogFreshness;
}

export class CatalogResolver implements Resolver {
  readonly #options: CatalogResolverOptions;
  readonly #callers: CallerFactory;
  /** Holds only valid secrets, so guesses push nothing out. */
  readonly #known: TokenSecretCache<KnownCaller>;
  readonly #watches: PermissionWatches;
  /** These notice a change in the middle of a batch, before any watcher is woken. */
  #grants: Subscription;
  #sharedGrants: Subscription;
  /** Grows with each change of tokens, roles or policies that was noticed. */
  #generation = 0;

  constructor(options: CatalogResolverOptions) {
    const { clock, crypto, catalog } = options;
    this.#options = options;
    this.#callers = new CallerFactory(options);
    this.#known = new TokenSecretCache(crypto, knownMax, { budget: options.cacheBudget, entryBytes: 1024, newEntriesMax: 1024 });
    this.#watches = new PermissionWatches({ clock, holds: (caller) => this.#holds(caller) });
    this.#grants = catalog.watches.follow(grantTopics);
    this.#sharedGrants = catalog.watches.follow(sharedGrantTopics);
    catalog.watches.watch(grantTopics, () => this.#watches.check());
  }

  resolveNow(secret: string, consistency: Consistency = "default"): Caller | undefined {
    return this.#options.store.isFresh(consistency) ? this.#find(secret) : undefined;
  }

  async resolve(secret: string, cancel?: Cancel, consistency?: Consistency): Promise<Caller> {
    const { store } = this.#options;
    if (consistency === undefined) return this.#resolveForAgent(secret, cancel);
    await store.fresh(consistency, cancel);
    // The token may be newer than a stale catalog.
    if (consistency === "stale" && store.hasLeader() && (this.#find(secret) ?? this.#grantsOf(secret)) === undefined)
      await store.fresh("default", cancel);
    return this.#require(secret);
  }

  watch(caller: Caller, onChange: () => void): () => void {
    return this.#watches.watch(caller, onChange);
  }

  /**
   * Operators need the agent's own endpoints most while there is no leader. The catalog then counts
   * as a cache, if it has caught up since the start: before that, it may hold revoked tokens.
   */
  async #resolveForAgent(secret: string, cancel: Cancel | undefined): Promise<Caller> {
    const { store, config } = this.#options;
    const { downPolicy } = config.acl;
    const isCache = downPolicy !== "deny" && store.isFresh("stale");
    try {
      if (!isCache || store.hasLeader()) await store.fresh("default", cancel);
    } catch (cause) {
      if (cancel?.aborted === true) throw cause;
      if (isCache) return this.#require(secret);
      if (downPolicy === "allow" && this.#isOutage(cause)) return this.#callers.withoutRules("allow");
      const message = `${uncheckedTokenPrefix} (${messageOf(cause)}). Only acl.tokens.agent_recovery works without a leader`;
      throw new AgentError("permission-denied", { message, cause });
    }
    return this.#require(secret);
  }

  /** Catching up and shutting down are no outage. Nor is a full queue, which callers can cause. */
  #isOutage(cause: unknown): boolean {
    return hasErrorCode(cause, "no-leader") && cause !== tooManyHeldError && !this.#options.store.hasLeader();
  }

  #holds(caller: Caller): boolean {
    const current = this.#find(caller.grants?.token.secret ?? anonymousToken.secret, caller);
    return current?.accessor === caller.accessor && current.authorizer.id === caller.authorizer.id;
  }

  /** Reads the catalog again after compiling, because the token may have been revoked meanwhile. */
  async #require(secret: string): Promise<Caller> {
    for (let attempt = 0; attempt < reauthorizeAttemptsMax; attempt++) {
      const caller = this.#find(secret);
      if (caller !== undefined) return caller;
      const grants = this.#grantsOf(secret);
      if (grants === undefined && this.#awaitsBootstrap()) throw aclNotBootstrappedError();
      if (grants === undefined || hasExpired(grants.token, this.#options.clock)) throw unknownTokenError();
      await this.#callers.of(grants);
      await turnAfterWait(this.#options.clock, { source: grants.token.id });
    }
    throw unstablePermissionsError();
  }

  #awaitsBootstrap(): boolean {
    const { catalog, config } = this.#options;
    return isPrimaryDatacenter(config) && catalog.evaluate({ kind: "aclResetIndex" }).result === 0;
  }

  /** Also undefined while long rules are not compiled. */
  #find(secret: string, previous?: Caller): Caller | undefined {
    if (this.#grants.changed) this.#onGrantsChanged();
    const caller = this.#recall(secret) ?? this.#load(secret, previous);
    return hasExpired(caller?.grants?.token, this.#options.clock) ? undefined : caller;
  }

  #onGrantsChanged(): void {
    const { watches } = this.#options.catalog;
    if (this.#sharedGrants.changed) this.#known.clear();
    this.#generation++;

    this.#grants.close();
    this.#sharedGrants.close();
    this.#grants = watches.follow(grantTopics);
    this.#sharedGrants = watches.follow(sharedGrantTopics);
  }

  /** A write of one token, such as a login, does not make the others resolve again. */
  #recall(secret: string): Caller | undefined {
    const known = this.#known.get(secret);
    if (known === undefined || known.generation === this.#generation) return known?.caller;

    const token = known.caller.grants?.token;
    if (token === undefined || this.#options.catalog.tokenIndex(token.id) !== token.modifyIndex) return undefined;
    // A new object makes view.ts look at the origin of the caller's view, which may have gone.
    return this.#remember(secret, { ...known.caller });
  }

  #remember(secret: string, caller: Caller): Caller {
    this.#known.set(secret, { caller, generation: this.#generation });
    return caller;
  }

  #grantsOf(secret: string): TokenWithRolesAndPolicies | undefined {
    const { catalog, crypto } = this.#options;
    if (secret === hiddenSecret) return undefined;
    return catalog.evaluate({ kind: "aclGrants", by: "secretHash", value: hashSecret(crypto, secret) }).result;
  }

  #load(secret: string, previous: Caller | undefined): Caller | undefined {
    const { config } = this.#options;
    const grants = this.#grantsOf(secret);
    // The anonymous token is missing until the first leader has made it.
    if (grants === undefined && secret !== anonymousToken.secret) return undefined;
    const caller =
      grants === undefined ? this.#callers.withoutRules(config.acl.defaultPolicy) : this.#callers.now(grants, previous);
    return caller && this.#remember(secret, caller);
  }
}
