/**
 * Reads the catalog for DNS. It uses this agent's own copy if that can answer, and asks a server
 * or the agent's cache otherwise. All questions about a service share one list of its
 * instances.
 *
 * The keys of the shared views are made here. Those of `readKey` are longer, and each question has
 * to build and hash one.
 */
import { unknownToken } from "../../core/acl/denial.ts";
import { type Executed, type Execution, executionKey, type QueryExecutor } from "../../core/api/prepared-queries.ts";
import type { Answers, QueryKind, QueryOf } from "../../core/catalog/model/queries.ts";
import type { AgentApi } from "../../core/api/agent.ts";
import type { NodeRecord } from "../../core/catalog/model/records.ts";
import { sizeOf } from "../../core/catalog/model/size.ts";
import { stalenessOf } from "../../core/api/cache.ts";
import { type Consistency, type Shared, viewStalenessMax } from "../../core/api/store.ts";
import type { Clock, Counter, Logger, Metrics } from "../../core/ports/mod.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { hasErrorCode, messageOf } from "../../core/types/errors.ts";
import type { Steps } from "../../core/types/steps.ts";
import { type MaybePromise, then } from "./maybe-promise.ts";
import { encodedMeta, ServiceView } from "./instances.ts";
import type { ServiceTarget } from "./names.ts";
import type { Settings } from "./settings.ts";
import type { Freshness } from "./stale.ts";

export interface CatalogReadsOptions {
  readonly agent: AgentApi;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

interface NodeView {
  /** Undefined if no node has the name. */
  readonly node: NodeRecord | undefined;
  /** The contents of the node's TXT records. */
  readonly texts: readonly Bytes[];
  /** The memory that the store counts for this view. */
  readonly bytes: number;
}

interface AddressView {
  /** "NAME.node" or "NAME.service". Undefined if nothing has the address. */
  readonly prefix: string | undefined;
}

/** The names with dots among those of nodes or prepared queries. */
export interface DottedNames {
  /** In lower case. */
  readonly names: readonly string[];
  /** Whether a template takes names with dots, of which there is no list. */
  readonly isOpen: boolean;
  readonly bytes: number;
}

interface Read<Kind extends QueryKind, View> {
  /** Identifies the query. */
  readonly key: string;
  readonly query: QueryOf<Kind>;
  readonly datacenter: string;
  readonly make: (answer: Answers[Kind]) => View;
  readonly freshness: Freshness;
}

/** The approximate memory of a shared view without its records. */
const viewBytes = 1024;
/** How many shared views may be under construction at the same time. */
const fillingMax = 1000;
/**
 * In milliseconds. An answer from a server that last heard from the leader longer ago counts as
 * stale in the metrics.
 */
const staleAfter = 5000;
/** In milliseconds. Without `cache_max_age` Consul keeps an execution. */
const executionAgeMaxDefault = 1000;
/** In milliseconds. A call to servers that are away fails only after resolvers have given up. */
const executionTimeout = 500;
/** Finds a dot in a regular expression that stands for itself. */
const literalDot = /\\\.|\[\.\]/;

export class CatalogReads {
  readonly #options: CatalogReadsOptions;
  readonly #staleQueries: Counter;
  readonly #filling = new Set<string>();
  /** The store answers with the same long list until the catalog changes, so its view is kept. */
  readonly #ofList = new WeakMap<Answers["checkedInstances"], ServiceView>();
  readonly #noInstances: ServiceView;

  constructor(options: CatalogReadsOptions) {
    this.#options = options;
    this.#noInstances = new ServiceView([], options.clock);
    this.#staleQueries = options.metrics.counter("dns.stale_queries");
  }

  /** The instances of a service that may appear in answers: those without a critical check. */
  serviceView(target: ServiceTarget, settings: Settings, freshness: Freshness): MaybePromise<ServiceView> {
    const found = this.#serviceView(target, settings, freshness);
    return target.port === "" ? found : then(found, (view) => view.atPort(target.port));
  }

