/**
 * The budgets of callers that have not proved who they are. Every listener and method that such a
 * caller can reach uses them, so that unauthenticated callers cannot take the connections or time
 * of members.
 *
 *   connection ──► UnauthenticatedSlots ──► TimeBudget: wait ──► handshake, parsing ──► proved: place and time are given back
 *                    │ full                                                  └──► not proved: the time stays spent
 *                    └─► the oldest connection of the source that has the most is closed
 *
 * A source is an IP address, or whatever else tells callers apart before they are authenticated.
 */

import { AgentError } from "../errors/errors.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Millis } from "../types/ids.ts";
import { descriptorsAssumed } from "./descriptors.ts";
import { FairQueue } from "./fair-queue.ts";
import type { RefusalLog } from "./refusal-log.ts";

/** The share of the thread's time that unauthenticated callers get at one listener or method. */
export const unauthenticatedCpuShare = 0.2;
/** The share at a listener that requires no certificate, where every client is unauthenticated. */
export const publicListenerCpuShare = 0.4;
/** The time of a TLS handshake, which cannot be measured. metered-handshake.ts adds to it. */
export const handshakeCost: Millis = 2;

/** An unused budget accumulates for this long. */
const savedFor: Millis = 2000;
/** Callers give up on a handshake after five seconds. */
const waitMax: Millis = 4000;
const waitingMax = 8192;
const refusalMessage =
  "Refusing handshakes, logins or certificate requests, because callers without a credential have used up their share of the CPU time. No setting raises this limit";
/** Beyond this limit, the sources that authenticated least recently are forgotten. */
const provenMax = 16_384;
/** The unauthenticated callers of one listener get at most this share of the file descriptors. */
const descriptorShare = 1 / 8;

/** Returns one listener's limit of unauthenticated connections, given the descriptor limit. */
export function unauthenticatedSlotsOf(descriptors: number = descriptorsAssumed): number {
  return Math.ceil(descriptors * descriptorShare);
}

/** Connection slots that never reject a new caller, because it may be a member. */
export class UnauthenticatedSlots {
  readonly #slotsMax: number;
  /** For each source, the functions that evict its holders, oldest first. */
  readonly #holders = new Map<string, Set<() => void>>();
  /** At index n, the sources that hold n + 1 slots. The last set is never empty. */
  readonly #sourcesByCount: Set<string>[] = [];
  #taken = 0;

  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  /**
   * Takes a slot. `onEvicted` is called if a later caller needs the slot. The returned function
   * releases the slot, and may be called more than once.
   */
  take(source: string, onEvicted: () => void): () => void {
    if (this.#taken >= this.#slotsMax) this.evict();
    const held = this.#holders.get(source) ?? new Set();
    const leave = (): void => {
      if (held.delete(evict)) this.#recount(source, held, -1);
    };
    const evict = (): void => {
      leave();
      onEvicted();
    };
    this.#recount(source, held.add(evict), 1);
    return leave;
  }

  /** Evicts the oldest holder of the source that has the most. Returns false if there is none. */
  evict(): boolean {
    const [source] = this.#sourcesByCount.at(-1) ?? [];
    if (source === undefined) return false;
    const [oldest] = this.#holders.get(source) ?? [];
    oldest?.();
    return true;
  }

  #recount(source: string, held: Set<() => void>, change: 1 | -1): void {
    const counts = this.#sourcesByCount;
    this.#taken += change;
    counts[held.size - change - 1]?.delete(source);
    if (held.size === 0) this.#holders.delete(source);
    else {
      this.#holders.set(source, held);
      counts[held.size - 1] = (counts[held.size - 1] ?? new Set<string>()).add(source);
    }
    if (counts.at(-1)?.size === 0) counts.pop();
  }
}

