/** Sends the requests of the lock protocol (core/client/lock) through `Api`. */

import { text, utf8 } from "../../../core/base/bytes.ts";
import { unlessCancelled } from "../../../core/base/errors/cancellation.ts";
import { hasErrorCode, messageOf } from "../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import type {
  LockAgent,
  LockEntry,
  LockRequest,
  LockResponse,
  Operation,
  Outcome,
  TransactionRequest,
} from "../../../core/client/lock/agent.ts";
import { sessionTtlDefault } from "../../../core/client/lock/lease.ts";
import { stringifyWithExactFlags } from "../../../core/formats/http-api/kv-flags.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import { abortWith, CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { type Api, ApiError, parseJsonBody, unexpectedResponseError } from "../api/api.ts";
import { fieldsOf, fieldText, recordListOf } from "../api/fields.ts";
import { pairOf } from "../api/kv.ts";

/** `report` gets the failures after which a request is repeated. */
export function createLockAgent(api: Api, clock: Clock, report: (error: unknown) => void = () => {}): LockAgent {
  async function run<Result>(request: TransactionRequest, work: (cancel: Cancel) => Promise<Result>): Promise<Result> {
    const { timeout = sessionTtlDefault, purpose } = request;
    const cancel = new CancelSource();
    const end = abortWith(request.cancel, cancel);
    try {
      return await withTimeout(clock, timeout, unlessCancelled(work(cancel), cancel), "no answer in time");
    } catch (error) {
      if (purpose === undefined) throw error;
      throw new Error(`failed to ${purpose}: ${messageOf(error)}`, { cause: error });
    } finally {
      end();
    }
  }

  return {
    clock,
    send: (request) => run(request, (cancel) => exchange(api, request, cancel)),
    transact: (operations, request) => run(request, (cancel) => transact(api, operations, { ...request, cancel })),
    entriesOf,
    refusal: ({ explanation, message = explanation, isDenial }) => new ApiError(message, isDenial ? 403 : 400),
    isTemporary,
    isRateLimited: (error) => statusOf(error) === 429,
    isTimeout: (error) => hasErrorCode(causeOf(error), "timeout"),
    isDenied: (error) => statusOf(error) === 403,
    report,
  };
}

async function exchange(api: Api, request: LockRequest, cancel: Cancel): Promise<LockResponse> {
  const { method, route, name, query = {}, body = "" } = request;
  const response = await api.send({ method, path: route + name, query, cancel, ...(method === "PUT" && { body: utf8(body) }) });
  const index = response.headers["x-consul-index"] ?? "0";
  const fenceOffset = Number(response.headers["x-consul-fence-offset"] ?? 0);
  const isMissingKey = response.status === 404 && method === "GET" && route === "/v1/kv/";
  if (isMissingKey) return { body: undefined, index, fenceOffset };
  if (response.status !== 200) throw unexpectedResponseError(response);
  return { body: parseJsonBody(response), index, fenceOffset };
}

async function transact(
  api: Api,
  operations: readonly Operation[],
  { query = {}, cancel }: TransactionRequest & { readonly cancel: Cancel },
): Promise<Outcome> {
  const body = utf8(stringifyWithExactFlags(operations.map(encodeOperation)));
  const response = await api.send({ method: "PUT", path: "/v1/txn", query, body, cancel });
  if (response.status !== 200 && response.status !== 409) throw unexpectedResponseError(response);

  const { Results, Errors } = fieldsOf(parseJsonBody(response));
  return {
    entries: entriesOf(recordListOf(Results ?? []).map(({ KV }) => KV)),
    errors: new Map(recordListOf(Errors ?? []).map((error) => [Number(error["OpIndex"]), fieldText(error, "What")])),
  };
}

/** The values of the command's locks are texts. */
function encodeOperation({ verb, key, value = "", flags, index, session }: Operation): object {
  return {
    KV: { Verb: verb, Key: key, Value: utf8(`${value}`).toBase64(), Flags: flags?.toString(), Index: index, Session: session },
  };
}

function entriesOf(body: unknown): readonly LockEntry[] {
  const pairs = recordListOf((body ?? []) as ExactJson).map(pairOf);
  return pairs.map(({ key, value, flags, modifyIndex, lockIndex, session }) => ({
    key,
    text: text(value),
    flags,
    index: Number(modifyIndex),
    lockIndex: Number(lockIndex),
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
