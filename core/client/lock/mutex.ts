/**
 * A lock in the format of Consul's Go client: a key that the holder's session has acquired, with
 * special flags. `consul lock NAME` uses the key NAME/.lock, and the JavaScript client the key
 * NAME.
 *
 * Our servers treat the two keys as one lock (core/state/catalog/apply/lock-claims.ts). With other
 * servers, or a name that Consul's command spells differently, the client acquires both in one
 * transaction. So it never holds one while it waits for the other, which could deadlock with a
 * program that takes them one by one.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import {
  heldByOtherKeyPhrase,
  lockFlags,
  lockNameOf,
  otherKindPhrase,
  semaphoreFlags,
} from "../../formats/http-api/lock-keys.ts";
import type { LockEntry, Operation, ReadResult, RequestLimits } from "./agent.ts";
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
  transact,
} from "./lockable.ts";
import { Semaphore } from "./semaphore.ts";

/** The operations of an acquisition. The first fails if the key has got data since it was read. */
const positions = { unchanged: 0, lock: 1, otherKey: 2 };

export interface MutexKeys {
  /** The key that has the value. */
  readonly key: string;
  /** NAME/.lock for the key NAME, and NAME for the key NAME/.lock. */
  readonly otherKey: string;
}

export class Mutex implements Lockable {
  readonly #contender: Contender;
  readonly #key: string;
  readonly #otherKey: string;
  /**
   * What is done with the other key. It is "watched" while its holder keeps this contender out, and
   * "locked" if the servers do not keep that holder out by themselves.
   */
  #otherUse: "ignored" | "watched" | "unreadable" | "locked" = "ignored";
  /** The key on which the next blocking query waits. */
  #blockingKey: string;
  #state: "waiting" | "tried" | "acquired" = "waiting";
  /** A holder may write its key like any other, after which it looks like data. */
  #wasKeyHeld = false;

  constructor(contender: Contender, { key, otherKey }: MutexKeys) {
    this.#contender = contender;
    this.#key = key;
    this.#otherKey = otherKey;
    this.#blockingKey = key;
  }

