/**
 * The consistency modes: decides when this server's catalog may answer a read.
 *
 *   stale        at once, when the catalog has caught up with a leader since the start; until then as default,
 *                unless the server cannot write: there may be no leader for as long as that lasts
 *   default      at the leader, while its lease holds
 *   consistent   at the leader, after a read index: a majority has said that it still leads
 *   a follower   asks the leader for the index from which on its own catalog is fresh enough, and waits for that
 *
 * A read waits for `rpc_hold_timeout`. A blocking query also waits for the election after a leader
 * has fallen silent, because its error would make a program give up its lock. Once blocking
 * queries have failed, a consistent read waits only for {@link outageHoldTimeout}.
 *
 * Reads that arrive together share one wait. Each of them resumes in a turn of its own, because its
 * cost is not known.
 */

import { cancelledError, unlessCancelled } from "../../base/errors/cancellation.ts";
import { AgentError, hasErrorCode, noLeader } from "../../base/errors/errors.ts";
import { asNonNegativeInteger } from "../../base/id-checks.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { behindAfter, type Consistency, outageHoldTimeout } from "../../interfaces/api/store.ts";
import { type Clock, pauseAwareClock, runSoon } from "../../ports/clock.ts";
import { turnAfterWait } from "../../scheduling/limits/scheduler.ts";
import { delayedCancel } from "../../scheduling/time/delayed-cancel.ts";
import { withTimeout } from "../../scheduling/time/with-timeout.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { CancelMode, LeaderForwarder } from "./forward.ts";
import type { LagMonitor } from "./lag.ts";
import type { PeerRequests } from "./peer-requests.ts";
import type { RaftNode } from "./raft/raft-node.ts";
import type { RequestAndApplyMetrics } from "./raft/store-metrics.ts";

/** How long the leader may take to answer. A shorter `rpc_hold_timeout` does not shorten this. */
export const readTimeout: Millis = 5000;

/** The request that a follower sends for each kind of barrier. */
const indexRequests = {
  default: { kind: "readIndex", consistent: false },
  consistent: { kind: "readIndex", consistent: true },
  acls: { kind: "readIndex", consistent: false, isForAcls: true },
} as const;

export interface ReadBarrierOptions {
  readonly clock: Clock;
  readonly currentConfig: () => Pick<AgentConfig, "rpcHoldTimeout">;
  readonly raft: RaftNode;
  readonly catalog: Pick<Catalog, "aclLogIndex">;
  /**
   * True while the catalog may still be replaced, so it must not serve reads (initial-restore.ts).
   */
  readonly isNew: () => boolean;
  readonly lag: Pick<LagMonitor, "isOutage">;
  readonly forwarder: LeaderForwarder;
  readonly requests: Pick<PeerRequests, "send">;
  readonly metrics: Pick<RequestAndApplyMetrics, "consistentRead">;
}

export class ReadBarrier {
  readonly #options: ReadBarrierOptions;
  /**
   * True once the catalog has caught up with the leader since startup. A server that has just
   * started has only its last snapshot, and does not know which of its log entries are committed.
   * Until it has asked the leader, even stale reads would miss writes that were acknowledged long
   * ago.
   */
  #caughtUp = false;
  readonly #rounds = { default: new RequestBatcher(), consistent: new RequestBatcher(), acls: new RequestBatcher() };
  readonly #sharedWaits: Readonly<Record<Consistency, SharedWait>>;

