/**
 * Forwards to the leader (Consul's `ForwardRPC`): runs a request that only the leader can serve,
 * here or at the leader.
 *
 *   request ──► is this server the leader? ──yes──► run it locally
 *                  ▲                       ──no───► send it to the leader
 *                  │                                  │ it failed, and a retry is safe
 *                  └── wait for a leader, for `rpc_hold_timeout` in all
 *
 * Without a leader, a request fails with `No cluster leader` after that time, as in Consul 1.8. A
 * write is only sent again if it was certainly not carried out. That includes one that the leader's
 * `request_limits` have refused, which is repeated with backoff for the same time.
 *
 * If a leader hangs or is cut off, its responses never arrive, and all readers here would wait for
 * them. When it no longer leads, idempotent requests fail with `no-leader` at once, and go to its
 * successor. So does a write, as soon as the successor's log shows that the old leader appended
 * nothing after the write was sent. Otherwise its outcome is unknown, and the old leader may still
 * answer. When another server has led for half of `rpc_hold_timeout`, such a write fails.
 */

import { cancelledError } from "../../base/errors/cancellation.ts";
import {
  AgentError,
  leadershipLostMessage,
  noLeader,
  notSentError,
  shuttingDown,
  subcodeOf,
  tooManyHeldError,
  withSubcode,
} from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { formerLeaderTimeout } from "../../interfaces/api/store.ts";
import { type Clock, pauseAwareClock, type Timer } from "../../ports/clock.ts";
import { backoffDelay } from "../../scheduling/limits/backoff.ts";
import type { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import { isRetryLaterError, requestLimitBackoff } from "../../scheduling/limits/request-limit-errors.ts";
import { type Requester, turnAfterWait } from "../../scheduling/limits/scheduler.ts";
import { delayedCancel } from "../../scheduling/time/delayed-cancel.ts";
import type { RaftNode, WritePosition } from "./raft/raft-node.ts";

/** How many requests may wait for a leader. Further ones are refused at once. */
export const heldMax = 10_000;
/**
 * Rate-limited writes may use only half of the slots, to leave room for requests in an election.
 */
const heldForRateLimitMax = heldMax / 2;
/** The delay between attempts to reach a leader that is known. */
const againAfter: Millis = 50;
/** The prefix for errors from another server (Consul 1.8). */
export const forwardedErrorPrefix = "rpc error making call: ";

/**
 * Whether a waiting request is cancelled as soon as its client disconnects, or after a short delay
 * (delayed-cancel.ts), and in whose turn it resumes.
 */
export interface CancelMode extends Requester {
  readonly cancel: Cancel | undefined;
  readonly at: "once" | "soon";
}

export interface ForwardedRequest<Value> {
  readonly here: () => Promise<Value>;
  readonly there: (leader: NodeId) => Promise<Value>;
  /** True if the request is idempotent. */
  readonly repeatable: boolean;
  readonly ends: CancelMode | undefined;
  /** Shortens the wait for a leader, so that an abandoned request does not keep its place. */
  readonly holdMax?: Millis;
}

export interface LeaderForwarderOptions {
  readonly clock: Clock;
  readonly currentConfig: () => AgentConfig;
  readonly refusals?: Pick<RefusalLog, "log">;
  /** Describes the connection failure that keeps this server from reaching the leader, if any. */
  readonly isolationReason?: (() => string | undefined) | undefined;
  readonly raft: Pick<RaftNode, "leader" | "isLeader" | "isSoleVoter" | "writeFailure" | "isSuperseded">;
}

interface Held {
  readonly release: () => void;
  readonly refuse: () => void;
}

/** A request that was sent to a leader and has no response yet. */
interface Pending {
  readonly leader: NodeId;
  readonly repeatable: boolean;
  readonly position: WritePosition | undefined;
  readonly fail: (error: unknown) => void;
  /** Fails the request when it fires. Set once another server has replaced `leader`. */
  timer: Timer | undefined;
}

export class LeaderForwarder {
  readonly #options: LeaderForwarderOptions;
  /** The requests in flight. The transport bounds their number. */
  readonly #pending = new Set<Pending>();
  readonly #held = new Set<Held>();
  #stopped = false;

  constructor(options: LeaderForwarderOptions) {
    this.#options = options;
  }

  /** Runs the request. In the result, `here` is true if this server was the leader. */
  async forward<Value>(request: ForwardedRequest<Value>): Promise<{ readonly here: boolean; readonly value: Value }> {
    const { raft, clock, currentConfig } = this.#options;
    let deadline: Millis | undefined;
    let cancel: Cancel | undefined;
    let rateLimitRetries = 0;
    for (;;) {
      if (this.#stopped) throw shuttingDown();
      throwIfAbandoned(request.ends);
      let refusal: unknown;
      const leader = raft.leader();
      const here = raft.isLeader();
      if (here || leader !== undefined) {
        try {
          return { here, value: here ? await request.here() : await request.there(leader as NodeId) };
        } catch (error) {
          if (isRetryLaterError(error)) refusal = forwarded(error);
          else if (!mayTryAgain(error, { here, repeatable: request.repeatable })) throw here ? error : forwarded(error);
        }
      }
      if (deadline === undefined) {
        deadline = clock.monotonic() + Math.min(currentConfig().rpcHoldTimeout, request.holdMax ?? Infinity);
        cancel = request.ends?.at === "soon" ? delayedCancel(clock, request.ends.cancel) : request.ends?.cancel;
      }
      if (refusal !== undefined) {
        if (clock.monotonic() >= deadline || this.#held.size >= heldForRateLimitMax) throw refusal;
        const delay = backoffDelay(requestLimitBackoff(currentConfig().rpcHoldTimeout), rateLimitRetries);
        rateLimitRetries++;
        await this.#hold(deadline, delay, cancel);
        continue;
      }
      // A single server that cannot write has no election to wait for.
      if (clock.monotonic() >= deadline || (raft.writeFailure !== undefined && raft.isSoleVoter())) throw this.noLeaderError();
      // Retry after a delay if a leader is known: it may have been announced during the request,
      // and will not be announced again.
      const held = this.#hold(deadline, raft.leader() === undefined ? undefined : againAfter, cancel);
      await held.finally(() => turnAfterWait(clock, request.ends ?? {}));
    }
  }

  /**
   * Sends a request to the leader with `send`, which must eventually settle. `repeatable` means
   * that the request is idempotent. A write with a `position` can enter the log only at that
   * position.
   */
  sendToLeader<Result>(
    leader: NodeId,
    repeatable: boolean,
    send: () => Promise<Result>,
    position?: WritePosition,
  ): Promise<Result> {
    if (this.#options.raft.leader() !== leader) return Promise.reject(noLeader());
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        this.#close(pending);
        reject(error);
      };
      const pending: Pending = { leader, repeatable, position, fail, timer: undefined };
      this.#pending.add(pending);
      send().then((response) => {
        this.#close(pending);
        resolve(response);
      }, fail);
    });
  }

  /**
   * Called when the leader changes or is lost, and when this server can no longer write to disk.
   */
  onLeader(): void {
    const { raft } = this.#options;
    const leader = raft.leader();
    for (const pending of [...this.#pending]) if (pending.repeatable && pending.leader !== leader) pending.fail(noLeader());
    if (leader === undefined && raft.writeFailure === undefined) return;
    for (const held of [...this.#held]) held.release();
  }

  /**
   * Ends the writes that wait for a leader that another one has replaced. A write that can no
   * longer be committed is repeated, and the others get a deadline. `catchUp` resolves when the
   * commit index is current.
   */
  async settleWritesAtFormerLeader(catchUp: () => Promise<void>): Promise<void> {
    const { clock, currentConfig, raft } = this.#options;
    const successor = raft.leader();
    const writes = [...this.#pending].filter(({ leader }) => leader !== successor);
    if (successor === undefined || writes.length === 0) return;

    const timeout = formerLeaderTimeout(currentConfig().rpcHoldTimeout);
    const error = new AgentError("leadership-lost", { message: leadershipLostMessage });
    for (const write of writes) write.timer ??= pauseAwareClock(clock).after(timeout, () => write.fail(error));

    // After an error, the next change of the leader tries again, or the writes time out.
    await catchUp().catch(() => undefined);

    for (const write of writes) {
      if (!this.#pending.has(write)) continue;
      if (write.position !== undefined && raft.isSuperseded(write.position)) write.fail(noLeader());
    }
  }

  /** Rejects all waiting requests with `closed`. */
  stop(): void {
    this.#stopped = true;
    for (const held of [...this.#held]) held.refuse();
  }

  /**
   * Returns an error if the cluster probably has a leader but this server cannot connect to it. The
   * message's prefix tells client agents that the request was not executed, so they try another
   * server.
   */
  isolationError(): AgentError | undefined {
    const reason = this.#options.isolationReason?.();
    return reason === undefined ? undefined : notSentError("no-leader", reason);
  }

  /** Creates the no-leader error. Consul's clients recognize it by the start of its message. */
  noLeaderError(): AgentError {
    const isolation = this.isolationError();
    if (isolation !== undefined) return isolation;

    const { writeFailure } = this.#options.raft;
    const error = noLeader();
    if (writeFailure === undefined) return error;
    return new AgentError(error.code, { message: `${error.message}, and this server cannot write to its disk: ${writeFailure}` });
  }

  #close(pending: Pending): void {
    pending.timer?.cancel();
    this.#pending.delete(pending);
  }

  /**
   * Waits until there is a leader, or for `pause`. Rejects with `no-leader` at the deadline and if
   * too many requests wait already, and with `cancelled` if the client is gone.
   */
  #hold(deadline: Millis, pause: Millis | undefined, cancel: Cancel | undefined): Promise<void> {
    if (cancel?.aborted === true) return Promise.reject(cancelledError());
    if (this.#held.size >= heldMax) {
      const message = "Refusing requests, because too many wait for a leader. No setting raises this limit";
      this.#options.refusals?.log(message, { limit: heldMax }, "requests that wait for a leader");
      return Promise.reject(tooManyHeldError);
    }
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      const end = (settle: () => void): void => {
        timer.cancel();
        cancel?.removeEventListener("abort", onCancel);
        this.#held.delete(held);
        settle();
      };
      const onCancel = (): void => end(() => reject(cancelledError()));
      const held: Held = {
        release: () => end(resolve),
        refuse: () => end(() => reject(shuttingDown())),
      };
      const left = Math.max(0, deadline - clock.monotonic());
      const timer: Timer =
        pause === undefined
          ? clock.after(left, () => end(() => reject(this.noLeaderError())))
          : clock.after(Math.min(pause, left), () => end(resolve));
      this.#held.add(held);
      cancel?.addEventListener("abort", onCancel);
    });
  }
}

/** Throws `cancelled` if the client has certainly given up. It may have sent a newer write. */
export function throwIfAbandoned(ends: CancelMode | undefined): void {
  if (ends?.at === "once" && ends.cancel?.aborted === true) throw cancelledError();
}

/** Whether a retry is safe: the request was certainly not executed, or it is idempotent. */
export function mayTryAgain(
  error: unknown,
  { here, repeatable }: { readonly here: boolean; readonly repeatable: boolean },
): boolean {
  if (!(error instanceof AgentError)) return false;
  switch (error.code) {
    case "connection-refused":
    case "no-leader":
      return true;
    case "leadership-lost":
    case "connection-closed":
    case "timeout":
      return repeatable;
    case "closed":
      return repeatable && !here; // it is the leader that ends
    default:
      return false;
  }
}

function forwarded(error: unknown): unknown {
  return error instanceof AgentError
    ? withSubcode(subcodeOf(error), new AgentError(error.code, { message: forwardedErrorPrefix + error.message, cause: error }))
    : error;
}
