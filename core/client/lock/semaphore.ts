/**
 * A semaphore in the format of Consul's Go client. It consists of these keys below a prefix:
 *
 *   PREFIX/SESSION   one key per contender, locked by its session; if the key is missing or not locked, the contender is dead
 *   PREFIX/.lock     the record {"Limit":2,"Holders":{"SESSION":true,…}}, changed by check-and-set
 *
 * Consul's client lists the prefix, so each change sends all keys to all contenders. Here a waiter
 * reads only the record, and checks the keys of the holders.
 *
 * Consul's client also takes the slot of a dead holder at once. Here it is kept for the lock-delay
 * of that holder's own key, on which its lease relies.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { keyBelow, lockFlags, lockKeyName, otherKindPhrase, semaphoreFlags } from "../../formats/http-api/lock-keys.ts";
import {
  type LockEntry,
  type LockValue,
  type Operation,
  operationsMax,
  type ReadResult,
  type RequestLimits,
  type TransactionRequest,
} from "./agent.ts";
import {
  type AcquireResult,
  type Contender,
  explainOtherUse,
  type Lockable,
  type LockStatus,
  type ReadOptions,
  type ReleaseResult,
  readKey,
  readOtherKey,
  readWait,
  transact,
} from "./lockable.ts";

/** How often a release is tried when others change the semaphore at the same time. */
const releaseAttemptsMax = 100;
/** For this time, a waiter trusts its last finding that all holders are alive. */
const aliveCheckInterval: Millis = readWait / 2;
/** Holders become parts of paths, so other text could make us write a key outside the prefix. */
const sessionId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

interface Slots {
  readonly limit: number;
  readonly holders: readonly string[];
  /** The `ModifyIndex` of the record, or 0 if there is none. */
  readonly index: number;
}

export class Semaphore implements Lockable {
  readonly #contender: Contender;
  readonly #prefix: string;
  readonly #limit: number;
  readonly #recordKey: string;
  readonly #ownKey: string;
  /** "waiting" means that the own key may exist, and "tried" that the record may name it. */
  #state: "new" | "waiting" | "tried" | "acquired" = "new";
  /** The record as this contender has written it. */
  #written: Slots | undefined;
  #nextAliveCheck: Millis = -Infinity;

  constructor(contender: Contender, prefix: string, limit: number) {
    this.#contender = contender;
    this.#prefix = prefix;
    this.#limit = limit;
    this.#recordKey = keyBelow(prefix, lockKeyName);
    this.#ownKey = keyBelow(prefix, contender.session);
  }

