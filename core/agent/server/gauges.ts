/** The gauges of a server, under Consul's names. */

import type { NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, Metrics } from "../../ports/mod.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { SessionExpiry } from "../leader/sessions.ts";
import { serverKey } from "../members/index-keys.ts";
import type { Members } from "../members/members.ts";
import type { QueryCache } from "./blocking-queries.ts";
import type { RaftNode } from "./raft/raft-node.ts";

export interface GaugesOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly metrics: Metrics;
  readonly nodeId: NodeId;
  readonly raft: Pick<RaftNode, "appliedIndex" | "lastIndex" | "isLeader" | "servers" | "progressOf" | "cannotWrite" | "status">;
  readonly sessions: Pick<SessionExpiry, "size">;
  readonly queryCache: Pick<QueryCache, "counts">;
  readonly config: Pick<AgentConfig, "datacenter">;
  readonly catalog: Pick<Catalog, "sizes" | "past" | "countServiceNames">;
  readonly members: Pick<Members, "members">;
}

/** Services and members are counted one by one, so that happens only at every tenth call. */
const callsBetweenCounts = 10;

/** Returns a function that must be called once a second. */
export function createServerGaugeEmitter(options: GaugesOptions): () => void {
  const { clock, metrics, nodeId, raft, sessions, queryCache } = options;
  const emitUsage = usageGauges(options);
  const isLeader = metrics.gauge("server.isLeader");
  const appliedIndex = metrics.gauge("raft.applied_index");
  const lastIndex = metrics.gauge("raft.last_index");
  const cannotWrite = metrics.gauge("raft.cannot_write");
  const heartbeatTimeout = metrics.gauge("raft.heartbeat_timeout");
  const timedSessions = metrics.gauge("session_ttl.active");
  const blocking = metrics.gauge("rpc.queries_blocking");
  const peers = metrics.gauge("raft.peers");
  const lastContact = metrics.sample("raft.leader.lastContact");
  return () => {
    emitUsage();
    isLeader.set(raft.isLeader() ? 1 : 0);
    appliedIndex.set(raft.appliedIndex);
    lastIndex.set(raft.lastIndex);
    cannotWrite.set(raft.cannotWrite ? 1 : 0);
    heartbeatTimeout.set(raft.status()?.heartbeatTimeout ?? 0);
    timedSessions.set(sessions.size);
    blocking.set(queryCache.counts.waiters);
    if (!raft.isLeader()) return peers.remove?.();
    peers.set(raft.servers().length);
    for (const { id, voter } of raft.servers()) {
      const progress = voter && id !== nodeId ? raft.progressOf(id) : undefined;
      if (progress !== undefined && Number.isFinite(progress.lastContact))
        lastContact.observe(clock.monotonic() - progress.lastContact);
    }
  };
}

/** How much there is in the catalog and in the pool. */
function usageGauges({ metrics, config, catalog, members }: GaugesOptions): () => void {
  const labels = { datacenter: config.datacenter };
  const nodes = metrics.gauge("state.nodes", labels);
  const instances = metrics.gauge("state.service_instances", labels);
  const services = metrics.gauge("state.services", labels);
  const keys = metrics.gauge("state.kv_entries", labels);
  const changes = metrics.gauge("state.changes", labels);
  const changesBytes = metrics.gauge("state.changes_bytes", labels);
  const versionsBytes = metrics.gauge("state.kv_history_bytes", labels);
  const servers = metrics.gauge("members.servers", labels);
  const clients = metrics.gauge("members.clients", labels);
  let calls = 0;
  return () => {
    const { sizes, past } = catalog;
    nodes.set(sizes.nodes);
    instances.set(sizes.services);
    keys.set(sizes.keys);
    changes.set(past.changes);
    changesBytes.set(past.changesBytes);
    versionsBytes.set(past.versionsBytes);
    if (calls++ % callsBetweenCounts !== 0) return;
    services.set(catalog.countServiceNames());
    const serverCount = members.members("lan", serverKey).length;
    servers.set(serverCount);
    clients.set(members.members("lan").length - serverCount);
  };
}
