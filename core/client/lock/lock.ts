/**
 * The lock protocol of `consul lock` and of the JavaScript client. It decides who holds a lock, and
 * its users only send the requests (agent.ts) and run the work.
 *
 * ```
 * lock.ts ─► contend.ts ─► mutex.ts or semaphore.ts ─► previous-holders.ts   who may acquire
 *    ├─────► monitor.ts                                                      is the key still ours?
 *    ├─────► lease.ts                                                        is the session still ours?
 *    └─────► pool.ts ─► sessions.ts, poller.ts                               what many locks share
 * ```
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { keyBelow, lockKeyName, lockNameOf } from "../../formats/http-api/lock-keys.ts";
import { pause } from "../../ports/clock.ts";
import { type LockAgent, type LockValue, retry, retryPause } from "./agent.ts";
import { type Acquisition, contend } from "./contend.ts";
import { cleanupTimeout, type Lease } from "./lease.ts";
import { type Contender, type Lockable, type ReleaseResult, responseTimeout } from "./lockable.ts";
import { type MonitorOptions, monitor } from "./monitor.ts";
import { Mutex } from "./mutex.ts";
import { type CallQueue, LockPool } from "./pool.ts";
import { PreviousHolders } from "./previous-holders.ts";
import { Semaphore } from "./semaphore.ts";

const releaseAttemptsMax = 12;
/** An agent at which hundreds of contenders arrive at once answers some of them late. */
const firstTimeoutsMax = 4;
const refusedTtlPattern = /Invalid Session TTL/;

export interface AcquireOptions {
  /** NAME or NAME/.lock. A lock acquires this key, and a semaphore has its keys below NAME. */
  readonly key: string;
  /** Above 1, the lock is a semaphore with this many slots. */
  readonly limit: number;
  readonly value?: LockValue | undefined;
  readonly sessionName: string;
  readonly ttl?: Millis | undefined;
  /** Ends the waiting. */
  readonly stop: Cancel;
  /** The monotonic time after which no further attempt begins. Default: none. */
  readonly deadline?: Millis;
  /** The caller limits its wait by `stop`, so a first request that times out is not repeated. */
  readonly isHurried?: boolean;
  /** The locks with the same object share a pool, which is stored there. Default: no sharing. */
  readonly sharing?: { pool?: LockPool };
  /** Is called with each new session. */
  onSession?(): void;
  /** Is called whenever the lock turns out to be taken. */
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
   * After a failure, it tries again until the lease ends or `stop`. Call either this or `withdraw`,
   * once.
   */
  release(stop?: Cancel): Promise<ReleaseResult>;
  /** Like `release`, but tries only once, briefly, and never rejects. */
  withdraw(): Promise<void>;
}

/** One contender with one session. */
interface Candidate {
  readonly agent: LockAgent;
  readonly pool: LockPool;
  readonly lockable: Lockable;
  readonly lease: Lease;
}

