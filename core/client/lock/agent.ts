/** What the lock protocol needs from its user: a clock, and a way to send requests to an agent. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { type Clock, pause } from "../../ports/clock.ts";

/** The pause before a failed request is repeated. */
export const retryPause: Millis = 1_000;
/** The end of a lock-delay wakes no query, so a free key is tried at this interval. */
export const lockRetryInterval: Millis = 500;
/** The size of a transaction that every release of Consul accepts. */
export const operationsMax = 64;

export interface LockAgent {
  readonly clock: Pick<Clock, "monotonic" | "after">;
  /** Rejects unless the request succeeds. A missing key is a success without a body. */
  send(request: LockRequest): Promise<LockResponse>;
  /** Also resolves after a rollback, whatever its reason. */
  transact(operations: readonly Operation[], request: TransactionRequest): Promise<Outcome>;
  /** Decodes the body of a read of keys. */
  entriesOf(body: unknown): readonly LockEntry[];
  /** Creates an error that is not temporary. */
  refusal(refusal: Refusal): Error;
  /** Says whether a later attempt may succeed. */
  isTemporary(error: unknown): boolean;
  /** Says whether the response was 429, so that the request was not executed. */
  isRateLimited(error: unknown): boolean;
  /** Says whether no response has arrived in time. */
  isTimeout(error: unknown): boolean;
  /** Says whether the token lacks a permission. */
  isDenied(error: unknown): boolean;
  /** Receives the failures after which a request is repeated. */
  report?(error: unknown): void;
}

interface Refusal {
  /** A sentence that names the key and the remedy. */
  readonly explanation: string;
  /** The text of Consul's Go client, if it has one. */
  readonly message?: string;
  /** The token lacks a permission. */
  readonly isDenial?: boolean;
}

export interface RequestLimits {
  /** Default: the user's own time limit for a request. */
  readonly timeout?: Millis;
  readonly cancel?: Cancel | undefined;
  /** The request is not part of the call that has begun the lock, for example in a trace. */
  readonly isBackground?: boolean;
  /** Proxies may close the request, so its failure says nothing about the agent. */
  readonly isLong?: boolean;
}

export interface TransactionRequest extends RequestLimits {
  readonly query?: Readonly<Record<string, string>> | undefined;
  /** Completes "failed to …" in the error texts of Consul's Go client. */
  readonly purpose?: string;
}

/** All of these requests are safe to repeat. If a creation is repeated, a spare session expires. */
export interface LockRequest extends TransactionRequest {
  readonly method: "GET" | "PUT";
  /** The path is the route followed by the name, which is not escaped yet. */
  readonly route: "/v1/kv/" | "/v1/session/";
  readonly name: string;
  readonly body?: string;
}

export interface LockResponse {
  readonly body: unknown;
  /** The header X-Consul-Index, or "". */
  readonly index: string;
  /** The header X-Consul-Fence-Offset, or 0. */
  readonly fenceOffset: number;
}

export interface LockEntry {
  readonly key: string;
  readonly text: string;
  readonly flags: bigint;
  /** The `ModifyIndex`. */
  readonly index: number;
  readonly lockIndex: number;
  readonly session: string | undefined;
}

export interface ReadResult extends Omit<LockResponse, "body"> {
  readonly entries: readonly LockEntry[];
}

/** Only the user of the protocol encodes a value, so it may also be an object such as a Blob. */
export type LockValue = string | object;

export interface Operation {
  readonly verb: "lock" | "unlock" | "cas" | "delete" | "check-index" | "check-not-exists" | "check-session";
  readonly key: string;
  readonly value?: LockValue;
  readonly flags?: bigint;
  readonly index?: number;
  readonly session?: string;
}

export interface Outcome {
  /** The keys that were written or checked, without their values. */
  readonly entries: readonly LockEntry[];
  /** The reason for each operation that has failed, by its position. */
  readonly errors: ReadonlyMap<number, string>;
}

interface RetryOptions {
  readonly stop: Cancel;
  readonly deadline: Millis;
  /** Is asked about each failure but a 429. Default: none is repeated. */
  mayRetry?(error: unknown): boolean;
}

/** Repeats `work` at most once a second until `deadline`. Resolves with undefined after `stop`. */
export async function retry<Result>(
  { clock, report, isRateLimited }: LockAgent,
  work: () => Promise<Result>,
  { stop, deadline, mayRetry }: RetryOptions,
): Promise<Result | undefined> {
  while (!stop.aborted) {
    const nextStart = Math.min(clock.monotonic() + retryPause, deadline);
    try {
      return await work();
    } catch (error) {
      if (stop.aborted) break;
      const now = clock.monotonic();
      const isRepeatable = isRateLimited(error) || mayRetry?.(error);
      if (!isRepeatable || now >= deadline) throw error;
      report?.(error);
      if (now < nextStart) await pause(clock, nextStart - now, stop);
    }
  }

  return undefined;
}
