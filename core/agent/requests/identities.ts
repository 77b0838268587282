/**
 * Finds out who is behind a request: the token of its secret, and the nodes at its address. Nothing
 * that a caller says about itself is used, because it could name somebody else.
 */
import { anonymousToken, type Caller } from "../../acl/acl.ts";
import type { AclApi } from "../../api/acl.ts";
import type { Member } from "../../api/cluster.ts";
import type { Clock } from "../../ports/clock.ts";
import type { AuditToken } from "../../types/audit.ts";
import type { Millis } from "../../types/ids.ts";

/** Beyond so many lookups in progress, a token that is not cached stays unidentified. */
const lookupsMax = 16_384;
/** Building the index of thousands of members for each request would be too slow. */
const indexAgeMax: Millis = 1000;
/** Several agents can share an address, but rarely do outside of tests. */
const nodesPerAddressMax = 8;

export interface CallerIdentitiesOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly acl: () => Pick<AclApi, "resolve" | "resolveNow">;
  /** The members of the LAN pool, and the servers of other datacenters. */
  readonly members: () => readonly Pick<Member, "name" | "address" | "status">[];
}

export class CallerIdentities {
  readonly #options: CallerIdentitiesOptions;
  #lookups = 0;
  #nodesByAddress = new Map<string, string[]>();
  #indexedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: CallerIdentitiesOptions) {
    this.#options = options;
  }

  /** Resolves with undefined if ACLs are off, or if the secret is invalid or cannot be checked. */
  async tokenOf(secret: string | undefined): Promise<AuditToken | undefined> {
    const caller = this.#options.acl().resolveNow(secret) ?? (await this.#lookUp(secret));
    if (caller === undefined || caller.accessor === "") return undefined;

    const token = caller.grants?.token;
    // With `down_policy = "allow"`, the anonymous caller stands in for a token that is unchecked.
    const isStandIn = token === undefined && caller.accessor === anonymousToken.accessor;
    if (isStandIn && secret && secret !== anonymousToken.secret) return undefined;
    return { accessorId: caller.accessor, description: token?.description ?? "", createTime: token?.created };
  }

  nodesAt(address: string): readonly string[] {
    const now = this.#options.clock.monotonic();
    if (now - this.#indexedAt >= indexAgeMax) {
      this.#nodesByAddress = this.#indexMembers();
      this.#indexedAt = now;
    }
    return this.#nodesByAddress.get(address) ?? [];
  }

  async #lookUp(secret: string | undefined): Promise<Caller | undefined> {
    if (this.#lookups >= lookupsMax) return undefined;
    this.#lookups++;
    try {
      return await this.#options.acl().resolve(secret);
    } catch {
      return undefined;
    } finally {
      this.#lookups--;
    }
  }

  #indexMembers(): Map<string, string[]> {
    const index = new Map<string, string[]>();
    for (const { name, address, status } of this.#options.members()) {
      if (status === "left") continue;
      const names = index.get(address) ?? [];
      if (names.length < nodesPerAddressMax) names.push(name);
      index.set(address, names);
    }
    return index;
  }
}
