/**
 * The server role: starts, connects and stops the components that assemble.ts builds.
 *
 *   raft/               the Raft node, its state machine, and recovery
 *   server-store.ts     reads and writes of the catalog; forward.ts sends them to the leader
 *   listener.ts         the server port; rpc.ts has its methods
 *   request-limiter.ts  the rate limits for reads and writes
 *   peer-*.ts           requests to the other servers of the cluster
 *   failed-members.ts   tells the leader of failures that it has missed
 *   datacenters.ts      requests to remote datacenters
 *   initial-restore.ts  a new cluster that begins with a snapshot
 */

import { type Bytes, emptyBytes } from "../../base/bytes.ts";
import { badRequest, messageOf, noLeader, unreachable } from "../../base/errors/errors.ts";
import type { NodeId } from "../../base/types/ids.ts";
import type { StringMap } from "../../base/types/json.ts";
import { WarningGroup } from "../../base/warnings/group.ts";
import { encode } from "../../formats/codec/cbor.ts";
import { formatIp, parseSocketIp } from "../../formats/go/ip.ts";
import type { AclApi } from "../../interfaces/api/acl.ts";
import type { SnapshotApi } from "../../interfaces/api/archive.ts";
import type { InternalClusterApi, Member } from "../../interfaces/api/cluster.ts";
import type { StoreApi } from "../../interfaces/api/store.ts";
import type { ServerContext } from "../../interfaces/plugin/rpc.ts";
import { queryPrerequisites, restoreBlockers, rpcMethods, serverProtocols } from "../../interfaces/plugin/server.ts";
import { type Address, formatAddress, type Logger, parseAddress } from "../../ports/mod.ts";
import type { ServerSelfReport } from "../../protocols/peers/handshake.ts";
import type { CandidateAddresses } from "../../protocols/peers/locator.ts";
import type { RpcServer } from "../../protocols/rpc/server.ts";
import type { MemberEventKind } from "../../protocols/serf/members.ts";
import type { KeyringOperations } from "../members/keyring.ts";
import { serverOf } from "../members/servers.ts";
import type { Role, RoleOptions } from "../role.ts";
import { assembleServer, type ServerComponents, type ServerNetwork } from "./assemble.ts";
import type { AutopilotOperations } from "./autopilot.ts";
import { createServerGaugeEmitter } from "./gauges.ts";
import { leaveRejectReason } from "./leave.ts";
import { decodeRequest } from "./peer-requests.ts";
import { updateRaftWarnings } from "./raft-warnings.ts";
import type { RequestLimiter } from "./request-limiter.ts";
import { ServerRpc } from "./rpc.ts";
import { createServiceGaugeEmitter } from "./service-gauges.ts";
import { serverStats } from "./stats.ts";

export function createServer(options: RoleOptions, network: ServerNetwork | undefined): Role {
  return new Server(options, network);
}

class Server implements Role {
  readonly acl: AclApi;
  readonly store: StoreApi;
  readonly cluster: InternalClusterApi;
  readonly rpc: ServerRpc;
  readonly server: ServerContext;
  readonly client = undefined;
  readonly requestLimiter: RequestLimiter;
  readonly autopilot: AutopilotOperations;
  readonly keyring: KeyringOperations;
  readonly snapshots: SnapshotApi | undefined;

  readonly #options: RoleOptions;
  readonly #logger: Logger;
  readonly #components: ServerComponents;
  readonly #emitGauges: () => void;
  readonly #emitServiceGauges: (isLeader: boolean) => void;
  readonly #network: ServerNetwork | undefined;
  readonly #datacenterWarnings: WarningGroup;
  #listener: RpcServer | undefined;
  #hadLeader = false;
  #isLeaving = false;
  /** The address that the configuration had for this server, if it has started at another one. */
  #vacated: Address | undefined;
  /** Settles when this server has established its last leadership, or given it up. */
  #established: Promise<void> = Promise.resolve();

