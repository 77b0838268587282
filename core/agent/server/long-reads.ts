/**
 * Makes long answers one after the other and in short turns, so that nobody else waits for them.
 *
 *   make(request) ──► job: waits for its turn ──► state frozen ──► item, item, … ──► finished for all who asked
 *                                                                 └─ every few milliseconds everybody else has a turn
 *
 * Equal requests share a job, as long as nothing that the answer shows has changed since the job
 * began. Only one job runs at a time, so the memory for one answer is enough for all.
 *
 * If a long list is watched, each write would start it again, without end. So answers for watchers
 * take at most half of the time: after each such job, there is a pause as long as the job took.
 * Jobs that are shorter than a turn share a pause. The next job then shows all writes since. A
 * request for the current state does not wait for that pause.
 */

import { cancelledError } from "../../base/errors/cancellation.ts";
import { AgentError, shuttingDown } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import { type ReadMeta, type SharedRead, withFilteredFlag } from "../../interfaces/api/store.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { inTurns, Turns } from "../../scheduling/limits/turns.ts";
import { settleInBatches } from "../../scheduling/limits/waiters.ts";
import { turnMax } from "../../scheduling/limits/work-limits.ts";
import { delayedCancel } from "../../scheduling/time/delayed-cancel.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import { isFound, type QueryKind, resultFromItems, type StreamedEvaluation } from "../../state/catalog/model/queries.ts";
import type { Subscription } from "../../state/catalog/tables/watch.ts";

/**
 * The maximum numbers of waiting jobs. Each one has somebody who waits for its answer. One change
 * wakes the watchers of all tokens at once, so they have a much higher bound.
 */
const jobsMax = { reads: 1024, watches: 200_000 } as const;
export const largeReadsRefusal = "Refusing reads of large results, because too many wait. No setting raises this limit";
/** The delay after an answer for watchers is this many times the duration of its job. */
const pauseShare = 1;

export interface LargeReadQueueOptions {
  readonly catalog: Pick<Catalog, "evaluate" | "evaluateLong" | "watches">;
  readonly clock: Clock;
  readonly refusals?: Pick<RefusalLog, "log">;
  readonly meta: (index: LogIndex) => ReadMeta;
  /** Called with each answer before the readers get it. */
  readonly onMade: (request: SharedRead<QueryKind, object>, made: RenderedResult) => void;
}

export interface RenderedResult {
  readonly index: LogIndex;
  readonly found: boolean;
  readonly meta: ReadMeta;
  readonly rendered: object;
  readonly watchTopics: StreamedEvaluation["watchTopics"];
  readonly invalidationTopics: StreamedEvaluation["invalidationTopics"];
  /** True if no change since then would wake a watcher. */
  readonly current: boolean;
  /** True if it is also true that nothing else in the answer has changed. */
  readonly fresh: boolean;
}

interface Waiter {
  readonly resolve: (made: RenderedResult) => void;
  readonly reject: (error: unknown) => void;
  readonly cancel: Cancel | undefined;
}

interface Job {
  readonly request: SharedRead<QueryKind, object>;
  /** The kind of its first reader. */
  readonly kind: keyof typeof jobsMax;
  readonly waiters: Waiter[];
  /** The job begins by this time at the latest, even during a pause. */
  latest: Millis;
  /** Follows the changes since the job began. */
  follower: Subscription | undefined;
}

export class LargeReadQueue {
  readonly #options: LargeReadQueueOptions;
  /** The jobs that a new reader may join, by the key of the request. */
  readonly #jobs = new Map<string, Job>();
  readonly #waiting: Job[] = [];
  readonly #counts = { reads: 0, watches: 0 };
  #pauseEnd: Millis = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #working = false;
  #stopped = false;

  constructor(options: LargeReadQueueOptions) {
    this.#options = options;
  }

