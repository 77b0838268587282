/** Writes many keys in few requests. */

import { utf8 } from "../../../core/base/bytes.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { stringifyWithExactFlags } from "../../../core/formats/http-api/kv-flags.ts";
import { batchesOf, findRefusedWrite, fitsTransaction, isUrlSafePath, type KvOperation } from "../../shared/kv-transactions.ts";
import { type Api, ApiError, parseJsonBody, unexpectedResponseError } from "./api.ts";
import { fieldsOf, fieldText, recordListOf } from "./fields.ts";
import { writePair } from "./kv.ts";

/** All operations before that for `key` have succeeded. */
export class KeyWriteError extends Error {
  readonly key: string;

  constructor(key: string, reason: string) {
    super(reason);
    this.name = "KeyWriteError";
    this.key = key;
  }
}

/** Writes nothing. Rejects with {@link KeyWriteError} if the agent refuses a name or a size. */
export async function tryKeys(api: Api, operations: readonly KvOperation[]): Promise<void> {
  const refusal = await findRefusedWrite(operations, (trial) => send(api, [trial]));
  if (refusal !== undefined) throw new KeyWriteError(refusal.key, messageOf(refusal.error));
}

/**
 * Carries out the operations in their order, and calls `onWritten` after each request. Rejects with
 * {@link KeyWriteError} at the first operation that fails.
 */
export async function writeKeys(
  api: Api,
  operations: readonly KvOperation[],
  onWritten: (batch: readonly KvOperation[]) => void = () => {},
): Promise<void> {
  for (const batch of batchesOf(operations)) {
    const [{ Key: firstKey }] = batch as [KvOperation];
    const outcome = await send(api, batch).catch((error: unknown) => ({ error }));
    if (outcome === true) {
      onWritten(batch);
      continue;
    }

    // Single writes show the key at fault, and get past an agent's lower limit for transactions.
    const isRolledBack = outcome === false || isClientError(outcome.error);
    if (isRolledBack && batch.length > 1) for (const operation of batch) await writeKeys(api, [operation], onWritten);
    else throw new KeyWriteError(firstKey, outcome === false ? "another client has just changed it" : messageOf(outcome.error));
  }
}

function isClientError(error: unknown): boolean {
  return error instanceof ApiError && error.status !== undefined && error.status >= 400 && error.status < 500;
}

/** Resolves with false if a check-and-set has found another index. */
async function send(api: Api, batch: readonly KvOperation[]): Promise<boolean> {
  const [first] = batch as [KvOperation];
  const isSingleWrite = batch.length === 1 && first.Verb !== "delete-cas";
  if (isSingleWrite && (isUrlSafePath(first.Key) || !fitsTransaction(first))) return sendAlone(api, first);

  const body = utf8(stringifyWithExactFlags(batch.map((KV) => ({ KV }))));
  const response = await api.send({ method: "PUT", path: "/v1/txn", body });
  if (response.status === 200) return true;
  if (response.status !== 409) throw unexpectedResponseError(response);

  const [error] = recordListOf(fieldsOf(parseJsonBody(response))["Errors"]);
  const reason = fieldText(error, "What");
  if (reason.endsWith("index is stale")) return false;
  throw new ApiError(reason, response.status);
}

function sendAlone(api: Api, { Verb, Key, Value, Flags = "0", Index }: KvOperation): Promise<boolean> {
  const query = { ...(Flags !== "0" && { flags: Flags }), ...(Verb === "cas" && { cas: String(Index) }) };
  return writePair(api, Key, Uint8Array.fromBase64(Value ?? ""), query);
}
