/**
 * What the locks of one client share, so that their cost grows linearly, and their connections not
 * at all. An agent allows 200 connections to all programs of a machine.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { LockAgent } from "./agent.ts";
import { Gate } from "./gate.ts";
import { KeyPoller } from "./poller.ts";
import { SessionPool } from "./sessions.ts";

/** Applies to each of: short requests, the blocking queries of waiters, and those of holders. */
const connectionsMax = 8;
const renewalsMax = 16;

export class LockPool {
  readonly sessions: SessionPool;
  /** Serves the locks that get no blocking query. */
  readonly poller: KeyPoller;
  readonly waiterQueries = new Gate(connectionsMax);
  readonly holderQueries = new Gate(connectionsMax);
  readonly #requests = new Gate(connectionsMax);
  readonly #queues = new Map<string, CallQueue>();

  constructor(agent: LockAgent) {
    const renewals = new Gate(renewalsMax);
    const send: LockAgent["send"] = (request) => {
      const gate = request.name.startsWith("destroy/") ? this.#requests : renewals;
      return gate.run(() => agent.send(request), request.cancel);
    };
    this.sessions = new SessionPool({ ...agent, send });
    this.poller = new KeyPoller(agent);
  }

  /** Returns an agent whose short requests take turns with those of the other locks. */
  limitRequests(agent: LockAgent): LockAgent {
    return {
      ...agent,
      send: (request) => {
        const isBlocking = request.route === "/v1/kv/" && request.query?.["index"] !== undefined;
        return isBlocking ? agent.send(request) : this.#requests.run(() => agent.send(request), request.cancel);
      },
      transact: (operations, request) => this.#requests.run(() => agent.transact(operations, request), request.cancel),
    };
  }

  queueOf(name: string, limit: number): CallQueue {
    const id = `${limit} ${name}`;
    const queue = this.#queues.get(id) ?? new CallQueue(limit, () => this.#queues.delete(id));
    this.#queues.set(id, queue);
    return queue;
  }
}

/** The calls for one name. Only the first contends, and only while the client has a slot to win. */
export class CallQueue {
  /** Concurrent releases of a semaphore would fail each other's check-and-sets. */
  readonly releases = new Gate(1);
  readonly #slots: Gate;
  readonly #turn = new Gate(1);
  readonly #onEmpty: () => void;
  /**
   * The calls that have a slot of the client, and so learn from the first that the lock is taken.
   */
  readonly #listeners = new Set<() => void>();
  #isContended = false;
  #calls = 0;

  constructor(limit: number, onEmpty: () => void) {
    this.#slots = new Gate(limit);
    this.#onEmpty = onEmpty;
  }

  /**
   * Runs `contend` after that of the earlier calls. If it resolves with a lock, the caller must
   * call `leave` after the release.
   */
  async enter<Held>(
    contend: (onContended: () => void) => Promise<Held | undefined>,
    { stop, onContended }: { readonly stop: Cancel; onContended(): void },
  ): Promise<Held | undefined> {
    this.#calls++;
    if (this.#slots.isFull || this.#isContended) onContended();
    if (!(await this.#slots.enter(stop))) return this.#forgetCall();

    let held: Held | undefined;
    this.#listeners.add(onContended);
    const hasTurn = await this.#turn.enter(stop);
    try {
      if (hasTurn) held = await contend(() => this.#announceContention());
      return held;
    } finally {
      this.#listeners.delete(onContended);
      if (hasTurn) this.#passTurn();
      if (held === undefined) this.leave();
    }
  }

  leave(): void {
    this.#slots.leave();
    this.#forgetCall();
  }

  #announceContention(): void {
    this.#isContended = true;
    for (const listener of this.#listeners) listener();
  }

  #passTurn(): void {
    this.#isContended = false;
    this.#turn.leave();
  }

  #forgetCall(): undefined {
    this.#calls--;
    if (this.#calls === 0) this.#onEmpty();
    return undefined;
  }
}