  async read(options: ReadOptions): Promise<ReadResult> {
    const { agent, session } = this.#contender;
    const record = await readKey(agent, this.#recordKey, options);
    // A failure of the second read must not hide a loss that the first has shown.
    if (this.#state !== "acquired" || !record.entries[0]?.text.includes(session)) return record;

    const own = await readOtherKey(agent, this.#ownKey, options);
    return { ...record, entries: [...record.entries, ...own.entries] };
  }

  async attempt([record]: readonly LockEntry[], cancel: Cancel | undefined): Promise<AcquireResult> {
    if (record?.flags === lockFlags && !record.session) return this.#removeFreeLock(record, cancel);

    const { session, previousHolders } = this.#contender;
    const slots = this.#decode(record);
    const others = slots.holders.filter((holder) => holder !== session);
    // The holders of another limit must all be gone.
    const room = slots.limit === this.#limit ? this.#limit : 1;
    const dead = others.length >= room ? await this.#findDead(others, cancel) : [];
    const alive = others.filter((holder) => !dead.includes(holder));

    if (alive.length >= room) {
      if (slots.limit !== this.#limit) throw this.#limitConflict(slots.limit);
      previousHolders.observeAllTaken(alive);
      await this.#showWaiting(cancel);
      return "taken";
    }

    const active = await previousHolders.findActive({ holders: alive, dead, looksReleased: record !== undefined }, cancel);
    const kept = [...alive];
    for (const holder of dead) {
      if (active.includes(holder) || !(await this.#removeKeyOf(holder, cancel))) kept.push(holder);
    }

    if (new Set([...kept, ...active]).size >= room) return "delayed";
    return this.#takeSlot({ limit: this.#limit, holders: [...kept, session], index: slots.index }, cancel);
  }

  statusOf(entries: readonly LockEntry[]): LockStatus {
    const record = entries.find(({ key }) => key === this.#recordKey);
    if (record?.flags !== semaphoreFlags) return "lost";

    const { holders } = this.#decode(record);
    const { session } = this.#contender;
    if (holders.includes(session)) return entries.some((entry) => entry.session === session) ? "held" : "lost";
    return holders.length > 0 ? "replaced" : "lost";
  }

  async release(limits: RequestLimits): Promise<ReleaseResult> {
    const { agent } = this.#contender;
    if (this.#state === "new") return "lost";

    const request = { ...limits, purpose: "release lock" };
    const result = this.#state === "waiting" ? "lost" : await this.#leaveHolders(request);
    if (result === "freed" || result === "in use") return result;

    // A holder without its own key counts as dead, so deleting that key also frees the slot.
    await transact(agent, [{ verb: "delete", key: this.#ownKey }], request);
    return result ?? "in use";
  }

  /** Makes way for a lock of the same name. Resolves with undefined if a holder is alive. */
  async removeRecord(record: LockEntry, cancel: Cancel | undefined): Promise<AcquireResult | undefined> {
    const { agent, previousHolders } = this.#contender;
    const { holders, index } = this.#decode(record);
    const dead = await this.#findDead(holders, cancel);
    if (dead.length < holders.length) return undefined;

    const active = await previousHolders.findActive({ holders: [], dead, looksReleased: true }, cancel);
    if (active.length > 0) return "delayed";
    for (const holder of dead) if (!(await this.#removeKeyOf(holder, cancel))) return "delayed";

    const { key } = record;
    await transact(
      agent,
      [
        { verb: "check-index", key, index },
        { verb: "delete", key },
      ],
      { cancel },
    );
    return "outdated";
  }

  /** Removes the key that a lock has left. Acquiring that key fails during its lock-delay. */
  async #removeFreeLock({ key, index }: LockEntry, cancel: Cancel | undefined): Promise<AcquireResult> {
    const operations: Operation[] = [{ verb: "check-index", key, index }, this.#lock(key), { verb: "delete", key }];
    const { errors } = await transact(this.#contender.agent, operations, { cancel });
    return errors.size === 0 || errors.has(0) ? "outdated" : "delayed";
  }

  /** Resolves with undefined if a rate limit, or the changes of others, have prevented it. */
  async #leaveHolders(request: TransactionRequest): Promise<ReleaseResult | undefined> {
    const { agent, session, isSessionShared } = this.#contender;
    const key = this.#recordKey;
    for (let attempt = 0; attempt < releaseAttemptsMax; attempt++) {
      const slots = (attempt === 0 && this.#written) || (await this.#readSlots(request));
      if (slots === undefined) break;
      if (!slots.holders.includes(session)) return "lost";

      // Dead holders are not removed here. A contender that needs their slots removes them.
      const holders = slots.holders.filter((holder) => holder !== session);
      const removesRecord = holders.length === 0 && !isSessionShared;
      const operations: Operation[] = [
        { verb: "check-index", key, index: slots.index },
        removesRecord ? { verb: "delete", key } : this.#swap({ ...slots, holders }),
        { verb: "delete", key: this.#ownKey },
      ];
      const { errors } = await transact(agent, operations, request);
      if (errors.size === 0) return removesRecord ? "freed" : "in use";
    }

    return undefined;
  }

  async #takeSlot(slots: Slots, cancel: Cancel | undefined): Promise<AcquireResult> {
    const { agent, value } = this.#contender;
    // Without the deletion, a repeated attempt could change nothing, and get another's index as its
    // fence.
    const operations = [
      this.#swap(slots),
      { verb: "delete", key: this.#ownKey } as const,
      this.#lock(this.#ownKey, value ?? "held"),
    ];
    this.#state = "tried";
    const { entries, errors } = await transact(agent, operations, { cancel, purpose: "update lock" });
    const swapError = errors.get(0);
    if (swapError?.includes(otherKindPhrase)) throw agent.refusal({ explanation: swapError });
    // The own key cannot be locked if the session has ended. The next renewal notices that.
    if (errors.size > 0) return swapError === undefined ? "delayed" : "outdated";

    this.#state = "acquired";
    this.#written = { ...slots, index: entries[0]?.index ?? 0 };
    return entries;
  }

  /** The key of a waiter shows it to operators. */
  async #showWaiting(cancel: Cancel | undefined): Promise<void> {
    if (this.#state !== "new") return;
    this.#state = "waiting";
    await transact(this.#contender.agent, [this.#lock(this.#ownKey)], { cancel, purpose: "make contender entry" });
  }

  async #findDead(holders: readonly string[], cancel: Cancel | undefined): Promise<readonly string[]> {
    const { agent } = this.#contender;
    if (agent.clock.monotonic() < this.#nextAliveCheck) return [];

    const dead: string[] = [];
    for (let start = 0; start < holders.length; start += operationsMax) {
      const batch = holders.slice(start, start + operationsMax);
      const checks = batch.map(
        (session): Operation => ({ verb: "check-session", key: keyBelow(this.#prefix, session), session }),
      );
      const { errors } = await transact(agent, checks, { cancel, purpose: "read prefix" });
      dead.push(...batch.filter((_, position) => errors.has(position)));
    }

    if (dead.length === 0) this.#nextAliveCheck = agent.clock.monotonic() + aliveCheckInterval;
    return dead;
  }

  /** Fails during a dead holder's lock-delay. Only an attempt to acquire its key shows that. */
  async #removeKeyOf(holder: string, cancel: Cancel | undefined): Promise<boolean> {
    const key = keyBelow(this.#prefix, holder);
    const { errors } = await transact(this.#contender.agent, [this.#lock(key), { verb: "delete", key }], { cancel });
    return errors.size === 0;
  }

  /** Resolves with undefined after a 429. */
  async #readSlots(limits: RequestLimits): Promise<Slots | undefined> {
    const { agent } = this.#contender;
    try {
      const { entries } = await readKey(agent, this.#recordKey, { ...limits, blocking: {} });
      return this.#decode(entries.find(({ flags }) => flags === semaphoreFlags));
    } catch (error) {
      if (agent.isRateLimited(error)) return undefined;
      throw error;
    }
  }

  #lock(key: string, value: LockValue = ""): Operation {
    return { verb: "lock", key, value, session: this.#contender.session, flags: semaphoreFlags };
  }

  #swap({ limit, holders, index }: Slots): Operation {
    const Holders = Object.fromEntries(holders.toSorted().map((holder) => [holder, true]));
    return { verb: "cas", key: this.#recordKey, index, flags: semaphoreFlags, value: JSON.stringify({ Limit: limit, Holders }) };
  }

  #decode(record: LockEntry | undefined): Slots {
    const { agent } = this.#contender;
    if (record !== undefined && record.flags !== semaphoreFlags) {
      throw agent.refusal({ message: "Existing key does not match semaphore use", explanation: explainOtherUse(record) });
    }

    const index = record?.index ?? 0;
    if (!record?.text) return { limit: this.#limit, holders: [], index };
    try {
      const { Limit = 0, Holders } = Object(JSON.parse(record.text));
      return { limit: Number(Limit), holders: Object.keys(Holders ?? {}).filter((holder) => sessionId.test(holder)), index };
    } catch (error) {
      throw agent.refusal({
        message: `lock decoding failed: ${error}`,
        explanation: `The key "${record.key}" of the semaphore is not JSON. Delete it when nobody holds a slot`,
      });
    }
  }

  #limitConflict(limit: number): Error {
    return this.#contender.agent.refusal({
      message: `semaphore limit conflict (lock: ${limit}, local: ${this.#limit})`,
      explanation: `The semaphore has the limit ${limit}, not ${this.#limit}. Give the same limit, or try again when its holders have finished`,
    });
  }
}
