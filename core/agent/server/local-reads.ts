/** The reading half of a server's store. */
import { readKey } from "../../api/read-key.ts";
import {
  narrowedIf,
  type Blocking,
  type CatalogView,
  type Consistency,
  type ReadMeta,
  type ReadOptions,
  type Shared,
  type SharedRead,
  type StoreApi,
} from "../../api/store.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import { answerOf, type Answers, type ItemOf, type QueryKind, type QueryOf } from "../../catalog/queries.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, Random } from "../../ports/mod.ts";
import type { Cancel } from "../../types/cancel.ts";
import type { LogIndex, Millis } from "../../types/ids.ts";
import type { Freshness } from "./freshness.ts";
import { SharedReads } from "./shared-reads.ts";
import type { StoreMetrics } from "./store-metrics.ts";

/** Consul shows this value if there never was a leader. */
const lastContactMax: Millis = 9_223_372_036_854;

/** The memory that an item of a collected answer counts for. */
const itemBytes = 500;

/** A long answer as the store keeps it for further readers. */
interface Collected<Kind extends QueryKind> {
  readonly answer: Answers[Kind];
  readonly bytes: number;
}

/** The facts about the leader that the metadata of answers show. */
export interface LeaderContact {
  isLeader(): boolean;
  hasLeader(): boolean;
  /** The time since the last contact. 0 on the leader. */
  lastContact(): Millis;
}

export interface LocalReadsOptions {
  readonly clock: Clock;
  readonly currentConfig: () => AgentConfig;
  readonly catalog: Catalog;
  readonly freshness: Pick<Freshness, "mayAnswerNow" | "reach">;
  readonly contact: LeaderContact;
  readonly shared: SharedReads;
  readonly datacenters: { store(datacenter: string): StoreApi };
  readonly metrics: StoreMetrics;
}

/** Something that must be in the catalog before certain queries are answered. */
export interface Prerequisite {
  holdsBack(kind: QueryKind): boolean;
  /** A rejection is the answer to the query. */
  prepare(): Promise<void>;
}

export class LocalReads {
  readonly #options: LocalReadsOptions;
  readonly #freshness: LocalReadsOptions["freshness"];
  #prerequisite: Prerequisite | undefined;

  constructor(options: LocalReadsOptions) {
    this.#options = options;
    this.#freshness = options.freshness;
  }

  dependOn(prerequisite: Prerequisite): void {
    this.#prerequisite = prerequisite;
  }

  /** Returns the current metadata for an answer of this index. */
  meta(index: LogIndex): ReadMeta {
    return metaOf(this.#options.contact, index);
  }

  async read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
    view?: CatalogView,
  ): Promise<{ meta: ReadMeta; answer: Answers[Kind] }> {
    const remote = this.remote(options.datacenter);
    if (remote !== undefined) return remote.read<Kind>(query, options);
    if (this.#prerequisite?.holdsBack(query.kind)) await this.#prerequisite.prepare();
    return this.#options.metrics.timed(query, this.#options.clock, this.#read<Kind>(query, options, view));
  }

  async #read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    { consistency, cancel }: ReadOptions,
    view: CatalogView | undefined,
  ): Promise<{ meta: ReadMeta; answer: Answers[Kind] }> {
    await this.#freshness.reach(consistency, { cancel, at: "soon" });
    const source: Pick<CatalogView, "isLong" | "evaluate"> = view ?? this.#options.catalog;
    if (source.isLong(query)) return this.#readLong<Kind>(query, consistency, cancel, view);
    const { index, answer, isNarrowed } = source.evaluate<Kind>(query);
    this.#noteQuery(query, answer);
    return { meta: this.#metaFor(consistency, { index, isNarrowed }), answer };
  }

  /** Collects the items of a long answer in turns. */
  async #readLong<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    consistency: Consistency,
    cancel: Cancel | undefined,
    view: CatalogView | undefined,
  ): Promise<{ meta: ReadMeta; answer: Answers[Kind] }> {
    const options = { consistency };
    const { meta, rendered } = await this.#options.shared.read<Kind, Collected<Kind>>(
      {
        key: (view?.keyPrefix ?? "") + readKey(query, options, ["whole"]),
        view,
        query,
        options,
        render: (answer) => ({ answer, bytes: 0 }),
        *renderLong(items) {
          const found: ItemOf<Kind>[] = [];
          for (const item of items) {
            if (item !== undefined) found.push(item);
            yield;
          }
          return { answer: answerOf<Kind>(query.kind as Kind, found), bytes: found.length * itemBytes };
        },
      },
      { minIndex: 0, wait: 0, ...(cancel && { cancel }) },
    );
    return { meta: this.#metaFor(consistency, meta), answer: rendered.answer };
  }

