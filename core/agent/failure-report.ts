/**
 * The direct message in which an agent that cannot update the catalog tells the servers of its
 * failing checks. Every member can read or forge it, so it holds no output, and can only make a
 * status worse.
 *
 *   failure-sender.ts ──gossip port──► each server ──failure-receiver.ts, on the leader──► catalog
 */

import { type Bytes, utf8 } from "../base/bytes.ts";
import { Fields } from "../formats/codec/fields.ts";
import { decode, encode, Malformed } from "../formats/codec/msgpack.ts";

export interface FailureReport {
  /** The sender's tag `proconsul_start`. A restart invalidates the sender's report. */
  readonly start: number;
  readonly checks: readonly FailingCheck[];
}

export interface FailingCheck {
  readonly checkId: string;
  /** "" for a check of the node. */
  readonly serviceId: string;
  readonly status: "warning" | "critical";
}

/** With checks of this total size, a report fits into a direct message that is relayed. */
export const checksBytesMax = 640;
/** What the encoding adds to the two IDs of a check, at most. */
const checkOverheadBytes = 14;

export function sizeInReport({ checkId, serviceId }: FailingCheck): number {
  return utf8(checkId + serviceId).length + checkOverheadBytes;
}

export function encodeFailureReport({ start, checks }: FailureReport): Bytes {
  const rows = checks.map(({ checkId, serviceId, status }) => ({ C: checkId, S: serviceId, W: status === "warning" }));
  return encode({ Started: start, Failing: rows });
}

/** Undefined for malformed bytes. Another kind of direct message gives no checks. */
export function decodeFailureReport(payload: Bytes): FailureReport | undefined {
  try {
    const fields = new Fields(decode(payload));
    const checks = fields.list("Failing").map((value): FailingCheck => {
      const row = new Fields(value);
      return { checkId: row.text("C"), serviceId: row.text("S"), status: row.flag("W") ? "warning" : "critical" };
    });
    return { start: fields.unsigned("Started"), checks };
  } catch (error) {
    if (error instanceof Malformed) return undefined;
    throw error;
  }
}
