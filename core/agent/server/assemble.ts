/** Builds a server's components in dependency order. server.ts starts and connects them. */

import type { LogIndex } from "../../base/types/ids.ts";
import { disabledAclApi } from "../../interfaces/api/acl.ts";
import type { ClusterHealth } from "../../interfaces/api/autopilot.ts";
import { Archiver, LocalSnapshotApi } from "../../interfaces/archive/archive.ts";
import { SnapshotRouter } from "../../interfaces/archive/remote.ts";
import { fetchGrants } from "../../interfaces/endpoints/acl-resolve.ts";
import { rpcEndpoints } from "../../interfaces/endpoints/endpoints.ts";
import { leaderRoutines } from "../../interfaces/plugin/server.ts";
import { pauseAwareClock } from "../../ports/clock.ts";
import { type Logger, uuid } from "../../ports/mod.ts";
import { withSourceAddress } from "../../ports/streams.ts";
import { Peers } from "../../protocols/peers/peers.ts";
import type { RpcClient, RpcClientOptions } from "../../protocols/rpc/client.ts";
import { backlogAwareClock } from "../../scheduling/limits/backlog-aware-clock.ts";
import { RefusalLog } from "../../scheduling/limits/refusal-log.ts";
import { createResponseBudget } from "../../scheduling/limits/response-budget.ts";
import { Catalog } from "../../state/catalog/catalog.ts";
import { aclFromResolver } from "../acl/acl.ts";
import { AclStore } from "../acl/acl-store.ts";
import { MeasuredResolver } from "../acl/measured-resolver.ts";
import { serverResolver } from "../acl/secondary-resolver.ts";
import { Bootstrap } from "../bootstrap/bootstrap.ts";
import type { ClientRpcStack, ClientRpcStackOptions } from "../client/servers.ts";
import { requireMatchingEventName } from "../events/payload.ts";
import { Autopilot } from "../leader/autopilot.ts";
import { ClusterHealthMonitor } from "../leader/health.ts";
import { NodeIdentityGuard } from "../leader/identities.ts";
import { Leader } from "../leader/leader.ts";
import { SessionExpiry } from "../leader/sessions.ts";
import { GossipWarnings } from "../members/gossip-warnings.ts";
import { KeyringOperations } from "../members/keyring.ts";
import { Members } from "../members/members.ts";
import type { RoleOptions } from "../role.ts";
import { AutopilotOperations } from "./autopilot.ts";
import { ServerCallMetrics } from "./call-metrics.ts";
import { createServerClusterApi } from "./cluster.ts";
import { DatacenterRouter, type DatacenterRouterOptions } from "./datacenters.ts";
import { DiskBudget } from "./disk-budget.ts";
import { estimatedMemory } from "./estimated-memory.ts";
import { FailedMemberReporter } from "./failed-members.ts";
import { InitialRestore } from "./initial-restore.ts";
import { LagMonitor } from "./lag.ts";
import type { createRpcListener } from "./listener.ts";
import { MemoryBudget } from "./memory-budget.ts";
import { PeerCalls, raftStatsOf } from "./peer-calls.ts";
import { PeerRequests } from "./peer-requests.ts";
import { PeerWarnings } from "./peer-warnings.ts";
import { StateMachine } from "./raft/fsm.ts";
import { RaftNode } from "./raft/raft-node.ts";
import { RequestAndApplyMetrics } from "./raft/store-metrics.ts";
import { behindLeaderError } from "./read-barrier.ts";
import { RequestLimiter } from "./request-limiter.ts";
import { createQueryCache, ServerStore } from "./server-store.ts";
import { SingleBootstrap } from "./single-bootstrap.ts";

/** The parts with which a server talks to other agents. A bundle for the edge has none of them. */
export interface ServerNetwork {
  readonly createListener: typeof createRpcListener;
  readonly createRpcClient: (options: RpcClientOptions) => RpcClient;
  readonly createClientServers: (options: ClientRpcStackOptions) => ClientRpcStack;
}

export type ServerComponents = Consensus & Stores & Leadership & ReturnType<typeof createApis>;
type Consensus = ReturnType<typeof createConsensus>;
type Stores = ReturnType<typeof createStores>;
type Leadership = ReturnType<typeof createLeadership>;

