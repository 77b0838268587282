/**
 * The lock protocol of `consul lock` and of the JavaScript client. It decides who holds a lock, and
 * its users only send the requests (agent.ts) and run the work.
 *
 * ```
 * lock.ts ─► mutex.ts or semaphore.ts ─► previous-holders.ts   who may acquire
 *    ├─────► monitor.ts                                        is the key still ours?
 *    └─────► lease.ts                                          is the session still ours?
 * ```
 *
 * `proconsul/client/basic` loads this folder as a separate file, so it must import no module that
 * the client imports, too.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pause } from "../../ports/clock.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type LockAgent, lockRetryInterval, retryPause } from "./agent.ts";
import { cleanupTimeout, type Lease, startLease } from "./lease.ts";
import { type Blocking, type Contender, keyBelow, type Lockable, readWait, responseTimeout } from "./lockable.ts";
import { type MonitorOptions, monitor } from "./monitor.ts";
import { Mutex, type OwnKey, refuseData } from "./mutex.ts";
import { PreviousHolders } from "./previous-holders.ts";
import { Semaphore } from "./semaphore.ts";

const releaseAttemptsMax = 12;
const refusedTtlPattern = /Invalid Session TTL/;

export interface AcquireOptions extends Pick<Contender, "conflict"> {
  /** The lock's keys are below this prefix. */
  readonly prefix: string;
  /** Above 1, the lock is a semaphore with this many slots. */
  readonly limit: number;
  /** A semaphore ignores it. */
  readonly ownKey?: OwnKey;
  readonly value?: Uint8Array<ArrayBuffer> | undefined;
  readonly sessionName: string;
  readonly ttl?: Millis | undefined;
  /** Ends the waiting. */
  readonly stop: Cancel;
  /** The monotonic time after which no further attempt begins. Default: none. */
  readonly deadline?: Millis;
  /**
   * Says whether the waiting goes on after a failure. It always does after a 429. Other failures
   * before the first session end it, because Consul also answers a wrong request with 500.
   */
  mayRetry(error: unknown): boolean;
  /** Is called with each new session. */
  onSession?(): void;
  /** Is called after each attempt that has found the lock taken. */
  onContended?(): void;
}

export interface HeldLock {
  /** Is greater than the fence of each holder that has got the lock, or this slot, before. */
  readonly fence: number;
  readonly lease: Lease;
  /** Follows the lock's keys until `stop`. */
  monitor(options: MonitorOptions, stop: Cancel): Promise<void>;
  /**
   * Frees the keys, and then destroys the session. The opposite order would begin a lock-delay.
   * After a failure, it tries again until the lease ends or `stop`.
   */
  release(stop?: Cancel): Promise<void>;
  /** Like `release`, but tries only once, briefly, and never rejects. */
  withdraw(): Promise<void>;
  cleanUp: Lockable["cleanUp"];
}

/** Waits for a lock. Resolves with undefined after `stop` or the deadline. */
export async function acquireLock(agent: LockAgent, options: AcquireOptions): Promise<HeldLock | undefined> {
  const { prefix, limit, ownKey, value, conflict, sessionName, ttl, stop, deadline = Infinity } = options;
  const previousHolders = new PreviousHolders(agent);
  // The key of a contender that has crashed would otherwise stay for ever.
  const behavior = limit > 1 ? "delete" : undefined;
  let hasHadSession = false;

  /** Servers refuse a TTL with 500, which callers would take for a failure that passes. */
  function explainRefusedTtl(error: unknown): never {
    const message = error instanceof Error ? error.message : "";
    if (!refusedTtlPattern.test(message)) throw error;
    throw conflict({ message, explanation: `The lock's ttl is below the servers' session_ttl_min. Raise it: ${message}` });
  }

  if (ownKey !== undefined && limit === 1) {
    await retry(agent, () => refuseData({ agent, conflict }, ownKey.key, stop), { stop, deadline });
  }

  // A contender whose lease ends goes on waiting with a new one.
  do {
    const session = { name: sessionName, ttl, behavior, cancel: stop, purpose: "create session" } as const;
    const create = () => startLease(agent, session).catch(explainRefusedTtl);
    const lease = await retry(agent, create, { stop, deadline, mayRetry: (error) => hasHadSession && options.mayRetry(error) });
    if (lease === undefined) break;
    hasHadSession = true;
    options.onSession?.();

    const contender = { agent, session: lease.id, previousHolders, value, conflict };
    const lockable =
      limit > 1 ? new Semaphore(contender, prefix, limit) : new Mutex(contender, keyBelow(prefix, ".lock"), ownKey);
    let fence: number | undefined;
    try {
      fence = await contend(agent, lockable, lease, options);
    } finally {
      if (fence === undefined) await withdraw(agent, lockable, lease);
    }

    if (fence === undefined) continue;
    return {
      fence,
      lease,
      monitor: (options, stop) => monitor(agent, lockable, options, stop),
      release: (stop) => release(agent, lockable, lease, stop).finally(lease.destroy),
      withdraw: () => withdraw(agent, lockable, lease),
      cleanUp: () => lockable.cleanUp(),
    };
  } while (!stop.aborted && agent.clock.monotonic() < deadline);

  return undefined;
}

