/**
 * Evaluates the health of the cluster's servers. The leader queries each of them every two seconds
 * (Consul 1.8: autopilot).
 *
 *   every 2 s: raftStats of each server ──► alive in gossip, writes, in touch, of the leader's term, not far behind ──► healthy
 *
 * The failure tolerance is the number of healthy voters above a majority, which is how many may
 * still fail.
 */

import { messageOf } from "../../base/errors/errors.ts";
import type { EpochMillis, LogIndex, Millis, NodeId, Term } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { ClusterHealth, ServerHealth } from "../../interfaces/api/autopilot.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import type { RaftStats } from "../../interfaces/endpoints/status.ts";
import type { Clock, Logger, Metrics, Timer } from "../../ports/mod.ts";
import type { RaftServer } from "../../protocols/raft/messages.ts";
import { majority } from "../../protocols/raft/quorum.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { AutopilotSettings } from "../../state/catalog/model/records.ts";
import { serverOf } from "../members/servers.ts";
import { heartbeatIntervalMax, settingsOf } from "./autopilot.ts";
import type { NodeIdentityGuard } from "./identities.ts";
import type { LeaderRaft } from "./leader-raft.ts";

export interface AutopilotHealthInput {
  readonly servers: readonly RaftServer[];
  readonly members: readonly Member[];
  readonly datacenter: string;
  readonly leader: NodeId | undefined;
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  /** The statistics of the servers that answered. */
  readonly stats: ReadonlyMap<NodeId, RaftStats>;
  readonly settings: Pick<AutopilotSettings, "lastContactThreshold" | "maxTrailingLogs">;
  /** Extra time, beyond the threshold, since a healthy server last heard from the leader. */
  readonly contactGrace: Millis;
  /** The result of the previous evaluation. */
  readonly before: readonly ServerHealth[];
  readonly now: EpochMillis;
}

/** Consul shows this value for a server that never had contact. */
const never: Millis = -1e-6;

export function computeClusterHealth(view: AutopilotHealthInput): ClusterHealth {
  const members = new Map(
    view.members.flatMap((member) => {
      const server = serverOf(member, view.datacenter);
      return server === undefined ? [] : [[server.id, { ...server, version: versionOf(member) }] as const];
    }),
  );
  const before = new Map(view.before.map((health) => [health.id, health]));
  const servers = view.servers.map(({ id, address, voter }): ServerHealth => {
    const member = members.get(id);
    const stats = member === undefined ? undefined : view.stats.get(id);
    const contact = stats?.lastContact ?? Number.POSITIVE_INFINITY;
    const status = member?.status ?? "none";
    const healthy = stats !== undefined && status === "alive" && view.leader !== undefined && isHealthy(stats, view);
    const last = before.get(id);
    return {
      id,
      name: member?.name ?? "",
      address,
      status,
      version: member?.version ?? "",
      leader: id === view.leader,
      lastContact: Number.isFinite(contact) ? contact : never,
      lastTerm: stats?.lastTerm ?? 0,
      lastIndex: stats?.lastIndex ?? 0,
      healthy,
      voter,
      ...(member?.readReplica === true && { readReplica: true }),
      ...(stats?.writeFailure && { writeFailure: stats.writeFailure }),
      ...(stats?.disk && { disk: stats.disk }),
      // A server that does not respond keeps its previous time.
      stableSince:
        stats === undefined
          ? undefined
          : last?.stableSince !== undefined && last.healthy === healthy
            ? last.stableSince
            : view.now,
    };
  });
  const voters = servers.filter(({ voter }) => voter);
  const healthyVoters = voters.filter(({ healthy }) => healthy).length;
  return {
    healthy: servers.every(({ healthy }) => healthy),
    failureTolerance: Math.max(0, healthyVoters - majority(voters.length)),
    servers,
  };
}

function isHealthy(stats: RaftStats, { settings, contactGrace, lastTerm, lastIndex }: AutopilotHealthInput): boolean {
  if (stats.writeFailure !== undefined) return false;
  const inTouch = stats.lastContact <= settings.lastContactThreshold + contactGrace;
  return inTouch && stats.lastTerm === lastTerm && lastIndex - stats.lastIndex <= settings.maxTrailingLogs;
}

/** Returns "1.8.7" for the tag "1.8.7:26eb2b". */
function versionOf({ tags }: Member): string {
  return (tags["build"] ?? "").split(":", 1)[0] as string;
}

const pollInterval: Millis = 2000;

