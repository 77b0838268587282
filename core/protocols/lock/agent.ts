/** What the lock protocol needs from its user: a clock, and a way to send requests to an agent. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { Clock } from "../../ports/clock.ts";

/** The pause before a failed request is repeated. */
export const retryPause: Millis = 1_000;
/** The end of a lock-delay wakes no query, so a free key is tried at this interval. */
export const lockRetryInterval: Millis = 500;

export interface LockAgent {
  readonly clock: Pick<Clock, "monotonic" | "after">;
  /** Rejects unless the request succeeds. A missing key is a success without a body. */
  send(request: LockRequest): Promise<LockResponse>;
  /** Decodes the body of a read of keys. */
  entriesOf(body: unknown): readonly LockEntry[];
  /** Says whether a later attempt may succeed. */
  isTemporary(error: unknown): boolean;
  /** Says whether the response was 429, so that the request was not executed. */
  isRateLimited(error: unknown): boolean;
  /** Receives the failures after which a request is repeated. */
  report?(error: unknown): void;
}

export interface RequestLimits {
  /** Default: the user's own time limit for a request. */
  readonly timeout?: Millis;
  readonly cancel?: Cancel;
  /** The request is not part of the call that has begun the lock, for example in a trace. */
  readonly isBackground?: boolean;
  /** Proxies may close the request, so its failure says nothing about the agent. */
  readonly isLong?: boolean;
}

/** All of these requests are safe to repeat. If a creation is repeated, a spare session expires. */
export interface LockRequest extends RequestLimits {
  readonly method: "GET" | "PUT" | "DELETE";
  /** The path is the route followed by the name, which is not escaped yet. */
  readonly route: "/v1/kv/" | "/v1/session/";
  readonly name: string;
  readonly query?: Readonly<Record<string, string>> | undefined;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** Completes "failed to …" in the error texts of Consul's Go client. */
  readonly purpose?: string;
}

export interface LockResponse {
  readonly body: unknown;
  /** The index for the next blocking query. */
  readonly index: string;
}

export interface LockEntry {
  readonly key: string;
  readonly text: string;
  readonly flags: bigint;
  /** The `ModifyIndex`. */
  readonly index: number;
  readonly session: string | undefined;
}

export interface ReadResult {
  readonly entries: readonly LockEntry[];
  readonly index: string;
}

type KeyRequest = Omit<LockRequest, "method" | "route" | "name">;

export async function readKeys(agent: LockAgent, key: string, request: KeyRequest): Promise<ReadResult> {
  const { body, index } = await agent.send({ method: "GET", route: "/v1/kv/", name: key, ...request });
  return { entries: agent.entriesOf(body), index };
}

/** Resolves with false if a check-and-set, an acquisition or a release had no effect. */
export async function writeKey(agent: LockAgent, key: string, request: KeyRequest): Promise<boolean> {
  const { body } = await agent.send({ method: "PUT", route: "/v1/kv/", name: key, ...request });
  return body === true;
}

/** Resolves with false if a check-and-set had no effect. */
export async function deleteKey(agent: LockAgent, key: string, request: KeyRequest): Promise<boolean> {
  const { body } = await agent.send({ method: "DELETE", route: "/v1/kv/", name: key, ...request });
  return body === true;
}