/** Resolves with the fence, or undefined after `stop`, the deadline or the end of the lease. */
async function contend(agent: LockAgent, lockable: Lockable, lease: Lease, options: AcquireOptions): Promise<number | undefined> {
  const { stop, deadline = Infinity, mayRetry, onContended } = options;
  const waiting = new CancelSource();
  const detachers = [stop, lease.ended].map((cancel) => abortWith(cancel, waiting));
  const retrying = { stop: waiting, deadline, mayRetry };
  let next: Blocking = {};

  async function readAndAttempt() {
    // The query after a failure does not block: the cluster may have restarted, with lower indexes.
    const blocking = next;
    next = {};
    const isBackground = blocking.index !== undefined;
    const { entries, index } = await lockable.read({ blocking, timeout: responseTimeout, cancel: waiting, isBackground });
    return { index, result: await lockable.attempt(entries, waiting) };
  }

  try {
    for (;;) {
      const outcome = await retry(agent, readAndAttempt, retrying);
      lease.verify();
      if (outcome === undefined || waiting.aborted) return undefined;

      const { index, result } = outcome;
      if (typeof result === "number") return result;
      if (result === "outdated") continue;

      onContended?.();
      const left = deadline - agent.clock.monotonic();
      if (left <= 0) return undefined;
      const wait = Math.min(left, result === "taken" ? readWait : lockRetryInterval);
      next = { index, wait: `${Math.ceil(wait)}ms` };
    }
  } finally {
    for (const detach of detachers) detach();
  }
}

interface RetryOptions {
  readonly stop: Cancel;
  readonly deadline: Millis;
  /** Is asked about each failure but a 429. Default: none is repeated. */
  mayRetry?(error: unknown): boolean;
}

/** Repeats `work` at most once a second until `deadline`. Resolves with undefined after `stop`. */
export async function retry<Result>(
  { clock, report, isRateLimited }: LockAgent,
  work: () => Promise<Result>,
  { stop, deadline, mayRetry }: RetryOptions,
): Promise<Result | undefined> {
  while (!stop.aborted) {
    const nextStart = Math.min(clock.monotonic() + retryPause, deadline);
    try {
      return await work();
    } catch (error) {
      if (stop.aborted) break;
      const now = clock.monotonic();
      const isRepeatable = isRateLimited(error) || mayRetry?.(error);
      if (!isRepeatable || now >= deadline) throw error;
      report?.(error);
      if (now < nextStart) await pause(clock, nextStart - now, stop);
    }
  }

  return undefined;
}

/** Tries for long, because a lock that is not released keeps others out for longer still. */
async function release(agent: LockAgent, lockable: Lockable, { ended }: Lease, stop: Cancel | undefined): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await lockable.release({ timeout: responseTimeout });
    } catch (error) {
      const isLast = ended.aborted || stop?.aborted || attempt >= releaseAttemptsMax;
      if (!agent.isTemporary(error) || isLast) throw error;
      await pause(agent.clock, retryPause, ended);
    }
  }
}

/** Spares others the wait for whatever the session may still hold, if the agent answers. */
async function withdraw(agent: LockAgent, lockable: Lockable, lease: Lease): Promise<void> {
  await lockable.release({ timeout: cleanupTimeout }).catch((error: unknown) => agent.report?.(error));
  await lease.destroy();
}
