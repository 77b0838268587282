/** Sends the requests of the lock protocol (core/protocols/lock) through `Api`. */

import { text, utf8 } from "../../../core/base/bytes.ts";
import { unlessCancelled } from "../../../core/base/errors/cancellation.ts";
import { AgentError, messageOf } from "../../../core/base/errors/errors.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { LockAgent, LockEntry, LockRequest, LockResponse } from "../../../core/protocols/lock/agent.ts";
import { sessionTtlDefault } from "../../../core/protocols/lock/lease.ts";
import { abortWith, CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { type Api, ApiError, parseJsonBody, unexpectedResponseError } from "../api/api.ts";
import { recordListOf } from "../api/fields.ts";
import { pairOf } from "../api/kv.ts";

export function createLockAgent(api: Api, clock: Clock): LockAgent {
  async function send(request: LockRequest): Promise<LockResponse> {
    const { timeout = sessionTtlDefault, purpose } = request;
    const cancel = new CancelSource();
    const end = abortWith(request.cancel, cancel);
    try {
      return await withTimeout(clock, timeout, unlessCancelled(exchange(api, request, cancel), cancel), "no answer in time");
    } catch (error) {
      if (purpose === undefined) throw error;
      throw new Error(`failed to ${purpose}: ${messageOf(error)}`, { cause: error });
    } finally {
      end();
    }
  }

  return { clock, send, entriesOf, isTemporary, isRateLimited };
}

async function exchange(api: Api, request: LockRequest, cancel: CancelSource): Promise<LockResponse> {
  const { method, route, name, query = {}, body = "" } = request;
  const content = method === "PUT" && { body: typeof body === "string" ? utf8(body) : body };
  const response = await api.send({ method, path: route + name, query, cancel, ...content });
  const index = response.headers["x-consul-index"] ?? "0";
  const isMissingKey = response.status === 404 && method === "GET" && route === "/v1/kv/";
  if (isMissingKey) return { body: undefined, index };
  if (response.status !== 200) throw unexpectedResponseError(response);
  return { body: parseJsonBody(response), index };
}

function entriesOf(body: unknown): readonly LockEntry[] {
  const pairs = recordListOf((body ?? []) as ExactJson).map(pairOf);
  return pairs.map(({ key, value, flags, modifyIndex, session }) => ({
    key,
    text: text(value),
    flags,
    index: Number(modifyIndex),
    session: session || undefined,
  }));
}

/** The error below the one that adds the purpose. */
function causeOf(error: unknown): unknown {
  return error instanceof Error ? (error.cause ?? error) : error;
}

function statusOf(error: unknown): number | undefined {
  const cause = causeOf(error);
  return cause instanceof ApiError ? cause.status : undefined;
}

function isTemporary(error: unknown): boolean {
  const status = statusOf(error);
  return status === undefined || status === 429 || status >= 500;
}

export function isRateLimited(error: unknown): boolean {
  return statusOf(error) === 429;
}

export function isTimeout(error: unknown): boolean {
  const cause = causeOf(error);
  return cause instanceof AgentError && cause.code === "timeout";
}
