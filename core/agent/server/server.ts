/**
 * A server agent: the catalog, the group that replicates it, and the duties of its leader.
 *
 *   commands ──► store.ts ──► raft-node.ts (Raft) ──► fsm.ts (the catalog) ──► query-cache.ts ──► readers
 *                                │                      └──► core/agent/leader, while this server leads
 *                                └──► core/peers: the other servers
 *
 * `partsOf` builds the parts, each from the parts before it. Later events (a member, a leader, a
 * configuration) arrive as calls, and `start` connects them.
 */
import { pauseAwareClock } from "../../ports/clock.ts";
import { fromBindAddress } from "../client/source-address.ts";
import { type AclApi, withoutAcls } from "../../api/acl.ts";
import type { SnapshotApi } from "../../api/archive.ts";
import type { Member } from "../../api/cluster.ts";
import type { Role, RoleOptions } from "../role.ts";
import type { StoreApi } from "../../api/store.ts";
import { Archives, ArchiveFiles } from "../../archive/archive.ts";
import { RoutedArchives } from "../../archive/remote.ts";
import { Catalog } from "../../catalog/catalog.ts";
import { fetchGrants } from "../../endpoints/acl-resolve.ts";
import { rpcEndpoints } from "../../endpoints/endpoints.ts";
import { formatIp, parseSocketIp } from "../../go/ip.ts";
import type { ServerStatus } from "../../peers/handshake.ts";
import type { Location } from "../../peers/locator.ts";
import { Peers } from "../../peers/peers.ts";
import { type Address, formatAddress, type Logger, parseAddress, uuid } from "../../ports/mod.ts";
import { type Bytes, emptyBytes } from "../../types/bytes.ts";
import { messageOf } from "../../types/errors.ts";
import type { NodeId } from "../../types/ids.ts";
import type { StringMap } from "../../types/json.ts";
import { Bootstrap } from "../bootstrap/bootstrap.ts";
import { payloadNamed } from "../events/payload.ts";
import { roleAcl } from "../acl/acl.ts";
import { serverResolver } from "../acl/secondary-resolver.ts";
import { AclStore } from "../acl/store.ts";
import { Autopilot } from "../leader/autopilot.ts";
import { HealthWatch } from "../leader/health.ts";
import { Identities } from "../leader/identities.ts";
import { Leader } from "../leader/leader.ts";
import { Sessions } from "../leader/sessions.ts";
import { KeyringOperations } from "../members/keyring.ts";
import { Members } from "../members/members.ts";
import { serverOf } from "../members/servers.ts";
import { AutopilotOperations } from "./autopilot.ts";
import { Cluster } from "./cluster.ts";
import { Datacenters } from "./datacenters.ts";
import { serverGauges } from "./gauges.ts";
import { RaftNode } from "./raft/raft-node.ts";
import { PeerCalls, raftStatsOf } from "./peer-calls.ts";
import { leaveFault } from "./leave.ts";
import type { ListenerOptions } from "./listener.ts";
import { MemoryBudget } from "./memory-budget.ts";
import { answerPeer } from "./peer-answers.ts";
import { PeerRequests } from "./peer-requests.ts";
import { StateMachine } from "./raft/fsm.ts";
import { serverStats } from "./stats.ts";
import { ServerStore, queryCacheOf } from "./store.ts";
import { StoreMetrics } from "./raft/store-metrics.ts";
import type { ServerContext } from "../../plugin/rpc.ts";
import { leaderRoutines, queryPrerequisites, rpcMethods } from "../../plugin/server.ts";
import type { RpcServer } from "../../rpc/server.ts";
import { ServerRpc } from "./rpc.ts";

type CreateListener = (options: ListenerOptions) => RpcServer;

export class Server implements Role {
  readonly acl: AclApi;
  readonly store: StoreApi;
  readonly cluster: Cluster;
  readonly rpc: ServerRpc;
  readonly server: ServerContext;
  readonly client = undefined;
  readonly autopilot: AutopilotOperations;
  readonly keyring: KeyringOperations;
  readonly snapshots: SnapshotApi | undefined;

  readonly #options: RoleOptions;
  readonly #logger: Logger;
  readonly #parts: Parts;
  readonly #emitGauges: () => void;
  readonly #createListener: CreateListener | undefined;
  #listener: RpcServer | undefined;
  #hadLeader = false;
  #isLeaving = false;
  /** Settles when this server has established its last leadership, or given it up. */
  #established: Promise<void> = Promise.resolve();

