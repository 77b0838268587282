/**
 * The common part of what `consul lock` can compete for: a lock (lock.ts), or one slot of a
 * semaphore (semaphore.ts).
 */
import type { QueryParameters } from "../../../core/go/url.ts";
import { type Clock, pause } from "../../../core/ports/clock.ts";
import { fenceOf, retryInterval } from "../../../core/time/lease.ts";
import { utf8 } from "../../../core/types/bytes.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import { messageOf } from "../../../core/types/errors.ts";
import type { Millis } from "../../../core/types/ids.ts";
import type { Api } from "../api/api.ts";
import { type KvPair, readPairs, type Watched, writePair } from "../api/kv.ts";
import type { Predecessors } from "./predecessors.ts";
import { isTemporary, type LockSession } from "./session.ts";

/**
 * The fence, or why there is none. "taken" lasts until the keys change, "delayed" can end without
 * that, and "outdated" means that they have changed since they were read.
 */
export type Attempt = bigint | "taken" | "delayed" | "outdated";

/** The state of a lock that was acquired. "replaced" means lost, and held by another already. */
export type Standing = "held" | "lost" | "replaced";

export interface Lockable {
  read(query: QueryParameters, cancel: Cancel): Promise<Watched>;
  attempt(pairs: readonly KvPair[]): Promise<Attempt>;
  standing(pairs: readonly KvPair[]): Standing;
  release(): Promise<void>;
  /** Removes the keys in the KV store, unless others are using them. */
  cleanUp(): Promise<"removed" | "in use">;
}

export interface Contender {
  readonly api: Api;
  readonly session: LockSession;
  readonly predecessors: Predecessors;
}

/** The longest time for one blocking read while waiting for the lock. */
const readWait: Millis = 15_000;
const retryPause: Millis = 1_000;

/** Resolves with the fence, or with undefined after `stop` or the monotonic time `deadline`. */
export async function acquire(lockable: Lockable, clock: Clock, deadline: Millis, stop: Cancel): Promise<bigint | undefined> {
  let query: QueryParameters = {};
  while (!stop.aborted) {
    const { pairs, index } = await lockable.read(query, stop);
    const outcome = await lockable.attempt(pairs);
    if (typeof outcome === "bigint") return outcome;
    query = {};
    if (outcome === "outdated") continue;
    const left = deadline - clock.monotonic();
    if (left <= 0) break;
    query = { index, wait: `${Math.ceil(Math.min(left, outcome === "taken" ? readWait : retryInterval))}ms` };
  }
  return undefined;
}

/** Acquires a key, and resolves with the fence. Undefined if it is held, or in its lock-delay. */
export async function takeKey(
  { api, session }: Contender,
  key: string,
  { flags, value = "" }: { readonly flags: bigint; readonly value?: string },
): Promise<bigint | undefined> {
  if (!(await writePair(api, key, utf8(value), { acquire: session.id, flags: String(flags) }))) return undefined;
  const [pair] = await readPairs(api, key, { consistent: "" });
  return fenceOf(session.id, pair && { session: pair.session, index: pair.modifyIndex });
}

interface Monitor {
  readonly clock: Clock;
  /** How often in a row a failing agent is asked again. */
  readonly retriesMax: number;
  onLost(why: string): void;
  onReplaced(): void;
}

/** Follows an acquired lock until `stop`. The lease covers an agent that does not answer. */
export async function monitor(
  lockable: Lockable,
  { clock, retriesMax, onLost, onReplaced }: Monitor,
  stop: Cancel,
): Promise<void> {
  let failures = 0;
  let query: QueryParameters = {};
  while (!stop.aborted) {
    try {
      const { pairs, index } = await lockable.read({ consistent: "", ...query }, stop);
      const standing = lockable.standing(pairs);
      if (standing !== "held") onLost("its key or its session was removed");
      if (standing === "replaced") return onReplaced();
      failures = 0;
      query = { index };
    } catch (error) {
      if (stop.aborted) return;
      if (!(error instanceof Error && isTemporary(error.cause)) || failures++ >= retriesMax) onLost(messageOf(error));
      query = {};
      await pause(clock, retryPause, stop);
    }
  }
}

/** Waits for `work` and adds `what` to the text of an error. */
export async function explain<Result>(what: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throw new Error(`${what}: ${messageOf(error)}`, { cause: error });
  }
}
