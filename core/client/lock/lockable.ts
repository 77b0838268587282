/** What a lock (mutex.ts) and a slot of a semaphore (semaphore.ts) have in common. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { lockFlags, semaphoreFlags } from "../../formats/http-api/lock-keys.ts";
import type {
  LockAgent,
  LockEntry,
  LockValue,
  Operation,
  Outcome,
  ReadResult,
  RequestLimits,
  TransactionRequest,
} from "./agent.ts";
import type { PreviousHolders } from "./previous-holders.ts";

/** The time that an ordinary read asks the agent to block. */
export const readWait: Millis = 4_000;
/**
 * One connection can hang while renewals succeed on another. This limit, a second read and the
 * work's grace period fit into the time for which contenders wait for a former holder.
 */
export const responseTimeout: Millis = 8_000;

/**
 * The keys that were written, or why there are none. "taken" lasts until the keys change, "delayed"
 * can end without that, and "outdated" means that they must be read again.
 */
export type AcquireResult = readonly LockEntry[] | "taken" | "delayed" | "outdated";

/** The state of a lock that was acquired. "replaced" means lost, and held by another already. */
export type LockStatus = "held" | "lost" | "replaced";

/** "in use" means that a semaphore's record stays, and "lost" that there was nothing to release. */
export type ReleaseResult = "freed" | "in use" | "lost";

/** The parameters of a blocking query, or none. */
type Blocking = { readonly index?: string; readonly wait?: string };

export interface ReadOptions extends RequestLimits {
  readonly blocking: Blocking;
  readonly consistency?: { readonly consistent: "" };
}

export interface Lockable {
  /** Blocks on one key only, so that a lock needs no second connection. */
  read(options: ReadOptions): Promise<ReadResult>;
  /** Also completes an earlier attempt that a failed request has interrupted. */
  attempt(entries: readonly LockEntry[], cancel: Cancel | undefined): Promise<AcquireResult>;
  statusOf(entries: readonly LockEntry[]): LockStatus;
  release(limits: RequestLimits): Promise<ReleaseResult>;
}

export interface Contender {
  readonly agent: LockAgent;
  readonly session: string;
  /** The session outlives the lock, so a release leaves its key as proof (previous-holders.ts). */
  readonly isSessionShared: boolean;
  readonly previousHolders: PreviousHolders;
  /** Is stored while the lock is held. */
  readonly value: LockValue | undefined;
}

export async function readKey(agent: LockAgent, name: string, options: ReadOptions): Promise<ReadResult> {
  const { blocking, consistency, ...limits } = options;
  const query = { ...consistency, ...blocking };
  const { body, index, fenceOffset } = await agent.send({
    method: "GET",
    route: "/v1/kv/",
    name,
    query,
    purpose: "read lock",
    ...limits,
  });
  if (!index)
    throw agent.refusal({ explanation: `The key "${name}" cannot be watched: X-Consul-Index is missing, or CORS hides it` });

  // A query with the index 0 would never block.
  return { entries: agent.entriesOf(body), index: `${Number(index) || 1}`, fenceOffset };
}

/** Reads the second key of a lock, after a read of the first that may have blocked. */
export function readOtherKey(agent: LockAgent, name: string, options: ReadOptions): Promise<ReadResult> {
  return readKey(agent, name, { ...options, blocking: {}, timeout: responseTimeout });
}

/**
 * Throws if an operation lacks a permission, and returns the other errors.
 * `explainNeed` may continue the sentence that names a missing permission.
 */
export async function transact(
  agent: LockAgent,
  operations: readonly Operation[],
  request: TransactionRequest,
  explainNeed: (key: string) => string = () => "",
): Promise<Outcome> {
  const outcome = await agent.transact(operations, request);
  for (const [position, { key }] of operations.entries()) {
    const reason = outcome.errors.get(position) ?? "";
    if (!reason.startsWith("Permission denied")) continue;
    throw agent.refusal({ explanation: `The lock needs key:write for "${key}"${explainNeed(key)}. ${reason}`, isDenial: true });
  }

  return outcome;
}

/** Explains why a lock or a semaphore cannot use a key that has other flags than its own. */
export function explainOtherUse({ key, flags }: LockEntry): string {
  if (flags === semaphoreFlags) return `The key "${key}" belongs to a semaphore. Give its limit, or lock another name`;
  if (flags === lockFlags) return `The key "${key}" belongs to a lock. Leave out the limit, or lock another name`;
  return `The key "${key}" holds data that a lock would erase. Lock another name, or delete the key`;
}