  /** Without `createListener`, the server is alone. */
  constructor(options: RoleOptions, createListener: CreateListener | undefined) {
    this.#createListener = createListener;
    const given = givenBy(options);
    const own = partsOf(given);
    const parts = { ...own, ...surfacesOf(given, own) };
    this.#options = options;
    this.#logger = given.logger;
    this.#parts = parts;
    this.#emitGauges = serverGauges({ ...given, ...own });
    this.acl = parts.acl;
    this.store = parts.aclStore ?? parts.store;
    this.cluster = parts.cluster;
    const { acl, catalog, store, raft, members, datacenters, calls } = parts;
    const { datacenter } = options.config;
    this.rpc = new ServerRpc({ datacenter, acl, store: this.store, members, datacenters }, parts.endpoints.handlers);
    this.server = {
      catalog,
      store,
      raft,
      files: options.storage.files,
      tls: options.tls,
      members,
      datacenters,
      callLeader: (call, token) => calls.atLeader(call, token),
      callServer: (id, call, timeout, token) => calls.at(id, call, timeout, token),
    };
    this.autopilot = parts.autopilotOperations;
    this.keyring = parts.keyring;
    this.snapshots = parts.snapshots;
  }

  async start(): Promise<void> {
    const { bootstrap, peers, raft, members, datacenters } = this.#parts;
    this.#addExtensions();
    await bootstrap.load();
    peers.start({
      onMessage: (from, message) => raft.receive(from, message),
      onRequest: (from, request) => answerPeer(this.#parts, from, request),
      onGone: (peer) => {
        raft.peerGone(peer);
        members.doubt(peer);
      },
      onUnreachable: (peer) => raft.peerUnreachable(peer),
      report: () => this.#report(),
      knownIndexOf: (peer) => raft.knownIndexOf(peer),
    });
    const port = (await this.#listener?.start())?.port;
    await members.start(
      {
        onMember: (member, change) => this.#onMember(member, change === "reap"),
        onWanMember: (member, change) => datacenters.onMember(change, member),
        onUserEvent: this.#options.onUserEvent,
        onNewLeader: () => {}, // the group says so
      },
      port,
    );
    await raft.start(members.serverAddress(), {
      onLeading: (leading) => this.#onLeading(leading),
      onLeader: (leader) => this.#onLeader(leader),
      onConfiguration: () => this.#connectServers(),
      onFatal: (error) => this.#onFatal(error),
    });
    peers.announce();
    this.#connectServers();
    bootstrap.start(() => this.#connectServers());
  }

  #addExtensions(): void {
    const { extensions } = this.#options;
    const { store, acl, resolver, peers, datacenters, snapshots } = this.#parts;
    store.dependOn(extensions(queryPrerequisites));
    const methods = extensions(rpcMethods);
    for (const method of methods) this.rpc.register(method);
    const unverifiedMethods = methods.filter((method) => method.allowsUnverifiedCallers).map(({ name }) => name);
    const { handlers } = this.rpc;
    const parts = { acl, resolver, peers, datacenters, snapshots };
    this.#listener = this.#createListener?.({ ...this.#options, ...parts, logger: this.#logger, handlers, unverifiedMethods });
  }

  async fireEvent(name: string, payload: Bytes, where: { readonly datacenter?: string; readonly token?: string }): Promise<void> {
    const { members, datacenters } = this.#parts;
    const { datacenter = "" } = where;
    if (datacenter === "" || datacenter === this.#options.config.datacenter) await members.fireEvent(name, payload);
    else await datacenters.store(datacenter).fireEvent(name, payload, where);
  }

  /** Resolves when the catalog accepts writes, and the leader's first duties are done. */
  async ready(): Promise<void> {
    await this.#parts.store.write({ kind: "barrier" });
    await this.#established;
  }

  /**
   * Without a data directory, a server may always leave, because it has nothing to come back to.
   */
  leaveFault(): string | undefined {
    const { nodeId, config } = this.#options;
    const { raft, members, peers } = this.#parts;
    if (config.dataDir === undefined) return undefined;
    return leaveFault({
      self: nodeId,
      servers: raft.servers(),
      members: members.members("lan"),
      datacenter: config.datacenter,
      connected: (id) => peers.isConnected(id),
    });
  }

  async leave(): Promise<void> {
    const { raft, members, peers } = this.#parts;
    this.#logger.log("info", "server starting leave");
    // The leader believes gossip about a leave only if this server says the same.
    this.#isLeaving = true;
    peers.announce();
    await raft.handOver();
    await members.leave();
  }

  reconfigure(): Promise<void> {
    return this.#parts.leader.reconfigure();
  }

  quiesce(): void {
    const { bootstrap, leader, endpoints, queryCache, datacenters } = this.#parts;
    bootstrap.stop();
    leader.resign();
    endpoints.stop();
    this.#parts.store.stop();
    queryCache.stop();
    void datacenters.stop(); // awaited by stop()
  }

  async stop(): Promise<void> {
    const { datacenters, raft, calls, peers, members } = this.#parts;
    await datacenters.stop();
    await raft.stop();
    peers.stop();
    await Promise.all([members.stop(), calls.stop(), this.#listener?.stop()]);
  }

  admitRegistration(bytes: number): void {
    this.#parts.budget.admitRegistration(bytes);
  }

  emitMetrics(): void {
    this.#emitGauges();
    this.#parts.budget.emitMetrics();
    this.#parts.members.emitMetrics();
  }

  stats(): Readonly<Record<string, StringMap>> {
    return serverStats({ ...this.#parts, config: this.#options.currentConfig() });
  }

  /** Keeps a connection to each server that gossip, the group's configuration or a founding names. */
  #connectServers(): void {
    const { raft, bootstrap, members, peers } = this.#parts;
    const all = new Map<NodeId, Location & { readonly claimed: Address[] }>();
    const known = raft.servers();
    for (const { id, address, voter } of known.length > 0 ? known : bootstrap.enrolledWith) {
      const configured = parseAddress(address);
      if (configured !== undefined) all.set(id, { configured, needsLog: voter && known.length > 0, claimed: [] });
    }
    for (const { id, address, reachable } of members.servers())
      if (reachable && all.get(id)?.claimed.push(address) === undefined) all.set(id, { claimed: [address] });
    peers.connectTo(all);
  }

  #report(): ServerStatus {
    const { raft, members } = this.#parts;
    const name = this.#options.config.nodeName;
    const { host, port } = members.serverAddress();
    // Others compare it with the address in gossip, which is in its canonical form.
    const address = formatAddress({ host: formatIp(parseSocketIp(host) ?? emptyBytes) ?? host, port });
    const { started: isLoaded, lastIndex, keptIndex } = raft;
    const report = { name, address, isLoaded, lastIndex: isLoaded ? lastIndex : 0, keptIndex, isLeaving: this.#isLeaving };
    return this.#options.config.readReplica ? { ...report, isReadReplica: true } : report;
  }

  #onMember(member: Member, reaped: boolean): void {
    const { bootstrap, leader } = this.#parts;
    this.#options.onMember(member);
    // Only for servers: each look goes through all members, and thousands may join at once.
    if (serverOf(member, this.#options.config.datacenter) !== undefined) {
      this.#connectServers();
      bootstrap.look();
    }
    leader.onMember(member, reaped);
  }

  #onLeading(leading: boolean): void {
    const { leader, archives, members } = this.#parts;
    this.#logger.log("info", leading ? "cluster leadership acquired" : "cluster leadership lost");
    if (!leading) {
      leader.resign();
      return;
    }
    this.#established = leader.establish(() => {
      this.#parts.store.onLeader();
      archives.onLeading();
      this.#options.onLeaderChanged(formatAddress(members.serverAddress()));
    });
  }

  #onLeader(leader: NodeId | undefined): void {
    this.#parts.store.onLeader();
    // This server's own leadership is reported later, when it is established.
    if (leader !== this.#options.nodeId) this.#options.onLeaderChanged(this.cluster.leader() || undefined);
    if (leader === undefined || this.#hadLeader) return;
    this.#hadLeader = true;
    this.#options.onFullSyncNeeded();
  }

  #onFatal(error: unknown): void {
    const { logger, onEnd } = this.#options;
    logger.log("error", "the log cannot be written any more; shutting down", { error: messageOf(error) });
    onEnd(1);
  }
}

type Parts = ReturnType<typeof partsOf> & ReturnType<typeof surfacesOf>;

/** The options that many parts need. Each part takes some of them. */
function givenBy(options: RoleOptions) {
  const { runtime, config } = options;
  const sockets = options.createPool !== undefined;
  const { clock, crypto, metrics, alarms } = runtime;
  const logger = options.logger.child("server");
  const plain = sockets && runtime.streams !== undefined ? fromBindAddress(runtime.streams, config.bindAddr) : undefined;
  const streamsTo = (datacenter: string) => plain && options.tls.secured(plain, { datacenter });
  const streams = streamsTo(config.datacenter);
  return { ...options, sockets, clock, crypto, metrics, alarms, streams, streamsTo, logger, agentLogger: options.logger };
}

/** Builds the server's parts. Each one gets parts that stand above it. */
function partsOf(given: ReturnType<typeof givenBy>) {
  const { storage, config, clock, crypto, metrics, logger } = given;
  const { random } = given.runtime;

  const members = new Members(given);
  const datacenters = new Datacenters({ ...given, random: random.fork("datacenters"), members });
  const peers = new Peers({
    ...given,
    clock: pauseAwareClock(clock),
    random: random.fork("raft-transport"),
    logger: logger.child("raft"),
    datacenter: config.datacenter,
    life: uuid(crypto),
  });
  const requests = new PeerRequests(peers);

  const catalog = new Catalog();
  const storeMetrics = new StoreMetrics(metrics);
  const state = new StateMachine({ catalog, clock, metrics: storeMetrics });
  const { raft, budget } = raftNodeOf(given, peers, state);
  const identities = new Identities({ ...given, catalog, raft, members, peers });
  raft.protect(identities);
  const calls = new PeerCalls({ ...given, peers, raft });
  const bootstrap = new Bootstrap({ ...given, random: random.fork("bootstrap"), files: storage.files, members, raft, requests });

  const queryCache = queryCacheOf({ config, catalog, clock, random, raft, metrics: storeMetrics });
  const sessions = new Sessions({ ...given, clock: pauseAwareClock(clock), catalog, raft });
  const reading = { catalog, queryCache, metrics: storeMetrics };
  const store = new ServerStore({ ...given, ...reading, raft, budget, sessions, requests, datacenters });
  const { primaryDatacenter: primary } = config.acl;
  const fetch = (secret: string) =>
    fetchGrants((call, how) => datacenters.store(primary).call(call, { ...how, datacenter: primary }), secret, config.datacenter);
  const resolver = config.acl.isEnabled ? serverResolver({ ...given, catalog, store, fetch }) : undefined;
  const acl = resolver === undefined ? withoutAcls : roleAcl(resolver, given.denials);
  const aclStore = resolver && new AclStore({ ...given, catalog, store, resolver, acl });

  const caring = { ...given, logger: logger.child("autopilot"), catalog, raft, members, identities, peers, requests, calls };
  const autopilot = new Autopilot(caring);
  const health = new HealthWatch(caring);
  const currentConfig = () => ({ ...given.currentConfig(), retention: budget.limited(given.currentConfig().retention) });
  const routines = () => given.extensions(leaderRoutines);
  const leader = new Leader({ ...caring, logger, currentConfig, routines, sessions, autopilot, health });
  state.onApplied((command, result) => leader.onApplied(command, result));

  const core = { members, datacenters, peers, catalog, raft, calls, bootstrap, resolver, acl, aclStore };
  return { ...core, budget, identities, queryCache, sessions, store, autopilot, health, leader };
}

/** The budget limits the group's log, and leaves that log out of its figures. */
function raftNodeOf(given: ReturnType<typeof givenBy>, peers: Peers, state: StateMachine) {
  const budget = new MemoryBudget({
    ...given,
    memory: given.runtime.memory,
    catalog: state.catalog,
    logBytes: () => raft.logBytes,
  });
  const raft: RaftNode = new RaftNode({ ...given, peers, state, logBytesMax: budget.logBytesMax });
  return { raft, budget };
}

/** Builds what others use: plugins, operators, and callers on the server port. */
function surfacesOf(given: ReturnType<typeof givenBy>, parts: ReturnType<typeof partsOf>) {
  const { config, currentConfig, runtime, onFullSyncNeeded } = given;
  const { members, datacenters, raft } = parts;
  const cluster = new Cluster({ ...given, ...parts });
  const autopilotOperations = new AutopilotOperations({ ...given, ...parts });
  const keyring = new KeyringOperations({ ...parts, config });
  const archives = new Archives({ ...given, ...parts, raft, onRestored: onFullSyncNeeded });
  const { compression } = runtime;
  const snapshots = compression && new RoutedArchives({ config, here: new ArchiveFiles(archives, compression), datacenters });
  const endpoints = rpcEndpoints({
    ...given,
    config: currentConfig,
    acl: parts.acl,
    store: parts.aclStore ?? parts.store,
    aclStore: parts.aclStore && { permit: parts.aclStore.permit.bind(parts.aclStore), store: parts.store },
    cluster,
    autopilot: autopilotOperations,
    keyring,
    raftStats: () => raftStatsOf(raft),
    fireEvent: (name, payload) => members.fireEvent(name, payloadNamed(name, payload)),
  });
  return { cluster, autopilotOperations, keyring, archives, snapshots, endpoints };
}
