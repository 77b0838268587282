/**
 * A client agent. It has no catalog. It is a member of the LAN pool, which tells it the servers of
 * its datacenter, and it passes every question on to one of them.
 *
 *   plugins, anti-entropy ──StoreApi──► ClientStore ──RPC──► a server
 *   ClientCluster: LAN gossip ──alive servers──► ClientRpcStack
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError } from "../../base/errors/errors.ts";
import type { StringMap } from "../../base/types/json.ts";
import { type AclApi, disabledAclApi } from "../../interfaces/api/acl.ts";
import type { SnapshotApi } from "../../interfaces/api/archive.ts";
import type { AutopilotApi } from "../../interfaces/api/autopilot.ts";
import type { InternalClusterApi, Member } from "../../interfaces/api/cluster.ts";
import type { StoreApi } from "../../interfaces/api/store.ts";
import { RemoteSnapshotApi } from "../../interfaces/archive/remote.ts";
import { clusterHealthCall, configureAutopilotCall, getAutopilotConfigCall } from "../../interfaces/endpoints/autopilot.ts";
import { argsOf } from "../../interfaces/endpoints/dispatch/method.ts";
import { leaderCall } from "../../interfaces/endpoints/status.ts";
import type { ClientContext, Rpc } from "../../interfaces/plugin/rpc.ts";
import { dialPrerequisites, leadershipTransfers } from "../../interfaces/plugin/server.ts";
import type { Logger, Streams } from "../../ports/mod.ts";
import { withSourceAddress } from "../../ports/streams.ts";
import { callOnce } from "../../protocols/rpc/client.ts";
import { createResponseBudget } from "../../scheduling/limits/response-budget.ts";
import { aclFromResolver } from "../acl/acl.ts";
import { MeasuredResolver } from "../acl/measured-resolver.ts";
import { RemoteResolver } from "../acl/remote-resolver.ts";
import { GossipWarnings } from "../members/gossip-warnings.ts";
import { Members } from "../members/members.ts";
import type { Role, RoleOptions } from "../role.ts";
import { ClientCluster } from "./cluster.ts";
import { ServerWarnings } from "./server-warnings.ts";
import { ClientRpcStack } from "./servers.ts";

export class Client implements Role {
  readonly acl: AclApi;
  readonly store: StoreApi;
  readonly cluster: InternalClusterApi;
  readonly rpc: Rpc;
  readonly server = undefined;
  readonly client: ClientContext;
  readonly snapshots: SnapshotApi;
  /**
   * Undefined, because a client could change the keys of the LAN pool only. Consul's clients refuse
   * this, too.
   */
  readonly keyring = undefined;
  readonly autopilot: AutopilotApi;

  readonly #options: RoleOptions;
  readonly #logger: Logger;
  readonly #members: Members;
  readonly #servers: ClientRpcStack;
  readonly #cluster: ClientCluster;
  readonly #gossipWarnings: GossipWarnings;
  readonly #serverWarnings: ServerWarnings;

  constructor(options: RoleOptions) {
    const { runtime, config, currentConfig, cacheBudget } = options;
    const { clock, random, streams, metrics } = runtime;
    if (streams === undefined)
      throw new AgentError("config-invalid", { message: `The runtime "${runtime.name}" has no sockets for a client agent` });
    const logger = options.logger.child("client");
    const members = new Members({ ...options, logger, agentLogger: options.logger });
    const plain = withSourceAddress(streams, config.bindAddr);
    const secured = options.tls.secured(plain, { datacenter: config.datacenter });
    const servers = new ClientRpcStack({
      streams: {
        ...secured,
        async connect(to, how) {
          for (const ready of options.extensions(dialPrerequisites)) await ready(how.timeout);
          return secured.connect(to, how);
        },
      },
      responses: createResponseBudget("responses", runtime, logger, options.warnings),
      clock,
      random: random.fork("client"),
      logger,
      metrics,
      config: currentConfig,
      clusterSize: () => members.members("lan").length,
      cacheBudget,
      usesViews: () => config.useStreamingBackend && this.#cluster.hasOnlyProconsulServers,
      hasAcls: () => this.#cluster.mayHaveAcls,
    });
    const { store } = servers;
    this.#options = options;
    this.#logger = logger;
    this.#members = members;
    this.#servers = servers;
    const fetch = (secret: string) => store.grantsOf(secret);
    const checkAvailability = () => servers.checkAvailability(config.datacenter);
    const outageCause = () => servers.connectionFailures()[0]?.error;
    const resolverOptions = { ...runtime, config, fetch, checkAvailability, outageCause, cacheBudget };
    this.acl = config.acl.isEnabled
      ? aclFromResolver(new MeasuredResolver(new RemoteResolver(resolverOptions), runtime), options.denials)
      : disabledAclApi;
    this.store = store;
    this.client = { ...clientContext(options, plain, members), connect: () => servers.connect() };
    this.rpc = {
      acl: this.acl,
      store,
      call: (call, where) => store.call(call, where),
      callForList: (call, where) => store.callForList(call, where),
      callMember: (member, request) => members.call(member, request),
    };
    this.autopilot = {
      configuration: (where) => store.call(getAutopilotConfigCall, where),
      configure: (settings, where) => store.call(configureAutopilotCall(settings, where.index), where),
      health: (where) => store.call(clusterHealthCall, where),
    };
    const { compression } = runtime;
    this.snapshots = new RemoteSnapshotApi({
      clock,
      compression,
      connect: () => servers.connect(),
      datacenter: config.datacenter,
    });
    const transfer = () => options.extensions(leadershipTransfers)[0];
    this.#cluster = new ClientCluster({ clock, config, logger, members, servers, transfer });
    this.cluster = this.#cluster.api;
    this.#gossipWarnings = new GossipWarnings({ clock, streams: plain, warnings: options.warnings, members });
    this.#serverWarnings = new ServerWarnings({
      clock,
      warnings: options.warnings,
      datacenter: config.datacenter,
      tls: options.tls,
      servers,
      cluster: this.#cluster,
      onReconnected: options.onFullSyncNeeded,
    });
  }

  fireEvent(name: string, payload: Bytes, where: { readonly datacenter?: string; readonly token?: string }): Promise<void> {
    return this.#servers.store.fireEvent(name, payload, where);
  }

  sendDirect(to: readonly Member[], payload: Bytes): void {
    this.#members.lan?.sendDirect(to, payload);
  }

  async start(): Promise<void> {
    const { onMember, onUserEvent, onLeaderChanged, onFullSyncNeeded } = this.#options;
    await this.#cluster.start({ onMember, onUserEvent, onLeader: onLeaderChanged, onFullSyncNeeded });
  }

  /** Returns undefined, because nothing depends on a client. */
  leaveRejectReason(): undefined {
    return undefined;
  }

  async ready(): Promise<void> {
    await this.store.write({ kind: "barrier" });
  }

  async notReadyReason(): Promise<string | undefined> {
    if (this.#servers.size === 0) return "no server is known";
    return (await this.#servers.store.call(leaderCall)) === "" ? "no leader is known" : undefined;
  }

  async leave(): Promise<void> {
    this.#logger.log("info", "client starting leave");
    await this.#members.leave();
  }

  quiesce(): void {
    this.#servers.store.stop();
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
    await this.#servers.stop();
  }

  emitMetrics(): void {
    this.#members.emitMetrics();
  }

  gossipKeys(): readonly string[] {
    return this.#members.gossipKeys();
  }

  updateWarnings(): void {
    this.#gossipWarnings.update();
    this.#serverWarnings.update();
  }

  stats(): Readonly<Record<string, StringMap>> {
    return {
      consul: {
        acl: this.#options.config.acl.isEnabled ? "enabled" : "disabled",
        known_servers: String(this.#cluster.serverCount),
        server: "false",
      },
      ...this.#members.stats(),
    };
  }
}

/** `plain` are streams without TLS. */
function clientContext(options: RoleOptions, plain: Streams, members: Members): Omit<ClientContext, "connect"> {
  const { tls, runtime, config, onFullSyncNeeded } = options;
  const { datacenter } = config;
  const streams = tls.secured(plain, { datacenter, isUnverified: true });
  return {
    tls,
    servers: () => members.servers().flatMap(({ alive, address }) => (alive ? [address] : [])),
    async callUnverified(server, call, timeout, token) {
      const stream = await streams.connect(server, { timeout });
      const args = argsOf(call, { datacenter, token });
      return call.result(await callOnce(stream, { clock: runtime.clock, timeout }, call.method, args));
    },
    syncFull: onFullSyncNeeded,
  };
}