export function assembleServer(options: RoleOptions, logger: Logger, network: ServerNetwork | undefined): ServerComponents {
  const consensus = createConsensus(options, logger, network);
  const stores = createStores(options, logger, consensus, () => leadership.health.current);
  const leadership: Leadership = createLeadership(options, logger, consensus, stores);
  return { ...consensus, ...stores, ...leadership, ...createApis(options, logger, consensus, stores, leadership) };
}

/** Gossip, the connections to other servers, Raft and its state machine. */
function createConsensus(options: RoleOptions, logger: Logger, network: ServerNetwork | undefined) {
  const { runtime, storage, tls, config, currentConfig, nodeId, createPool } = options;
  const { clock, crypto, random } = runtime;
  const { datacenter } = config;
  const sockets = createPool !== undefined;
  const plain = sockets && runtime.streams !== undefined ? withSourceAddress(runtime.streams, config.bindAddr) : undefined;
  const streamsTo = (datacenter: string) => plain && tls.secured(plain, { datacenter });
  const streams = streamsTo(datacenter);
  const responses = createResponseBudget("forwardedResponses", runtime, logger, options.warnings);
  const serversOf: DatacenterRouterOptions["serversOf"] = (name, settings) => {
    const secured = streamsTo(name);
    return secured && network?.createClientServers({ ...settings, streams: secured, responses });
  };

  const members = new Members({ ...options, logger, agentLogger: options.logger });
  const datacenters = new DatacenterRouter({
    compression: runtime.compression,
    clock,
    random: random.fork("datacenters"),
    logger,
    currentConfig,
    members,
    serversOf,
  });
  const peers = new Peers({
    clock: pauseAwareClock(clock),
    random: random.fork("raft-transport"),
    logger: logger.child("raft"),
    streams,
    nodeId,
    datacenter,
    bootId: uuid(crypto),
  });
  const requests = new PeerRequests(peers);

  const replica = createReplica(options, logger, peers, sockets);
  const { catalog, raft, disk } = replica;
  const identities = new NodeIdentityGuard({ clock, nodeId, config, catalog, raft, members, peers });
  raft.protect(identities);
  const client = streams && network?.createRpcClient({ streams, clock });
  const calls = new PeerCalls({ client, nodeId, config, peers, raft, disk });
  const bootstrap = new Bootstrap({
    clock,
    random: random.fork("bootstrap"),
    logger,
    files: storage.files,
    nodeId,
    config,
    members,
    raft,
    requests,
  });
  const singleBootstrap = new SingleBootstrap({
    clock,
    logger,
    nodeId,
    members,
    peers,
    raft,
    joinProgress: options.joinProgress,
  });
  const { warnings, onFullSyncNeeded: onReconnected } = options;
  const gossipWarnings = new GossipWarnings({ clock, streams: plain, warnings, members });
  const peerWarnings = new PeerWarnings({
    clock,
    warnings,
    nodeId,
    tls,
    members,
    peers,
    raft,
    bootstrap: {
      get waitReason() {
        return singleBootstrap.waitReason ?? bootstrap.waitReason;
      },
    },
    onReconnected,
  });
  const failedMembers = new FailedMemberReporter({ clock, catalog, members, raft, requests });
  replica.state.onApplied((command) => failedMembers.onApplied(command));
  return {
    ...replica,
    failedMembers,
    members,
    datacenters,
    peers,
    requests,
    identities,
    calls,
    bootstrap,
    singleBootstrap,
    gossipWarnings,
    peerWarnings,
  };
}

