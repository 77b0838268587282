/**
 * A client agent's view of its cluster. The members come from gossip, and everything else from
 * servers.
 *
 *   gossip ──members──► servers of this datacenter ──► ClientRpcStack
 *          ──new leader, restore──► the catalog may lack what was written last: compare
 *
 * Only servers know the leader and the datacenters. The client asks them now and then, and answers
 * with what they said last.
 */

import { messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { InternalClusterApi, Member } from "../../interfaces/api/cluster.ts";
import type { WriteOptions } from "../../interfaces/api/store.ts";
import { datacentersCall } from "../../interfaces/endpoints/catalog.ts";
import { datacenterCoordinatesCall } from "../../interfaces/endpoints/coordinate.ts";
import { raftServersCall, removeServerCall, transferLeaderCall } from "../../interfaces/endpoints/operator.ts";
import { leaderCall, peersCall } from "../../interfaces/endpoints/status.ts";
import type { Clock, Logger, Timer } from "../../ports/mod.ts";
import type { MemberEventKind } from "../../protocols/serf/members.ts";
import { backoffDelay } from "../../scheduling/limits/backoff.ts";
import { gossipApi, type Members } from "../members/members.ts";
import { serverOf } from "../members/servers.ts";
import type { ClientRpcStack } from "./servers.ts";

export interface ClientClusterOptions {
  readonly clock: Clock;
  readonly config: AgentConfig;
  readonly logger: Logger;
  readonly members: Members;
  readonly servers: ClientRpcStack;
  /** Returns the extension of `leadershipTransfers`, if there is one. */
  readonly transfer?: () => ((id: string | undefined, where: WriteOptions) => Promise<void>) | undefined;
}

export interface ClientClusterEvents {
  readonly onMember: (member: Member, change: MemberEventKind) => void;
  /** Called for a user event. `time` is its Lamport time. */
  readonly onUserEvent: (payload: Uint8Array, time: number) => void;
  /** Called when the leader changes. `leader` is its "ip:port", or undefined if there is none. */
  readonly onLeader: (leader: string | undefined) => void;
  /**
   * Called when another server leads, when the first server appears, and after a restore. The
   * catalog may then lack the last writes.
   */
  readonly onFullSyncNeeded: () => void;
}

/** How long an agent that comes back waits for the members that it knew. */
const comeBackMax: Millis = 1000;
/** The usual time between two questions about the leader, its peers and the datacenters. */
const refreshInterval: Millis = 10_000;
/** All clients together ask this often. In a large cluster, each one asks less often. */
const refreshesPerSecondMax = 16;
/**
 * After an answer without a leader, the delay begins here and doubles. No event tells of a server
 * that has found its leader again, so one such answer would count for minutes in a large cluster.
 */
const leaderlessDelayMin: Millis = 5000;

export class ClientCluster {
  readonly api: InternalClusterApi;
  readonly #options: ClientClusterOptions;
  #events: ClientClusterEvents | undefined;
  #serverCount = 0;
  #hasOnlyProconsulServers = false;
  #mayHaveAcls = true;
  #leader = "";
  /** Counts the answers in a row that name no leader. */
  #leaderlessAnswers = 0;
  #peers: readonly string[] = [];
  #datacenters: readonly string[];
  #timer: Timer | undefined;
  #stopped = false;

  constructor(options: ClientClusterOptions) {
    this.#options = options;
    this.#datacenters = [options.config.datacenter];
    const { store } = options.servers;
    this.api = {
      ...gossipApi(options.members),
      leader: () => this.#leader,
      isLeader: () => false,
      peers: () => this.#peers,
      datacenters: () => this.#datacenters,
      currentDatacenters: () => this.#refreshDatacenters(),
      datacenterMaps: () => store.call(datacenterCoordinatesCall),
      statusOf: (datacenter) => store.statusOf(datacenter),
      raftServers: (where) => store.call(raftServersCall, where),
      removeRaftServer: (id, where) => store.call(removeServerCall(id), where),
      transferLeadership(id, where = {}) {
        // Consul's method cannot name a datacenter.
        const isHere = (where.datacenter || options.config.datacenter) === options.config.datacenter;
        return (isHere ? options.transfer?.()?.(id, where) : undefined) ?? store.call(transferLeaderCall(id), where);
      },
    };
  }

  async start(events: ClientClusterEvents): Promise<void> {
    this.#events = events;
    await this.#options.members.start({
      onMember: (member, change) => this.#onMember(member, change),
      onWanMember: () => {}, // clients are in no WAN pool
      onUserEvent: events.onUserEvent,
      onRestored: events.onFullSyncNeeded,
      onNewLeader: () => {
        events.onFullSyncNeeded();
        this.#refreshNow();
      },
    });
    await this.#comeBack();
    this.#schedule();
  }

  /**
   * After a restart, gossip remembers the members of the time before. The agent's ports open when
   * it has found them again. Otherwise it would have no servers to ask in its first moments.
   */
  #comeBack(): Promise<void> {
    const { clock, members } = this.#options;
    return new Promise((resolve) => {
      const timer = clock.after(comeBackMax, resolve);
      void (members.lan?.rejoined() ?? Promise.resolve()).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** The number of servers in this datacenter that are alive according to gossip. */
  get serverCount(): number {
    return this.#serverCount;
  }

  /** True if the last server that was asked has answered that it knows no leader. */
  get isLeaderless(): boolean {
    return this.#leaderlessAnswers > 0;
  }

  /** False while a server of Consul is alive. It would log each call of a method that it lacks. */
  get hasOnlyProconsulServers(): boolean {
    return this.#hasOnlyProconsulServers;
  }

  /** False if all servers that were last alive have said that their ACLs are off. */
  get mayHaveAcls(): boolean {
    return this.#mayHaveAcls;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await this.#options.members.stop();
  }

  #onMember(member: Member, change: MemberEventKind): void {
    // Only for servers: each poll goes through all members, and thousands may join at once.
    const server = serverOf(member, this.#options.config.datacenter);
    if (server !== undefined) this.#onServer();
    if (server?.reachable === false) this.#options.servers.store.views.serverFailed(server.name);
    this.#events?.onMember(member, change);
  }

  #onServer(): void {
    const { members, servers } = this.#options;
    const alive = members.servers().filter((server) => server.reachable);
    servers.set(alive);
    this.#hasOnlyProconsulServers = alive.every(({ isProconsul }) => isProconsul);
    if (alive.length > 0) this.#mayHaveAcls = alive.some(({ hasAcls }) => hasAcls);
    const first = alive.length > 0 && this.#serverCount === 0;
    this.#serverCount = alive.length;
    if (first) {
      this.#events?.onFullSyncNeeded();
      this.#refreshNow();
    }
  }

  #refreshNow(): void {
    this.#timer?.cancel();
    void this.#refresh();
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#stopped) return;
    const { clock, members } = this.#options;
    const paced = (members.members("lan").length / refreshesPerSecondMax) * 1000;
    const interval = Math.max(refreshInterval, paced);
    const delay = this.isLeaderless
      ? backoffDelay({ min: leaderlessDelayMin, max: interval }, this.#leaderlessAnswers - 1)
      : interval;
    this.#timer = clock.after(delay, () => void this.#refresh());
  }

  async #refresh(): Promise<void> {
    const { store } = this.#options.servers;
    if (this.#options.servers.size > 0) {
      try {
        this.#setLeader(await store.call(leaderCall));
        this.#leaderlessAnswers = this.#leader === "" ? this.#leaderlessAnswers + 1 : 0;
        // That server may be cut off from the others.
        if (this.isLeaderless) this.#options.servers.checkServers();
        this.#peers = await store.call(peersCall);
        this.#datacenters = await store.call(datacentersCall);
      } catch (error) {
        this.#setLeader("");
        this.#leaderlessAnswers = 0;
        if (!this.#stopped)
          this.#options.logger.log("debug", "failed to get the cluster status from the servers", { error: messageOf(error) });
      }
    } else {
      this.#setLeader("");
      this.#peers = [];
    }
    this.#schedule();
  }

  async #refreshDatacenters(): Promise<readonly string[]> {
    this.#datacenters = await this.#options.servers.store.call(datacentersCall);
    return this.#datacenters;
  }

  #setLeader(leader: string): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#events?.onLeader(leader || undefined);
  }
}