  constructor(options: ReadBarrierOptions) {
    this.#options = options;
    const shared = (consistency: Consistency) => new SharedWait(options.clock, () => this.#wait(consistency, undefined));
    this.#sharedWaits = { stale: shared("stale"), default: shared("default"), consistent: shared("consistent") };
  }

  /** Returns true if the catalog may answer now. */
  mayReadNow(consistency: Consistency): boolean {
    const { raft, isNew } = this.#options;
    if (!this.#caughtUp && isNew()) return false;
    switch (consistency) {
      case "stale":
        // A server that cannot write relies on the commit index in its own log, which is accurate
        // to about a second before the last shutdown.
        this.#caughtUp ||= raft.writeFailure !== undefined && raft.appliedIndex > 0 && hasApplied(raft);
        return this.#caughtUp || this.mayReadNow("default");
      case "default":
        return raft.leaseValid() && hasApplied(raft);
      case "consistent":
        return raft.isSoleVoter() && raft.leaseValid() && hasApplied(raft);
    }
  }

  /** Resolves when the catalog may answer with this consistency. Rejects with `no-leader`. */
  async reach(consistency: Consistency, ends?: CancelMode): Promise<void> {
    if (this.mayReadNow(consistency)) {
      this.#caughtUp = true;
      if (consistency === "consistent") this.#options.metrics.consistentRead.observe(0);
      return;
    }

    const { clock, raft, metrics } = this.#options;
    const begun = clock.monotonic();
    // A blocking query, and a read during an election, may wait long. So it is counted against the
    // limit of held requests, and ends when its own caller has gone.
    const mayWaitLong = ends?.at === "once" || raft.leader() === undefined || raft.writeFailure !== undefined;
    await this.#resume(mayWaitLong ? this.#wait(consistency, ends) : this.#sharedWaits[consistency].join(), ends);
    if (consistency === "consistent") metrics.consistentRead.observe(clock.monotonic() - begun);
  }

  /** Settles like `wait`, in a turn. Rejects with `cancelled` if the caller has gone by then. */
  async #resume(wait: Promise<void>, ends: CancelMode = { cancel: undefined, at: "soon" }): Promise<void> {
    const { clock } = this.#options;
    try {
      await wait;
    } catch (error) {
      await turnAfterWait(clock, ends);
      throw error;
    }

    const turn = turnAfterWait(clock, ends);
    if (turn === undefined) return;

    const cancel = ends.at === "soon" ? delayedCancel(clock, ends.cancel) : ends.cancel;
    await unlessCancelled(turn, cancel, cancelledError);
  }

  async #wait(consistency: Consistency, ends: CancelMode | undefined): Promise<void> {
    const { clock, raft, lag } = this.#options;
    if (consistency === "stale" && raft.writeFailure !== undefined && raft.commitIndex > raft.appliedIndex) {
      await raft.whenApplied(raft.commitIndex, readTimeout);
      return this.reach(consistency, ends);
    }
    const consistent = consistency === "consistent";
    const begun = clock.monotonic();
    const { term } = raft;
    const electionEndsAt = ends?.at === "once" ? begun + raft.electionTimeLeft() : begun;
    const failsFast = consistent && ends?.at !== "once" && lag.isOutage;
    const timeout = failsFast ? outageHoldTimeout : this.#holdTimeout();
    const barrier = consistent ? "consistent" : "default";
    try {
      await this.#catchUp(barrier, ends, timeout);
    } catch (error) {
      const left = electionEndsAt - clock.monotonic();
      const hasSameLeader = raft.term === term && this.#hearsLeader();
      if (!hasErrorCode(error, "no-leader") || hasSameLeader || left <= 0) throw error;
      await this.#catchUp(barrier, ends, left);
    }
    this.#caughtUp = true;
  }

  /**
   * Resolves when the catalog has the leader's ACLs, even if it lacks later entries of other kinds.
   * Rejects with `no-leader`.
   */
  async reachAcls(ends: CancelMode): Promise<void> {
    if (!this.mayReadNow("default")) await this.#resume(this.#catchUp("acls", ends, this.#holdTimeout()), ends);
  }

  #holdTimeout(): Millis {
    return Math.max(this.#options.currentConfig().rpcHoldTimeout, readTimeout);
  }

