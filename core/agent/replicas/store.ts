/**
 * A replica's store and ACLs. Behind the entrance they are made of the same parts as a server's.
 *
 *   request ─► ReplicaStore: looks at head and ring ─► guard ─► LocalReads ─► SharedReads
 */
import { type AclApi, withoutAcls } from "../../api/acl.ts";
import type { Denials } from "../../acl/denials.ts";
import type { Blocking, Consistency, ReadOptions, SharedRead, StoreApi } from "../../api/store.ts";
import type { QueryKind, QueryOf } from "../../catalog/queries.ts";
import { isPrimary } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Runtime } from "../../ports/mod.ts";
import type { Head } from "../../threads/head.ts";
import { AgentError } from "../../types/errors.ts";
import type { Memos } from "../../types/memos.ts";
import { needsAuthority } from "../ca/authority.ts";
import { roleAcl } from "../guard/acl.ts";
import { CatalogResolver } from "../guard/catalog-resolver.ts";
import { GuardedStore } from "../guard/guard.ts";
import { hasCopyOfTokens } from "../guard/secondary-resolver.ts";
import { LocalReads, sharedReadsOf } from "../server/local-reads.ts";
import type { SharedReads } from "../server/shared-reads.ts";
import { StoreMetrics } from "../server/store-metrics.ts";
import type { Copy } from "./copy.ts";
import { ReplicaFreshness } from "./freshness.ts";
import type { MainTime } from "./main-time.ts";

interface ReplicaStoreOptions extends Pick<Runtime, "clock" | "crypto" | "random" | "metrics"> {
  /** No reload changes the parts that are used here. */
  readonly config: AgentConfig;
  readonly mainTime: MainTime;
  readonly head: Head;
  readonly copy: Copy;
  readonly denials: Pick<Denials, "note">;
  readonly memos: Memos;
}

/** Here and in `acl`, a caller without a secret is anonymous. */
export class ReplicaStore implements StoreApi {
  readonly acl: AclApi = withoutAcls;
  readonly shared: SharedReads;
  readonly write = refuse;
  readonly renewSession = refuse;
  readonly #options: ReplicaStoreOptions;
  readonly #freshness: ReplicaFreshness;
  readonly #inner: StoreApi;
  #knowsTokens: boolean;
  #reads = 0;

  constructor(options: ReplicaStoreOptions) {
    const { config, copy, denials } = options;
    const given = { ...options, catalog: copy.catalog, metrics: new StoreMetrics(options.metrics) };
    const freshness = new ReplicaFreshness(given);
    this.#options = options;
    this.#freshness = freshness;
    this.#knowsTokens = !config.acl.isEnabled || isPrimary(config);
    this.shared = sharedReadsOf({ ...given, contact: freshness });
    const datacenters = { store: notHere };
    const reads = new LocalReads({
      ...given,
      freshness,
      contact: freshness,
      shared: this.shared,
      datacenters,
      currentConfig: () => config,
    });
    reads.dependOn({ holdsBack: needsAuthority, prepare: refuse });
    const store = Object.assign(reads, { now: () => this.now(), write: refuse, renewSession: refuse });
    this.#inner = store;
    if (!config.acl.isEnabled) return;

    const resolver = new CatalogResolver({ ...given, store });
    const acl = roleAcl(resolver, denials);
    this.#inner = new GuardedStore({ ...given, store, resolver, acl });
    this.acl = {
      ...acl,
      resolve: (secret, cancel) => (this.#enter() ? acl.resolve(secret, cancel) : refuse()),
      resolveNow: (secret) => (this.#enter() ? acl.resolveNow(secret) : undefined),
    };
  }

  get reads(): number {
    return this.#reads;
  }

  /** False while only the primary datacenter can tell the rights of a token. */
  knowsTokens(): boolean {
    this.#knowsTokens ||= hasCopyOfTokens(this.#options.config, this.#options.copy.catalog);
    return this.#knowsTokens;
  }

  now(): number {
    return this.#options.clock.wall();
  }

  read<Kind extends QueryKind>(query: QueryOf<Kind>, options: ReadOptions) {
    return this.#enter() ? this.#counted(this.#inner.read<Kind>(query, options)) : refuse();
  }

  readNow<Kind extends QueryKind>(query: QueryOf<Kind>, consistency: Consistency, token?: string) {
    return this.#enter() ? this.#counted(this.#inner.readNow<Kind>(query, consistency, token)) : undefined;
  }

  readShared<Kind extends QueryKind, Rendered extends object>(request: SharedRead<Kind, Rendered>, blocking?: Blocking) {
    return this.#enter() ? this.#counted(this.#inner.readShared(request, blocking)) : refuse();
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency, token?: string) {
    return this.#enter() ? this.#counted(this.#inner.sharedNow<Rendered>(key, consistency, token)) : undefined;
  }

  /**
   * The catalog moves here and not behind the guard, where a revocation could slip between the
   * check of a token and the answer.
   */
  #enter(): boolean {
    this.#freshness.look();
    return this.knowsTokens();
  }

  #counted<Result>(result: Result): Result {
    if (result !== undefined) this.#reads++;
    return result;
  }
}

function notHere(): never {
  throw new AgentError("not-here", { message: "Only the main thread can answer this request" });
}

async function refuse(): Promise<never> {
  notHere();
}
