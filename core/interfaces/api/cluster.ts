/** Members of the cluster, joining and leaving, and the Raft peers. */

import type { Coordinate } from "../../base/types/coordinate.ts";
import type { ListenAddress } from "../../config/config.ts";
import type { FailureDetectorReport } from "../../protocols/serf/evidence.ts";
import type { Member } from "../../protocols/serf/member.ts";
import type { ReadOptions, WriteOptions } from "./store.ts";

export {
  emptyFailureDetectorReport,
  type FailureDetectorReport,
  type SuspicionReport,
  type SuspicionReportCause,
} from "../../protocols/serf/evidence.ts";

import type { RaftPeer } from "../../state/catalog/model/operator-shapes.ts";

export type { Member } from "../../protocols/serf/member.ts";

export type { RaftPeer };

/** The servers of one datacenter whose coordinates are known through gossip. */
export interface DatacenterCoordinates {
  readonly datacenter: string;
  /** Always "wan". */
  readonly areaId: string;
  /** `node` is the name within the server's own datacenter. */
  readonly coordinates: readonly { readonly node: string; readonly coordinate: Coordinate }[];
}

/** The cluster as this agent sees it: gossip members, Raft peers and datacenters. */
export interface ClusterApi {
  /** Returns the members of the LAN or WAN gossip pool that this agent knows. */
  members(pool: "lan" | "wan"): readonly Member[];
  /**
   * Reports which members said that another had failed, and why. With `node`, reports
   * on that member alone. Absent without gossip.
   */
  evidence?(pool: "lan" | "wan", node?: string): FailureDetectorReport;
  /** Returns this agent's own member record. */
  self(): Member;
  /** Returns this agent's network coordinate, from which round-trip times are estimated. */
  coordinate(): Coordinate;
  /** The RPC address of the leader as "ip:port". "" if no leader is known. */
  leader(): string;
  /** The RPC addresses of the Raft peers. */
  peers(): readonly string[];
  /**
   * The current Raft configuration. With "stale", any server answers from what it knows, even
   * without a leader.
   */
  raftServers(options: ReadOptions): Promise<readonly RaftPeer[]>;
  /**
   * Removes a server from the Raft configuration, through the leader. Rejects with `rejected` and
   * Consul's text.
   */
  removeRaftServer(id: string, where?: WriteOptions): Promise<void>;
  /**
   * Transfers leadership to the server with this ID or, without an ID, to the one with the most
   * up-to-date log. Resolves when another server is the leader.
   *
   * @throws {AgentError} With the code `"rejected"` if the transfer is refused, or `"timeout"` if
   *   no server took over.
   */
  transferLeadership(id: string | undefined, where?: WriteOptions): Promise<void>;
  /** All known datacenters, nearest first. This agent's own datacenter has no distance. */
  datacenters(): readonly string[];
  /** Asks a server for the current list. Absent if `datacenters` is always current. */
  currentDatacenters?(): Promise<readonly string[]>;
  /** The servers of each datacenter with their coordinates. */
  datacenterMaps(): Promise<readonly DatacenterCoordinates[]>;
  /**
   * Asks another datacenter for its leader and its servers, each as "ip:port". Rejects with
   * `no-datacenter`.
   */
  statusOf(datacenter: string): Promise<{ readonly leader: string; readonly peers: readonly string[] }>;
  /** Whether this agent currently considers itself the Raft leader. */
  isLeader(): boolean;
  /**
   * Joins the gossip pool through the agents at these addresses.
   *
   * @returns The number of agents that were joined.
   * @throws {AgentError} With the code `"rejected"` and Consul's error message if the join fails.
   */
  join(addresses: readonly string[], pool: "lan" | "wan"): Promise<number>;
  /**
   * Marks a failed member as having left.
   *
   * @param prune Also removes the member from the member list.
   * @param onlyWan Affects only the WAN pool. Default: false.
   * @throws {AgentError} With the code `"rejected"` if there is no such member, or if `onlyWan` is
   *   used on a client agent.
   */
  forceLeave(node: string, prune: boolean, onlyWan?: boolean): Promise<void>;
}

/** The cluster as the agent itself uses it. */
export interface InternalClusterApi extends ClusterApi {
  /** All members of a pool, or those with this key of the pool's index. */
  members(pool: "lan" | "wan", key?: string): readonly Member[];
  /** The address of a listener: "server", "serf_lan" or "serf_wan". Undefined if there is none. */
  address(listener: string): ListenAddress | undefined;
  /** Like `join`, but logs nothing. For callers that retry often. */
  joinQuietly(addresses: readonly string[], pool: "lan" | "wan"): Promise<number>;
}
