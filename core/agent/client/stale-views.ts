/**
 * Serve-stale (RFC 8767). Keeps materialized views after their subscriptions have ended, and
 * answers from them while no server does. Only reads with `servesStale` get such answers.
 *
 *   read ──► a live view, or a server ──fails, or takes too long──► stale view
 *                                                │
 *                     until a probe is answered, later reads do not wait for a server
 *
 * Without a subscription, as under servers of Consul, a server's list takes the place of the view.
 * Empty views are not kept, so invented names take no room from real ones.
 *
 * While servers answer, stale views are read again one at a time, so that an outage begins with a
 * recent state.
 *
 * No server checks a stale answer. So the token's grants are fetched while servers answer, and its
 * views end when they change.
 */

import { hasErrorCode, isServerOutageError } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { BlockingOptions, CachedResult, ReadMeta, SharedRead } from "../../interfaces/api/store.ts";
import { tokenScopedCacheKey } from "../../interfaces/operations/read-key.ts";
import { type Clock, pause, type Timer } from "../../ports/clock.ts";
import { type Random, randomBetween } from "../../ports/random.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { inTurns } from "../../scheduling/limits/turns.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import { anonymousToken } from "../../state/acl/acl.ts";
import type { TokenWithRolesAndPolicies } from "../../state/catalog/model/acl-records.ts";
import type { QueryKind, QueryOf } from "../../state/catalog/model/queries.ts";
import type { CheckServiceNode } from "../../state/catalog/model/records.ts";
import { selectInstances } from "../../state/catalog/query/instances.ts";
import { caseInsensitiveKey } from "../../state/catalog/tables/table.ts";
import { hasExpired } from "../acl/callers.ts";
import { noServersError } from "./calls.ts";
import { estimatedBytesPerInstance, MaterializedView, type ViewMemory } from "./materialized-view.ts";

type Request = SharedRead<QueryKind, object>;
type HealthQuery = QueryOf<"checkedInstances">;

export interface StaleViewsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly config: () => Pick<AgentConfig, "acl" | "datacenter" | "dns">;
  /** Resolves with whether a server answers stale reads. Never rejects. */
  readonly probe: () => Promise<boolean>;
  /** Asks a server. Resolves with undefined if the secret belongs to no token. */
  readonly grantsOf: (secret: string) => Promise<TokenWithRolesAndPolicies | "acls-disabled" | undefined>;
  /** Sends a read to a server, bypassing the views. */
  readonly send: (request: Request, blocking: BlockingOptions) => Promise<CachedResult<object>>;
  /** Returns the number of members in the pool. By default, there is one. */
  readonly clusterSize?: (() => number) | undefined;
  /** Stale and live views share `bytesMax`. */
  readonly memory: ViewMemory;
  readonly bytesMax: number;
  readonly liveViewsOf: (token: string) => readonly MaterializedView[];
  /** Called when a probe has found no server. */
  readonly onOutage: () => void;
}

/** The client response timer of RFC 8767. Many resolvers give up after two seconds. */
const responseTimeout: Millis = 1500;
/** The pause between two probes is one to two times as long. */
const probeIntervalMin: Millis = 400;
const sweepInterval: Millis = 60_000;
/** A view is refreshed when it is this old, unless the limits below delay that. */
const refreshAge: Millis = 10_000;
const refreshPauseMin: Millis = 1000;
/** The limit for all agents together. A long list counts as several reads. */
const refreshesPerSecondMax = 100;
const instancesPerRefresh = 64;
const viewsMax = 4096;
const encodedResponsesMax = 64;

interface StaleView {
  readonly token: string;
  readonly datacenter: string;
  /** Identifies the token, the datacenter and the service. */
  readonly key: string;
  /** The tags by which a server has selected the instances. "" for a whole service. */
  readonly tags: string;
  readonly query: HealthQuery;
  readonly view: MaterializedView;
  /** When a caller last needed it. Refreshing does not count. */
  usedAt: Millis;
  /** When it was stored, or a refresh last began. */
  refreshedAt: Millis;
  /** The keys of its encoded responses. */
  readonly rendered: Set<string>;
  renderedBytes: number;
  /** The last contact with a server that had this state. */
  contactAt: Millis;
  /** How far that server was behind the leader. */
  lastContact: Millis;
}

interface EncodedResponse {
  readonly from: StaleView;
  readonly rendered: object;
}

