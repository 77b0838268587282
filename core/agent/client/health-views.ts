/**
 * Answers health queries from materialized views. A view has the instances of one service that one
 * token may read. A subscription keeps it current, so a server sends changes instead of lists.
 *
 *   blocking, or `keepsView`   starts a view if there is none
 *   any other read             uses its token's view, or else a complete view of another token
 *
 * A stale read that blocks or has `keepsView` trusts the view, unless it has a low `maxStale`. Each
 * other read first asks a server for the index of the service, with its own consistency, and uses
 * the view if that has the index, and was filtered with the permissions that the reader has now.
 *
 * Invariant: a view answers only while its subscription lasts. When that ends, its readers ask a
 * server as if there were no views. So errors and retries have only one implementation. The view
 * then passes to stale-views.ts, for reads that accept its last state if no server answers.
 */
import {
  type Blocking,
  type ReadMeta,
  type ReadOptions,
  type Shared,
  type SharedRead,
  viewStalenessMax,
  waitOf,
} from "../../api/store.ts";
import type { QueryKind, QueryOf } from "../../catalog/model/queries.ts";
import type { CheckedInstance } from "../../catalog/model/records.ts";
import { selectInstances } from "../../catalog/query/instances.ts";
import type { Value } from "../../codec/msgpack.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Call } from "../../endpoints/dispatch/method.ts";
import {
  decodeEvents,
  type Ending,
  encodeSubject,
  queryOf,
  readsEverything,
  type ServiceIndex,
  type Subject,
  serviceIndexCall,
  subscribeMethod,
} from "../../endpoints/subscribe.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { randomBetween, type Random } from "../../ports/random.ts";
import { CancelSource } from "../../time/cancel-source.ts";
import { SharedTurns } from "../../time/turns.ts";
import { type Waiter, Waiters, type WaitOptions } from "../../time/waiters.ts";
import type { Cancel } from "../../types/cancel.ts";
import { type AgentError, hasErrorCode } from "../../types/errors.ts";
import type { LogIndex, Millis } from "../../types/ids.ts";
import type { Steps } from "../../types/steps.ts";
import { cacheKeyLengthMax } from "../../types/work-limits.ts";
import { isOutage, type ServerCalls } from "./calls.ts";
import { CoalescedReads } from "./coalesced-reads.ts";
import { MaterializedView, unsizedBytesPerInstance, type ViewMemory } from "./materialized-view.ts";
import { StaleViews, type StaleViewsOptions } from "./stale-views.ts";
import { SharedRenderings } from "../acl/shared-renderings.ts";
import { keyForToken } from "../../api/read-key.ts";
import { BoundedMap } from "../../types/bounded-map.ts";

type Request = SharedRead<QueryKind, object>;
type HealthRequest = SharedRead<"checkedInstances", object>;

export interface HealthViewsOptions extends Pick<StaleViewsOptions, "probe" | "grantsOf"> {
  readonly clock: Clock;
  readonly random: Random;
  readonly config: () => Pick<AgentConfig, "acl" | "datacenter" | "dns" | "defaultQueryTime" | "maxQueryTime">;
  readonly calls: Pick<ServerCalls, "stream" | "avoid">;
  readonly call: <Reply>(call: Call<Reply>, options: ReadOptions) => Promise<Reply>;
  /** Reads without a view. */
  readonly ask: (request: Request, blocking: Blocking) => Promise<Shared<object>>;
  /** False while views are turned off, or a server is known not to offer subscriptions. */
  readonly isEnabled: () => boolean;
  readonly limits?: { readonly viewsMax: number; readonly bytesMax: number };
}

/**
 * The limits for all views together. Each view takes one of the 4,096 streams of a connection, and
 * calls need the others. The bytes include the renderings.
 */
const limitsDefault = { viewsMax: 2048, bytesMax: 256 * 1024 * 1024 };
/** How many renderings of one view are kept. Queries with other tags or filters have their own. */
const renderingsMax = 64;
const restrictedMax = 4096;
/** So many instances are rendered in one go. */
const shortListMax = 128;
/** A view ends after this time without readers, because each change costs its server something. */
const idleMax: Millis = 300_000;
/** A view ends at one to two times this age, so that subscriptions move to servers that are new. */
const ageMin: Millis = 1_800_000;
const sweepInterval: Millis = 60_000;
const snapshotTimeout: Millis = 60_000;
/** How long a read waits for a change of which a server has told it. */
const catchUpTimeout: Millis = 250;
/** No view starts for this long after a failure, and for longer if a server lacks the method. */
const retryAfter: Millis = 5000;
const unsupportedRetryAfter: Millis = 300_000;
/** Servers add up to this share of a wait at random, and so does a view. */
const jitterShare = 1 / 16;

