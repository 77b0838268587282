/** Follows one read of the store with blocking queries, through errors and restores. */

import { noLeader } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { CachedResult, SharedRead, StoreApi } from "../../interfaces/api/store.ts";
import { type Clock, pause } from "../../ports/clock.ts";
import { type Random, randomBetween } from "../../ports/random.ts";
import { Backoff } from "../../scheduling/limits/backoff.ts";
import { RateLimit } from "../../scheduling/limits/rate-limit.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";
import type { CacheMetrics } from "./metrics.ts";

export interface CacheWatchOptions {
  readonly store: Pick<StoreApi, "readShared" | "sharedNow">;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: CacheMetrics;
  readonly config: () => Pick<AgentConfig, "acl" | "cache" | "server" | "datacenter" | "defaultQueryTime" | "maxQueryTime">;
}

export interface Watcher<Rendered extends object> {
  readonly cancel: Cancel;
  readonly onResult: (cached: CachedResult<Rendered>) => void;
  readonly onError: (error: unknown) => void;
}

/** The backoff after a round without progress doubles between these, plus up to 100 % jitter. */
const retryMin: Millis = 50;
const retryMax: Millis = 8000;
/** A blocking read that ends sooner, and without a higher index, made no progress. */
const roundMin: Millis = 1000;

/** Resolves when the watcher is cancelled, and does not call it after that. */
export async function watch<Kind extends QueryKind, Rendered extends object>(
  options: CacheWatchOptions,
  request: SharedRead<Kind, Rendered>,
  { cancel, onResult, onError }: Watcher<Rendered>,
): Promise<void> {
  const { store, clock, random, metrics, config } = options;
  const limit = new RateLimit(config().cache.fetchMaxBurst, clock.monotonic());
  let seen: LogIndex = 0;
  let minIndex: LogIndex = 0;
  const backoff = new Backoff({ min: retryMin, max: retryMax });
  while (!cancel.aborted) {
    const begun = clock.monotonic();
    const { fetchRate, fetchMaxBurst } = config().cache;
    if (!limit.take(begun, fetchRate, fetchMaxBurst)) {
      await pause(clock, Math.min(1000 / fetchRate, retryMax), cancel);
      continue;
    }
    const round = new CancelSource();
    const endRound = abortWith(cancel, round);
    if (minIndex > 0) void confirmPermissions(options, request, { seen, round, onResult });
    const cached = await store
      .readShared(request, { minIndex, wait: 0, cancel: round })
      .then((found) => unlessBehind(found, seen))
      .catch((error: unknown) => {
        if (round.aborted) return undefined;
        metrics.fetchErrors.add(1);
        onError(error);
        return undefined;
      });
    endRound();
    if (cancel.aborted) return;
    if (cached !== undefined) {
      metrics.onFetched(request.query.kind, cached.meta.index !== seen);
      seen = cached.meta.index;
      onResult(cached);
      if (minIndex === 0 || seen > minIndex || clock.monotonic() - begun >= roundMin) {
        if (minIndex > 0) backoff.reset();
        minIndex = Math.max(1, seen);
        continue;
      }
    }
    const delay = backoff.next();
    await pause(clock, randomBetween(random, delay, 2 * delay), cancel);
    // The next read does not block: it shows at once that the servers are back, and in what state.
    minIndex = 0;
  }
}

/**
 * A server notices a change of permissions only while a blocking read waits there. If the change
 * came just before, the watcher would keep its old result for the whole round. So a round that
 * lasts long reads once more, within the time for which the agent may cache a token. The blocking
 * read keeps waiting meanwhile, because a new one would leave another gap.
 */
async function confirmPermissions<Kind extends QueryKind, Rendered extends object>(
  { store, clock, random, config }: CacheWatchOptions,
  request: SharedRead<Kind, Rendered>,
  { seen, round, onResult }: Pick<Watcher<Rendered>, "onResult"> & { readonly seen: LogIndex; readonly round: CancelSource },
): Promise<void> {
  const { isEnabled, tokenTtl, policyTtl, roleTtl } = config().acl;
  if (!isEnabled) return;

  const delayMax = Math.max(roundMin, Math.min(tokenTtl, policyTtl, roleTtl));
  await pause(clock, randomBetween(random, 0.75 * delayMax, delayMax), round);
  if (round.aborted) return;

  const cached = await store.readShared(request, { minIndex: 0, wait: 0, cancel: round }).catch(() => undefined);
  if (round.aborted) return;
  // The index need not move when rows are hidden. A lower one, or an error, needs a new round.
  if (cached !== undefined && cached.meta.index >= seen) onResult(cached);
  else round.abort();
}

/** A lower index is valid after a restore, but a server without a leader is merely behind. */
function unlessBehind<Rendered extends object>(cached: CachedResult<Rendered>, seen: LogIndex): CachedResult<Rendered> {
  if (cached.meta.index >= seen || cached.meta.knownLeader) return cached;
  throw noLeader();
}