/** The catalog, its Raft log, and their limits in memory and on the disk. */
function createReplica(options: RoleOptions, logger: Logger, peers: Peers, sockets: boolean) {
  const { runtime, storage, config, nodeId, cacheBudget, warnings } = options;
  const { clock, metrics, memory } = runtime;
  const catalog = new Catalog();
  cacheBudget.caches.push({
    get bytes() {
      return catalog.sharedRows.lists.bytes;
    },
    evict: (isPinned) => catalog.sharedRows.lists.evict(isPinned),
  });
  const storeMetrics = new RequestAndApplyMetrics(metrics, cacheBudget);
  const state = new StateMachine({
    catalog,
    clock,
    metrics: storeMetrics,
    skippedEntries: config.raftSkipEntries,
    onSkipped: (id) => logger.log("warn", "skipped a Raft log entry that raft_skip_entries lists", { id }),
  });
  // The budget limits the Raft log, and leaves that log out of its figures.
  const apart = { logBytes: () => raft.logBytes, connectionBytes: () => runtime.streams?.budget?.().bytes ?? 0 };
  const estimated = estimatedMemory(runtime.fixedMemoryBytes, catalog, () => raft.logBytes + raft.pendingBytes);
  const measured = memory === undefined ? { memory: estimated, isEstimated: true } : { memory };
  const budget = new MemoryBudget({ ...measured, clock, logger, warnings, metrics, catalog, cacheBudget, ...apart });
  const { logBytesMax } = budget;
  const disk = new DiskBudget({
    storage,
    clock,
    logger,
    warnings,
    metrics,
    nodeId,
    nodeName: config.nodeName,
    catalog,
    stateBytes: () => state.snapshotBytes,
    pendingBytes: () => raft.pendingBytes,
    onMeasured: () => raft.onDiskMeasured(),
  });
  const raft: RaftNode = new RaftNode({
    runtime,
    storage,
    config,
    nodeId,
    sockets,
    logger,
    warnings,
    peers,
    state,
    logBytesMax,
    smallDisk: () => disk.smallDisk(),
  });
  return { catalog, storeMetrics, state, budget, disk, raft };
}

/** Reads and writes of the catalog: `store` checks no ACLs, `aclStore` in front of it does. */
function createStores(options: RoleOptions, logger: Logger, consensus: Consensus, health: () => ClusterHealth) {
  const { runtime, config, currentConfig, denials, cacheBudget } = options;
  const { clock, crypto, metrics, random, alarms } = runtime;
  const { catalog, raft, budget, disk, requests, datacenters, storeMetrics } = consensus;
  const meta = (index: LogIndex) => store.meta(index);
  const watchMemory = () => budget.watchGrowth();
  const refusals = new RefusalLog(clock, logger, options.warnings);
  const queryCache = createQueryCache({
    watchMemory,
    refusals,
    config,
    catalog,
    clock,
    random,
    meta,
    cacheBudget,
    metrics: storeMetrics,
  });
  const holdTimeout = () => currentConfig().rpcHoldTimeout;
  const lag = new LagMonitor({ clock, raft, holdTimeout, probe: (cancel) => store.stillFresh(cancel) });
  lag.watch((error, isFirst) => queryCache.onBehind(error, isFirst));
  const sessions = new SessionExpiry({ clock: backlogAwareClock(clock), logger, metrics, alarms, catalog, raft });
  const requestLimiter = new RequestLimiter({
    clock,
    logger: logger.child("rpc-rate-limit"),
    warnings: options.warnings,
    metrics,
    limits: () => currentConfig().limits.requestLimits,
    isLeader: () => raft.isLeader(),
  });
  const callMetrics = new ServerCallMetrics({
    clock,
    metrics,
    currentConfig,
    isLeader: () => raft.isLeader(),
    datacenters: () => datacenters.names(),
  });
  const store: ServerStore = new ServerStore({
    clock,
    currentConfig,
    catalog,
    isNew: () => catalog.isNew,
    queryCache,
    datacenters,
    metrics: storeMetrics,
    raft,
    lag,
    budget: { admit: (command, bytes) => disk.admit(budget.admit(command, bytes), bytes, health().servers) },
    sessions,
    requests,
    requestLimiter,
    refusals,
    isolationReason: () => consensus.peerWarnings.isolationReason,
  });
  const { primaryDatacenter: primary } = config.acl;
  const fetch = (secret: string) =>
    fetchGrants((call, how) => datacenters.store(primary).call(call, { ...how, datacenter: primary }), secret, config.datacenter);
  const checkAvailability = () => datacenters.checkAvailability(primary);
  const resolver = config.acl.isEnabled
    ? new MeasuredResolver(serverResolver({ ...runtime, config, catalog, store, fetch, checkAvailability, cacheBudget }), runtime)
    : undefined;
  const acl = resolver === undefined ? disabledAclApi : aclFromResolver(resolver, denials);
  const aclStore = resolver && new AclStore({ clock, crypto, config, catalog, store, resolver, acl, cacheBudget });
  return { queryCache, lag, sessions, store, resolver, acl, aclStore, requestLimiter, callMetrics };
}