interface IndexWait extends WaitOptions {
  readonly minIndex: LogIndex;
}

/** The views that different tokens have of one service share what is equal in them. */
interface Siblings {
  readonly key: string;
  count: number;
  /** The view that has changed last. The others are about to get the same instances. */
  latest: MaterializedView | undefined;
  /** A view from which no permission hides anything. */
  complete: Entry | undefined;
}

interface Entry {
  readonly key: string;
  readonly subject: Subject;
  readonly token: string;
  readonly siblings: Siblings;
  readonly view: MaterializedView;
  /** Aborted with the `Ending`. */
  readonly ended: CancelSource;
  readonly waiters: Set<Waiter<Entry, IndexWait, void>>;
  /** The keys of its renderings. */
  readonly rendered: Set<string>;
  readonly expiresAt: Millis;
  /** The name of the server. */
  server: string;
  renderedBytes: number;
  usedAt: Millis;
}

interface Rendering {
  readonly entry: Entry;
  readonly made: Promise<Shared<object>>;
  /** Set when it is made, if its request has `keepsView`. */
  now: Shared<object> | undefined;
}

export class HealthViews {
  readonly stale: StaleViews;
  readonly #options: HealthViewsOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #siblings = new Map<string, Siblings>();
  /** By the token and the key of the request. They end with the next change of their view. */
  readonly #renderings = new Map<string, Rendering>();
  /** Tokens that may not read everything. To ask a server about them again would be in vain. */
  readonly #restricted = new BoundedMap<string, boolean>(restrictedMax);
  /** The last rendering under way, by the key of its request alone. */
  readonly #making = new Map<string, Promise<unknown>>();
  readonly #shared = new SharedRenderings();
  readonly #waiters: Waiters<Entry, IndexWait, void>;
  readonly #indexes: CoalescedReads<ServiceIndex>;
  readonly #turns: SharedTurns;
  readonly #memory: ViewMemory = { bytes: 0 };
  /** The renderings whose memory a view has counted. Its siblings need not count them again. */
  readonly #counted = new WeakSet<object>();
  #retryAt: Millis = 0;
  #sweep: Timer | undefined;

