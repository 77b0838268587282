/**
 * A session that its owner gives up before the cluster can give its locks away.
 *
 * ```
 * a renewal is sent      it arrives           the lease ends      earliest new holder
 *        ├───────────────────┼──── 0.8 × ttl ───────┤                      │
 *                            ├──────────────── ttl ────────────────────────┤
 * ```
 *
 * The session lived when the renewal arrived. Even if it is destroyed right then, and its owner
 * hears nothing more, a lock-delay of `ttl` keeps others out.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pause, type Timer } from "../../ports/clock.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type LockAgent, type LockRequest, retryPause } from "./agent.ts";

export const sessionTtlDefault: Millis = 15_000;
/** The limit for removing something that would also expire by itself. */
export const cleanupTimeout: Millis = 3_000;

/** The rest of the TTL is for the work to stop, and for clocks that differ in speed. */
const trustedShare = 0.8;
/** The time between renewals, and the limit of each. So three attempts fit into a lease. */
const renewalShare = 0.2;
const expired = "no renewal succeeded in time";

/** The options of a request concern only the creation. */
export interface LeaseOptions extends Pick<LockRequest, "cancel" | "purpose" | "isBackground"> {
  readonly name: string;
  /** Default: 15 s. */
  readonly ttl?: Millis | undefined;
  /** The node of the session. Default: the agent's own node. */
  readonly node?: string;
  readonly behavior?: "delete" | undefined;
}

export interface Lease {
  /** The ID of the session. */
  readonly id: string;
  /** Other locks use the session, too (sessions.ts). */
  readonly isShared?: boolean;
  /** Aborts when the lease ends. Its reason is a text or an error. */
  readonly ended: Cancel;
  /** Ends the lease if its time is over. Reads the clock, because timers are late after a pause. */
  verify(): void;
  /** The time for which nobody else can get the session's locks, even if no renewal succeeds. */
  exclusiveFor(): Millis;
  /** Sets the function that is called after each renewal. */
  onRenewed(listener: () => void): void;
  /** Never rejects, because the session also expires without renewals. */
  destroy(): Promise<void>;
}

/** Creates a session, and renews it until the lease ends. */
export async function startLease(agent: LockAgent, options: LeaseOptions): Promise<Lease> {
  const { clock } = agent;
  const { name, ttl = sessionTtlDefault, node, behavior, ...creation } = options;
  const interval = ttl * renewalShare;
  const ended = new CancelSource();
  /** When the latest request was sent, and the latest one that has succeeded. */
  let sentAt = clock.monotonic();
  let extendedFrom = sentAt;
  let expiry: Timer | undefined;
  let onRenewed: (() => void) | undefined;
  let destroyed: Promise<unknown> | undefined;

  const put = (name: string, request: Partial<LockRequest>) =>
    agent.send({ method: "PUT", route: "/v1/session/", name, ...request });
  const timeLeft = (): Millis => extendedFrom + ttl * trustedShare - clock.monotonic();

  function verify(): void {
    if (timeLeft() <= 0) ended.abort(expired);
  }

  function extend(from: Millis): void {
    // Requests may overlap, and be answered in any order.
    if (ended.aborted || from < extendedFrom) return;
    extendedFrom = from;
    expiry?.cancel();
    expiry = clock.after(timeLeft(), () => ended.abort(expired));
    onRenewed?.();
  }

  /** Aborts `round` after a success. */
  async function sendRenewal(round: CancelSource): Promise<void> {
    const start = clock.monotonic();
    sentAt = start;
    try {
      await put(`renew/${id}`, { timeout: interval, cancel: round, isBackground: true });
      verify();
      extend(start);
      round.abort();
    } catch (error) {
      if (round.aborted) return;
      if (agent.isTemporary(error)) agent.report?.(error);
      else ended.abort(error);
    }
  }

  /**
   * Repeats a renewal until one succeeds. It does not wait for earlier ones, because a request that
   * went to a failed leader hangs even after the election.
   */
  async function renew(): Promise<void> {
    const round = new CancelSource();
    const detach = abortWith(ended, round);
    while (!round.aborted) {
      void sendRenewal(round);
      await pause(clock, Math.min(retryPause, interval), round);
    }

    detach();
  }

  async function keepRenewing(): Promise<void> {
    while (!ended.aborted) {
      await pause(clock, sentAt + interval - clock.monotonic(), ended);
      await renew();
    }
  }

  // The session has no checks, so that it outlives a failure of the agent that created it.
  const duration = `${ttl / 1000}s`;
  const fields = { Name: name, Node: node, Behavior: behavior, TTL: duration, LockDelay: duration, Checks: [], NodeChecks: [] };
  const { body } = await put("create", { body: JSON.stringify(fields), ...creation });
  const id: unknown = Object(body).ID;
  if (typeof id !== "string") throw new Error("the response has no session ID");

  ended.addEventListener("abort", () => expiry?.cancel());
  extend(sentAt);
  void keepRenewing();
  return {
    id,
    ended,
    verify,
    exclusiveFor: () => extendedFrom + ttl - clock.monotonic(),
    onRenewed(listener) {
      onRenewed = listener;
    },
    async destroy() {
      ended.abort("it was released");
      destroyed ??= put(`destroy/${id}`, { timeout: cleanupTimeout }).catch(agent.report ?? (() => {}));
      await destroyed;
    },
  };
}
