/**
 * Names for numbers and strings that must not be confused.
 *
 * Each is its base type with an optional tag. A literal fits, but a `Term` is not accepted in place
 * of a `LogIndex`. Numbers are exact up to 2^53; codecs check that with
 * {@link asNonNegativeInteger}.
 */

/** Milliseconds on the monotonic clock, or a duration in milliseconds. */
export type Millis = number & { readonly tag?: "Millis" };
/** Wall time: milliseconds since 1970. For people and records, never for timeouts. */
export type EpochMillis = number & { readonly tag?: "EpochMillis" };
/** A Raft term. */
export type Term = number & { readonly tag?: "Term" };
/** A position in the Raft log; also Consul's CreateIndex and ModifyIndex. */
export type LogIndex = number & { readonly tag?: "LogIndex" };
/** A server's or agent's UUID. */
export type NodeId = string & { readonly tag?: "NodeId" };
/** How often a member has refuted or re-announced itself (SWIM section 4.2). */
export type Incarnation = number & { readonly tag?: "Incarnation" };

const idLengthMax = 128;

/** Whether a value from elsewhere can be an ID: a text of a length that is not absurd. */
export function isNodeId(value: unknown): value is NodeId {
  return typeof value === "string" && value !== "" && value.length <= idLengthMax;
}

/** `value` when it is a list of IDs with `countMax` at most, undefined otherwise. */
export function asNodeIdList(value: unknown, countMax: number): readonly NodeId[] | undefined {
  return Array.isArray(value) && value.length <= countMax && value.every(isNodeId) ? value : undefined;
}

/** `value` when it is a whole number in [0, 2^53), undefined otherwise. */
export function asNonNegativeInteger(value: unknown): number | undefined {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

export function isUint64(value: unknown): value is number | bigint {
  return typeof value === "bigint" ? BigInt.asUintN(64, value) === value : Number.isSafeInteger(value) && (value as number) >= 0;
}
