/** A lock that is held for as long as a function runs. Its lease makes it safe. */

import {
  abortSignal,
  callback,
  type Duration,
  duration,
  integer,
  nonEmpty,
  type Parsed,
  period,
  type Rules,
} from "../../core/base/argument-rules.ts";
import { messageOf } from "../../core/base/errors/message.ts";
import { type AcquireOptions, acquireLock, type HeldLock } from "../../core/client/lock/lock.ts";
import { parseArgument, parseOptions } from "./arguments.ts";
import { withDefaults } from "./defaults.ts";
import type { Value } from "./entry.ts";
import { ConsulError } from "./errors.ts";
import { createLockAgent } from "./lock-agent.ts";
import { encodeBody } from "./options.ts";
import { addParticipant, type Lifecycle, rejectAsClosed } from "./shutdown.ts";
import type { Transport } from "./transport.ts";
import { abortAfter, linkedAbortController, whenAborted } from "./waiting.ts";

/** In a Worker, one request can neither wait for another's promises nor rely on its timers. */
const mayShare = globalThis.navigator?.userAgent !== "Cloudflare-Workers";

/** Consul cuts a lock-delay to a minute, and the lease relies on one as long as the TTL. */
const ttlMax = 60_000;

/** The function that runs while a lock is held. */
export type Work<Result> = (context: WorkContext) => Result | Promise<Result>;

/** The argument of a lock's {@link Work}. */
export interface WorkContext {
  /** Aborts when the work must stop: the lock is lost, its caller cancels, or the client closes. */
  readonly signal: AbortSignal;
  /** A fencing token, which is greater for each later holder of the key. */
  readonly fence: number;
}

/** The options of `lock`. */
export interface LockOptions {
  /**
   * How many may hold the lock at once. Above 1, the lock is a semaphore, which shares its slots
   * with `consul lock -n`. It can change only while nobody holds a slot. Default: 1.
   */
  readonly limit?: number;
  /** Ends the waiting, or aborts the work's signal. The lock is held until the work has settled. */
  readonly signal?: AbortSignal;
  /**
   * Rejects with "contended" after waiting this long for another holder. 0 tries once.
   * Default: no limit.
   */
  readonly wait?: Duration;
  /**
   * The TTL of the lock's session, from the servers' `session_ttl_min` (10 s) to 60 s.
   * Default: 15 s.
   */
  readonly ttl?: Duration;
  /**
   * The value of the key while the lock is held, such as the address of the holder. With a `limit`,
   * each holder has its own key below the name.
   */
  readonly value?: Value;
  /**
   * The datacenter of the key and of the session. Consul creates a session only if the agent's node
   * is in that datacenter's catalog. Default: the client's `datacenter`.
   */
  readonly datacenter?: string;
}

const lockRules: Rules<LockOptions> = {
  limit: integer(1),
  signal: abortSignal,
  wait: duration,
  ttl: period,
  value: encodeBody,
  datacenter: nonEmpty,
};

export interface LockContext {
  /** What the client's locks share, by datacenter. */
  readonly sharings: Map<string | undefined, NonNullable<AcquireOptions["sharing"]>>;
  readonly transport: Transport;
  readonly lifecycle: Lifecycle;
}

export async function lock<Result>(context: LockContext, key: string, work: Work<Result>, given?: LockOptions): Promise<Result> {
  const { transport, lifecycle } = context;
  parseArgument(callback, work, "work");
  const options = parseOptions(lockRules, given);
  const stopping = linkedAbortController(options.signal);
  if (lifecycle.isClosed) stopping.abort();

  const acquiring = acquire(context, key, { ...options, signal: stopping.signal });
  const running = acquiring.then((held) => hold(transport, held, { key, work, stop: stopping.signal }));

  const remove = addParticipant(lifecycle, {
    // Waiting for a lock ends only in this step, because a draining request may need the lock.
    abort() {
      stopping.abort();
      return Promise.allSettled([running]);
    },
  });

  try {
    return await running.finally(remove);
  } catch (error) {
    const isStoppedByShutdown = stopping.signal.aborted && !options.signal?.aborted;
    if (!isStoppedByShutdown) throw error;
    return rejectAsClosed(lifecycle, error);
  } finally {
    stopping.abort();
  }
}

async function acquire(
  { transport, lifecycle, sharings }: LockContext,
  key: string,
  { limit = 1, ttl, wait = Infinity, value, signal, datacenter = lifecycle.options.datacenter }: Parsed<LockOptions>,
): Promise<HeldLock> {
  parseArgument(nonEmpty, key, "The key");
  if (ttl !== undefined) parseArgument(integer(1, ttlMax), ttl, "options.ttl");

  // A lock must not act on stale reads, so it takes only the datacenter from the client's defaults.
  const agent = createLockAgent(withDefaults(transport, { datacenter }));
  const sharing = sharings.get(datacenter) ?? {};
  if (mayShare) sharings.set(datacenter, sharing);
  const waiting = linkedAbortController(signal);
  let hasWaited = false;

  try {
    const held = await acquireLock(agent, {
      key,
      limit,
      sharing,
      isHurried: wait !== Infinity,
      value: value as BodyInit | undefined,
      sessionName: key,
      ttl,
      stop: waiting.signal,
      onContended() {
        if (hasWaited || wait === Infinity) return;
        hasWaited = true;
        abortAfter(waiting, wait, () => new ConsulError("contended", `The lock "${key}" is taken`));
      },
    });
    if (held === undefined) throw waiting.signal.reason;
    return held;
  } finally {
    waiting.abort();
  }
}

interface Holding<Result> {
  readonly key: string;
  readonly work: Work<Result>;
  readonly stop: AbortSignal;
}

async function hold<Result>({ report }: Transport, held: HeldLock, { key, work, stop }: Holding<Result>): Promise<Result> {
  const { fence, lease } = held;
  const lost = new AbortController();
  const lostError = (why: unknown) => new ConsulError("lock-lost", `The lock "${key}" is lost: ${messageOf(why)}`);
  const onLost = (why: unknown): void => lost.abort(lostError(why));
  const { signal } = linkedAbortController(stop, lost.signal);
  whenAborted(lease.ended, () => onLost(lease.ended.reason));
  // The lease bounds the time without an agent, so no number of failed reads ends the lock.
  void held.monitor({ retriesMax: Infinity, polls: true, onLost }, lost.signal);

  const [outcome] = await Promise.allSettled([Promise.try(work, { signal, fence })]);
  lease.verify();
  const loss: unknown = lost.signal.reason;
  onLost("it was released");
  if (loss !== undefined) {
    await held.withdraw();
    throw loss;
  }

  // Short work ends before the first query of the monitor.
  const released = await held.release(stop).catch(report);
  if (released === "lost") throw lostError("its key or its session was removed");
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}