/** The time that one piece of work is charged. */
export interface TimeBudgetCharge {
  /** True if the work began without waiting, because its source authenticated the last time. */
  readonly isWaived: boolean;
  /** Waits until the budget has `time` more for this work. Rejects with `rate-limited`. */
  add(time: Millis): Promise<void>;
  /** Charges the time that `part` takes instead of the estimate. It must not wait for others. */
  measure<Result>(part: () => Promise<Result>): Promise<Result>;
  /** Refunds the time, because the caller has authenticated. */
  refund(): void;
}

/**
 * A token bucket of time. While it is empty, the sources wait and take turns. A source whose last
 * work was refunded does not wait, so a flood does not delay the members that are known.
 */
export class TimeBudget {
  readonly #clock: Clock;
  readonly #share: number;
  readonly #refusals: Pick<RefusalLog, "log">;
  readonly #proven = new Set<string>();
  readonly #slots = new UnauthenticatedSlots(waitingMax);
  readonly #waiting = new FairQueue<() => void>();
  #balance: Millis;
  #at: Millis;
  #timer: Timer | undefined;

  constructor(clock: Clock, share: number, refusals: Pick<RefusalLog, "log">) {
    this.#clock = clock;
    this.#refusals = refusals;
    this.#share = share;
    this.#balance = share * savedFor;
    this.#at = clock.monotonic();
  }

  /**
   * Runs `work` when the budget allows it. `estimate` is reserved until the work is measured, so it
   * bounds how many run at once. Rejects with `rate-limited` if the work cannot begin in time.
   */
  async spend<Result>(source: string, estimate: Millis, work: (charge: TimeBudgetCharge) => Promise<Result>): Promise<Result> {
    const isWaived = this.#proven.has(source);
    let paid = isWaived ? 0 : estimate;
    if (paid > 0) await this.#reserve(source, paid);
    let measured: Millis | undefined;
    let added = 0;
    let isRefunded = false;
    const settle = (cost: Millis): void => {
      this.#add(paid - cost);
      paid = cost;
      this.#serve();
    };
    const measure = <Part>(part: () => Promise<Part>): Promise<Part> => {
      const begun = this.#clock.monotonic();
      return part().finally(() => {
        measured = (measured ?? 0) + this.#clock.monotonic() - begun;
        if (!isRefunded) settle(measured);
      });
    };
    const add = async (time: Millis): Promise<void> => {
      await this.#reserve(source, time);
      paid += time;
      added += time;
      if (isRefunded) settle(0);
    };
    const refund = (): void => {
      isRefunded = true;
      this.#remember(source);
      settle(0);
    };
    try {
      return await work({ isWaived, add, measure, refund });
    } finally {
      if (!isRefunded) {
        this.#proven.delete(source);
        settle((measured ?? estimate) + added);
      }
    }
  }

  #remember(source: string): void {
    this.#proven.delete(source);
    if (this.#proven.size >= provenMax) this.#proven.delete(this.#proven.values().next().value as string);
    this.#proven.add(source);
  }

  #add(time: Millis): void {
    const now = this.#clock.monotonic();
    this.#balance = Math.min(this.#share * savedFor, this.#balance + (now - this.#at) * this.#share + time);
    this.#at = now;
  }

  #reserve(source: string, time: Millis): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        leave();
        this.#waiting.delete(source, begin);
      };
      const begin = (): void => {
        end();
        this.#add(-time);
        resolve();
      };
      const refuse = (): void => {
        end();
        this.#refusals.log(refusalMessage, { client: source });
        // Consul's clients recognise this text, and back off.
        reject(new AgentError("rate-limited", { message: "Rate limit reached, try again later" }));
      };
      const timer = this.#clock.after(waitMax, refuse);
      const leave = this.#slots.take(source, refuse);
      this.#waiting.add(source, begin);
      this.#serve();
    });
  }

  #serve(): void {
    this.#add(0);
    while (this.#balance > 0 && this.#waiting.size > 0) this.#waiting.shift()?.();
    this.#timer?.cancel();
    if (this.#waiting.size > 0) this.#timer = this.#clock.after(1 - this.#balance / this.#share, () => this.#serve());
  }
}