  constructor(options: HealthViewsOptions) {
    const { clock } = options;
    this.#options = options;
    this.stale = new StaleViews({
      ...options,
      memory: this.#memory,
      bytesMax: (options.limits ?? limitsDefault).bytesMax,
      liveViewsOf: (token) => [...this.#entries.values()].flatMap((entry) => (entry.token === token ? [entry.view] : [])),
      onOutage: () => {
        for (const entry of this.#entries.values()) this.#end(entry, "cancelled");
      },
    });
    this.#indexes = new CoalescedReads(clock);
    this.#turns = new SharedTurns(clock);
    this.#waiters = new Waiters({ clock, onDue: (now) => this.#onDue(now), onCancelled: (entry) => this.#release(entry) });
  }

  /** For metrics, and for finding leaks. */
  get counts(): { readonly views: number; readonly bytes: number; readonly waiters: number } {
    return { views: this.#entries.size, bytes: this.#memory.bytes, waiters: this.#waiters.size };
  }

  /** Returns the rendering of an earlier read with `keepsView`, unless the view has changed. */
  now(key: string, token: string | undefined): Shared<object> | undefined {
    const rendering = this.#renderings.get(keyForToken(key, token));
    if (rendering !== undefined) rendering.entry.usedAt = this.#options.clock.monotonic();
    return rendering?.now ?? this.stale.now(key, token);
  }

  /** Returns undefined if no view can answer. */
  read(request: Request, blocking: Blocking): Promise<Shared<object>> | undefined {
    const { query, options } = request;
    if (query.kind !== "checkedInstances" || !this.#canAnswer(query, options)) return undefined;
    const { token = "" } = options;
    const subject = { service: query.service, isMesh: query.through === "connect" };
    const key = keyForToken(keyOf(subject), token);
    const startsView = blocking.minIndex > 0 || request.keepsView === true;
    const entry = this.#entries.get(key) ?? (startsView ? this.#start(key, subject, token) : this.#completeFor(subject, token));
    if (entry === undefined || (!startsView && entry.view.index === 0)) return undefined;
    return this.#answer(entry, request as unknown as HealthRequest, blocking).finally(() => this.#release(entry));
  }

  /** Ends the views that come from this server. Its connection may take long to time out. */
  serverFailed(name: string): void {
    for (const entry of this.#entries.values()) if (entry.server === name) this.#end(entry, "cancelled");
    this.stale.suspect();
  }

  /** Ends all views of a token that a server has denied, or whose permissions have changed. */
  revoke(token: string): void {
    this.stale.revoke(token);
    for (const entry of this.#entries.values()) if (entry.token === token) this.#end(entry, "permissions-changed");
  }

  /** Rejects all waiters. */
  stop(closed: AgentError): void {
    this.stale.stop();
    this.#retryAt = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries.values()) {
      this.#waiters.rejectAll(entry, closed);
      this.#end(entry, "cancelled");
    }
    this.#waiters.stop();
  }

  #completeFor(subject: Subject, token: string): Entry | undefined {
    return this.#restricted.get(token) ? undefined : this.#siblings.get(keyOf(subject))?.complete;
  }

  #canAnswer({ near, mergesDefaults, through }: QueryOf<"checkedInstances">, { consistency, datacenter }: ReadOptions): boolean {
    const needsOtherTables = Boolean(near) || mergesDefaults === true || through === "ingress";
    return !needsOtherTables && consistency !== "consistent" && (!datacenter || datacenter === this.#options.config().datacenter);
  }

  async #answer(entry: Entry, request: HealthRequest, { minIndex, wait, cancel }: Blocking): Promise<Shared<object>> {
    const { clock, random, config, ask } = this.#options;
    const { view, ended } = entry;
    const [begun, asked] = [clock.monotonic(), waitOf(config(), wait)];
    const deadline = begun + asked + randomBetween(random, 0, asked * jitterShare);
    entry.usedAt = begun;
    if (!(await this.#passes(entry, { minIndex: 0, deadline: begun + snapshotTimeout, cancel }))) this.#end(entry, "too-slow");
    const { consistency, maxStale = viewStalenessMax } = request.options;
    const isTrusted = consistency === "stale" && maxStale >= viewStalenessMax && (minIndex > 0 || request.keepsView === true);
    let meta = isTrusted ? view.meta : await this.#confirm(entry, request.options, cancel);
    // The reader has seen something that the view has not, such as an instance that came and went.
    if (minIndex > view.index) meta = undefined;
    if (meta !== undefined && minIndex === view.index) {
      const hasChanged = await this.#passes(entry, { minIndex, deadline, cancel });
      // A wait without news ends with the word of a server, as any other blocking query does.
      meta = hasChanged ? view.meta : await this.#confirm(entry, request.options, cancel);
    }
    // Nothing watches the reader's token, which may have been revoked before a later change.
    if (entry.token !== (request.options.token ?? "") && meta?.index !== view.index) meta = undefined;
    if (meta !== undefined && !ended.aborted) {
      const { meta: shown, rendered } = await this.#render(entry, request);
      const { knownLeader, lastContact } = meta;
      return { meta: meta.isStreamed ? shown : { ...shown, knownLeader, lastContact }, rendered };
    }
    // The reader's index says nothing about the new state, or about its new permissions.
    const isReset = ended.reason === "replaced" || ended.reason === "permissions-changed";
    const left = begun + asked - clock.monotonic();
    const blocks = minIndex > 0 && left > 0 && !isReset;
    return ask(request as unknown as Request, { minIndex: blocks ? minIndex : 0, wait: left, ...(cancel && { cancel }) });
  }

  /**
   * Asks a server for the index of the service. Returns that server's metadata when the view has
   * reached the index, and undefined if it does not.
   */
  async #confirm(entry: Entry, options: ReadOptions, cancel: Cancel | undefined): Promise<ReadMeta | undefined> {
    const { clock, call } = this.#options;
    const { view } = entry;
    // The index of a service without instances moves with other services.
    if (entry.ended.aborted || view.size === 0) return undefined;
    const before = view.index;
    const { consistency, token = "" } = options;
    const ask = (shared: Cancel | undefined) =>
      call(serviceIndexCall(entry.subject), { consistency, token, ...(shared && { cancel: shared }) });
    const found = await this.#indexes
      .read(consistency + keyForToken(entry.siblings.key, token), cancel, ask)
      .catch((error: unknown) => {
        if (!hasErrorCode(error, "unknown-method")) throw error;
      });
    if (found !== undefined && found.permissions !== readsEverything) this.#restricted.set(token, true);
    if (found === undefined || found.permissions !== view.permissions || found.meta.index < before) return undefined;
    const deadline = clock.monotonic() + catchUpTimeout;
    if (await this.#passes(entry, { minIndex: found.meta.index - 1, deadline, cancel }))
      return found.meta.isFiltered === view.meta.isFiltered ? found.meta : undefined;
    this.#end(entry, "too-slow");
    return undefined;
  }

  /** Resolves with whether the view's index passes `minIndex` before the deadline and its end. */
  async #passes(entry: Entry, wait: IndexWait): Promise<boolean> {
    if (entry.view.index <= wait.minIndex && !entry.ended.aborted) {
      const refusal = this.#waiters.refusal(wait.cancel);
      if (refusal !== undefined) throw refusal;
      await this.#waiters.add(entry, wait);
    }
    return entry.view.index > wait.minIndex;
  }

  #onDue(now: Millis): void {
    for (let late = this.#waiters.late(now); late !== undefined; late = this.#waiters.late(now)) this.#wake(late);
  }

  #wake(waiter: Waiter<Entry, IndexWait, void>): void {
    this.#waiters.free(waiter);
    waiter.resolve();
  }

  /** Renders the view as it is now. Equal requests share the result until the view changes. */
  #render(entry: Entry, request: HealthRequest): Promise<Shared<object>> {
    const key = keyForToken(request.key, entry.token);
    const known = this.#renderings.get(key);
    if (known !== undefined) return known.made;
    const made = this.#make(request, entry.view);
    if (key.length > cacheKeyLengthMax) return made;
    if (entry.rendered.size >= renderingsMax) this.#forgetRenderings(entry);
    const rendering: Rendering = { entry, made, now: undefined };
    this.#renderings.set(key, rendering);
    entry.rendered.add(key);
    const keep = (shared: Shared<{ readonly bytes?: number }>): void => {
      if (this.#renderings.get(key) !== rendering) return;
      if (request.keepsView) rendering.now = shared;
      const bytes = this.#counted.has(shared.rendered) ? 0 : (shared.rendered.bytes ?? entry.view.size * unsizedBytesPerInstance);
      this.#counted.add(shared.rendered);
      entry.renderedBytes += bytes;
      this.#memory.bytes += bytes;
      this.#keepWithinLimits(entry);
    };
    // The readers get the error, such as that of an invalid filter.
    made.then(keep, () => {});
    return made;
  }

  /** Waits for an equal request of another token, whose result may be the same. */
  #make(request: HealthRequest, view: MaterializedView): Promise<Shared<object>> {
    const { key } = request;
    const steps = renderSteps(this.#shared.around(request), view.instances(), view.meta);
    const make = (): Promise<Shared<object>> => this.#inTurns(steps);
    const made = this.#making.get(key)?.then(make, make) ?? make();
    const forget = (): void => void (this.#making.get(key) === made && this.#making.delete(key));
    this.#making.set(key, made);
    made.then(forget, forget);
    return made;
  }

  async #inTurns<Result>(steps: Steps<Result>): Promise<Result> {
    for (;;) {
      if (this.#turns.over) await this.#turns.next();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  #start(key: string, subject: Subject, token: string): Entry | undefined {
    const { clock, random, config, calls, isEnabled } = this.#options;
    const now = clock.monotonic();
    if (now < this.#retryAt || key.length > cacheKeyLengthMax || !isEnabled() || !this.#makeRoom(1)) return undefined;
    const siblings = this.#siblings.get(keyOf(subject)) ?? {
      key: keyOf(subject),
      count: 0,
      latest: undefined,
      complete: undefined,
    };
    const entry: Entry = {
      key,
      subject,
      token,
      siblings,
      view: new MaterializedView(subject, this.#memory),
      ended: new CancelSource(),
      waiters: new Set(),
      rendered: new Set(),
      expiresAt: now + randomBetween(random, ageMin, 2 * ageMin),
      server: "",
      renderedBytes: 0,
      usedAt: now,
    };
    const args = { Datacenter: config().datacenter, Token: token, ...encodeSubject(subject) };
    const stream = calls.stream({ method: subscribeMethod, args, cancel: entry.ended }, (reply) => this.#onReply(entry, reply));
    if (stream === undefined) return undefined;
    entry.server = stream.server;
    stream.ended.catch((error: unknown) => this.#onFailure(entry, error));
    this.#entries.set(key, entry);
    this.#siblings.set(siblings.key, siblings);
    siblings.count++;
    this.#sweepLater();
    return entry;
  }

  /** Resolves with whether more replies follow. */
  async #onReply(entry: Entry, reply: Value): Promise<boolean> {
    if (this.#turns.over) await this.#turns.next();
    if (entry.ended.aborted) return false;
    const events = decodeEvents(reply);
    if (typeof events === "string") {
      if (events === "no-leader") {
        this.#pause(retryAfter);
        this.#options.calls.avoid(entry.server);
      }
      if (events === "permissions-changed") this.revoke(entry.token);
      if (events === "hidden") this.stale.supersede(entry.token, queryOf(entry.subject));
      this.#end(entry, events);
      return false;
    }
    const { view, siblings } = entry;
    if (view.index === 0 && events.index > 0) this.stale.supersede(entry.token, queryOf(entry.subject));
    view.apply(events, siblings.latest);
    if (events.index > 0) siblings.latest = view;
    if (view.permissions === readsEverything) siblings.complete = entry;
    if (events.index > 0) this.#forgetRenderings(entry);
    this.#keepWithinLimits(entry);
    if (events.index > 0) for (const waiter of entry.waiters) if (waiter.terms.minIndex < view.index) this.#wake(waiter);
    return true;
  }

  #onFailure(entry: Entry, error: unknown): void {
    if (entry.ended.aborted) return;
    // One reader's bad token must not cost the others their views.
    if (!hasErrorCode(error, "permission-denied"))
      this.#pause(hasErrorCode(error, "unknown-method") ? unsupportedRetryAfter : retryAfter);
    if (isOutage(error)) this.stale.suspect();
    this.#end(entry, "cancelled");
  }

  #pause(duration: Millis): void {
    this.#retryAt = Math.max(this.#retryAt, this.#options.clock.monotonic() + duration);
  }

  /** Called after a view has taken memory. If there is no room for it, the view ends. */
  #keepWithinLimits(entry: Entry): void {
    if (this.#makeRoom(0)) return;
    this.#pause(sweepInterval);
    this.#end(entry, "cancelled");
  }

  /** Ends views without waiters, the least recently used first, until `more` further ones fit. */
  #makeRoom(more: number): boolean {
    const { viewsMax, bytesMax } = this.#options.limits ?? limitsDefault;
    this.stale.makeRoom();
    while (this.#entries.size + more > viewsMax || this.#memory.bytes > bytesMax) {
      let oldest: Entry | undefined;
      for (const entry of this.#entries.values())
        if (entry.waiters.size === 0 && (oldest === undefined || entry.usedAt < oldest.usedAt)) oldest = entry;
      if (oldest === undefined) return false;
      this.#end(oldest, "cancelled");
    }
    return true;
  }

  /** Called when a reader has left. An empty view ends, because anyone can invent names. */
  #release(entry: Entry): void {
    entry.usedAt = this.#options.clock.monotonic();
    if (entry.view.size === 0 && entry.waiters.size === 0) this.#end(entry, "cancelled");
  }

  #end(entry: Entry, ending: Ending): void {
    if (entry.ended.aborted) return;
    entry.ended.abort(ending);
    this.#entries.delete(entry.key);
    const { siblings } = entry;
    if (siblings.latest === entry.view) siblings.latest = undefined;
    if (siblings.complete === entry) siblings.complete = undefined;
    if (--siblings.count === 0) this.#siblings.delete(siblings.key);
    this.#forgetRenderings(entry);
    this.stale.retain(entry.token, queryOf(entry.subject), entry.view);
    for (const waiter of entry.waiters) this.#wake(waiter);
    if (this.#entries.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #forgetRenderings(entry: Entry): void {
    for (const key of entry.rendered) this.#renderings.delete(key);
    entry.rendered.clear();
    this.#memory.bytes -= entry.renderedBytes;
    entry.renderedBytes = 0;
  }

  #sweepLater(): void {
    const { clock } = this.#options;
    this.#sweep ??= clock.after(sweepInterval, () => {
      this.#sweep = undefined;
      this.#sweepLater();
      const now = clock.monotonic();
      for (const entry of this.#entries.values())
        if (now >= entry.expiresAt || (entry.waiters.size === 0 && now - entry.usedAt >= idleMax)) this.#end(entry, "cancelled");
    });
  }
}

function keyOf({ service, isMesh }: Subject): string {
  return `${isMesh} ${service}`;
}

function* renderSteps(
  { query, render, renderLong }: HealthRequest,
  all: Steps<readonly CheckedInstance[]>,
  meta: ReadMeta,
): Steps<Shared<object>> {
  const answer = yield* selectInstances(yield* all, query);
  const isLong = renderLong !== undefined && answer.length > shortListMax;
  return { meta, rendered: isLong ? yield* renderLong(answer, () => meta) : render(answer, meta) };
}
