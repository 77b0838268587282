/**
 * A server's view of its cluster. Gossip knows the members, Raft knows the leader, and the
 * WAN pool knows the other datacenters.
 */

import type { LogIndex, NodeId } from "../../base/types/ids.ts";
import type { InternalClusterApi, RaftPeer } from "../../interfaces/api/cluster.ts";
import type { ReadOptions } from "../../interfaces/api/store.ts";
import { clusterHealthCall } from "../../interfaces/endpoints/autopilot.ts";
import { raftServersCall, removeServerCall, transferLeaderCall } from "../../interfaces/endpoints/operator.ts";
import type { Autopilot } from "../leader/autopilot.ts";
import type { ClusterHealthMonitor } from "../leader/health.ts";
import type { NodeIdentityGuard } from "../leader/identities.ts";
import { gossipApi, type Members } from "../members/members.ts";
import type { DatacenterRouter } from "./datacenters.ts";
import { isLeaderInDoubt, type PeerCalls } from "./peer-calls.ts";
import type { RaftNode } from "./raft/raft-node.ts";
import type { ServerStore } from "./server-store.ts";

export interface ClusterOptions {
  readonly nodeId: NodeId;
  readonly members: Members;
  readonly identities: Pick<NodeIdentityGuard, "servers">;
  readonly datacenters: DatacenterRouter;
  readonly raft: Pick<RaftNode, "leader" | "lastContact" | "isLeader" | "servers" | "handOver" | "transferLeadership">;
  readonly store: Pick<ServerStore, "fresh">;
  readonly autopilot: Pick<Autopilot, "remove">;
  readonly health: Pick<ClusterHealthMonitor, "current">;
  readonly calls: Pick<PeerCalls, "atLeader">;
}

export function createServerClusterApi(options: ClusterOptions): InternalClusterApi {
  const { nodeId, members, raft, datacenters, store, autopilot, calls } = options;
  const awaitLeader = async (): Promise<void> => {
    if (isLeaderInDoubt(raft)) await store.fresh("default");
  };
  return {
    ...gossipApi(members),
    leader() {
      const leader = raft.leader();
      if (leader === undefined) return "";
      return raft.servers().find((server) => server.id === leader)?.address ?? "";
    },
    isLeader: () => raft.isLeader(),
    peers: () => raft.servers().map((server) => server.address),
    datacenters: () => datacenters.byDistance(),
    datacenterMaps: async () => datacenters.maps(),
    statusOf: async (datacenter) => datacenters.store(datacenter).statusOf(datacenter),
    raftServers: (where) => raftServers(options, where),
    async removeRaftServer(id, where = {}) {
      if (where.datacenter !== undefined) return datacenters.store(where.datacenter).call(removeServerCall(id), where);
      await awaitLeader();
      // A leader that removes itself would not see the end of the removal, and there would be no
      // leader until the others notice. So another server leads first.
      if (id === nodeId) await raft.handOver();
      await (raft.isLeader() ? autopilot.remove(id) : calls.atLeader(removeServerCall(id), where.token));
    },
    async transferLeadership(id, where = {}) {
      if (where.datacenter !== undefined) return datacenters.store(where.datacenter).call(transferLeaderCall(id), where);
      await awaitLeader();
      await (raft.isLeader() ? raft.transferLeadership(id) : calls.atLeader(transferLeaderCall(id), where.token));
    },
  };
}

async function raftServers(options: ClusterOptions, where: ReadOptions): Promise<readonly RaftPeer[]> {
  const { raft, datacenters, identities, store } = options;
  if (where.datacenter !== undefined) return datacenters.store(where.datacenter).call(raftServersCall, where);
  await store.fresh(where.consistency);
  // Without a leader, only a stale answer is possible, and nobody knows the ends of the logs.
  const ends = where.consistency === "stale" ? undefined : await logEnds(options, where.token);
  const leader = raft.leader();
  const names = new Map(identities.servers().map(({ tags, name }) => [tags["id"], name]));
  return raft.servers().map(({ id, address, voter }) => {
    const peer = { id, node: names.get(id) || "(unknown)", address, voter, leader: id === leader };
    const lastIndex = ends?.get(id) ?? 0;
    return lastIndex === 0 ? peer : { ...peer, lastIndex };
  });
}

/** The last index of each server that has answered the leader. Undefined without a leader. */
async function logEnds({ raft, health, calls }: ClusterOptions, token?: string): Promise<Map<NodeId, LogIndex> | undefined> {
  const found = raft.isLeader() ? health.current : await calls.atLeader(clusterHealthCall, token).catch(() => undefined);
  return found && new Map((found.servers ?? []).map(({ id, lastIndex }) => [id, lastIndex]));
}