  #serviceView(target: ServiceTarget, settings: Settings, freshness: Freshness): MaybePromise<ServiceView> {
    const { onlyPassing } = settings.config.dns;
    const { service, tag, through } = target;
    let query: QueryOf<"checkedInstances"> = { kind: "checkedInstances", service, passingOnly: onlyPassing };
    if (tag !== "") query = { ...query, tags: [tag] };
    if (through !== undefined) query = { ...query, through };
    const make = (instances: Answers["checkedInstances"]): ServiceView => {
      if (instances.length === 0) return this.#noInstances;
      const view = this.#ofList.get(instances) ?? new ServiceView(instances.filter(isHealthy), this.#options.clock);
      this.#ofList.set(instances, view);
      return view;
    };
    const key = `dns ${through ?? "service"} ${onlyPassing} ${tag.length} ${tag}${service}`;
    const read = { key, query, datacenter: target.datacenter, make, freshness };
    const view = this.#view(read, (instances) => instances.some(isHealthy), settings);
    if (through === undefined || !(view instanceof Promise)) return view;
    // These lists are denied without `service:read`. SERVFAIL would make resolvers ask again.
    return view.catch((error: unknown) => {
      if (hasErrorCode(error, "permission-denied") && !messageOf(error).endsWith(unknownToken().message))
        return this.#noInstances;
      throw error;
    });
  }

  nodeView(name: string, datacenter: string, settings: Settings, freshness: Freshness): MaybePromise<NodeView> {
    const query: QueryOf<"nodeServices"> = { kind: "nodeServices", node: name };
    const read = { key: `dns node ${name}`, query, datacenter, make: nodeViewOf, freshness };
    return this.#view(read, (found) => found !== undefined, settings);
  }

  addressView(address: string, settings: Settings, freshness: Freshness): MaybePromise<AddressView> {
    const query: QueryOf<"byAddress"> = { kind: "byAddress", address };
    const read = { key: `dns address ${address}`, query, datacenter: "", make: addressViewOf, freshness };
    return this.#view(read, ({ nodes, services }) => nodes.length > 0 || services.length > 0, settings);
  }

  /** At least one node of each domain. All questions share this read, whatever their names. */
  dottedNodes(datacenter: string, settings: Settings, freshness: Freshness): MaybePromise<DottedNames> {
    const query: QueryOf<"nodes"> = { kind: "nodes", filter: '"." in Node', onePerDomain: true };
    const make = (nodes: Answers["nodes"]) => dottedNamesOf(nodes.map(({ node }) => node));
    return this.#view({ key: "dns dotted nodes", query, datacenter, make, freshness }, () => true, settings);
  }

  dottedQueries(datacenter: string, settings: Settings, freshness: Freshness): MaybePromise<DottedNames> {
    const query: QueryOf<"preparedQueries"> = { kind: "preparedQueries" };
    const make = (queries: Answers["preparedQueries"]): DottedNames => ({
      ...dottedNamesOf(queries.map(({ name }) => name)),
      isOpen: queries.some(
        ({ name, template }) => template.type !== "" && (name.includes(".") || literalDot.test(template.regexp)),
      ),
    });
    return this.#view({ key: "dns dotted queries", query, datacenter, make, freshness }, () => true, settings);
  }

  /** True also if no server tells, because a resolver would keep a wrong NXDOMAIN. */
  hasDatacenter(datacenter: string, settings: Settings): MaybePromise<boolean> {
    const { cluster } = this.#options.agent;
    if (isOwn(datacenter, settings) || cluster.datacenters().includes(datacenter)) return true;
    return (
      cluster.currentDatacenters?.().then(
        (all) => all.includes(datacenter),
        () => true,
      ) ?? false
    );
  }