export interface ClusterHealthMonitorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly nodeId: NodeId;
  readonly config: Pick<AgentConfig, "datacenter" | "raftMultiplier" | "devMode">;
  readonly currentConfig: () => Pick<AgentConfig, "autopilot">;
  readonly catalog: Pick<Catalog, "autopilot">;
  readonly raft: Pick<LeaderRaft, "servers" | "lastIndex" | "lastTerm">;
  readonly identities: Pick<NodeIdentityGuard, "servers">;
  /** Rejects for a server that does not answer. */
  readonly calls: { raftStats(server: RaftServer, timeout: Millis): Promise<RaftStats> };
}

/** Evaluates the health of the servers periodically while this server is the leader. */
export class ClusterHealthMonitor {
  readonly #options: ClusterHealthMonitorOptions;
  #current: ClusterHealth = { healthy: false, failureTolerance: 0, servers: undefined };
  /** Counts starts and stops. Work from an earlier stage has no effect. */
  #stage = 0;
  #timer: Timer | undefined;
  #pendingHealth: Promise<ClusterHealth> | undefined;
  readonly #healthyGauge: ReturnType<Metrics["gauge"]>;
  readonly #toleranceGauge: ReturnType<Metrics["gauge"]>;

  constructor(options: ClusterHealthMonitorOptions) {
    this.#options = options;
    const { metrics } = options;
    this.#healthyGauge = metrics.gauge("autopilot.healthy");
    this.#toleranceGauge = metrics.gauge("autopilot.failure_tolerance");
  }

  /** The result of the last evaluation. It lists no servers before the first one. */
  get current(): ClusterHealth {
    return this.#current;
  }

  start(): void {
    void this.#poll(++this.#stage); // never rejects
  }

  stop(): void {
    this.#stage++;
    this.#timer?.cancel();
    this.#current = { healthy: false, failureTolerance: 0, servers: undefined };
    // The last values of a former leader would keep an alert firing, or hide one.
    this.#healthyGauge.remove?.();
    this.#toleranceGauge.remove?.();
  }

  /**
   * Queries the servers once, for a cluster that has no leader. No server is healthy then, but the
   * result shows which ones cannot write. Concurrent callers share the result.
   */
  withoutLeader(): Promise<ClusterHealth> {
    this.#pendingHealth ??= this.#fetchStats().then((stats) => {
      this.#pendingHealth = undefined;
      return computeClusterHealth({ ...this.#view(), leader: undefined, stats, before: [], now: this.#options.clock.wall() });
    });
    return this.#pendingHealth;
  }

  async #fetchStats(): Promise<ReadonlyMap<NodeId, RaftStats>> {
    const { logger, raft, calls } = this.#options;
    const stats = new Map<NodeId, RaftStats>();
    await Promise.all(
      raft.servers().map(async (server) => {
        const { id } = server;
        try {
          stats.set(id, await calls.raftStats(server, pollInterval));
        } catch (error) {
          logger.log("debug", "error getting server health from server", { server: id, error: messageOf(error) });
        }
      }),
    );
    return stats;
  }

  async #poll(stage: number): Promise<void> {
    const { clock, raft } = this.#options;
    const begun = clock.monotonic();
    // A server that has answered at once must not trail by the writes made while another is slow.
    const { lastIndex, lastTerm } = raft;
    const stats = await this.#fetchStats();
    if (stage !== this.#stage) return;
    // Servers that answered before the first entry of this term would look unhealthy.
    if (raft.lastTerm !== lastTerm) return this.#poll(stage);

    this.#current = computeClusterHealth({
      ...this.#view(),
      lastIndex,
      stats,
      before: this.#current.servers ?? [],
      now: clock.wall(),
    });
    this.#healthyGauge.set(this.#current.healthy ? 1 : 0);
    this.#toleranceGauge.set(this.#current.failureTolerance);
    const rest = Math.max(0, begun + pollInterval - clock.monotonic());
    this.#timer = clock.after(rest, () => void this.#poll(stage));
  }

  /** Returns the current view, without the servers' responses. */
  #view(): Omit<AutopilotHealthInput, "stats" | "before" | "now"> {
    const { nodeId, config, raft, identities } = this.#options;
    return {
      servers: raft.servers(),
      members: identities.servers(),
      datacenter: config.datacenter,
      leader: nodeId,
      lastTerm: raft.lastTerm,
      lastIndex: raft.lastIndex,
      settings: settingsOf(this.#options),
      contactGrace: 2 * heartbeatIntervalMax(config),
    };
  }
}
