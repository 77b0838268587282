/**
 * A lock in the format of Consul's Go client: a key that the holder's session has acquired, with
 * special flags. `consul lock NAME` uses the key NAME/.lock.
 *
 * The JavaScript client also has the key NAME, which its users read and its earlier releases lock.
 * It acquires both keys in one transaction. So it never holds one while it waits for the other,
 * which could deadlock with a program that takes them one by one.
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
  lockFlags,
  type ReadOptions,
  responseTimeout,
  semaphoreFlags,
} from "./lockable.ts";

const conflictMessage = "Existing key does not match lock use";

type Operation = { readonly key: string } & (
  | { readonly verb: "lock"; readonly session: string; readonly value: string | Uint8Array<ArrayBuffer>; readonly flags: bigint }
  | { readonly verb: "check-session"; readonly session: string }
  | { readonly verb: "delete" }
);

/** A key that is locked besides NAME/.lock, or instead of it if the token may not use that. */
export interface OwnKey {
  readonly key: string;
  /** Resolves with false after a rollback. */
  transact(operations: readonly Operation[], limits: RequestLimits): Promise<boolean>;
  /** Says whether a valid token lacks a permission. */
  isDenied(error: unknown): boolean;
}

export class Mutex implements Lockable {
  readonly #contender: Contender;
  readonly #own: OwnKey | undefined;
  /** The key that has the value and the fence. */
  readonly #key: string;
  /** NAME/.lock, as long as that is locked besides `#key`. */
  #secondKey: string | undefined;
  /** The key on which the next blocking query waits. */
  #watched: string;
  #state: "waiting" | "tried" | "acquired" = "waiting";

  constructor(contender: Contender, commandKey: string, own: OwnKey | undefined) {
    this.#contender = contender;
    this.#own = own;
    this.#key = own?.key ?? commandKey;
    this.#secondKey = this.#key === commandKey ? undefined : commandKey;
    this.#watched = this.#key;
  }

