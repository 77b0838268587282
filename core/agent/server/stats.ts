/** The groups that a server adds to `consul info`. Every value is a text. */

import type { StringMap } from "../../base/types/json.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { ClusterApi } from "../../interfaces/api/cluster.ts";
import type { RaftStatus } from "../../protocols/raft/status.ts";
import type { Leader } from "../leader/leader.ts";
import type { Members } from "../members/members.ts";
import type { LagMonitor } from "./lag.ts";
import { capitalize } from "./raft/election-log.ts";
import { describeServers, type RaftNode } from "./raft/raft-node.ts";

export interface ServerStatsOptions {
  readonly config: AgentConfig;
  readonly raft: Pick<RaftNode, "status" | "diskFailure" | "voteRejectReason">;
  readonly lag: Pick<LagMonitor, "lastContact">;
  readonly cluster: Pick<ClusterApi, "datacenters" | "leader">;
  readonly members: Pick<Members, "stats">;
  readonly leader: Pick<Leader, "leading">;
}

export function serverStats(options: ServerStatsOptions): Readonly<Record<string, StringMap>> {
  const { config, raft, lag, cluster, members, leader } = options;
  const status = raft.status();
  const raftGroup = status && raftStats({ ...status, lastContact: lag.lastContact() });
  const rejectReason = raft.voteRejectReason && { vote_reject_reason: raft.voteRejectReason };
  return {
    consul: {
      acl: config.acl.isEnabled ? "enabled" : "disabled",
      bootstrap: String(config.bootstrap),
      known_datacenters: String(cluster.datacenters().length),
      leader: String(leader.leading),
      leader_addr: cluster.leader(),
      server: "true",
    },
    raft:
      status === undefined ? {} : { ...raftGroup, ...(raft.diskFailure && { write_failure: raft.diskFailure }), ...rejectReason },
    ...members.stats(),
  };
}

function raftStats(status: RaftStatus): StringMap {
  const { servers } = status.configuration;
  const otherVoters = servers.filter(({ id, voter }) => voter && id !== status.id).length;
  return {
    applied_index: String(status.appliedIndex),
    commit_index: String(status.commitIndex),
    fsm_pending: "0",
    last_contact: contact(status),
    last_log_index: String(status.lastIndex),
    last_log_term: String(status.lastTerm),
    last_snapshot_index: String(status.snapshotIndex),
    last_snapshot_term: String(status.snapshotTerm),
    latest_configuration: describeServers(servers),
    latest_configuration_index: "0",
    num_peers: String(otherVoters),
    protocol_version: "3",
    protocol_version_max: "3",
    protocol_version_min: "0",
    snapshot_version_max: "1",
    snapshot_version_min: "0",
    state: capitalize(status.role),
    term: String(status.term),
  };
}

function contact({ lastContact }: RaftStatus): string {
  if (lastContact === 0) return "0";
  return lastContact === Number.POSITIVE_INFINITY ? "never" : `${Math.floor(lastContact)}ms`;
}