  /**
   * Makes an answer. A pause may come first, but it ends at `latest`. For readers that do not wait
   * for a change, that time has passed already. Rejects with the error of the evaluation or
   * encoded response, or with `cancelled`, `rate-limited` or `closed`.
   */
  make(request: SharedRead<QueryKind, object>, cancel: Cancel | undefined, latest: Millis): Promise<RenderedResult> {
    return new Promise((resolve, reject) => {
      if (this.#stopped) throw shuttingDown();
      let job = this.#jobs.get(request.key);
      if (job === undefined || job.follower?.changed === true) {
        const kind = latest === Number.NEGATIVE_INFINITY ? "reads" : "watches";
        if (this.#counts[kind] >= jobsMax[kind]) {
          this.#options.refusals?.log(largeReadsRefusal, { limit: jobsMax[kind] }, "large reads");
          throw new AgentError("rate-limited", {
            message: `Too many large queries: ${jobsMax[kind]} are already in progress`,
          });
        }
        this.#counts[kind]++;
        job = { request, kind, waiters: [], latest: Number.POSITIVE_INFINITY, follower: undefined };
        this.#jobs.set(request.key, job);
        this.#waiting.push(job);
      }
      job.waiters.push({ resolve, reject, cancel: delayedCancel(this.#options.clock, cancel) });
      if (latest >= job.latest) return;
      job.latest = latest;
      if (!this.#working) void this.#work();
    });
  }

  /** Rejects all readers with `closed`. A running job ends in its next turn. */
  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    for (const job of this.#waiting.splice(0)) this.#fail(job, shuttingDown());
  }

  async #work(): Promise<void> {
    const { clock } = this.#options;
    this.#working = true;
    this.#timer?.cancel();
    const turns = new Turns(clock);
    /** The time spent for watchers since the last pause. */
    let worked: Millis = 0;
    for (let job = this.#next(); job !== undefined; job = this.#next()) {
      const begun = clock.monotonic();
      const isWatched = job.latest > begun;
      try {
        const made = await this.#make(job);
        this.#end(job);
        settleInBatches(clock, job.waiters, ({ resolve }) => resolve(made));
      } catch (error) {
        this.#fail(job, error);
      }
      const ended = clock.monotonic();
      if (isWatched) worked += ended - begun;
      // A timer waits for at least a millisecond, which is much longer than one token's filter.
      if (worked >= turnMax || (worked > 0 && this.#waiting.length === 0)) {
        this.#pauseEnd = ended + pauseShare * worked;
        worked = 0;
      }
      // A job that ends within its first turn never pauses, and a thousand of them may be waiting.
      if (this.#waiting.length > 0 && turns.over) await turns.next();
    }
    this.#working = false;
    if (this.#waiting.length === 0) return;
    const due = this.#waiting.reduce((first, { latest }) => Math.min(first, latest), this.#pauseEnd);
    this.#timer = clock.after(Math.max(0, due - clock.monotonic()), () => void this.#work());
  }

  /** Returns the first job that may begin now. */
  #next(): Job | undefined {
    const now = this.#options.clock.monotonic();
    const at = this.#pauseEnd <= now ? 0 : this.#waiting.findIndex(({ latest }) => latest <= now);
    return at < 0 ? undefined : this.#waiting.splice(at, 1)[0];
  }

  async #make(job: Job): Promise<RenderedResult> {
    const { catalog, clock } = this.#options;
    const { request } = job;
    this.#requireWaiter(job);
    const long = (request.view ?? catalog).evaluateLong(request.query);
    if (long === undefined) return this.#makeShort(request);
    const { watchTopics, invalidationTopics } = long;
    const woken = catalog.watches.follow(watchTopics);
    job.follower = catalog.watches.follow([...watchTopics, ...invalidationTopics]);
    try {
      const metaAt = (index: LogIndex): ReadMeta => withFilteredFlag(long.isFiltered?.(), this.#options.meta(index));
      const result = await inTurns(clock, renderInSteps(request, long.items(), metaAt), () => this.#requireWaiter(job));
      const state = { current: !woken.changed, fresh: !job.follower.changed };
      return this.#made(request, { ...result, meta: metaAt(result.index), watchTopics, invalidationTopics, ...state });
    } finally {
      long.release();
      woken.close();
    }
  }

  /** Makes an answer that was long when it was requested, and has become short. */
  #makeShort(request: SharedRead<QueryKind, object>): RenderedResult {
    const { query, view } = request;
    const { index, result, watchTopics, invalidationTopics, isFiltered } =
      view?.evaluate<QueryKind>(query) ?? this.#options.catalog.evaluate<QueryKind>(query);
    const meta = withFilteredFlag(isFiltered, this.#options.meta(index));
    const rendered = request.render(result as never, meta);
    const found = isFound(result);
    return this.#made(request, { index, found, meta, rendered, watchTopics, invalidationTopics, current: true, fresh: true });
  }

  /** Passes the answer on at once. After an `await` it might be out of date. */
  #made(request: Job["request"], made: RenderedResult): RenderedResult {
    this.#options.onMade(request, made);
    return made;
  }

  /** Throws if nobody waits for the answer any more. */
  #requireWaiter(job: Job): void {
    if (this.#stopped) throw shuttingDown();
    if (job.waiters.every(({ cancel }) => cancel?.aborted === true)) throw cancelledError();
  }

  #fail(job: Job, error: unknown): void {
    this.#end(job);
    settleInBatches(this.#options.clock, job.waiters, ({ reject }) => reject(error));
  }

  #end(job: Job): void {
    this.#counts[job.kind]--;
    job.follower?.close();
    if (this.#jobs.get(job.request.key) === job) this.#jobs.delete(job.request.key);
  }
}

/** An answer without items is rendered as a short one, so it does not reveal that it hides many. */
function* renderInSteps(
  request: Job["request"],
  items: Generator<unknown, LogIndex>,
  metaAt: (index: LogIndex) => ReadMeta,
): Steps<Pick<RenderedResult, "index" | "found" | "rendered">> {
  let first = items.next();
  for (; first.done !== true && first.value === undefined; first = items.next()) yield;
  if (first.done === true) {
    const rendered = request.render(resultFromItems(request.query.kind, []), metaAt(first.value));
    return { index: first.value, found: false, rendered };
  }

  let index: LogIndex = 0;
  function* all(): Generator<unknown> {
    yield first.value;
    index = yield* items;
  }
  const rendered = yield* (request.renderLong as NonNullable<typeof request.renderLong>)(all() as never, () => metaAt(index));
  return { index, found: true, rendered };
}