  readNow<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    consistency: Consistency,
  ): { meta: ReadMeta; answer: Answers[Kind] } | undefined {
    return this.viewNow<Kind>(query, consistency);
  }

  /** Like `readNow`, of the catalog or of a view of it. */
  viewNow<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    consistency: Consistency,
    catalog: Pick<CatalogView, "isLong" | "evaluate"> = this.#options.catalog,
  ): { meta: ReadMeta; answer: Answers[Kind] } | undefined {
    if (!this.#freshness.mayAnswerNow(consistency) || this.#prerequisite?.holdsBack(query.kind)) return undefined;
    // Only the rendering of a node's services takes long.
    if (query.kind !== "nodeServices" && catalog.isLong(query)) return undefined;
    const { index, answer, isNarrowed } = catalog.evaluate<Kind>(query);
    this.#noteQuery(query, answer);
    return { meta: narrowedIf(isNarrowed, this.meta(index)), answer };
  }

  async readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: Blocking,
  ): Promise<Shared<Rendered>> {
    const remote = this.remote(request.options.datacenter);
    if (remote !== undefined) return remote.readShared(request, blocking);
    if (this.#prerequisite?.holdsBack(request.query.kind)) await this.#prerequisite.prepare();
    const at = blocking !== undefined && blocking.minIndex > 0 ? "once" : "soon";
    await this.#freshness.reach(request.options.consistency, { cancel: blocking?.cancel, at });
    const shared = await this.#options.shared.read(request, blocking);
    if (request.options.consistency === "stale" || this.#options.contact.isLeader()) return shared;
    return { meta: this.#metaFor(request.options.consistency, shared.meta), rendered: shared.rendered };
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency): Shared<Rendered> | undefined {
    return this.#freshness.mayAnswerNow(consistency) ? this.#options.shared.now<Rendered>(key) : undefined;
  }

  /**
   * Resolves when this server's catalog is fresh enough for `consistency`. Rejects with
   * `no-leader`.
   */
  fresh(consistency: Consistency, cancel?: Cancel): Promise<void> {
    return this.#freshness.reach(consistency, { cancel, at: "soon" });
  }

  isFresh(consistency: Consistency): boolean {
    return this.#freshness.mayAnswerNow(consistency);
  }

  hasLeader(): boolean {
    return this.#options.contact.hasLeader();
  }

  #noteQuery(query: QueryOf<QueryKind>, answer: unknown): void {
    this.#options.metrics.onQuery(query, Array.isArray(answer) ? answer.length > 0 : undefined);
  }

  /**
   * Returns the metadata of an answer. An answer that the leader has confirmed is as fresh as the
   * leader's own.
   */
  #metaFor(consistency: Consistency, { index, isNarrowed }: { index: LogIndex; isNarrowed?: boolean | undefined }): ReadMeta {
    return narrowedIf(isNarrowed, consistency === "stale" ? this.meta(index) : { index, knownLeader: true, lastContact: 0 });
  }

  /** Returns the store of another datacenter, and undefined for this one. */
  remote(datacenter: string | undefined): StoreApi | undefined {
    if (datacenter === undefined || datacenter === "" || datacenter === this.#options.currentConfig().datacenter)
      return undefined;
    return this.#options.datacenters.store(datacenter);
  }
}

interface SharingOptions extends Pick<LocalReadsOptions, "catalog" | "clock" | "contact" | "metrics"> {
  readonly config: AgentConfig;
  readonly random: Random;
}

/** Makes the `shared` of {@link LocalReadsOptions}. */
export function sharedReadsOf({ catalog, clock, contact, metrics, config, random }: SharingOptions): SharedReads {
  return new SharedReads({
    catalog,
    clock,
    random: random.fork("shared-reads"),
    limits: { defaultWait: config.defaultQueryTime, maxWait: config.maxQueryTime },
    meta: (index) => metaOf(contact, index),
    onQuery: (query, found) => metrics.onQuery(query, found),
  });
}

function metaOf(contact: LeaderContact, index: LogIndex): ReadMeta {
  const lastContact = Math.min(Math.floor(contact.lastContact()), lastContactMax);
  return { index, knownLeader: contact.hasLeader(), lastContact };
}
