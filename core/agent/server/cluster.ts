/**
 * A server's view of its cluster. Gossip knows the members, the group knows the leader, and the
 * WAN pool knows the other datacenters.
 */
import type { DatacenterMap, Evidence, Member, RaftPeer } from "../../api/cluster.ts";
import type { RoleCluster } from "../../api/cluster.ts";
import type { ReadOptions, WriteOptions } from "../../api/store.ts";
import type { Coordinate } from "../../types/coordinate.ts";
import type { ListenAddress } from "../../config/config.ts";
import { clusterHealthCall } from "../../endpoints/autopilot.ts";
import { removeServerCall, transferLeaderCall } from "../../endpoints/operator.ts";
import type { LogIndex, NodeId } from "../../types/ids.ts";
import type { Autopilot } from "../leader/autopilot.ts";
import type { HealthWatch } from "../leader/health.ts";
import type { Identities } from "../leader/identities.ts";
import type { Members } from "../members/members.ts";
import type { Datacenters } from "./datacenters.ts";
import type { RaftNode } from "./raft/raft-node.ts";
import type { PeerCalls } from "./peer-calls.ts";
import type { ServerStore } from "./store.ts";

export interface ClusterOptions {
  readonly nodeId: NodeId;
  readonly members: Members;
  readonly identities: Pick<Identities, "servers">;
  readonly datacenters: Datacenters;
  readonly raft: Pick<RaftNode, "leader" | "isLeader" | "servers" | "handOver" | "transferLeadership">;
  readonly store: Pick<ServerStore, "fresh">;
  readonly autopilot: Pick<Autopilot, "remove">;
  readonly health: Pick<HealthWatch, "current">;
  readonly calls: Pick<PeerCalls, "atLeader">;
}

export class Cluster implements RoleCluster {
  readonly #options: ClusterOptions;

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  members(pool: "lan" | "wan"): readonly Member[] {
    return this.#options.members.members(pool);
  }

  evidence(pool: "lan" | "wan", node?: string): Evidence {
    return this.#options.members.evidence(pool, node);
  }

  self(): Member {
    return this.#options.members.self();
  }

  coordinate(): Coordinate {
    return this.#options.members.coordinate();
  }

  address(surface: string): ListenAddress | undefined {
    return this.#options.members.address(surface);
  }

  join(addresses: readonly string[], pool: "lan" | "wan"): Promise<number> {
    return this.#options.members.join(addresses, pool);
  }

  joinQuietly(addresses: readonly string[], pool: "lan" | "wan"): Promise<number> {
    return this.#options.members.joinQuietly(addresses, pool);
  }

  forceLeave(node: string, prune: boolean): Promise<void> {
    return this.#options.members.forceLeave(node, prune);
  }

  leader(): string {
    const { raft } = this.#options;
    const leader = raft.leader();
    if (leader === undefined) return "";
    return raft.servers().find((server) => server.id === leader)?.address ?? "";
  }

  isLeader(): boolean {
    return this.#options.raft.isLeader();
  }

  peers(): readonly string[] {
    return this.#options.raft.servers().map((server) => server.address);
  }

  async raftServers(options: ReadOptions): Promise<readonly RaftPeer[]> {
    const { raft, datacenters, identities, store } = this.#options;
    if (options.datacenter !== undefined) return datacenters.store(options.datacenter).raftServers(options);
    await store.fresh(options.consistency);
    // Without a leader, only a stale answer is possible, and nobody knows the ends of the logs.
    const logEnds = options.consistency === "stale" ? undefined : await this.#logEnds(options.token);
    const leader = raft.leader();
    const names = new Map(identities.servers().map(({ tags, name }) => [tags["id"], name]));
    return raft.servers().map(({ id, address, voter }) => {
      const peer = { id, node: names.get(id) || "(unknown)", address, voter, leader: id === leader };
      const lastIndex = logEnds?.get(id) ?? 0;
      return lastIndex === 0 ? peer : { ...peer, lastIndex };
    });
  }

  /** The last index of each server that has answered the leader. Undefined without a leader. */
  async #logEnds(token: string | undefined): Promise<ReadonlyMap<NodeId, LogIndex> | undefined> {
    const { raft, health, calls } = this.#options;
    const found = raft.isLeader() ? health.current : await calls.atLeader(clusterHealthCall, token).catch(() => undefined);
    return found && new Map((found.servers ?? []).map(({ id, lastIndex }) => [id, lastIndex]));
  }

  async removeRaftServer(id: NodeId, where: WriteOptions = {}): Promise<void> {
    const { nodeId, raft, datacenters, autopilot, calls } = this.#options;
    if (where.datacenter !== undefined) return datacenters.store(where.datacenter).removeRaftServer(id, where);
    // A leader that removes itself would not see the end of the removal, and there would be no
    // leader until the others notice. So another server leads first.
    if (id === nodeId) await raft.handOver();
    await (raft.isLeader() ? autopilot.remove(id) : calls.atLeader(removeServerCall(id), where.token));
  }

  async transferLeadership(id: NodeId | undefined, where: WriteOptions = {}): Promise<void> {
    const { raft, datacenters, calls } = this.#options;
    if (where.datacenter !== undefined) return datacenters.store(where.datacenter).transferLeadership(id, where);
    await (raft.isLeader() ? raft.transferLeadership(id) : calls.atLeader(transferLeaderCall(id), where.token));
  }

  datacenters(): readonly string[] {
    return this.#options.datacenters.byDistance();
  }

  async datacenterMaps(): Promise<readonly DatacenterMap[]> {
    return this.#options.datacenters.maps();
  }

  async statusOf(datacenter: string): Promise<{ readonly leader: string; readonly peers: readonly string[] }> {
    const store = this.#options.datacenters.store(datacenter);
    return { leader: await store.leader(datacenter), peers: await store.peers(datacenter) };
  }
}