/** Waits for a lock. Resolves with undefined after `stop` or the deadline. */
export async function acquireLock(unlimited: LockAgent, options: AcquireOptions): Promise<HeldLock | undefined> {
  const { key, limit, value, sessionName, ttl, stop, deadline = Infinity, sharing = {} } = options;
  // `consul lock` drops the slash, whereas earlier releases of the client have kept it.
  if (key.startsWith("/"))
    throw unlimited.refusal({ explanation: `The name of the lock "${key}" begins with a slash. Remove it` });

  sharing.pool ??= new LockPool(unlimited);
  const { pool } = sharing;
  const agent = pool.limitRequests(unlimited);
  const name = lockNameOf(key) ?? key;
  const recordKey = keyBelow(name, lockKeyName);
  const queue = pool.queueOf(recordKey, limit);
  const previousHolders = new PreviousHolders(agent);
  let isWaiting = false;
  let timeoutsLeft = options.isHurried ? 0 : firstTimeoutsMax;

  /** Before the waiting, a failure may be a wrong address, or a wrong request that got 500. */
  function mayRetry(error: unknown): boolean {
    if (isWaiting) return agent.isTemporary(error);
    timeoutsLeft--;
    return timeoutsLeft >= 0 && agent.isTimeout(error);
  }

  function onContended(): void {
    isWaiting = true;
    options.onContended?.();
  }

  /** Servers refuse a TTL with 500, which callers would take for a failure that passes. */
  function explainRefusedTtl(error: unknown): never {
    const message = error instanceof Error ? error.message : "";
    if (!refusedTtlPattern.test(message)) throw error;
    throw agent.refusal({ message, explanation: `The lock's ttl is below the servers' session_ttl_min. Raise it: ${message}` });
  }

  function startLease(): Promise<Lease | undefined> {
    // The key of a contender that has crashed would otherwise stay for ever.
    const behavior = limit > 1 ? "delete" : undefined;
    const session = { name: sessionName, ttl, behavior, cancel: stop, purpose: "create session" } as const;
    const create = () => pool.sessions.startLease(recordKey, session).catch(explainRefusedTtl);
    return retry(agent, create, { stop, deadline, mayRetry });
  }

  function createLockable({ id, isShared = false }: Lease): Lockable {
    const contender: Contender = { agent, session: id, isSessionShared: isShared, previousHolders, value };
    if (limit > 1) return new Semaphore(contender, name, limit);
    return new Mutex(contender, { key, otherKey: key === recordKey ? name : asJoinedByConsul(recordKey) });
  }

  /** A contender whose lease ends goes on waiting with a new one. */
  async function acquire(announceContention: () => void): Promise<HeldLock | undefined> {
    do {
      const lease = await startLease();
      if (lease === undefined) break;
      isWaiting = true;
      options.onSession?.();

      const candidate = { agent, pool, lease, lockable: createLockable(lease) };
      let acquisition: Acquisition | undefined;
      try {
        acquisition = await contend({ ...candidate, stop, deadline, onContended: announceContention });
      } finally {
        if (acquisition === undefined) await withdraw(candidate);
      }

      if (acquisition !== undefined) return hold(candidate, acquisition, queue);
    } while (!stop.aborted && agent.clock.monotonic() < deadline);

    return undefined;
  }

  return queue.enter(acquire, { stop, onContended });
}

/** Consul's command locks a/b/.lock for the names a//b and a/./b. */
function asJoinedByConsul(key: string): string {
  const segments = key.split("/");
  return segments.filter((segment) => segment !== "" && segment !== ".").join("/");
}

function hold(candidate: Candidate, { fence, entries }: Acquisition, queue: CallQueue): HeldLock {
  const leave = (): void => queue.leave();
  return {
    fence,
    lease: candidate.lease,
    monitor: (options, stop) => monitor({ ...candidate, entries }, options, stop),
    release: (stop) => queue.releases.run(() => release(candidate, stop)).finally(leave),
    withdraw: () => queue.releases.run(() => withdraw(candidate)).finally(leave),
  };
}

/** Tries for long, because a lock that is not released keeps others out for longer still. */
async function release(candidate: Candidate, stop: Cancel | undefined): Promise<ReleaseResult> {
  const { agent, lockable, lease } = candidate;
  for (let attempt = 1; ; attempt++) {
    try {
      const result = await lockable.release({ timeout: responseTimeout });
      await lease.destroy();
      // An earlier attempt may have arrived.
      return result === "lost" && attempt > 1 ? "freed" : result;
    } catch (error) {
      const isLast = lease.ended.aborted || stop?.aborted || attempt >= releaseAttemptsMax;
      if (!agent.isTemporary(error) || isLast) {
        await abandon(candidate);
        throw error;
      }

      await pause(agent.clock, retryPause, lease.ended);
    }
  }
}

/** Spares others the wait for whatever the session may still hold, if the agent answers. */
async function withdraw(candidate: Candidate): Promise<void> {
  const { agent, lockable, lease } = candidate;
  try {
    await lockable.release({ timeout: cleanupTimeout });
    await lease.destroy();
  } catch (error) {
    agent.report?.(error);
    await abandon(candidate);
  }
}

/**
 * Ends the lease after a failed release. While others keep the session alive, the release goes on.
 */
async function abandon({ agent, lockable, lease }: Candidate): Promise<void> {
  await lease.destroy();

  const { ended } = lease;
  const release = () => lockable.release({ timeout: responseTimeout, cancel: ended, isBackground: true });
  void retry({ ...agent, report() {} }, release, { stop: ended, deadline: Infinity, mayRetry: () => true });
}