  /** Gets a read index from the leader, and waits until it is applied here. */
  async #catchUp(barrier: keyof typeof indexRequests, ends: CancelMode | undefined, timeout: Millis): Promise<void> {
    const { clock, raft, forwarder, requests } = this.#options;
    const request = indexRequests[barrier];
    const applied = forwarder.forward({
      here: async () => raft.whenApplied(await this.readIndex(request.consistent), timeout),
      there: async (leader) => {
        const index = await this.#rounds[barrier].send(() =>
          forwarder.sendToLeader(leader, true, () => requests.send(leader, request, readTimeout)),
        );
        await raft.whenApplied(asNonNegativeInteger(index) ?? Number.MAX_SAFE_INTEGER, timeout);
      },
      repeatable: true,
      ends,
      holdMax: ends?.at === "once" ? Infinity : timeout,
    });
    try {
      await withTimeout(pauseAwareClock(clock), timeout, applied);
    } catch (error) {
      if (!hasErrorCode(error, "timeout")) throw error;
      if (!this.#hearsLeader() || raft.isLeader()) throw forwarder.noLeaderError();
      throw forwarder.isolationError() ?? behindLeaderError();
    }
  }

  #hearsLeader(): boolean {
    const { raft } = this.#options;
    return raft.leader() !== undefined && raft.lastContact() < behindAfter;
  }

  /** Returns a read index; only for the leader. A catalog that has applied it is fresh enough. */
  async readIndex(consistent: boolean): Promise<LogIndex> {
    const { raft, isNew } = this.#options;
    if (isNew()) throw noLeader();
    return !consistent && raft.leaseValid() ? raft.commitIndex : raft.readIndex();
  }

  /** Like {@link readIndex}, for a catalog of which only the ACLs need to be fresh. */
  async aclIndex(): Promise<LogIndex> {
    const { raft, catalog } = this.#options;
    await raft.whenApplied(await this.readIndex(false), readTimeout);
    return catalog.aclLogIndex;
  }

  /** Called when the leader changes, or is lost. */
  onLeader(): void {
    // Catch up now instead of at the first read, because the leader may be gone again by then.
    if (this.#options.raft.leader() !== undefined && !this.#caughtUp) void this.reach("default").catch(() => undefined);
  }
}

/**
 * The error of a server that lags behind the leader. Client agents, including Consul's, recognize
 * the start of its message and try another server.
 */
export function behindLeaderError(): AgentError {
  return new AgentError("no-leader", {
    message: `${noLeader().message} has updated this server recently: it is behind the leader. Use another server`,
  });
}

/**
 * Returns true if this server has applied all committed entries. A majority may have stored an
 * entry before the leader has stored it. Followers then show it first, and the leader must not
 * answer from a catalog without it.
 */
function hasApplied(raft: Pick<RaftNode, "appliedIndex" | "commitIndex">): boolean {
  return raft.appliedIndex >= raft.commitIndex;
}

/**
 * Sends one request at a time. Callers that arrive while it is in flight share the next request,
 * because they need one that was sent after they arrived.
 */
class RequestBatcher {
  #current: Promise<unknown> | undefined;
  #next: Promise<unknown> | undefined;

  send(request: () => Promise<unknown>): Promise<unknown> {
    if (this.#current === undefined) return this.#start(request);
    this.#next ??= this.#current
      .catch(() => undefined) // reported to those who asked it
      .then(() => {
        this.#next = undefined;
        return this.#start(request);
      });
    return this.#next;
  }

  #start(request: () => Promise<unknown>): Promise<unknown> {
    const current = request().finally(() => {
      if (this.#current === current) this.#current = undefined;
    });
    this.#current = current;
    return current;
  }
}

/**
 * Lets the callers of one iteration of the event loop share a wait. It begins after the last of
 * them has arrived, because an earlier one would not prove what they need. A caller that is alone
 * does not wait for others.
 */
class SharedWait {
  readonly #clock: Clock;
  readonly #wait: () => Promise<void>;
  #running = 0;
  #next: Promise<void> | undefined;

  constructor(clock: Clock, wait: () => Promise<void>) {
    this.#clock = clock;
    this.#wait = wait;
  }

  join(): Promise<void> {
    if (this.#running === 0 && this.#next === undefined) return this.#begin();
    this.#next ??= new Promise((resolve) => {
      runSoon(this.#clock, () => {
        this.#next = undefined;
        resolve(this.#begin());
      });
    });
    return this.#next;
  }

  #begin(): Promise<void> {
    this.#running++;
    return this.#wait().finally(() => this.#running--);
  }
}