  async read(options: ReadOptions): Promise<ReadResult> {
    if (this.#secondKey === undefined) return this.#readKey(this.#key, options);

    try {
      return await this.#readBoth(this.#secondKey, options);
    } catch (error) {
      this.#giveUpSecondKey(error);
      return this.#readKey(this.#key, { ...options, blocking: {} });
    }
  }

  async attempt(entries: readonly LockEntry[], cancel: Cancel): Promise<AcquireResult> {
    for (const entry of entries) this.#refuseOtherUse(entry);

    // A rate limit that admits one read at a time would reject the read of the fence again.
    const result = this.#fenceIn(entries) ?? (await this.#acquire(entries, cancel));
    if (typeof result === "number") {
      this.#state = "acquired";
      this.#watched = this.#key;
    }

    return result;
  }

  statusOf(entries: readonly LockEntry[]): LockStatus {
    if (this.#holdersOf(entries).length > 0) return "replaced";
    const keysHeld = entries.filter(({ session }) => session === this.#contender.session).length;
    const keysNeeded = this.#secondKey === undefined ? 1 : 2;
    return keysHeld === keysNeeded ? "held" : "lost";
  }

  async release(limits: RequestLimits): Promise<void> {
    if (this.#state === "waiting") return;

    const { agent, session } = this.#contender;
    const key = this.#secondKey;
    // That key is deleted, as `consul lock` does, so that it does not appear in lists of NAME/.
    if (key !== undefined) {
      const check: Operation = { verb: "check-session", key, session };
      await this.#own?.transact([check, { verb: "delete", key }], limits).catch((error: unknown) => {
        if (!this.#own?.isDenied(error)) throw error;
      });
    }

    await writeKey(agent, this.#key, { ...limits, query: { release: session, flags: `${lockFlags}` }, purpose: "release lock" });
  }

  async cleanUp(): Promise<"removed" | "in use"> {
    const { entries } = await this.#readKey(this.#key, { blocking: {} });
    const [entry] = entries;
    if (entry === undefined) return "removed";
    this.#refuseOtherUse(entry);
    if (entry.session) return "in use";

    const query = { cas: `${entry.index}` };
    const isRemoved = await deleteKey(this.#contender.agent, this.#key, { query, purpose: "remove lock" });
    return isRemoved ? "removed" : "in use";
  }

  async #acquire(entries: readonly LockEntry[], cancel: Cancel): Promise<AcquireResult> {
    const { previousHolders, session, value = "" } = this.#contender;
    const holders = this.#holdersOf(entries);
    previousHolders.observe(holders);
    if (holders.length > 0) return "taken";
    const active = await previousHolders.findActive(cancel);
    if (active.length > 0) return "delayed";

    this.#state = "tried";
    if (this.#secondKey === undefined) {
      const acquisition = { flags: lockFlags, body: value, purpose: "acquire lock", cancel };
      return (await acquireKey(this.#contender, this.#key, acquisition)) ?? "delayed";
    }

    const lock = { verb: "lock", session, flags: lockFlags } as const;
    const operations = [
      { ...lock, key: this.#key, value },
      { ...lock, key: this.#secondKey, value: "" },
    ];
    try {
      const isAcquired = await this.#own?.transact(operations, { cancel });
      if (!isAcquired) return "delayed";
    } catch (error) {
      this.#giveUpSecondKey(error);
      return "outdated";
    }

    const confirmed = await this.read({ blocking: {}, consistency: { consistent: "" }, cancel });
    return this.#fenceIn(confirmed.entries) ?? "delayed";
  }

  #fenceIn(entries: readonly LockEntry[]): number | undefined {
    if (this.statusOf(entries) !== "held") return undefined;
    return Math.max(...entries.map(({ index }) => index));
  }

  /** Blocks on one key only, so that a lock needs no second connection. */
  async #readBoth(secondKey: string, options: ReadOptions): Promise<ReadResult> {
    const isAcquired = this.#state === "acquired";
    const watched = await this.#readKey(this.#watched, options);
    // A failure of the second read must not hide a loss that the first has shown.
    if (isAcquired && watched.entries[0]?.session !== this.#contender.session) return watched;

    const otherKey = this.#watched === this.#key ? secondKey : this.#key;
    const other = await this.#readKey(otherKey, { ...options, blocking: {}, timeout: responseTimeout });
    const entries = [...watched.entries, ...other.entries];
    const waitsForOther = this.#holdersOf(watched.entries).length === 0 && this.#holdersOf(other.entries).length > 0;
    if (isAcquired || !waitsForOther) return { entries, index: watched.index };

    this.#watched = otherKey;
    return { entries, index: other.index };
  }

  #readKey(key: string, { blocking, consistency, ...limits }: ReadOptions): Promise<ReadResult> {
    return readKeys(this.#contender.agent, key, { ...limits, query: { ...consistency, ...blocking }, purpose: "read lock" });
  }

  /** Goes on with one key if the token may not use both. Throws any other error. */
  #giveUpSecondKey(error: unknown): void {
    if (this.#state === "acquired" || !this.#own?.isDenied(error)) throw error;
    this.#secondKey = undefined;
  }

  /** The other sessions that hold any of the keys. */
  #holdersOf(entries: readonly LockEntry[]): readonly string[] {
    return entries.flatMap(({ session }) => (session && session !== this.#contender.session ? [session] : []));
  }

  /** Programs lock an own key without flags, too. `refuseData` has made sure that it is a lock. */
  #refuseOtherUse(entry: LockEntry): void {
    const isUsable = entry.key === this.#own?.key ? entry.flags !== semaphoreFlags : entry.flags === lockFlags;
    if (!isUsable) throw this.#contender.conflict({ message: conflictMessage, explanation: explainOtherUse(entry) });
  }
}

/** A lock overwrites the value and the flags of its key, so the key must not hold data. */
export async function refuseData(
  { agent, conflict }: Pick<Contender, "agent" | "conflict">,
  key: string,
  cancel: Cancel,
): Promise<void> {
  const { entries } = await readKeys(agent, key, { cancel });
  const [entry] = entries;
  if (entry === undefined || entry.session || entry.flags === lockFlags) return;
  if (entry.flags === semaphoreFlags) throw conflict({ message: conflictMessage, explanation: explainOtherUse(entry) });
  if (entry.text === "" && entry.flags === 0n) return;

  const erased = entry.text === "" ? "flags" : "value";
  const remedy = key.endsWith("/.lock") ? "another key" : `"${keyBelow(key, ".lock")}"`;
  throw conflict({ message: conflictMessage, explanation: `A lock would erase the ${erased} of "${key}". Lock ${remedy}` });
}
