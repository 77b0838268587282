/**
 * Resolves secrets on a server outside the primary datacenter. It asks the primary until its own
 * catalog has a copy of the tokens, which without `enable_token_replication` is never.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import { isPrimaryDatacenter } from "../../config/acl.ts";
import type { Consistency } from "../../interfaces/api/store.ts";
import { anonymousToken, type Caller } from "../../state/acl/acl.ts";
import { CatalogResolver, type CatalogResolverOptions } from "./catalog-resolver.ts";
import { RemoteResolver, type RemoteResolverOptions } from "./remote-resolver.ts";
import type { Resolver } from "./resolver.ts";

type Options = CatalogResolverOptions & RemoteResolverOptions;

/** The resolver that fits a server's datacenter. `fetch` asks the primary. */
export function serverResolver(options: Options): Resolver {
  return isPrimaryDatacenter(options.config) ? new CatalogResolver(options) : new SecondaryResolver(options);
}

class SecondaryResolver implements Resolver {
  readonly #options: Options;
  readonly #own: Resolver;
  readonly #primary: Resolver;
  /** Never goes back, or the primary's cached answers could bring a revoked token back. */
  #hadCopy = false;

  constructor(options: Options) {
    this.#options = options;
    this.#own = new CatalogResolver(options);
    this.#primary = new RemoteResolver(options);
  }

  resolveNow(secret: string, consistency?: Consistency): Caller | undefined {
    if (consistency !== undefined && !this.#options.store.isFresh(consistency)) return undefined;
    return this.#current().resolveNow(secret, consistency);
  }

  async resolve(secret: string, cancel?: Cancel, consistency?: Consistency): Promise<Caller> {
    // The ACL checks read rows of the catalog, wherever the token comes from.
    if (consistency !== undefined && this.#current() === this.#primary) await this.#options.store.fresh(consistency, cancel);
    return this.#current().resolve(secret, cancel, consistency);
  }

  watch(caller: Caller, onChange: () => void): () => void {
    return this.#current().watch(caller, onChange);
  }

  /** Only replication brings the anonymous token into this catalog. */
  #current(): Resolver {
    const { config, catalog } = this.#options;
    this.#hadCopy ||=
      config.acl.replicatesTokens && catalog.evaluate({ kind: "aclToken", id: anonymousToken.accessor }).result !== undefined;
    return this.#hadCopy ? this.#own : this.#primary;
  }
}
