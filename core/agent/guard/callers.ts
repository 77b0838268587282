/** Makes callers of grants. Tokens with the same sources of rules share one compiled `Access`. */
import type { Access } from "../../acl/access.ts";
import { anonymous, type Caller } from "../../acl/acl.ts";
import { accessOf } from "../../acl/compile.ts";
import { rulesOf } from "../../acl/grants.ts";
import type { Grants, PolicyRecord, TokenRecord } from "../../catalog/acl-records.ts";
import type { AclConfig } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, Crypto } from "../../ports/mod.ts";
import { BoundedMap } from "../../types/bounded-map.ts";

const compiledMax = 4096;

export interface CallersOptions {
  readonly crypto: Crypto;
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
}

export class Callers {
  readonly #options: CallersOptions;
  readonly #compiled = new BoundedMap<string, Access>(compiledMax);
  /** Records are immutable, so a number stands for the rules of one, even across a restore. */
  readonly #serials = new WeakMap<PolicyRecord, number>();
  #serial = 0;

  constructor(options: CallersOptions) {
    this.#options = options;
  }

  of(grants: Grants): Caller {
    const { crypto, config } = this.#options;
    const sources = JSON.stringify([
      grants.policies.map((policy) => this.#serialOf(policy)),
      [grants.token, ...grants.roles].map((holder) => [
        holder.serviceIdentities,
        holder.nodeIdentities,
        holder.templatedPolicies,
      ]),
    ]);
    const access = this.#compiled.get(sources) ?? accessOf(crypto, rulesOf(grants, config.datacenter), config.acl.defaultPolicy);
    this.#compiled.set(sources, access);
    return { accessor: grants.token.id, access, grants };
  }

  /** An anonymous caller without rules, for whom `policy` decides everything. */
  withoutRules(policy: AclConfig["defaultPolicy"]): Caller {
    return { accessor: anonymous.accessor, access: accessOf(this.#options.crypto, [], policy), grants: undefined };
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