interface TokenState {
  /** The result of the last successful lookup, with which the next one is compared. */
  grants: TokenWithRolesAndPolicies | "acls-disabled" | undefined;
  /** Undefined until a server has confirmed the token, and after one has refused to. */
  confirmedAt: Millis | undefined;
  isFetching: boolean;
  /** True once any lookup has failed. It matters only while `grants` is undefined. */
  hasFailedLookup: boolean;
}

export class StaleViews {
  readonly #options: StaleViewsOptions;
  /** The least recently renewed comes first. */
  readonly #views = new Set<StaleView>();
  /** By `key`, and then by `tags`. */
  readonly #byService = new Map<string, Map<string, StaleView>>();
  /** By the token and the key of the request. */
  readonly #encodedResponses = new Map<string, EncodedResponse>();
  /** The tokens of reads with `servesStale`. The views of others are not kept. */
  readonly #tokens = new Map<string, TokenState>();
  readonly #stopping = new CancelSource();
  /** "late" after a read has failed or timed out, and "lost" after a probe has failed, too. */
  #servers: "responding" | "late" | "lost" = "responding";
  #isProbing = false;
  #sweep: Timer | undefined;
  #isRefreshing = false;

  constructor(options: StaleViewsOptions) {
    this.#options = options;
  }

  get isServing(): boolean {
    return this.#servers !== "responding";
  }

