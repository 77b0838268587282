/**
 * A semaphore in the format of Consul's Go client. It consists of these keys below a prefix:
 *
 *   PREFIX/SESSION   one key per contender, locked by its session; if the key is missing or not locked, the contender is dead
 *   PREFIX/.lock     {"Limit":2,"Holders":{"SESSION":true,…}}, changed by check-and-set
 *
 * Consul's client takes the slot of a dead holder at once. Here it is kept for the lock-delay of
 * that holder's own key, on which its lease relies.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import { deleteKey, type LockEntry, type ReadResult, type RequestLimits, readKeys, writeKey } from "./agent.ts";
import {
  type AcquireResult,
  acquireKey,
  type Contender,
  explainOtherUse,
  keyBelow,
  type Lockable,
  type LockStatus,
  type ReadOptions,
  semaphoreFlags,
} from "./lockable.ts";

/** How often a release is tried when others change the semaphore at the same time. */
const releaseAttemptsMax = 100;
/** Holders become parts of paths, so other text could make us write a key outside the prefix. */
const sessionId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

interface Slots {
  readonly limit: number;
  readonly holders: ReadonlySet<string>;
}

export class Semaphore implements Lockable {
  readonly #contender: Contender;
  readonly #prefix: string;
  readonly #limit: number;
  readonly #lockKey: string;
  readonly #ownKey: string;

  constructor(contender: Contender, prefix: string, limit: number) {
    this.#contender = contender;
    this.#prefix = keyBelow(prefix, "");
    this.#limit = limit;
    this.#lockKey = keyBelow(prefix, ".lock");
    this.#ownKey = keyBelow(prefix, contender.session);
  }