  async read(options: ReadOptions): Promise<ReadResult> {
    try {
      return await this.#readKeys(options);
    } catch (error) {
      if (this.#otherUse !== "watched" || !this.#contender.agent.isDenied(error)) throw error;
      this.#otherUse = "unreadable";
      this.#blockingKey = this.#key;
      return this.#readKeys({ ...options, blocking: {} });
    }
  }

  async attempt(entries: readonly LockEntry[], cancel: Cancel | undefined): Promise<AcquireResult> {
    const record = entries.find(({ key, flags }) => flags === semaphoreFlags && lockNameOf(key) !== undefined);
    if (record !== undefined) return this.#replaceSemaphore(record, cancel);
    for (const entry of entries) this.#refuseOtherUse(entry);

    const result = await this.#acquire(entries, cancel);
    if (typeof result === "string") return result;

    this.#state = "acquired";
    this.#blockingKey = this.#key;
    if (this.#otherUse !== "locked") this.#otherUse = "ignored";
    return result;
  }

  statusOf(entries: readonly LockEntry[]): LockStatus {
    if (this.#holdersOf(entries).length > 0) return "replaced";
    const keysHeld = entries.filter(({ session }) => session === this.#contender.session).length;
    return keysHeld === this.#lockedKeys().length ? "held" : "lost";
  }

  async release(limits: RequestLimits): Promise<ReleaseResult> {
    if (this.#state === "waiting") return "lost";

    const keys = this.#lockedKeys();
    const isFreed = await this.#free(keys, limits);
    // The loss of one key has rolled back the release of the other.
    if (!isFreed && keys.length > 1) for (const key of keys) await this.#free([key], limits);
    return isFreed ? "freed" : "lost";
  }

  /** The record of a semaphore can outlast its holders. */
  async #replaceSemaphore(record: LockEntry, cancel: Cancel | undefined): Promise<AcquireResult> {
    const semaphore = new Semaphore(this.#contender, lockNameOf(record.key) ?? "", 1);
    return (await semaphore.removeRecord(record, cancel)) ?? this.#refuse(record);
  }

  async #acquire(entries: readonly LockEntry[], cancel: Cancel | undefined): Promise<AcquireResult> {
    const { agent, previousHolders, session, value = "" } = this.#contender;
    const holders = this.#holdersOf(entries);
    if (holders.length > 0) {
      previousHolders.observeAllTaken(holders);
      return "taken";
    }

    const looksReleased = entries.some(({ flags }) => flags === lockFlags);
    const active = await previousHolders.findActive({ holders, dead: [], looksReleased }, cancel);
    if (active.length > 0) return "delayed";

    const key = this.#key;
    const known = entries.find((entry) => entry.key === key);
    const operations: Operation[] = [
      known ? { verb: "check-index", key, index: known.index } : { verb: "check-not-exists", key },
      { verb: "lock", key, session, flags: lockFlags, value },
      ...this.#otherKeyOperations(entries),
    ];
    this.#state = "tried";
    const outcome = await transact(agent, operations, { cancel, purpose: "acquire lock" }, (denied) =>
      denied === key ? "" : `, because servers of Consul and of earlier releases do not keep \`consul lock\` out by themselves`,
    );
    if (outcome.errors.size > 0) return this.#learnFrom(outcome.errors) ?? this.#acquire(entries, cancel);

    return this.#lockedKeys().flatMap((locked) => outcome.entries.findLast((entry) => entry.key === locked) ?? []);
  }

  #otherKeyOperations(entries: readonly LockEntry[]): readonly Operation[] {
    const { session } = this.#contender;
    const key = this.#otherKey;
    if (lockNameOf(this.#key) !== undefined) return [];
    if (this.#otherUse !== "locked") return [{ verb: "check-session", key, session }];

    const lock: Operation = { verb: "lock", key, session, flags: lockFlags };
    return entries.some((entry) => entry.key === key) ? [lock] : [{ verb: "check-not-exists", key }, lock];
  }

  /**
   * Interprets a rollback. Returns undefined if the acquisition must be repeated with both keys.
   */
  #learnFrom(errors: ReadonlyMap<number, string>): AcquireResult | undefined {
    const lockError = errors.get(positions.lock);
    const otherKeyError = errors.get(positions.otherKey);
    if (errors.has(positions.unchanged)) return "outdated";

    const isSemaphore = lockError?.includes(otherKindPhrase);
    if ((isSemaphore || lockError?.includes(heldByOtherKeyPhrase)) && this.#otherUse === "ignored") {
      this.#otherUse = "watched";
      return "outdated";
    }

    if (isSemaphore) throw this.#contender.agent.refusal({ explanation: `${lockError}` });
    if (lockError !== undefined || otherKeyError === undefined) return "delayed";
    const isBlockedUnseen = otherKeyError.includes("lock delay") || otherKeyError.includes(heldByOtherKeyPhrase);
    if (this.#otherUse === "locked") return isBlockedUnseen ? "delayed" : "outdated";
    this.#otherUse = "locked";
    return undefined;
  }

  async #readKeys(options: ReadOptions): Promise<ReadResult> {
    const { agent, session } = this.#contender;
    const first = await readKey(agent, this.#blockingKey, options);
    if (this.#otherUse !== "watched" && this.#otherUse !== "locked") return first;

    const isAcquired = this.#state === "acquired";
    // A failure of the second read must not hide a loss that the first has shown.
    if (isAcquired && first.entries[0]?.session !== session) return first;

    const secondKey = this.#blockingKey === this.#key ? this.#otherKey : this.#key;
    const second = await readOtherKey(agent, secondKey, options);
    const entries = [...first.entries, ...second.entries];
    const waitsForSecond = this.#holdersOf(first.entries).length === 0 && this.#holdersOf(second.entries).length > 0;
    if (isAcquired || !waitsForSecond) return { ...first, entries };

    this.#blockingKey = secondKey;
    return { ...second, entries };
  }

  /** NAME/.lock is deleted, as Consul's command does, so that it leaves the lists of NAME/. */
  async #free(keys: readonly string[], limits: RequestLimits): Promise<boolean> {
    const { agent, session, isSessionShared } = this.#contender;
    const operations = keys.flatMap((key): Operation[] => {
      const unlock: Operation = { verb: "unlock", key, session, flags: lockFlags };
      return lockNameOf(key) === undefined || isSessionShared ? [unlock] : [unlock, { verb: "delete", key }];
    });

    const { errors } = await transact(agent, operations, { ...limits, purpose: "release lock" });
    return errors.size === 0;
  }

  #lockedKeys(): readonly string[] {
    return this.#otherUse === "locked" ? [this.#key, this.#otherKey] : [this.#key];
  }

  /** The other sessions that hold any of the keys. */
  #holdersOf(entries: readonly LockEntry[]): readonly string[] {
    return entries.flatMap(({ session }) => (session && session !== this.#contender.session ? [session] : []));
  }

  /** A lock overwrites the value and the flags of its keys, so they must not hold data. */
  #refuseOtherUse(entry: LockEntry): void {
    const { key, text, flags, session, lockIndex } = entry;
    if (key === this.#key && session) this.#wasKeyHeld = true;
    if (flags === lockFlags || !this.#lockedKeys().includes(key)) return;

    // Programs also take locks without flags.
    const isLock = session || lockIndex > 0 || (key === this.#key && this.#wasKeyHeld);
    const isEmpty = text === "" && flags === 0n;
    if (flags !== semaphoreFlags && (isLock || isEmpty)) return;
    this.#refuse(entry);
  }

  #refuse(entry: LockEntry): never {
    throw this.#contender.agent.refusal({ message: "Existing key does not match lock use", explanation: explainOtherUse(entry) });
  }
}