  /** Settles as `send` does, but answers from a stale view if that finds no server in time. */
  read(request: Request, send: () => Promise<CachedResult<object>>): Promise<CachedResult<object>> {
    if (this.#ageMax <= 0 || this.#stopping.aborted) return send();
    if (this.#servers !== "responding") {
      const stale = this.#serve(request);
      if (stale !== undefined) return stale;
      if (this.#servers === "lost") return Promise.reject(noServersError());
    }
    this.#track(request.options.token ?? "");
    // If another datacenter does not answer, the servers of this one may be well.
    const isLocal = this.#remote(request.options.datacenter) === "";
    return new Promise((resolve, reject) => {
      const tryServeStale = (): boolean => {
        const stale = this.#serve(request);
        stale?.then(resolve, reject);
        return stale !== undefined;
      };
      const onOutage = (): boolean => {
        this.suspect();
        // Only a probe ends this state, and none starts if the last token is gone meanwhile.
        if (isLocal && this.#isProbing && this.#servers === "responding") this.#servers = "late";
        return tryServeStale();
      };
      const onError = (error: unknown): void => {
        const isServed = isServerOutageError(error) ? onOutage() : hasErrorCode(error, "unreachable") && tryServeStale();
        if (!isServed) reject(error);
      };
      const timer = this.#options.clock.after(responseTimeout, onOutage);
      send()
        .finally(() => timer.cancel())
        .then(resolve, onError);
    });
  }

  /** Returns the encoded response of an earlier stale answer, if the outage goes on. */
  now(key: string, token: string | undefined): CachedResult<object> | undefined {
    const encodedResponse =
      this.#servers === "responding" ? undefined : this.#encodedResponses.get(tokenScopedCacheKey(key, token));
    const meta = encodedResponse && this.#metaOf(encodedResponse.from);
    return meta && { meta, rendered: encodedResponse.rendered };
  }

  /** Takes over a view whose subscription has ended, or releases it. */
  retain(token: string, query: HealthQuery, view: MaterializedView): void {
    if (view.index === 0) view.release();
    else this.#put(token, "", query, view, 0);
  }

  /** Keeps the list with which a server has answered a read. */
  retainResult({ query, options }: Request, result: unknown, meta: ReadMeta): void {
    const { token = "" } = options;
    if (query.kind !== "checkedInstances" || !this.#tokens.has(token)) return;
    const instances = result as readonly CheckServiceNode[];
    const datacenter = this.#remote(options.datacenter);
    const known = this.#byService.get(keyOf(token, datacenter, query))?.get(tagsOf(query));
    // A lower index is valid after a restore, but a server without a leader is merely behind.
    if (known !== undefined && meta.index < known.view.index && !meta.knownLeader) return;
    if (known?.view.index === meta.index && known.view.size === instances.length) {
      known.contactAt = this.#options.clock.monotonic();
      known.usedAt = known.contactAt;
      known.lastContact = meta.lastContact;
      this.#views.delete(known);
      this.#views.add(known);
      return;
    }
    const view = new MaterializedView({ service: query.service, isMesh: query.through === "connect" }, this.#options.memory);
    view.fill(instances, meta.index);
    this.#put(token, datacenter, query, view, meta.lastContact);
    if (instances.length === 0) void this.#retainEmpty(token, datacenter, query, meta);
  }

  /**
   * Keeps an empty list for tags if the older view of the whole service has instances with them.
   * Other empty lists are not kept, because anyone can invent tags.
   */
  async #retainEmpty(token: string, datacenter: string, query: HealthQuery, meta: ReadMeta): Promise<void> {
    const { clock, memory } = this.#options;
    const byTags = this.#byService.get(keyOf(token, datacenter, query));
    const whole = byTags?.get("");
    if (whole === undefined || whole.view.index >= meta.index) return;
    const gone = await inTurns(clock, selected(whole.view, query)).catch(() => []);
    if (gone.length === 0 || !this.#views.has(whole) || byTags?.has(tagsOf(query))) return;
    const view = new MaterializedView({ service: query.service, isMesh: query.through === "connect" }, memory);
    view.fill([], meta.index);
    this.#add(token, datacenter, query, view, meta.lastContact);
  }

  /** Ends the stale views of a service, because a live view has a later state or it is hidden. */
  supersede(token: string, query: HealthQuery): void {
    for (const stale of this.#byService.get(keyOf(token, "", query))?.values() ?? []) this.#end(stale);
  }

  /** Ends the stale views of a token that was denied, or whose permissions have changed. */
  revoke(token: string): void {
    if (this.#tokens.delete(token)) this.#endAll(token);
  }

  /** Called when a server has failed. Probes the servers until one answers. */
  suspect(): void {
    if (!this.#isProbing && this.#tokens.size > 0) void this.#probe();
  }

  /** Called when gossip reports a new server, so that the next read asks it. */
  serverAdded(): void {
    this.#servers = "responding";
  }

  /** Ends views until all of them fit, the least recently renewed first. */
  makeRoom(): void {
    const { memory, bytesMax } = this.#options;
    while (this.#views.size > viewsMax || memory.bytes > bytesMax) if (!this.evict()) return;
  }

  /** Returns false if there is no view to end. */
  evict(): boolean {
    const [oldest] = this.#views;
    if (oldest !== undefined) this.#end(oldest);
    return oldest !== undefined;
  }

  stop(): void {
    this.#stopping.abort();
    this.#sweep?.cancel();
    for (const token of this.#tokens.keys()) this.revoke(token);
  }

  get #ageMax(): Millis {
    const { allowStale, serveStaleMaxAge } = this.#options.config().dns;
    return allowStale ? serveStaleMaxAge : 0;
  }

  /** Returns "" for this agent's own datacenter. */
  #remote(datacenter: string | undefined): string {
    return datacenter === this.#options.config().datacenter ? "" : (datacenter ?? "");
  }

  /** Returns undefined if no view may answer. */
  #serve(request: Request): Promise<CachedResult<object>> | undefined {
    const { query, options } = request;
    const { token = "" } = options;
    const datacenter = this.#remote(options.datacenter);
    if (query.kind === "nodeServices") return this.#serveNode(request, query.node, token, datacenter);
    if (query.kind !== "checkedInstances") return undefined;
    const byTags = this.#byService.get(keyOf(token, datacenter, query));
    const from = byTags?.get(tagsOf(query)) ?? byTags?.get("");
    const meta = from && this.#metaOf(from);
    return meta && this.#render(from, request, query, meta).then((rendered) => ({ meta, rendered }));
  }

  /**
   * SRV records name the nodes of instances, so those names must resolve, too. Views stay live for
   * a while after their server has fallen silent.
   */
  #serveNode({ render }: Request, name: string, token: string, datacenter: string): Promise<CachedResult<object>> | undefined {
    const { clock, liveViewsOf } = this.#options;
    const live = datacenter === "" ? liveViewsOf(token).find((view) => view.hasNode(name)) : undefined;
    const from = live
      ? { token, view: live, contactAt: clock.monotonic(), lastContact: 0 }
      : [...this.#views].findLast((one) => one.token === token && one.datacenter === datacenter && one.view.hasNode(name));
    const meta = from && this.#metaOf(from);
    if (from === undefined || meta === undefined) return undefined;
    const found = inTurns(clock, from.view.instances(name));
    return found.then(([first]) => ({ meta, rendered: render(first && { node: first.node, services: [] }, meta) }));
  }

  /** Returns undefined if the view is too old, or its token may not be trusted any more. */
  #metaOf(from: Pick<StaleView, "token" | "view" | "contactAt" | "lastContact">): ReadMeta | undefined {
    const { token, view, contactAt, lastContact } = from;
    const { clock, config } = this.#options;
    const { acl, dns } = config();
    const now = clock.monotonic();
    const { grants, confirmedAt } = this.#tokens.get(token) ?? {};
    const age = now - contactAt;
    if (grants === undefined || confirmedAt === undefined) return undefined;
    if (age >= this.#ageMax || age + lastContact > dns.maxStale) return undefined;
    const isDown = acl.downPolicy === "deny" && now - Math.max(contactAt, confirmedAt) >= acl.tokenTtl;
    if (grants !== "acls-disabled" && (isDown || hasExpired(grants.token, clock))) return undefined;
    return { index: view.index, knownLeader: false, lastContact: age + lastContact, isStale: true };
  }

  #render(from: StaleView, request: Request, query: HealthQuery, meta: ReadMeta): Promise<object> {
    const { clock, memory } = this.#options;
    const key = tokenScopedCacheKey(request.key, from.token);
    const known = this.#encodedResponses.get(key);
    if (known !== undefined) return Promise.resolve(known.rendered);
    function* steps(): Steps<object> {
      const result = yield* selected(from.view, query);
      const rendered = request.render(result, meta);
      // Anyone can invent tags.
      if (result.length > 0) keep(rendered, result.length);
      return rendered;
    }
    const keep = (rendered: object, count: number): void => {
      if (!this.#views.has(from) || from.rendered.size >= encodedResponsesMax || from.rendered.has(key)) return;
      this.#encodedResponses.set(key, { from, rendered });
      from.rendered.add(key);
      from.renderedBytes += count * estimatedBytesPerInstance;
      memory.bytes += count * estimatedBytesPerInstance;
      this.makeRoom();
    };
    return inTurns(clock, steps());
  }

  #put(token: string, datacenter: string, query: HealthQuery, view: MaterializedView, lastContact: Millis): void {
    const key = keyOf(token, datacenter, query);
    const tags = tagsOf(query);
    for (const old of this.#byService.get(key)?.values() ?? []) if (tags === "" || tags === old.tags) this.#end(old);
    // One service must not take the place of all others.
    if (view.size === 0 || view.bytes > this.#options.bytesMax / 2 || !this.#tokens.has(token)) view.release();
    else this.#add(token, datacenter, query, view, lastContact);
  }

  #add(token: string, datacenter: string, query: HealthQuery, view: MaterializedView, lastContact: Millis): void {
    const key = keyOf(token, datacenter, query);
    const tags = tagsOf(query);
    const contactAt = this.#options.clock.monotonic();
    const times = { contactAt, lastContact, usedAt: contactAt, refreshedAt: contactAt };
    const stale = { token, datacenter, key, tags, query, view, rendered: new Set<string>(), renderedBytes: 0, ...times };
    // The encoded responses of the whole service are older for these tags.
    const whole = this.#byService.get(key)?.get("");
    if (whole !== undefined) this.#dropEncodedResponses(whole);
    this.#byService.set(key, (this.#byService.get(key) ?? new Map()).set(tags, stale));
    this.#views.add(stale);
    this.makeRoom();
    if (!this.#isRefreshing) void this.#refreshAll();
  }

  async #refreshAll(): Promise<void> {
    const { clock, clusterSize } = this.#options;
    this.#isRefreshing = true;
    let delay = refreshAge;
    while (this.#views.size > 0 && !this.#stopping.aborted) {
      await pause(clock, delay, this.#stopping);
      const oldest = this.#leastRecentlyRefreshed();
      delay = oldest === undefined ? refreshAge : lastRefreshOf(oldest) + refreshAge - clock.monotonic();
      if (oldest === undefined || delay > 0) continue;

      const reads = Math.ceil(Math.max(1, oldest.view.size) / instancesPerRefresh);
      delay = Math.max(refreshPauseMin, (1000 * reads * (clusterSize?.() ?? 1)) / refreshesPerSecondMax);
      await this.#refresh(oldest);
    }
    this.#isRefreshing = false;
  }

  /** Undefined while no server answers. */
  #leastRecentlyRefreshed(): StaleView | undefined {
    if (this.#servers !== "responding") return undefined;

    let oldest: StaleView | undefined;
    for (const stale of this.#views) if (oldest === undefined || lastRefreshOf(stale) < lastRefreshOf(oldest)) oldest = stale;
    return oldest;
  }

  /** Never rejects. After a failure, the view stays as it is until its next turn. */
  async #refresh(stale: StaleView): Promise<void> {
    const { clock, send } = this.#options;
    const { token, datacenter, key, tags, query } = stale;
    stale.refreshedAt = clock.monotonic();
    const request: Request = {
      key: `refresh ${key}${tags}`,
      query,
      options: { token, datacenter, consistency: "stale" },
      render: (result) => ({ result }),
    };
    const response = await send(request, { minIndex: 0, wait: 0 }).catch(() => undefined);
    // A caller's read or a live view may have brought a later state meanwhile.
    if (response === undefined || !this.#views.has(stale) || stale.contactAt > stale.refreshedAt) return;

    const { usedAt } = stale;
    if (clock.monotonic() - usedAt >= this.#ageMax) {
      this.#end(stale);
      return;
    }
    this.retainResult(request, (response.rendered as { readonly result: unknown }).result, response.meta);
    const renewed = this.#byService.get(key)?.get(tags);
    if (renewed !== undefined) renewed.usedAt = usedAt;
  }

  #end(stale: StaleView): void {
    this.#views.delete(stale);
    const byTags = this.#byService.get(stale.key);
    if (byTags?.delete(stale.tags) && byTags.size === 0) this.#byService.delete(stale.key);
    this.#dropEncodedResponses(stale);
    stale.view.release();
  }

  #dropEncodedResponses(stale: StaleView): void {
    for (const key of stale.rendered) this.#encodedResponses.delete(key);
    stale.rendered.clear();
    this.#options.memory.bytes -= stale.renderedBytes;
    stale.renderedBytes = 0;
  }

  #endAll(token: string): void {
    for (const stale of this.#views) if (stale.token === token) this.#end(stale);
  }

  async #probe(): Promise<void> {
    const { clock, random, probe, onOutage } = this.#options;
    this.#isProbing = true;
    while (this.#tokens.size > 0 && !(await probe())) {
      if (this.#servers !== "lost") onOutage();
      this.#servers = "lost";
      await pause(clock, randomBetween(random, probeIntervalMin, 2 * probeIntervalMin), this.#stopping);
    }
    this.#servers = "responding";
    this.#isProbing = false;
  }

  #track(token: string): void {
    const state = this.#tokens.get(token) ?? {
      grants: undefined,
      confirmedAt: undefined,
      isFetching: false,
      hasFailedLookup: false,
    };
    this.#tokens.set(token, state);
    if (state.grants === undefined || state.confirmedAt === undefined) void this.#confirm(token, state);
    this.#sweepLater();
  }

  async #confirm(token: string, state: TokenState): Promise<void> {
    const { clock, grantsOf } = this.#options;
    if (state.isFetching) return;
    state.isFetching = true;
    try {
      const grants = await grantsOf(token || anonymousToken.secret);
      // If the first lookup has failed, the views were read with permissions that are unknown.
      const mayHaveChanged = state.grants === undefined ? state.hasFailedLookup : !deepEqual(state.grants, grants);
      if (grants === undefined || mayHaveChanged) this.#endAll(token);
      state.grants = grants;
      state.confirmedAt = clock.monotonic();
    } catch (error) {
      state.hasFailedLookup = true;
      if (!isServerOutageError(error)) state.confirmedAt = undefined;
    } finally {
      state.isFetching = false;
    }
  }

  #sweepLater(): void {
    const { clock, liveViewsOf } = this.#options;
    this.#sweep ??= clock.after(sweepInterval, () => {
      this.#sweep = undefined;
      const kept = new Set<string>();
      for (const stale of this.#views)
        if (clock.monotonic() - stale.contactAt >= this.#ageMax) this.#end(stale);
        else kept.add(stale.token);
      for (const [token, state] of this.#tokens)
        if (!kept.has(token) && !(this.#ageMax > 0 && liveViewsOf(token).length > 0)) this.#tokens.delete(token);
        else if (this.#servers !== "lost") void this.#confirm(token, state);
      if (this.#tokens.size > 0) this.#sweepLater();
    });
  }
}

function lastRefreshOf({ contactAt, refreshedAt }: StaleView): Millis {
  return Math.max(contactAt, refreshedAt);
}

function* selected(view: MaterializedView, query: HealthQuery): Steps<readonly CheckServiceNode[]> {
  return yield* selectInstances(yield* view.instances(), query);
}

function keyOf(token: string, datacenter: string, { service, through }: HealthQuery): string {
  return JSON.stringify([token, datacenter, through, caseInsensitiveKey(service)]);
}

function tagsOf({ tags = [] }: HealthQuery): string {
  return tags.length === 0 ? "" : JSON.stringify(tags);
}