  /** Without `network`, the server is alone. */
  constructor(options: RoleOptions, network: ServerNetwork | undefined) {
    this.#network = network;
    const logger = options.logger.child("server");
    const components = assembleServer(options, logger, network);
    const { acl, aclStore, catalog, store, raft, members, datacenters, calls, sessions, queryCache, requestLimiter } = components;
    const { config, nodeId } = options;
    const { clock, metrics } = options.runtime;
    const { datacenter } = config;
    this.#options = options;
    this.#logger = logger;
    this.#components = components;
    this.#emitGauges = createServerGaugeEmitter({ clock, metrics, nodeId, config, raft, sessions, queryCache, catalog, members });
    this.#emitServiceGauges = createServiceGaugeEmitter(clock, metrics, catalog);
    this.#datacenterWarnings = new WarningGroup(options.warnings);
    this.acl = acl;
    const { callMetrics } = components;
    this.store = callMetrics.measuredStore(aclStore ?? store);
    this.cluster = components.cluster;
    this.requestLimiter = requestLimiter;
    this.rpc = new ServerRpc(
      { datacenter, acl, store: aclStore ?? store, members, datacenters, requestLimiter, callMetrics },
      components.endpoints.handlers,
    );
    this.server = {
      catalogReader: catalog,
      catalog,
      store,
      raft,
      lag: components.lag,
      files: options.storage.files,
      tls: options.tls,
      members,
      datacenters,
      snapshots: components.snapshots,
      requestLimiter,
      callLeader: (call, token) => calls.atLeader(call, token),
      callServer: (id, call, timeout, token) => calls.at(id, call, timeout, token),
    };
    this.autopilot = components.autopilotOperations;
    this.keyring = components.keyring;
    this.snapshots = components.snapshots;
  }

