/**
 * Calls between the servers of one cluster over Consul's own RPC, with Consul's methods. They are
 * rare: the leader asks how each server is, and others pass on the wishes of operators to the
 * leader.
 *
 * Everything that clients wait for goes over core/protocols/peers instead. peer-requests.ts gives
 * the reason.
 */

import { AgentError, noLeader } from "../../base/errors/errors.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { argsOf, type Call } from "../../interfaces/endpoints/dispatch/method.ts";
import { type RaftStats, raftStatsCall } from "../../interfaces/endpoints/status.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import type { RpcClient } from "../../protocols/rpc/client.ts";
import type { DiskBudget } from "./disk-budget.ts";
import type { RaftNode } from "./raft/raft-node.ts";

const leaderTimeout: Millis = 5000;
/** A leader that was last heard longer ago may be about to be replaced. */
const leaderContactAgeMax: Millis = 1000;

export interface PeerCallsOptions {
  /** Undefined if this server is alone. */
  readonly client: RpcClient | undefined;
  readonly nodeId: NodeId;
  readonly config: Pick<AgentConfig, "datacenter">;
  readonly peers: Pick<Peers, "addressOf">;
  readonly raft: Pick<RaftNode, "leader" | "lastContact" | "lastIndex" | "lastTerm" | "diskFailure">;
  readonly disk: Pick<DiskBudget, "report">;
}

export class PeerCalls {
  readonly #options: PeerCallsOptions;

  constructor(options: PeerCallsOptions) {
    this.#options = options;
  }

  /**
   * Returns how far the log of a server is. It may be this server. Rejects if the server does not
   * answer.
   */
  async raftStats({ id }: { readonly id: NodeId }, timeout: Millis): Promise<RaftStats> {
    return id === this.#options.nodeId ? raftStatsOf(this.#options) : this.at(id, raftStatsCall, timeout);
  }

  /**
   * Makes a call to the leader. Rejects with `no-leader` if none is known, and with the leader's
   * refusal.
   */
  async atLeader<Reply>(call: Call<Reply>, token?: string): Promise<Reply> {
    const leader = this.#options.raft.leader();
    if (leader === undefined) throw noLeader();
    return this.at(leader, call, leaderTimeout, token);
  }

  async stop(): Promise<void> {
    await this.#options.client?.close();
  }

  /** Makes a call to one other server. */
  async at<Reply>(to: NodeId, call: Call<Reply>, timeout: Millis, token = ""): Promise<Reply> {
    const { peers, config, client } = this.#options;
    const address = peers.addressOf(to);
    if (client === undefined || address === undefined)
      throw new AgentError("connection-refused", { message: `the server ${to} is not known` });
    return call.result(
      await client.call(address, call.method, argsOf(call, { datacenter: config.datacenter, token }), { timeout }),
    );
  }
}

/**
 * True if a call to the leader should wait for one first. A follower keeps naming a silent leader
 * during an early pre-vote, and a call to that one would hang until its timeout.
 */
export function isLeaderInDoubt(raft: Pick<RaftNode, "leader" | "lastContact">): boolean {
  return raft.leader() === undefined || raft.lastContact() > leaderContactAgeMax;
}

export function raftStatsOf({ raft, disk: budget }: Pick<PeerCallsOptions, "raft" | "disk">): RaftStats {
  const { lastTerm, lastIndex } = raft;
  // To the other servers, a write that hangs or is too slow is the same as one that has failed.
  const writeFailure = raft.diskFailure;
  const disk = budget.report();
  return { lastContact: raft.lastContact(), lastTerm, lastIndex, ...(writeFailure && { writeFailure }), ...(disk && { disk }) };
}