  /** Executes a prepared query. Undefined if there is no such query. */
  async execute(
    executor: QueryExecutor,
    execution: Execution,
    datacenter: string,
    settings: Settings,
    freshness: Freshness,
  ): Promise<Executed["answer"] | undefined> {
    const { cache } = this.#options.agent;
    const { useCache, cacheMaxAge, allowStale, maxStale, serveStaleMaxAge } = settings.config.dns;
    const options = { consistency: consistencyOf(settings), datacenter, token: this.#token };
    const load = async (): Promise<Executed["answer"] | undefined> => {
      try {
        const first = await executor.execute(execution, options);
        if (!this.#tooStale(first.meta.lastContact, settings)) return first.answer;
        return (await executor.execute(execution, { ...options, consistency: "default" })).answer;
      } catch (error) {
        if (hasErrorCode(error, "not-found")) return undefined;
        throw error;
      }
    };
    if (!useCache) return load();
    const terms = {
      token: options.token,
      maxAge: cacheMaxAge || executionAgeMaxDefault,
      staleIfError: allowStale ? Math.min(maxStale, serveStaleMaxAge || maxStale) : 0,
      waitMax: executionTimeout,
    };
    const { value, age } = await cache.fetch(`dns ${executionKey(execution, options)}`, terms, load);
    if (age >= terms.maxAge && serveStaleMaxAge > 0) freshness.isStale = true;
    return value;
  }

  /** Chooses the source of a view. `exists` tells whether an answer has found the name. */
  #view<Kind extends QueryKind, View extends object>(
    read: Read<Kind, View>,
    exists: (answer: Answers[Kind]) => boolean,
    settings: Settings,
  ): MaybePromise<View> {
    const { query, datacenter, make } = read;
    const { server, dns } = settings.config;
    if (query.kind !== "byAddress" && usesCache(datacenter, settings)) return this.#cachedView(read, settings);
    if (!server && dns.allowStale) return this.#clientView(read, settings);
    if (isOwn(datacenter, settings)) return this.#ownView(read, exists, settings);
    return this.#readLater(query, datacenter, consistencyOf(settings), settings).then(make);
  }

  /** The view that the agent shares under `key`, if it is fresh. */
  #sharedNow<View extends object>(key: string, settings: Settings, freshness: Freshness): View | undefined {
    const { store, cache } = this.#options.agent;
    const { useCache, maxStale } = settings.config.dns;
    const shared = useCache
      ? cache.sharedNow<View>(key, this.#token)
      : store.sharedNow<View>(key, consistencyOf(settings), this.#token);
    const isUsable = shared !== undefined && stalenessOf(shared) <= maxStale && !isPastMaxAge(shared, settings);
    return isUsable ? noted(shared, settings, freshness) : undefined;
  }

  /**
   * Lets a client agent keep a materialized view for the next questions, and answer from its last
   * state if no server does.
   */
  #clientView<Kind extends QueryKind, View extends object>(read: Read<Kind, View>, settings: Settings): MaybePromise<View> {
    const { query, make, freshness } = read;
    const { maxStale, serveStaleMaxAge } = settings.config.dns;
    const datacenter = isOwn(read.datacenter, settings) ? "" : read.datacenter;
    const [keepsView, servesStale] = [maxStale >= viewStalenessMax, serveStaleMaxAge > 0];
    // The usual case builds no further key.
    const key =
      datacenter === "" && keepsView && servesStale ? read.key : JSON.stringify([read.key, datacenter, keepsView, servesStale]);
    const shared = this.#sharedNow<View>(key, settings, freshness);
    if (shared !== undefined) return shared;
    const options = { consistency: "stale", datacenter, token: this.#token } as const;
    return this.#options.agent.store
      .readShared({ key, query, options, render: make, ...(keepsView && { keepsView }), ...(servesStale && { servesStale }) })
      .then(async (found) =>
        this.#tooStale(found.meta.lastContact, settings)
          ? make(await this.#readLater(query, datacenter, "default", settings))
          : noted(found, settings, freshness),
      );
  }

  /** Returns the view from the agent's cache, or from the leader if that is beyond `max_stale`. */
  #cachedView<Kind extends QueryKind, View extends object>(
    { key: localKey, query, datacenter, make, freshness }: Read<Kind, View>,
    settings: Settings,
  ): MaybePromise<View> {
    const options = { consistency: consistencyOf(settings), datacenter, token: this.#token };
    const key = `dns ${options.consistency} ${datacenter.length} ${datacenter}${localKey}`;
    const shared = this.#sharedNow<View>(key, settings, freshness);
    if (shared !== undefined) return shared;
    const sized = (answer: Answers[Kind], bytes: number) => Object.assign(make(answer), { bytes });
    const render = (answer: Answers[Kind]) => sized(answer, sizeOf(answer));
    function* renderLong(items: Iterable<unknown>): Steps<View & { readonly bytes: number }> {
      const { list, bytes } = yield* measured(items);
      return sized((query.kind === "nodeServices" ? list[0] : list) as Answers[Kind], bytes);
    }
    return this.#options.agent.cache
      .readShared({ key, query, options, render, renderLong })
      .then(async (found) =>
        this.#tooStale(stalenessOf(found), settings) || isPastMaxAge(found, settings)
          ? make(await this.#readLater(query, datacenter, "default", settings))
          : noted(found, settings, freshness),
      );
  }

  /**
   * Returns the shared view if it is fresh. Otherwise reads the catalog, and shares the view if the
   * name `exists`. Views of unknown names are not shared, because anyone could fill the memory with
   * them.
   */
  #ownView<Kind extends QueryKind, View extends object>(
    { key, query, make, freshness }: Read<Kind, View>,
    exists: (answer: Answers[Kind]) => boolean,
    settings: Settings,
  ): MaybePromise<View> {
    const consistency = consistencyOf(settings);
    const shared = this.#sharedNow<View>(key, settings, freshness);
    if (shared !== undefined) return shared;
    const now = this.#options.agent.store.readNow(query, consistency, this.#token);
    // An agent that has to ask a server does not share the view: it could not tell how long the
    // view stays fresh. A server keeps long answers itself.
    if (now === undefined || this.#tooStale(now.meta.lastContact, settings))
      return this.#readLater(query, "", consistency, settings).then(make);
    if (exists(now.answer)) this.#share(key, query, consistency, make);
    return make(now.answer);
  }

  #share<Kind extends QueryKind>(
    key: string,
    query: QueryOf<Kind>,
    consistency: Consistency,
    render: (answer: Answers[Kind]) => object,
  ): void {
    if (this.#filling.has(key) || this.#filling.size >= fillingMax) return;
    this.#filling.add(key);
    // The current answer does not wait for this. If it fails, the next question reads the catalog
    // again.
    this.#options.agent.store
      .readShared({ key, query, options: { consistency, token: this.#token }, render })
      .catch((error: unknown) =>
        this.#options.logger.log("debug", "could not keep what a name stands for", { error: messageOf(error) }),
      )
      .finally(() => this.#filling.delete(key));
  }

  async #readLater<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    datacenter: string,
    consistency: Consistency,
    settings: Settings,
  ): Promise<Answers[Kind]> {
    const { store } = this.#options.agent;
    const first = await store.read(query, { consistency, datacenter, token: this.#token });
    if (consistency !== "stale" || !this.#tooStale(first.meta.lastContact, settings)) return first.answer;
    return (await store.read(query, { consistency: "default", datacenter, token: this.#token })).answer;
  }

  get #token(): string {
    return this.#options.agent.tokens.get("dns");
  }

  #tooStale(lastContact: number, settings: Settings): boolean {
    if (!settings.config.dns.allowStale) return false;
    if (lastContact > staleAfter) this.#staleQueries.add(1);
    return lastContact > settings.config.dns.maxStale;
  }
}

/** With 0, `use_cache` keeps its answers for as long as Consul does. */
function isPastMaxAge({ age = 0 }: Shared<object> & { readonly age?: number }, { config }: Settings): boolean {
  return config.dns.serveStaleMaxAge > 0 && age >= config.dns.serveStaleMaxAge;
}

/** Returns the view, and notes if it is stale. The cache has an `age` while its watch fails. */
function noted<View extends object>(
  found: Shared<View> & { readonly age?: number },
  settings: Settings,
  freshness: Freshness,
): View {
  if (found.meta.isStale || ((found.age ?? 0) > 0 && settings.config.dns.serveStaleMaxAge > 0)) freshness.isStale = true;
  return found.rendered;
}

function nodeViewOf(found: Answers["nodeServices"]): NodeView {
  const texts = found === undefined ? [] : encodedMeta(found.node);
  return { node: found?.node, texts, bytes: texts.reduce((sum, text) => sum + text.length, viewBytes) };
}

function dottedNamesOf(all: readonly string[]): DottedNames {
  const names = all.flatMap((name) => (name.includes(".") ? [name.toLowerCase()] : []));
  return { names, isOpen: false, bytes: viewBytes + sizeOf(names) };
}

function addressViewOf({ nodes: [node], services: [instance] }: Answers["byAddress"]): AddressView {
  return { prefix: node === undefined ? instance && `${instance.service.service}.service` : `${node.node}.node` };
}

function isHealthy({ checks }: Answers["checkedInstances"][number]): boolean {
  return checks.every((check) => check.status !== "critical");
}

function consistencyOf(settings: Settings): Consistency {
  return settings.config.dns.allowStale ? "stale" : "default";
}

function* measured(items: Iterable<unknown>): Steps<{ readonly list: readonly unknown[]; readonly bytes: number }> {
  const list: unknown[] = [];
  let bytes = 0;
  for (const item of items) {
    if (item !== undefined) list.push(item);
    bytes += sizeOf(item);
    yield;
  }
  return { list, bytes };
}

/** A server has its own datacenter in memory already. */
function usesCache(datacenter: string, settings: Settings): boolean {
  return settings.config.dns.useCache && !(settings.config.server && isOwn(datacenter, settings));
}

/** Whether `datacenter` is this agent's own. "" also means the agent's own. */
export function isOwn(datacenter: string, settings: Settings): boolean {
  return datacenter === "" || datacenter === settings.datacenter;
}