  async start(): Promise<void> {
    const { bootstrap, peers, raft, members, datacenters, initialRestore } = this.#components;
    this.#addExtensions();
    const tags = await initialRestore.prepare();
    await bootstrap.load();
    peers.start({
      onMessage: (from, message) => raft.receive(from, message),
      onRequest: (from, request) => this.#handlePeerRequest(from, request),
      onGone: (peer) => {
        raft.peerGone(peer);
        members.probeNow(peer);
      },
      onUnreachable: (peer) => {
        raft.peerUnreachable(peer);
        if (peers.isConnected(peer)) raft.peerConnected(peer);
      },
      report: () => this.#report(),
    });
    const port = (await this.#listener?.start())?.port;
    await members.start(
      {
        onMember: (member, change) => this.#onMember(member, change),
        onWanMember: (member, change) => datacenters.onMember(change, member),
        onUserEvent: this.#options.onUserEvent,
        // The last leader may have ended before it could announce a restore.
        onNewLeader: this.#options.onFullSyncNeeded,
        onRestored: this.#options.onFullSyncNeeded,
      },
      port,
      tags,
    );
    await this.#components.disk.start();
    await raft.start(
      this.#report().address,
      {
        onLeading: (leading) => this.#onLeading(leading),
        onLeader: (leader) => this.#onLeader(leader),
        onConfiguration: () => this.#connectServers(),
        onWriteFailure: () => this.#components.store.onLeader(),
        onFatal: (error) => this.#onFatal(error),
      },
      initialRestore.readInitialState,
      initialRestore.digest,
    );
    this.#components.lag.onLeader();
    const configured = raft.servers().find(({ id }) => id === this.#options.nodeId)?.address;
    if (configured !== undefined && configured !== this.#report().address) this.#vacated = parseAddress(configured);
    peers.announce();
    this.#connectServers();
    bootstrap.start(() => this.#connectServers());
    const self = { id: this.#options.nodeId, address: this.#report().address, voter: true };
    if (raft.defersBootstrap) this.#components.singleBootstrap.start(() => raft.bootstrap([self]));
  }

  #addExtensions(): void {
    const { extensions, runtime, tls, config, currentConfig } = this.#options;
    const { catalog, store, lag, acl, resolver, peers, datacenters, snapshots } = this.#components;
    store.dependOn(extensions(queryPrerequisites));
    store.refuseRestores(extensions(restoreBlockers)[0]);
    const methods = [...this.#options.agentRpcMethods(), ...extensions(rpcMethods)];
    for (const method of methods) this.rpc.register(method);
    const unverifiedMethods = methods.filter((method) => method.allowsUnverifiedCallers).map(({ name }) => name);
    const { handlers } = this.rpc;
    this.#listener = this.#network?.createListener({
      runtime,
      tls,
      config,
      currentConfig,
      logger: this.#logger,
      warnings: this.#options.warnings,
      catalog,
      store,
      lag,
      aclStore: this.rpc.store,
      acl,
      resolver,
      peers,
      datacenters,
      snapshots,
      handlers,
      requestLimiter: this.requestLimiter,
      requests: this.#options.requests,
      callMetrics: this.#components.callMetrics,
      unverifiedMethods,
      protocols: extensions(serverProtocols),
    });
  }

  async fireEvent(name: string, payload: Bytes, where: { readonly datacenter?: string; readonly token?: string }): Promise<void> {
    const { members, datacenters } = this.#components;
    const { datacenter = "" } = where;
    this.requestLimiter.admitMethod("Internal.EventFire");
    if (datacenter === "" || datacenter === this.#options.config.datacenter) await members.fireEvent(name, payload);
    else await datacenters.store(datacenter).fireEvent(name, payload, where);
  }

  sendDirect(to: readonly Member[], payload: Bytes): void {
    this.#components.members.lan?.sendDirect(to, payload);
  }

  /** Resolves when the catalog accepts writes, and the leader routines have started. */
  async ready(): Promise<void> {
    const { store, catalog } = this.#components;
    await store.write({ kind: "barrier" }).catch((error: unknown) => {
      // The initial restore may take longer than a write waits.
      if (catalog.restoringId === undefined) throw error;
    });
    await this.#established;
  }

  async notReadyReason(): Promise<string | undefined> {
    const { nodeId, config } = this.#options;
    const { raft, store, members } = this.#components;
    if (raft.cannotWrite) return "the server cannot write to its disk";
    if (raft.leader() === undefined) return "no leader is known";
    // Any read waits for the leader's commit index, an initial restore and plugins' prerequisites.
    await store.read({ kind: "kvGet", key: "" }, { consistency: "default" });
    const self = raft.servers().find(({ id }) => id === nodeId);
    if (self === undefined) return "the server is not in the Raft configuration";
    if (!self.voter) return config.readReplica ? undefined : "the server is not a voter yet";
    // A rolling restart must not outrun gossip, from which client agents learn a new address.
    const isAccepted = this.#vacated === undefined || members.lan?.isAddressAccepted() !== false;
    return isAccepted ? undefined : "gossip has not accepted the server's new address yet";
  }

  /**
   * Without a data directory, a server may always leave, because it has nothing to come back to.
   */
  leaveRejectReason(): string | undefined {
    const { nodeId, config } = this.#options;
    const { raft, members, peers } = this.#components;
    if (config.dataDir === undefined) return undefined;
    return leaveRejectReason({
      self: nodeId,
      servers: raft.servers(),
      members: members.members("lan"),
      datacenter: config.datacenter,
      connected: (id) => peers.isConnected(id),
    });
  }

  async leave(): Promise<void> {
    const { raft, members, peers } = this.#components;
    this.#logger.log("info", "server starting leave");
    // The leader believes gossip about a leave only if this server says the same.
    this.#isLeaving = true;
    peers.announce();
    this.#components.leader.onLeaving();
    await raft.handOver();
    await members.leave();
  }

  reconfigure(): Promise<void> {
    return this.#components.leader.reconfigure();
  }

  quiesce(): void {
    const { bootstrap, leader, endpoints, queryCache, datacenters } = this.#components;
    bootstrap.stop();
    this.#components.singleBootstrap.stop();
    this.#components.failedMembers.stop();
    leader.resign();
    endpoints.stop();
    this.#components.lag.stop();
    this.#components.store.stop();
    queryCache.stop();
    void datacenters.stop(); // awaited by stop()
  }

  async stop(): Promise<void> {
    const { datacenters, raft, calls, peers, members } = this.#components;
    this.#components.disk.stop();
    await datacenters.stop();
    await raft.stop();
    peers.stop();
    await Promise.all([members.stop(), calls.stop(), this.#listener?.stop()]);
  }

  admitRegistration(bytes: number): void {
    this.#components.budget.admitRegistration(bytes);
  }

  emitMetrics(): void {
    this.#emitGauges();
    this.#emitServiceGauges(this.#components.leader.leading);
    this.#components.budget.emitMetrics();
    this.#components.disk.emitMetrics();
    this.#components.members.emitMetrics();
  }

  gossipKeys(): readonly string[] {
    return this.#components.members.gossipKeys();
  }

  updateWarnings(): void {
    const { gossipWarnings, peerWarnings, datacenters, members } = this.#components;
    gossipWarnings.update();
    updateRaftWarnings(this.#options.warnings, this.#components);
    if (this.#isLeaving) peerWarnings.clear();
    else peerWarnings.update();
    this.#datacenterWarnings.set([...members.wanProblems(), ...datacenters.checkReachability()]);
  }

  stats(): Readonly<Record<string, StringMap>> {
    const { raft, lag, cluster, members, leader } = this.#components;
    return serverStats({ config: this.#options.currentConfig(), raft, lag, cluster, members, leader });
  }

  /** Keeps a connection to each server known from gossip, the Raft configuration or bootstrap. */
  #connectServers(): void {
    const { raft, bootstrap, members, peers } = this.#components;
    const all = new Map<NodeId, CandidateAddresses & { readonly claimed: Address[] }>();
    const known = raft.servers();
    // Another server may have taken this one's old address, and gossip is slow to accept a swap.
    const own = known.find(({ id }) => id === this.#options.nodeId)?.address;
    const vacated = this.#vacated === undefined || own === this.#report().address ? [] : [this.#vacated];
    for (const { id, address, voter } of known.length > 0 ? known : bootstrap.enrolledWith) {
      const configured = parseAddress(address);
      if (configured !== undefined) all.set(id, { configured, needsLog: voter && known.length > 0, claimed: [...vacated] });
    }
    const servers = members.servers();
    this.#components.peerWarnings.onServers(servers);
    for (const { id, address, reachable } of servers)
      if (reachable && all.get(id)?.claimed.push(address) === undefined) all.set(id, { claimed: [address] });
    peers.connectTo(all);
  }

  /** Answers another server (peer-requests.ts). If this rejects, that server gets the error. */
  async #handlePeerRequest(from: NodeId, body: Bytes): Promise<Bytes> {
    const { raft, store, bootstrap } = this.#components;
    const request = decodeRequest(body);
    if (request === undefined) throw badRequest("unknown or malformed request from another server");
    // The listener starts before the stores are read. Until then, this server does not know what
    // it has.
    if (!raft.started) throw noLeader();
    switch (request.kind) {
      case "write":
      case "writePiece":
      case "readIndex":
      case "renewSession":
        return encode(await store.serve(request, from));
      case "failedMembers":
        for (const name of request.names) this.#components.members.lan?.verify(name);
        return encode(true);
      case "claim":
        return encode(
          raft.hasData ? raft.clusterFor(request.lastIndex ?? Number.POSITIVE_INFINITY) : await bootstrap.claim(request.servers),
        );
      case "bootstrap":
        return encode(await bootstrap.handleRequest(from, request.message));
      default:
        return unreachable(request);
    }
  }

  #report(): ServerSelfReport {
    const { raft, members } = this.#components;
    const name = this.#options.config.nodeName;
    const { host, port } = members.serverAddress();
    // Others compare it with the address in gossip, which is in its canonical form.
    const address = formatAddress({ host: formatIp(parseSocketIp(host) ?? emptyBytes) ?? host, port });
    const { started: isLoaded, lastIndex, keptIndex } = raft;
    return {
      name,
      address,
      isLoaded,
      lastIndex: isLoaded ? lastIndex : 0,
      keptIndex,
      isLeaving: this.#isLeaving,
      ...(this.#options.config.readReplica && { isReadReplica: true }),
    };
  }

  #onMember(member: Member, change: MemberEventKind): void {
    const { bootstrap, leader } = this.#components;
    this.#options.onMember(member, change);
    if (serverOf(member, this.#options.config.datacenter) !== undefined) {
      this.#connectServers();
      bootstrap.poll();
    }
    leader.onMember(member, change === "reap");
    this.#components.failedMembers.onMember(member);
  }

  #onLeading(leading: boolean): void {
    const { leader, archives, members } = this.#components;
    this.#logger.log("info", leading ? "cluster leadership acquired" : "cluster leadership lost");
    if (!leading) {
      leader.resign();
      return;
    }
    // Servers that leave together may choose each other before they know of that.
    if (this.#isLeaving) void this.#components.raft.handOver();
    this.#established = leader.establish(() => {
      this.#components.store.onLeader();
      archives.onLeading();
      this.#options.onLeaderChanged(formatAddress(members.serverAddress()));
    });
  }

  #onLeader(leader: NodeId | undefined): void {
    this.#components.store.onLeader();
    this.#components.lag.onLeader();
    this.#components.failedMembers.onLeader();
    // This server's own leadership is reported later, when it is established.
    if (leader !== this.#options.nodeId) this.#options.onLeaderChanged(this.cluster.leader() || undefined);
    if (leader === undefined || this.#hadLeader) return;
    this.#hadLeader = true;
    this.#options.onFullSyncNeeded();
  }

  #onFatal(error: unknown): void {
    const { logger, onEnd } = this.#options;
    logger.log("error", "Raft has failed; shutting down", { error: messageOf(error) });
    onEnd(1, messageOf(error));
  }
}
