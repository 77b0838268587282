/**
 * Leadership transfer (dissertation section 3.10). The leader waits until its successor has the
 * whole log, then tells it to campaign at once. Meanwhile it refuses proposals. If nobody has taken
 * over after one election timeout, the leader goes on.
 */
import type { LogIndex, NodeId } from "../types/ids.ts";
import type { RaftState } from "./state.ts";

/**
 * Begins to hand leadership to `wanted` or, if undefined, to the voter that has most of the log.
 */
export function beginTransfer(raft: RaftState, wanted: NodeId | undefined): void {
  const { leadership } = raft;
  if (leadership === undefined) return;
  const to = wanted ?? longestLog(raft);
  if (to === undefined || to === raft.id || !raft.membership.isVoter(to) || !leadership.progress.has(to)) return;
  leadership.transfer = { to, deadline: raft.now + raft.timing.election };
  sendTimeoutNowIfCaughtUp(raft);
}

/** Tells the successor to campaign as soon as it has the whole log. */
export function sendTimeoutNowIfCaughtUp(raft: RaftState): void {
  const { leadership } = raft;
  const transfer = leadership?.transfer;
  if (leadership === undefined || transfer === undefined) return;
  if (leadership.progress.get(transfer.to)?.match !== raft.log.last) return;
  leadership.handedOver = true;
  leadership.leaseUntil = Number.NEGATIVE_INFINITY;
  raft.send({ kind: "timeoutNow", from: raft.id, to: transfer.to, term: raft.term });
}

/**
 * Tells the voter with the longest log to campaign, without waiting for it to catch up. The caller
 * steps down at once, which ends its lease. This spares the others an election timeout.
 */
export function transferImmediately(raft: RaftState): void {
  const to = longestLog(raft);
  if (to !== undefined) raft.send({ kind: "timeoutNow", from: raft.id, to, term: raft.term });
}

/**
 * The voter with the longest log, among those that were heard a moment ago. A silent one may well
 * have the whole log, but the message to it would be lost.
 */
function longestLog(raft: RaftState): NodeId | undefined {
  let best: NodeId | undefined;
  let bestMatch: LogIndex = -1;
  for (const [id, progress] of raft.leadership?.progress ?? []) {
    if (!raft.membership.isVoter(id) || progress.match <= bestMatch) continue;
    if (raft.now - progress.lastContact > raft.timing.lease) continue;
    best = id;
    bestMatch = progress.match;
  }
  return best;
}

/** Ends a transfer whose time has run out. */
export function onTransferTimeout(raft: RaftState): void {
  const { leadership } = raft;
  if (leadership?.transfer !== undefined && raft.now >= leadership.transfer.deadline) leadership.transfer = undefined;
}