  read({ blocking, consistency, ...limits }: ReadOptions): Promise<ReadResult> {
    const query = { recurse: "", ...consistency, ...blocking };
    return readKeys(this.#contender.agent, this.#prefix, { ...limits, query, purpose: "read prefix" });
  }

  async attempt(entries: readonly LockEntry[], cancel: Cancel): Promise<AcquireResult> {
    const { session, previousHolders } = this.#contender;
    const entry = this.#find(entries);
    const { limit, holders } = this.#decode(entry);
    if (limit !== this.#limit) throw this.#limitConflict(limit);

    // The own key gets its value after the slot, so its index is then the fence.
    const own = entries.find(({ key }) => key === this.#ownKey);
    if (this.statusOf(entries) === "held") return own?.text ? own.index : this.#writeFence(cancel);

    const isWaiting = own?.session === session && own.text === "";
    if (!isWaiting && (await this.#writeOwnKey("", cancel)) === undefined) return "delayed";

    const alive = [...holders].filter((holder) => holder !== session && isAlive(holder, entries));
    const dead = [...holders].filter((holder) => holder !== session && !alive.includes(holder));
    previousHolders.observe(alive, dead);
    if (alive.length >= limit) return "taken";

    const active = await previousHolders.findActive(cancel);
    const kept = [...alive];
    for (const holder of dead) {
      if (active.includes(holder) || !(await this.#removeKeyOf(holder, cancel))) kept.push(holder);
    }

    if (new Set([...kept, ...active]).size >= limit) return "delayed";
    const hasSlot = await this.#swap(entry, new Set([...kept, session]), { cancel });
    return hasSlot ? this.#writeFence(cancel) : "outdated";
  }

  statusOf(entries: readonly LockEntry[]): LockStatus {
    const { session } = this.#contender;
    const entry = entries.find(({ key }) => key === this.#lockKey);
    if (entry?.flags !== semaphoreFlags) return "lost";
    const { holders } = this.#decode(entry);
    if (holders.has(session)) return isAlive(session, entries) ? "held" : "lost";
    return holders.size > 0 ? "replaced" : "lost";
  }

  async release(limits: RequestLimits): Promise<void> {
    const { agent } = this.#contender;
    try {
      await this.#leaveHolders(limits);
    } catch (error) {
      // A holder without its own key counts as dead, so deleting that key also frees the slot.
      if (!agent.isRateLimited(error)) throw error;
    }

    await deleteKey(agent, this.#ownKey, limits);
  }

  async cleanUp(): Promise<"removed" | "in use"> {
    const { agent } = this.#contender;
    const { entries } = await readKeys(agent, this.#lockKey, { purpose: "read prefix" });
    const entry = this.#find(entries);
    if (entry === undefined) return "removed";
    if (this.#decode(entry).holders.size > 0) return "in use";

    const isRemoved = await deleteKey(agent, this.#lockKey, { query: { cas: `${entry.index}` }, purpose: "remove semaphore" });
    return isRemoved ? "removed" : "in use";
  }

  async #leaveHolders(limits: RequestLimits): Promise<void> {
    const { agent, session } = this.#contender;
    for (let attempt = 0; attempt < releaseAttemptsMax; attempt++) {
      const { entries } = await readKeys(agent, this.#lockKey, limits);
      const [entry] = entries;
      if (entry?.flags !== semaphoreFlags) return;

      const holders = new Set(this.#decode(entry).holders);
      // Dead holders are not removed here. The next contender that gets a slot removes them.
      if (!holders.delete(session) || (await this.#swap(entry, holders, limits))) return;
    }
  }

  /** Others also write the common key, so only our own key has an index that nobody shares. */
  async #writeFence(cancel: Cancel): Promise<AcquireResult> {
    const { value } = this.#contender;
    // A write that changes nothing would leave the index as it is.
    const fence = await this.#writeOwnKey(value?.length ? value : "held", cancel);
    return fence ?? "delayed";
  }

  /** Fails if the session has ended. The next renewal notices that, and ends the lease. */
  #writeOwnKey(body: string | Uint8Array<ArrayBuffer>, cancel: Cancel): Promise<number | undefined> {
    return acquireKey(this.#contender, this.#ownKey, { flags: semaphoreFlags, body, purpose: "make contender entry", cancel });
  }

  /** Fails during a dead holder's lock-delay. Only an attempt to acquire its key shows that. */
  async #removeKeyOf(holder: string, cancel: Cancel): Promise<boolean> {
    const { agent, session } = this.#contender;
    const key = this.#prefix + holder;
    const isAcquired = await writeKey(agent, key, { query: { acquire: session, flags: `${semaphoreFlags}` }, cancel });
    return isAcquired && deleteKey(agent, key, { cancel });
  }

  #find(entries: readonly LockEntry[]): LockEntry | undefined {
    const entry = entries.find(({ key }) => key === this.#lockKey);
    if (entry === undefined || entry.flags === semaphoreFlags) return entry;
    throw this.#contender.conflict({ message: "Existing key does not match semaphore use", explanation: explainOtherUse(entry) });
  }

  #decode(entry: LockEntry | undefined): Slots {
    if (!entry?.text) return { limit: this.#limit, holders: new Set() };
    try {
      const { Limit = 0, Holders } = Object(JSON.parse(entry.text));
      const holders = Object.keys(Holders ?? {}).filter((holder) => sessionId.test(holder));
      return { limit: Number(Limit), holders: new Set(holders) };
    } catch (error) {
      throw this.#contender.conflict({
        message: `lock decoding failed: ${error}`,
        explanation: `The key "${entry.key}" of the semaphore is not JSON. Delete it when nobody holds a slot`,
      });
    }
  }

  #limitConflict(limit: number): Error {
    const advice = `Give the same limit, or delete "${this.#lockKey}" when nobody holds a slot`;
    return this.#contender.conflict({
      message: `semaphore limit conflict (lock: ${limit}, local: ${this.#limit})`,
      explanation: `The semaphore has the limit ${limit}, not ${this.#limit}. ${advice}`,
    });
  }

  #swap(entry: LockEntry | undefined, holders: ReadonlySet<string>, limits: RequestLimits): Promise<boolean> {
    const Holders = Object.fromEntries([...holders].sort().map((holder) => [holder, true]));
    const body = JSON.stringify({ Limit: this.#limit, Holders });
    const query = { cas: `${entry?.index ?? 0}`, flags: `${semaphoreFlags}` };
    return writeKey(this.#contender.agent, this.#lockKey, { ...limits, query, body, purpose: "update lock" });
  }
}

function isAlive(holder: string, entries: readonly LockEntry[]): boolean {
  return entries.some(({ session }) => session === holder);
}