/** The work that only the leader does. */
function createLeadership(options: RoleOptions, logger: Logger, consensus: Consensus, { sessions, store, queryCache }: Stores) {
  const { runtime, config, currentConfig, nodeId, warnings } = options;
  const { clock, crypto, metrics, alarms } = runtime;
  const { catalog, state, raft, budget, disk, members, identities, peers, requests, calls } = consensus;
  const commonOptions = { clock, logger: logger.child("autopilot"), nodeId, config, currentConfig, catalog, raft, identities };
  const autopilot = new Autopilot({ ...commonOptions, warnings, members, peers, requests });
  const health = new ClusterHealthMonitor({ ...commonOptions, metrics, calls });
  const archives = new Archiver({
    clock,
    crypto,
    logger,
    catalog,
    store,
    raft,
    watchMemory: () => budget.watchGrowth(),
    onRestoreProgress: () => budget.onRestoreProgress(),
    hasNewerConsulInWan: () => members.members("wan").some(({ tags }) => "ft_si" in tags && !("proconsul" in tags)),
  });
  const initialRestore = new InitialRestore({
    queryCache,
    runtime,
    files: options.storage.files,
    config,
    logger,
    catalog,
    members,
    raft,
    archives,
  });
  const leader = new Leader({
    clock,
    logger,
    warnings,
    metrics,
    alarms,
    config,
    currentConfig: () => ({ ...currentConfig(), retention: disk.limited(budget.limited(currentConfig().retention)) }),
    catalog,
    raft,
    members,
    identities,
    sessions,
    autopilot,
    health,
    initialRestore,
    newClusterId: () => raft.newClusterId(),
    routines: () => options.extensions(leaderRoutines),
  });
  state.onApplied((command, result) => leader.onApplied(command, result));
  state.onApplied((command) => initialRestore.onApplied(command));
  state.onApplied(({ kind }) => {
    if (kind === "restoreChunk") budget.onRestoreProgress();
  });
  return { autopilot, health, archives, initialRestore, leader };
}

/** The interfaces for plugins, for operators, and for callers on the server port. */
function createApis(options: RoleOptions, logger: Logger, consensus: Consensus, stores: Stores, leadership: Leadership) {
  const { config, currentConfig, nodeId } = options;
  const { clock, crypto, compression } = options.runtime;
  const { catalog, raft, members, identities, datacenters, calls } = consensus;
  const { store, lag, acl, aclStore } = stores;
  const { autopilot, health, archives } = leadership;
  const cluster = createServerClusterApi({ nodeId, members, identities, datacenters, raft, store, autopilot, health, calls });
  const autopilotOperations = new AutopilotOperations({ config, catalog, store, health, raft, calls, datacenters });
  const keyring = new KeyringOperations({ acl, config, members, datacenters });
  const here = compression && new LocalSnapshotApi(archives, compression, () => consensus.budget.admitUpload());
  const snapshots = here && new SnapshotRouter({ config, here, datacenters });
  const endpoints = rpcEndpoints({
    clock,
    crypto,
    logger,
    config: currentConfig,
    acl,
    store: aclStore ?? store,
    catalog,
    restoreIndex: () => catalog.restoreIndex,
    aclStore: aclStore && { permit: aclStore.permit.bind(aclStore), store },
    cluster,
    autopilot: autopilotOperations,
    keyring,
    raftStats: () => ({ ...raftStatsOf(consensus), lastContact: lag.lastContact() }),
    pingError: () => (lag.isBehindLeader ? behindLeaderError() : undefined),
    fireEvent: (name, payload) => members.fireEvent(name, requireMatchingEventName(name, payload)),
  });
  return { cluster, autopilotOperations, keyring, snapshots, endpoints };
}
