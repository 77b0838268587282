/** Makes callers of grants. Tokens with the same rule sources share one compiled `Authorizer`. */

import { AgentError } from "../../base/errors/errors.ts";
import type { AclConfig } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, Crypto } from "../../ports/mod.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import { LruCache } from "../../scheduling/limits/lru-cache.ts";
import { WorkQueue } from "../../scheduling/limits/scheduler.ts";
import { finish, type Steps } from "../../scheduling/limits/steps.ts";
import {
  pendingAclCompilationsMax,
  singleTurnAclRulesLengthMax,
  tokenRulesCharactersMax,
} from "../../scheduling/limits/work-limits.ts";
import { anonymousToken, type Caller } from "../../state/acl/acl.ts";
import type { Authorizer } from "../../state/acl/authorizer.ts";
import { compileAuthorizer } from "../../state/acl/compile.ts";
import { charactersOf, identityLists, legacyTokenRules, tokenRulesInDatacenter } from "../../state/acl/grants.ts";
import type { PolicyRecord, TokenRecord, TokenWithRolesAndPolicies } from "../../state/catalog/model/acl-records.ts";

const compiledMax = 4096;
const compiledBytesPerCharacter = 8;

export interface CallerFactoryOptions {
  readonly cacheBudget?: CacheBudget | undefined;
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
}

export class CallerFactory {
  readonly #options: CallerFactoryOptions;
  readonly #compiled: LruCache<string, Authorizer>;
  readonly #compiling = new Map<string, Promise<Authorizer>>();
  readonly #compileQueue: WorkQueue;
  /** One compilation runs at a time, so that a policy of many tokens is parsed once. */
  #lastCompilation: Promise<void> = Promise.resolve();
  /** Records are immutable, so a number stands for the rules of one, even across a restore. */
  readonly #serials = new WeakMap<PolicyRecord, number>();
  #serial = 0;

  constructor(options: CallerFactoryOptions) {
    this.#options = options;
    this.#compiled = new LruCache(compiledMax, { budget: options.cacheBudget, entryBytes: 4096, newEntriesMax: 256 });
    this.#compileQueue = new WorkQueue(options.clock, "bulk");
  }

  /**
   * Undefined if the rules are long and not compiled yet. Use `of` then. The authorizer of
   * `previous` is reused for the same rules, so that an eviction does not look like a change.
   */
  now(grants: TokenWithRolesAndPolicies, previous?: Caller): Caller | undefined {
    const characters = charactersOf(grants);
    if (characters > tokenRulesCharactersMax) return undefined;
    const key = this.#keyOf(grants);
    const authorizer =
      this.#compiled.get(key) ??
      (previous?.grants && this.#keyOf(previous.grants) === key ? previous.authorizer : undefined) ??
      (characters <= singleTurnAclRulesLengthMax ? finish(this.#compile(grants)) : undefined);
    return authorizer && this.#remember(key, grants, authorizer);
  }

  /**
   * Compiles in turns, so the grants may be out of date afterwards. Rejects with
   * `permission-denied` if the rules are too long, or with `rate-limited`.
   */
  async of(grants: TokenWithRolesAndPolicies): Promise<Caller> {
    const known = this.now(grants);
    if (known !== undefined) return known;
    if (charactersOf(grants) > tokenRulesCharactersMax) {
      const message = `Permission denied: the rules of the token ${grants.token.id} have more than ${tokenRulesCharactersMax} characters. Detach some of its policies or roles`;
      throw new AgentError("permission-denied", { message });
    }
    const key = this.#keyOf(grants);
    const compiling = this.#compiling.get(key) ?? this.#queueCompilation(grants);
    this.#compiling.set(key, compiling);
    try {
      return this.#remember(key, grants, await compiling);
    } finally {
      this.#compiling.delete(key);
    }
  }

  /** An anonymous caller without rules, for whom `policy` decides everything. */
  withoutRules(policy: AclConfig["defaultPolicy"]): Caller {
    return {
      accessor: anonymousToken.accessor,
      authorizer: finish(compileAuthorizer(this.#options.crypto, [], policy)),
      grants: undefined,
    };
  }

  #queueCompilation(grants: TokenWithRolesAndPolicies): Promise<Authorizer> {
    if (this.#compiling.size >= pendingAclCompilationsMax)
      throw new AgentError("rate-limited", { message: "Too many tokens wait for their rules to be compiled. Try again shortly" });
    const compilation = this.#lastCompilation.then(() => this.#compileQueue.run(this.#compile(grants)));
    const ignore = (): void => {};
    this.#lastCompilation = compilation.then(ignore, ignore);
    return compilation;
  }

  *#compile(grants: TokenWithRolesAndPolicies): Steps<Authorizer> {
    const { crypto, config } = this.#options;
    return yield* compileAuthorizer(crypto, yield* tokenRulesInDatacenter(grants, config.datacenter), config.acl.defaultPolicy);
  }

  #remember(key: string, grants: TokenWithRolesAndPolicies, authorizer: Authorizer): Caller {
    const characters = charactersOf(grants);
    this.#compiled.set(key, authorizer, characters * compiledBytesPerCharacter, characters > singleTurnAclRulesLengthMax);
    return { accessor: grants.token.id, authorizer, grants };
  }

  #keyOf(grants: TokenWithRolesAndPolicies): string {
    return JSON.stringify([
      grants.policies.map((policy) => this.#serialOf(policy)),
      identityLists(grants),
      legacyTokenRules(grants.token),
    ]);
  }

  #serialOf(policy: PolicyRecord): number {
    const serial = this.#serials.get(policy) ?? ++this.#serial;
    this.#serials.set(policy, serial);
    return serial;
  }
}

export function hasExpired(token: Pick<TokenRecord, "expires"> | undefined, clock: Pick<Clock, "wall">): boolean {
  return token?.expires !== undefined && token.expires <= clock.wall();
}
